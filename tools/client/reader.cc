// SPDX-License-Identifier: Apache-2.0
// reader.cc — see reader.h.
#include "tools/client/reader.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <utility>

#include "proto/wire/rpc_status.h"

namespace kembar::client {
namespace {

// One method of a service that answers with a stream.
template <class Stub, class Request, class Response>
using Method = std::unique_ptr<grpc::ClientReader<Response>> (Stub::*)(grpc::ClientContext*,
                                                                       const Request&);

// Reads the answer to its end, or until `take` returns false.
template <class Stub, class Request, class Response, class Take>
Status ReadStream(const std::unique_ptr<Stub>& stub, Method<Stub, Request, Response> method,
                  const Request& request, const Deadline& deadline, const Take& take) {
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
  if (torn) return {Code::kCorrupt, "the answer is not whole: a message could not be decoded"};
  return stopped ? Status::Ok() : FromGrpc(status, context);
}

template <class Rows, class T>
bool GiveEach(const Rows& rows, const Each<T>& each) {
  return std::all_of(rows.begin(), rows.end(), each);
}

}  // namespace

Status ReadRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                   const Each<v1::Record>& each) {
  return ReadStream(node->log, &v1::Log::Stub::Read, request, deadline,
                    [&](const auto& response) { return GiveEach(response.records(), each); });
}

Status WatchRecords(NodeStubs* node, const v1::ReadRequest& request, const Deadline& deadline,
                    const Each<v1::Record>& each) {
  return ReadStream(node->log, &v1::Log::Stub::Watch, request, deadline,
                    [&](const auto& response) { return GiveEach(response.records(), each); });
}

Result<std::vector<v1::Package>> ListPackages(NodeStubs* node,
                                              const v1::ListPackagesRequest& request) {
  std::vector<v1::Package> packages;
  const Status status = ReadStream(node->tender, &v1::Tender::Stub::ListPackages, request,
                                   Deadline::Never(), [&](const auto& response) {
                                     packages.insert(packages.end(), response.packages().begin(),
                                                     response.packages().end());
                                     return true;
                                   });
  RETURN_IF_ERROR(status.Prepend("list packages of log " + request.log()));
  return packages;
}

Status ShowPackage(NodeStubs* node, const v1::ShowPackageRequest& request, const Deadline& deadline,
                   v1::Package* package, const Each<v1::ItemVersion>& each) {
  return ReadStream(node->tender, &v1::Tender::Stub::ShowPackage, request, deadline,
                    [&](const auto& response) {
                      if (response.has_package()) *package = response.package();
                      return GiveEach(response.items(), each);
                    });
}

Status PackageHistory(NodeStubs* node, const v1::PackageHistoryRequest& request,
                      const Each<v1::Record>& each) {
  return ReadStream(node->tender, &v1::Tender::Stub::PackageHistory, request, Deadline::Never(),
                    [&](const auto& response) { return GiveEach(response.records(), each); });
}

Status ListItems(NodeStubs* node, const v1::ListItemsRequest& request,
                 const Each<v1::ItemVersion>& each) {
  return ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, Deadline::Never(),
                    [&](const auto& response) { return GiveEach(response.items(), each); });
}

Status ListItemRecords(NodeStubs* node, const v1::ListItemsRequest& request,
                       const Each<v1::ListItemsResponse>& each) {
  return ReadStream(node->tender, &v1::Tender::Stub::ListItems, request, Deadline::Never(), each);
}

Status ForEachLiving(NodeStubs* node, const std::string& log, const v1::AsOf& as_of,
                     const std::string& package, std::string_view item_prefix,
                     const std::function<Status(const v1::ItemVersion&)>& each) {
  auto request = RequestFor<v1::ListItemsRequest>(log);
  *request.mutable_as_of() = as_of;
  request.set_package(package);
  request.set_item_prefix(std::string(item_prefix));
  request.set_with_payload(true);
  Status odd;
  RETURN_IF_ERROR(ListItems(node, request, [&](const v1::ItemVersion& version) {
    if (version.kind() != v1::RECORD_KIND_PUT) return true;
    odd = each(version);
    return odd.ok();
  }));
  return odd;
}

Status GetItem(NodeStubs* node, const v1::GetItemRequest& request, const Deadline& deadline,
               v1::ItemVersion* item) {
  grpc::ClientContext context;
  deadline.ApplyTo(&context);
  v1::GetItemResponse response;
  const grpc::Status status = node->tender->GetItem(&context, request, &response);
  RETURN_IF_ERROR(FromGrpc(status, context));
  *item = std::move(*response.mutable_item());
  return Status::Ok();
}

Status GetChunks(NodeStubs* node, const std::string& log, std::span<const Digest> digests,
                 const Deadline& deadline, const Each<v1::GetResponse>& each) {
  auto request = RequestFor<v1::GetRequest>(log);
  for (const Digest& digest : digests) request.add_digests(std::string(AsBytes(digest)));
  return ReadStream(node->blob, &v1::Blob::Stub::Get, request, deadline, each);
}

Status ReadQuarantine(NodeStubs* node, const v1::ReadQuarantineRequest& request,
                      const Each<v1::Record>& each) {
  return ReadStream(node->admin, &v1::Admin::Stub::ReadQuarantine, request, Deadline::Never(),
                    [&](const auto& response) { return GiveEach(response.records(), each); });
}

Status Verify(NodeStubs* node, const v1::VerifyRequest& request,
              const Each<v1::VerifyResponse>& each) {
  return ReadStream(node->admin, &v1::Admin::Stub::Verify, request, Deadline::Never(), each);
}

}  // namespace kembar::client
