// SPDX-License-Identifier: Apache-2.0
#include "tools/common/client/claims.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>

#include "proto/wire/limits.h"
#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"

namespace kembar::client {
namespace {

constexpr Millis kResendAfter(15'000);
constexpr Millis kAbandonTimeout(2'000);

}  // namespace

void ChunkClaims::BeginRun(const std::string& uploader) {
  request_.Clear();
  send_at_.reset();
  const Digest digest = Sha256({uploader});
  // The id must not be 0, hence the lowest bit.
  request_.mutable_claim()->set_uploader(ReadBigEndian64(AsBytes(digest)) | 1);
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  request_.mutable_claim()->set_run(static_cast<uint64_t>(now / std::chrono::microseconds(1)));
}

// If `kept` does not fit into one call, nothing is given up. The sites still delete a chunk after
// a week without a record.
void ChunkClaims::GiveUpAllBut(const std::set<std::string>& kept) {
  if (kept.size() > size_t{kDigestsMax}) return;
  request_.mutable_claim()->set_round(current().round() + 1);
  request_.mutable_kept()->Assign(kept.begin(), kept.end());
  send_at_ = Deadline::After(Millis(0));
}

Status ChunkClaims::Send(PrimaryFollower* follower, const std::stop_token& stop) {
  if (!send_at_ || !send_at_->expired()) return {};
  send_at_ = Deadline::After(kResendAfter);
  request_.set_log(follower->log());
  const auto abandon = [this](NodeStubs& node, grpc::ClientContext* context) {
    v1::AbandonResponse response;
    return node.blob->Abandon(context, request_, &response);
  };
  return follower->Call(abandon, Deadline::After(kAbandonTimeout), kAbandonTimeout, stop);
}

std::optional<uint64_t> SpaceForContents(const Cluster& cluster, const std::string& log) {
  const NodeView* const primary = cluster.Primary(log);
  if (primary == nullptr) return std::nullopt;
  std::optional<uint64_t> least;
  const auto limit = [&least](uint64_t all, uint64_t used) {
    least = std::min(least.value_or(UINT64_MAX), all - std::min(all, used));
  };
  for (const NodeView& node : cluster.nodes()) {
    const v1::LogStatus* const held = node.Log(log);
    const auto is_member = [&node](const v1::PeerStatus& peer) {
      return peer.member() && peer.name() == node.name;
    };
    if (held == nullptr) continue;
    if (&node != primary && std::ranges::none_of(primary->Log(log)->peers(), is_member)) continue;
    if (held->quota_bytes() != 0) limit(held->quota_bytes(), held->stored_bytes());
    if (node.status.has_disk() && !node.status.disk().has_bucket()) {
      limit(node.status.disk().free_bytes(), node.status.room_needed_bytes());
    }
  }
  return least;
}

}  // namespace kembar::client
