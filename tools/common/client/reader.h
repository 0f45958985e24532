// SPDX-License-Identifier: Apache-2.0
// reader.h — calls a node. Long answers are read as a stream, one record or one row at a time.
//
// Each function asks one node. It blocks until the answer ends, `each` returns false, or an error
// occurs. No function retries: the caller decides what to do after an error. A function without a
// deadline has no time limit.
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

// Makes a call whose answer is a stream. Reads it to its end, or until `take` returns false.
template <class Stub, class Request, class Response, class Take>
Status ReadStream(const std::unique_ptr<Stub>& stub, StreamMethod<Stub, Request, Response> method,
                  const Request& request, const Take& take,
                  const Deadline& deadline = Deadline::Never()) {
  grpc::ClientContext context;
  deadline.ApplyTo(&context);
  const std::unique_ptr<grpc::ClientReader<Response>> reader = (*stub.*method)(&context, request);
  Response response;
  bool stopped = false;
  while (!stopped && reader->Read(&response)) stopped = !take(response);
  // Read also returns false for a message that gRPC cannot decode. Finish would then wait for ever.
  const bool torn = !stopped && reader->Read(&response);
  if (stopped || torn) {
    context.TryCancel();
    while (reader->Read(&response)) {
    }
  }
  const grpc::Status status = reader->Finish();
  if (torn) return {Code::kCorrupt, Msg("the answer is not whole: a message could not be decoded")};
  return stopped ? Status::Ok() : FromGrpc(status, context);
}

// Reads a stream that fits into memory, and returns its messages merged into one.
template <class Stub, class Request, class Response>
Result<Response> ReadWhole(const std::unique_ptr<Stub>& stub,
                           StreamMethod<Stub, Request, Response> method, const Request& request) {
  Response whole;
  const auto add = [&whole](const Response& part) {
    whole.MergeFrom(part);
    return true;
  };
  RETURN_IF_ERROR(ReadStream(stub, method, request, add));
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
// These two follow NodeStubs::losses, and give only versions that count (ignored.h). kNotFound: the
// item is unknown, or no version can be read.
Status ListAnswers(NodeStubs* node, v1::ListItemsRequest request,
                   const Each<v1::ListItemsResponse>& each,
                   const Deadline& deadline = Deadline::Never());
Result<v1::ItemVersion> GetItem(NodeStubs* node, v1::GetItemRequest request);
// With `as_records`, the node reads its log once from front to back, which is much faster for many
// payloads. Then the versions come in any order, and without the hash of the payload.
Status ListItems(NodeStubs* node, const v1::ListItemsRequest& request,
                 const Each<v1::ItemVersion>& each);
// Lists the items of ItemsRequest that are not deleted, with payload. An error of `each` ends it.
Status ForEachLiving(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                     const std::string& package, std::string_view item_prefix,
                     const std::function<Status(const v1::ItemVersion&)>& each);
// The same with `as_records`, for very many items.
Status ForEachLivingInAnyOrder(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                               const std::string& package, std::string_view item_prefix,
                               const std::function<Status(const v1::ItemVersion&)>& each);

}  // namespace kembar::client
