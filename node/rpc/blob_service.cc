// SPDX-License-Identifier: Apache-2.0
// The service Blob (blob.proto): clients store and fetch the chunks of documents.
#include <algorithm>
#include <chrono>
#include <string_view>

#include "kembar/v1/blob.grpc.pb.h"
#include "node/connection/connection.h"
#include "node/content/chunks_to_erase.h"
#include "node/rpc/services.h"
#include "node/view/never_arrived.h"
#include "proto/wire/limits.h"
#include "replicator/base/bytes.h"
#include "replicator/schema/carrier.h"

namespace kembar {
namespace {

Result<std::vector<Digest>> ReadDigests(const google::protobuf::RepeatedPtrField<std::string>& in) {
  if (in.size() > kDigestsMax) {
    return Status(Code::kInvalid, Msg("digests: more than {}", {kDigestsMax}));
  }
  std::vector<Digest> digests;
  for (const std::string& digest : in) {
    if (digest.size() != sizeof(Digest)) {
      return Status(Code::kInvalid, Msg("digests: one is not 32 bytes long"));
    }
    digests.push_back(DigestFromBytes(digest));
  }
  return digests;
}

// Lets gRPC collect small chunks, so that they share a send. Each is still a message of its own.
class ChunkBatching {
 public:
  grpc::WriteOptions OptionsFor(size_t chunk_bytes) {
    // This stays below gRPC's write buffer of 64 KiB, so a collected write never waits.
    constexpr size_t kCollectedBytesMax = size_t{56} << 10;
    constexpr size_t kMessageOverheadMax = 16;
    // A reader gives each chunk a time limit, and a bucket may need long for each.
    constexpr std::chrono::milliseconds kCollectedTimeMax(100);
    const auto now = std::chrono::steady_clock::now();
    collected_bytes_ += chunk_bytes + kMessageOverheadMax;
    if (now < until_ && collected_bytes_ <= kCollectedBytesMax)
      return grpc::WriteOptions().set_buffer_hint();
    collected_bytes_ = 0;
    until_ = now + kCollectedTimeMax;
    return {};
  }

 private:
  size_t collected_bytes_ = 0;
  // The first message is never collected: gRPC would then wait for ever to send the headers.
  std::chrono::steady_clock::time_point until_ = std::chrono::steady_clock::time_point::min();
};

struct BlobService final : v1::Blob::WithAsyncMethod_Ensure<v1::Blob::Service> {
  using EnsureCall = WaitingCall<BlobService, v1::ChunksRequest, v1::EnsureResponse>;

  explicit BlobService(ServiceParts parts_in) : parts(std::move(parts_in)) {
    parts.server->Serve<EnsureCall>(this, &BlobService::RequestEnsure, &BlobService::OnEnsure);
  }

  // A claim says which upload needs a chunk, so that Abandon can free it. The caller's name is
  // mixed in, so that nobody can give up the chunks of somebody else. The result is odd, so it is
  // neither 0 (no uploader) nor kCarrier.
  blob::UploadClaim ClaimOf(const grpc::ServerContextBase& call, const v1::UploadClaim& in) const {
    if (in.uploader() == 0) return {};
    const Digest mixed = Sha256({std::to_string(in.uploader()), "/", parts.gate->Actor(call, "")});
    return {ReadBigEndian64(AsBytes(mixed)) | 1, in.run(), in.round()};
  }

  // kCarrier is the uploader of `import contents`, whose chunks come on a carried disk and may be
  // evicted. Only for Missing and Put: the caller of Ensure relies on his chunks.
  blob::UploadClaim ClaimOrCarrier(const grpc::ServerContextBase& call,
                                   const v1::UploadClaim& in) const {
    return in.uploader() == kCarrier ? blob::UploadClaim{kCarrier} : ClaimOf(call, in);
  }

  grpc::Status Missing(grpc::ServerContext* call, const v1::ChunksRequest* request,
                       v1::MissingResponse* response) override {
    return parts.gate->Serve(call, Right::kAppend, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(request->digests()));
      RETURN_IF_ERROR(
          parts.blobs->NoteAsked(log, digests, ClaimOrCarrier(*call, request->claim())));
      ASSIGN_OR_RETURN(const std::vector<Digest> missing, parts.blobs->Missing(log, digests));
      for (const Digest& digest : missing) response->add_digests(std::string(AsBytes(digest)));
      return Status();
    });
  }

  grpc::Status Put(grpc::ServerContext* call, const v1::PutRequest* request,
                   v1::PutResponse* /*response*/) override {
    return parts.gate->Serve(call, Right::kAppend, request->log(), [&](const std::string& log) {
      const std::vector<std::string_view> chunks(request->chunks().begin(),
                                                 request->chunks().end());
      size_t bytes = 0;
      for (const std::string_view chunk : chunks) bytes += chunk.size();
      if (bytes > kPutBytesMax) {
        return Status(Code::kInvalid, Msg("chunks: more than {} bytes together", {kPutBytesMax}));
      }
      const blob::UploadClaim claim = ClaimOrCarrier(*call, request->claim());
      ASSIGN_OR_RETURN(std::vector<Digest> digests, parts.blobs->PutAsked(log, chunks, claim));
      // Large uploads travel to the mirrors early. After a small Put, the caller's Ensure comes at
      // once and does that. A carried disk may have foreign files, so its chunks are not offered.
      if (bytes > kChunkBytesMax && claim.uploader != kCarrier) {
        parts.runner->OfferAhead(log, std::move(digests), claim);
      }
      return Status();
    });
  }

  grpc::Status Get(grpc::ServerContext* call, const v1::ChunksRequest* request,
                   grpc::ServerWriter<v1::GetResponse>* writer) override {
    return parts.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const auto slot, parts.gate->EnterStream(*call));
      ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(request->digests()));
      ChunkBatching batching;
      for (const Digest& digest : digests) {
        v1::GetResponse response;
        ASSIGN_OR_RETURN(*response.mutable_chunk(), parts.blobs->Get(log, digest));
        AccessGate::NoteReading(*call, log);
        if (!writer->Write(response, batching.OptionsFor(response.chunk().size())))
          return CallerGone();
      }
      return Status();
    });
  }

  grpc::Status FirstUses(grpc::ServerContext* call, const v1::ChunksRequest* request,
                         v1::FirstUsesResponse* response) override {
    return parts.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(request->digests()));
      const uint64_t checked_to =
          std::min(parts.ledgers == nullptr ? 0 : parts.ledgers->Covers(log),
                   parts.engine->ReachOf(log, SightOf(*call)).index);
      response->set_checked_to(checked_to);
      for (const Digest& digest : digests) {
        ASSIGN_OR_RETURN(const std::vector<uint64_t> uses, parts.blobs->DocumentsWith(log, digest));
        // 0: no record up to `checked_to`, the end of the saved ledger, lists the chunk.
        response->add_indices(uses.empty() || uses.front() > checked_to ? 0 : uses.front());
      }
      return Status();
    });
  }

  grpc::Status NeverArrived(grpc::ServerContext* call, const v1::ChunksRequest* request,
                            v1::NeverArrivedResponse* response) override {
    return parts.gate->Serve(call, Right::kRead, request->log(), [&](const std::string& log) {
      if (parts.ledgers == nullptr) return Status();
      ASSIGN_OR_RETURN(const auto statuses, parts.engine->ReadStatus(log));
      const ReplicaStatus& status = statuses.at(log);
      // A failover commits the last records of the lost primary, and the ledger follows.
      parts.ledgers->AwaitChecked(log, std::min(status.control_index, status.commit_index));
      ASSIGN_OR_RETURN(const auto records,
                       kembar::NeverArrived(*parts.engine->store(), *parts.ledgers, log, status));
      response->mutable_indices()->Assign(records.begin(), records.end());
      return Status();
    });
  }

  grpc::Status Needs(grpc::ServerContext* call, const v1::ChunksRequest* request,
                     v1::NeedsResponse* response) override {
    return parts.gate->Serve(call, Right::kAppend, request->log(), [&](const std::string& log) {
      ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(request->digests()));
      if (parts.ledgers == nullptr || parts.ledgers->Covers(log) == 0)
        return Status(Code::kUnavailable, Msg("this site has not checked all its documents yet"));
      ASSIGN_OR_RETURN(const auto ordered, ordered_chunks.Read(*parts.engine->store(), log,
                                                               parts.engine->CommitIndex(log)));
      for (const Digest& digest : digests) {
        ASSIGN_OR_RETURN(const std::vector<uint64_t> puts, parts.blobs->DocumentsWith(log, digest));
        // `ordered` has the puts that orders to erase name, and their chunks. One put outside these
        // orders is enough to make a chunk needed.
        if (std::ranges::any_of(puts, [&](uint64_t put) { return !ordered->puts.contains(put); })) {
          response->add_needed(std::string(AsBytes(digest)));
        } else if (ordered->chunks.contains(digest)) {
          response->add_released(std::string(AsBytes(digest)));
        }
      }
      return Status();
    });
  }

  grpc::Status Abandon(grpc::ServerContext* call, const v1::AbandonRequest* request,
                       v1::AbandonResponse* /*response*/) override {
    return parts.gate->Serve(call, Right::kAppend, request->log(), [&](const std::string& log) {
      if (request->claim().uploader() == 0)
        return Status(Code::kInvalid, Msg("claim: it names no uploader"));
      ASSIGN_OR_RETURN(std::vector<Digest> kept, ReadDigests(request->kept()));
      std::ranges::sort(kept);
      return parts.runner->Abandon({log, ClaimOf(*call, request->claim()), std::move(kept)});
    });
  }

  Status OnEnsure(const std::shared_ptr<EnsureCall>& call) {
    ASSIGN_OR_RETURN(const std::string log,
                     parts.gate->Log(call->context, Right::kAppend, call->request.log()));
    ASSIGN_OR_RETURN(const std::vector<Digest> digests, ReadDigests(call->request.digests()));
    const auto answer = [call](const Result<uint32_t>& sites) {
      if (sites.ok()) call->response.set_sites(*sites);
      call->End(sites.status());
    };
    const uint64_t id =
        parts.runner->Ensure(log, digests, answer, call->request.urgency(),
                             ClaimOf(call->context, call->request.claim()), SightOf(call->context));
    call->Wait([this, id] { parts.runner->GiveUp(id); });
    return {};
  }

  const ServiceParts parts;
  ChunksToErase ordered_chunks;
};

}  // namespace

std::unique_ptr<grpc::Service> NewBlobService(const ServiceParts& parts) {
  return std::make_unique<BlobService>(parts);
}

}  // namespace kembar
