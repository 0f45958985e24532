// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/proof_calls.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "node/signing/notary.h"
#include "replicator/proof/make.h"

namespace kembar {
namespace {

constexpr int kTreeProofsMax = 1'000;

Result<uint64_t> CommittedForProof(const ServiceParts& parts, const std::string& log) {
  ASSIGN_OR_RETURN(const auto statuses, parts.engine->ReadStatus(log));
  return statuses.at(log).commit_index;
}

// Any of these records may be one of the package.
Result<uint64_t> CountUnindexed(const ServiceParts& parts, const std::string& log) {
  uint64_t count = 0;
  if (parts.repairs == nullptr) return count;
  ASSIGN_OR_RETURN(const IndexRanges::Map ranges, parts.repairs->Unindexed(log));
  for (const auto& [first, last] : ranges) count += last - first + 1;
  return count;
}

Status AddJoinedPath(const Result<merkle::Path>& path, const char* field, std::string* out) {
  RETURN_IF_ERROR(path.status().Prepend(Msg::Plain(field)));
  for (const Digest& hash : *path) out->append(AsBytes(hash));
  return {};
}

}  // namespace

Result<std::string> ProvePackage(const ServiceParts& parts, const std::string& log,
                                 const v1::ProveRequest& request) {
  if (parts.notary == nullptr) return Status(Code::kUnimplemented, Msg("this node signs nothing"));
  // The notes come first, so that all of them are within the commit index.
  ASSIGN_OR_RETURN(const KeptCheckpoints kept, parts.notary->KeptForProofs(log));
  ASSIGN_OR_RETURN(const uint64_t commit_index, CommittedForProof(parts, log));
  const proof::ProofOrder order{.log = log,
                                .package = request.package(),
                                .commit_index = commit_index,
                                .with_shared = request.with_shared(),
                                .signed_part = request.signed_part()};
  ASSIGN_OR_RETURN(const uint64_t unindexed, CountUnindexed(parts, log));
  ASSIGN_OR_RETURN(proof::ProofFile file, proof::MakeProof(*parts.engine->store(), kept, order));
  file.made_s = static_cast<uint64_t>(std::max<int64_t>(WallUs(), 0) / 1'000'000);
  file.unreadable_records = unindexed;
  const std::string text = proof::FormatProof(std::exchange(file, {}));
  return parts.notary->Seal(text);
}

Status ProveTree(const ServiceParts& parts, const std::string& log,
                 const v1::TreeProofRequest& request, v1::TreeProofResponse* response) {
  const uint64_t size = request.size();
  if (size == 0) return {Code::kInvalid, Msg("size: it must be 1 or more")};
  if (std::max(request.indices_size(), request.old_sizes_size()) > kTreeProofsMax) {
    return {Code::kInvalid, Msg("indices, old_sizes: at most {}", {kTreeProofsMax})};
  }
  ASSIGN_OR_RETURN(const uint64_t commit_index, CommittedForProof(parts, log));
  if (size > commit_index) {
    return {Code::kGap,
            Msg("size: log {} is committed here only up to index {}", {log, commit_index})};
  }
  const merkle::NodeReader read = proof::StoredNodes(*parts.engine->store(), log);
  ASSIGN_OR_RETURN(const Digest root, merkle::RootAt(size, read));
  response->set_root(std::string(AsBytes(root)));
  for (const uint64_t index : request.indices()) {
    // Index 0 becomes the highest leaf, which no tree has.
    RETURN_IF_ERROR(AddJoinedPath(merkle::ProveInclusion(index - 1, size, read), "indices",
                                  response->add_inclusions()));
  }
  for (const uint64_t old_size : request.old_sizes()) {
    RETURN_IF_ERROR(AddJoinedPath(merkle::ProveConsistency(old_size, size, read), "old_sizes",
                                  response->add_consistencies()));
  }
  return {};
}

}  // namespace kembar
