// SPDX-License-Identifier: Apache-2.0
#include "replicator/erasure/rules.h"

#include <algorithm>
#include <set>

#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr uint64_t kLocalErasureFormat = 1;
constexpr uint64_t kOwnDone = 1, kOwnSwept = 2, kOwnUnnamed = 4;

// Whether a signature counts although this node cannot verify it. That is so only between two
// mirrors, which may have no link and so no keys of each other. The primary has a link with each,
// and checks both.
bool CountsUnchecked(const std::string& site, const ErasureFacts& facts) {
  return facts.status.role == Role::kMirror && site != facts.status.primary &&
         std::ranges::none_of(facts.keys, [&](const NoteKey& key) { return key.Site() == site; });
}

// Without contact, a cancel may be waiting at the other side. And the other side may be lost.
Status CheckErasureContact(const ErasureFacts& facts) {
  const ReplicaStatus& status = facts.status;
  std::vector<std::string> silent;
  if (status.role == Role::kMirror && !facts.peer_holdings.contains(status.primary)) {
    silent.push_back(status.primary);
  }
  for (const PeerStatus& peer : status.peers) {
    if (peer.member && (!peer.connected || !facts.peer_holdings.contains(peer.name))) {
      silent.push_back(peer.name);
    }
  }
  const bool in_sync = status.state == LogState::kProtected || status.state == LogState::kSolo;
  if (in_sync && silent.empty() && status.hard.alarm.empty()) return {};
  return {Code::kPrecondition, Msg("this site is not in sync with the others"),
          Msg("see: kembarctl status")};
}

}  // namespace

std::string EncodeLocalErasure(const LocalErasure& own) {
  std::string bytes;
  ByteWriter out(&bytes);
  out.Varint(kLocalErasureFormat);
  out.Str(AsBytes(own.digest));
  out.Str(own.person);
  out.Varint(static_cast<uint64_t>(own.waited_ms));
  out.Str(own.cancelled_by);
  out.Varint(own.bytes);
  out.Varint((own.done ? kOwnDone : 0) | (own.swept ? kOwnSwept : 0) |
             (own.unnamed ? kOwnUnnamed : 0));
  out.Varint(own.size);
  out.Str(AsBytes(own.root));
  out.Varint(own.puts.size());
  for (const uint64_t put : own.puts) out.Varint(put);
  return bytes;
}

Result<LocalErasure> DecodeLocalErasure(std::string_view bytes) {
  ByteReader in(bytes);
  LocalErasure own;
  const uint64_t format = in.Varint();
  const std::string_view digest = in.Str();
  own.person = in.Str();
  own.waited_ms = static_cast<int64_t>(in.Varint());
  own.cancelled_by = in.Str();
  own.bytes = in.Varint();
  const uint64_t flags = in.Varint();
  own.size = in.Varint();
  const std::string_view root = in.Str();
  for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) own.puts.push_back(in.Varint());
  if (!in.AtEnd() || format != kLocalErasureFormat || digest.size() != sizeof(Digest) ||
      root.size() != sizeof(Digest) || own.waited_ms < 0) {
    return Status(Code::kCorrupt, Msg("the stored state of a release is malformed"));
  }
  own.digest = DigestFromBytes(digest);
  own.root = DigestFromBytes(root);
  own.done = (flags & kOwnDone) != 0;
  own.swept = (flags & kOwnSwept) != 0;
  own.unnamed = (flags & kOwnUnnamed) != 0;
  return own;
}

// The order's author could leave a site out, so this node and all present nodes must sign too.
std::vector<std::string> UnsignedSites(const ErasureEntry& entry, const LocalErasure& own,
                                       const ErasureFacts& facts) {
  std::set<std::string> sites(entry.order.sites.begin(), entry.order.sites.end());
  sites.insert(facts.node);
  for (const Member& node : facts.status.control.config.Nodes()) sites.insert(node.name);
  std::vector<std::string> missing;
  for (const std::string& site : sites) {
    bool has_signed = entry.signatures.contains(site);
    if (site == facts.node) {
      has_signed = has_signed && !own.person.empty() && own.digest == entry.digest;
    } else if (entry.unchecked.contains(site)) {
      has_signed = CountsUnchecked(site, facts);
    }
    if (!has_signed) missing.push_back(site);
  }
  return missing;
}

std::string CancellerOf(const ErasureEntry& entry, const ErasureFacts& facts) {
  if (entry.cancelled.index != 0) return CancellerName(entry.cancelled.person);
  for (const auto& [node, holding] : facts.peer_holdings) {
    if (std::ranges::count(holding->cancelled, entry.id) > 0) return node;
  }
  return {};
}

// A node that was put back from an old disk finds its own seal, of which it remembers nothing.
bool WasErasedBefore(const ErasureEntry& entry, const LocalErasure& own, const ErasureFacts& facts,
                     uint64_t joined_at) {
  const bool forgotten = own.person.empty() && entry.signatures.contains(facts.node);
  return entry.reported_done && !own.done && (entry.ordered.index <= joined_at || forgotten);
}

Status CheckNodeMayDelete(const ErasureEntry& entry, const ErasureFacts& facts) {
  RETURN_IF_ERROR(CheckErasureContact(facts));
  if (!facts.dispute.empty()) return {Code::kPrecondition, Msg::Finished(facts.dispute)};
  uint64_t last = entry.ordered.index;
  for (const auto& [site, act] : entry.signatures) last = std::max(last, act.index);
  if (facts.cosigned_to < last) {
    return {Code::kPrecondition,
            Msg("no cosigned checkpoint covers the order and its signatures yet")};
  }
  return {};
}

uint64_t HeldAt(std::span<const OwnCosignature> cosignatures, int64_t time_s) {
  // A clock that was set back makes later records look older. So all earlier notes must agree.
  uint64_t held = 0;
  for (const OwnCosignature& one : cosignatures) {
    if (one.time_s > time_s) break;
    held = one.size;
  }
  return held;
}

Status CheckOldVersions(const ErasureSurvey& survey, std::span<const OwnCosignature> cosignatures,
                        int64_t now_s) {
  const uint64_t old_to = HeldAt(cosignatures, now_s - kErasureAgeDays * 86'400);
  if (survey.last_superseded_at <= old_to) return {};
  return {Code::kPrecondition,
          Msg("some of these versions were deleted or replaced less than {} days ago",
              {kErasureAgeDays}),
          Msg("order one file at a time, or add --older-than {}d", {kErasureAgeDays})};
}

}  // namespace kembar
