// SPDX-License-Identifier: Apache-2.0
// blob_service.cc — see services.h.
#include <grpcpp/grpcpp.h>

#include <string_view>

#include "kembar/v1/blob.grpc.pb.h"
#include "node/rpc/calls.h"
#include "proto/wire/limits.h"
#include "proto/wire/rpc_status.h"

namespace kembar {
namespace {

template <class Digests>
Result<std::vector<Digest>> ReadDigests(const Digests& in) {
  if (in.size() > kDigestsMax) {
    return Status(Code::kInvalid, "digests: more than " + std::to_string(kDigestsMax));
  }
  std::vector<Digest> digests;
  digests.reserve(static_cast<size_t>(in.size()));
  for (const std::string& digest : in) {
    if (digest.size() != sizeof(Digest)) {
      return Status(Code::kInvalid, "digests: one is not 32 bytes long");
    }
    digests.push_back(DigestFromBytes(digest));
  }
  return digests;
}

using BlobMethods = v1::Blob::WithAsyncMethod_Ensure<v1::Blob::Service>;

class EnsureCall final : public WaitingCall<v1::EnsureRequest, v1::EnsureResponse> {
 public:
  EnsureCall(RpcServer* server, BlobMethods* service, const Gate* gate, BlobRunner* runner,
             int64_t wait_ms)
      : WaitingCall(server, gate), service_(service), runner_(runner), wait_ms_(wait_ms) {}

  void Request(void* tag) {
    service_->RequestEnsure(&context, &request_, &responder_, queue(), queue(), tag);
  }
  void Begin() {
    const Result<std::string> log = gate_->Log(context, Right::kAppend, request_.log());
    const auto digests = log.ok() ? ReadDigests(request_.digests()) : log.status();
    if (!digests.ok()) return End(digests.status());
    const uint64_t id = runner_->Ensure(*log, *digests, Kept([this](const Result<uint32_t>& sites) {
      if (sites.ok()) response_.set_sites(*sites);
      End(sites.status());
    }));
    Wait(wait_ms_, [this, id] { runner_->GiveUp(id); });
  }

 private:
  BlobMethods* const service_;
  BlobRunner* const runner_;
  const int64_t wait_ms_;
};

class BlobService final : public BlobMethods {
 public:
  BlobService(RpcServer* server, const Gate& gate, BlobStore* blobs, BlobRunner* runner,
              int64_t wait_ms)
      : gate_(gate), blobs_(blobs) {
    server->Serve<EnsureCall>(this, &gate_, runner, wait_ms);
  }

  grpc::Status Missing(grpc::ServerContext* context, const v1::MissingRequest* request,
                       v1::MissingResponse* response) override {
    return ToGrpc(Missing(*context, *request, response), context);
  }
  grpc::Status Put(grpc::ServerContext* context, const v1::PutRequest* request,
                   v1::PutResponse* response) override {
    return ToGrpc(Put(*context, *request, response), context);
  }

  grpc::Status Get(grpc::ServerContext* context, const v1::GetRequest* request,
                   grpc::ServerWriter<v1::GetResponse>* writer) override {
    return gate_.Stream(context, [&] { return ToGrpc(Get(*context, *request, writer), context); });
  }

 private:
  Status Get(const grpc::ServerContext& call, const v1::GetRequest& request,
             grpc::ServerWriter<v1::GetResponse>* writer) const {
    ASSIGN_OR_RETURN(const std::string log, gate_.Log(call, Right::kRead, request.log()));
    ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(request.digests()));
    for (const Digest& digest : digests) {
      v1::GetResponse response;
      response.set_digest(std::string(AsBytes(digest)));
      ASSIGN_OR_RETURN(*response.mutable_chunk(), blobs_->Get(log, digest));
      if (call.IsCancelled() || !writer->Write(response)) {
        return {Code::kCancelled, "the caller went away"};
      }
    }
    return {};
  }

  Status Missing(const grpc::ServerContext& call, const v1::MissingRequest& request,
                 v1::MissingResponse* response) const {
    ASSIGN_OR_RETURN(const std::string log, gate_.Log(call, Right::kAppend, request.log()));
    ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(request.digests()));
    RETURN_IF_ERROR(blobs_->Renew(log, digests));
    ASSIGN_OR_RETURN(const std::vector<Digest> missing, blobs_->Missing(log, digests));
    for (const Digest& digest : missing) response->add_digests(std::string(AsBytes(digest)));
    return {};
  }

  Status Put(const grpc::ServerContext& call, const v1::PutRequest& request,
             v1::PutResponse* response) const {
    ASSIGN_OR_RETURN(const std::string log, gate_.Log(call, Right::kAppend, request.log()));
    const std::vector<std::string_view> chunks(request.chunks().begin(), request.chunks().end());
    size_t bytes = 0;
    for (const std::string_view chunk : chunks) bytes += chunk.size();
    if (bytes > kPutBytesMax) {
      return {Code::kInvalid,
              "chunks: more than " + std::to_string(kPutBytesMax) + " bytes together"};
    }
    uint64_t stored = 0;
    Status put = blobs_->Put(log, chunks, &stored).status();
    response->set_stored(stored);
    return put;
  }

  const Gate gate_;
  BlobStore* const blobs_;
};

}  // namespace

std::unique_ptr<grpc::Service> NewBlobService(RpcServer* server, const Gate& gate, BlobStore* blobs,
                                              BlobRunner* runner, int64_t wait_ms) {
  return std::make_unique<BlobService>(server, gate, blobs, runner, wait_ms);
}

}  // namespace kembar
