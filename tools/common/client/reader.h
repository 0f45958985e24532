// SPDX-License-Identifier: Apache-2.0
// reader.h — calls a node. Long answers are read as a stream, one record or one row at a time. The
// items of a log are read through history::LogReader, which is built on this.
//
// Each function asks one node. It blocks until the answer ends, `each` returns false, or an error
// occurs. No function retries: the caller decides what to do after an error. A stream without a
// deadline may take any time, but ends with kUnavailable if the node falls silent (kSilenceMax).
//
// Thread-safety: may be called from many threads.
#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "proto/wire/rpc_status.h"
#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "tools/common/client/channel.h"
#include "tools/common/client/deadline.h"

namespace kembar::client {

// Makes a call that has one answer. The message of an error begins with `what`.
template <class Stub, class Request, class Response>
Result<Response> Call(Stub* stub,
                      grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
                      const Request& request, Millis timeout, const Msg& what) {
  grpc::ClientContext context;
  Deadline::After(timeout).ApplyTo(&context);
  Response response;
  const grpc::Status status = (stub->*method)(&context, request, &response);
  if (!status.ok()) return FromGrpc(status, context).Prepend(what);
  return response;
}

template <class Stub, class Request, class Response>
using StreamMethod = std::unique_ptr<grpc::ClientReader<Response>> (Stub::*)(grpc::ClientContext*,
                                                                             const Request&);

// For a stream that waits for new records, or for which the node reads its whole log.
inline constexpr Millis kMayBeSilent = Millis::max();
Status FellSilent(Millis silence);

// Makes a call whose answer is a stream. Reads it to its end, or until `take` returns false.
template <class Stub, class Request, class Response, class Take>
Status ReadStream(const std::unique_ptr<Stub>& stub, StreamMethod<Stub, Request, Response> method,
                  const Request& request, const Take& take,
                  const Deadline& deadline = Deadline::Never(), Millis silence = kSilenceMax) {
  grpc::ClientContext context;
  deadline.ApplyTo(&context);
  SilenceWatch watch(&context, silence < deadline.remaining() ? silence : kMayBeSilent);
  watch.Await();
  const std::unique_ptr<grpc::ClientReader<Response>> reader = (*stub.*method)(&context, request);
  Response response;
  bool stopped = false;
  while (!stopped && reader->Read(&response)) {
    watch.Heard();
    stopped = !take(response);
    watch.Await();
  }
  // Read also returns false for a message that gRPC cannot decode. Finish would then wait for ever.
  const bool torn = !stopped && reader->Read(&response);
  if (stopped || torn) {
    context.TryCancel();
    while (reader->Read(&response)) {
    }
  }
  const grpc::Status status = reader->Finish();
  if (!stopped && !status.ok() && watch.has_cancelled()) return FellSilent(silence);
  if (torn) return {Code::kCorrupt, Msg("the answer is not whole: a message could not be decoded")};
  return stopped ? Status::Ok() : FromGrpc(status, context);
}

// Reads a stream that fits into memory, and returns its messages merged into one.
template <class Stub, class Request, class Response>
Result<Response> ReadWhole(const std::unique_ptr<Stub>& stub,
                           StreamMethod<Stub, Request, Response> method, const Request& request,
                           const Deadline& deadline = Deadline::Never(),
                           Millis silence = kSilenceMax) {
  Response whole;
  const auto add = [&whole](const Response& part) {
    whole.MergeFrom(part);
    return true;
  };
  RETURN_IF_ERROR(ReadStream(stub, method, request, add, deadline, silence));
  return whole;
}

template <class T>
using Each = std::function<bool(const T&)>;

Status ReadRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                   const Each<v1::Record>& each);
// Like ReadRecords, but then waits for new records. Ends only when `each` returns false, at the
// deadline, or with an error.
Status WatchRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                    const Each<v1::Record>& each);
// Returns a request for the items of a package ("": of all) whose names begin with `item_prefix`.
v1::ListItemsRequest ItemsRequest(const std::string& log, const v1::AsOf& as_of,
                                  const std::string& package, std::string_view item_prefix = {});
// Gives only versions that count (ignored.h).
Status ListCounted(NodeStubs* node, const v1::ListItemsRequest& request,
                   const Each<v1::ListItemsResponse>& each, const Deadline& deadline);
// The same, but NodeStubs::losses says what damage means.
Status ListAnswers(NodeStubs* node, v1::ListItemsRequest request,
                   const Each<v1::ListItemsResponse>& each,
                   const Deadline& deadline = Deadline::Never());

}  // namespace kembar::client
