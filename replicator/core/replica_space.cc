// SPDX-License-Identifier: Apache-2.0
// replica_space.cc — a log without disk space. Records that free space must still reach every site.
//
// A mirror cannot skip records. So its primary says up to which record it must take them. If the
// primary needs this mirror for each commit, it also lets new data wait at the sources.
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/core/replica.h"
#include "replicator/log/space_use.h"

namespace kembar {
namespace {

// As Entries::frees_to: these records free no space, but a deletion may wait for their commit.
constexpr uint64_t kOnlyServes = UINT64_MAX;

// Reports come day and night, so they are counted apart from what frees space.
uint64_t SpareLimit(const DiskSpace& space, bool frees) {
  return frees ? space.spare_bytes : space.spare_bytes / 2;
}

Status TakesNothingMore(Code code, const std::string& node, const std::string& why) {
  return Status(code, Msg("node {} takes nothing more: {}", {node, why}),
                Msg("free some space there; appends are then accepted again"))
      .Because(Cause::kNoSpace);
}

}  // namespace

void Replica::OnDiskSpace(DiskSpace space) {
  const std::pair reported(NoSpaceReason(), space_.contents_refused);
  space_ = std::move(space);
  if (space_.refused.empty()) used_to_free_ = used_to_serve_ = SpareSpaceUsed();
  const bool follows = !is_primary() && !asking_ && links_.contains(following_.primary);
  const bool is_news = reported != std::pair(NoSpaceReason(), space_.contents_refused);
  if (is_news && follows && stopped_.ok() && hard_.alarm.empty() &&
      following_.epoch == hard_.promised_epoch && durable_promise_ == following_.epoch) {
    SendTo(following_.primary, MakePosition(0));
  }
}

// Without spare space, a mirror only refuses the records that come.
std::string Replica::NoSpaceReason() const {
  return space_.spare_bytes == 0 ? std::string() : space_.refused;
}

const Replica::Peer* Replica::NeededMirrorWithoutSpace() const {
  if (control_.config.mode != Mode::kMaxProtection) return nullptr;
  const Peer* full = nullptr;
  uint32_t others = 0;
  for (const auto& [name, peer] : primary_->peers) {
    if (!Counts(peer) || !peer.connected) continue;
    if (peer.no_space.empty()) {
      ++others;
    } else {
      full = &peer;
    }
  }
  return others < control_.config.RequiredMirrors() ? full : nullptr;
}

Status Replica::CheckSpace(const AppendRequest& request) const {
  const SpaceUse use = SpaceUseOf(request.source, request.drafts);
  const bool frees = use == SpaceUse::kFrees;
  const uint64_t used = (frees ? used_to_free_ : used_to_serve_).At(now_.mono_ms);
  if (!space_.refused.empty() &&
      (use == SpaceUse::kTakes ||
       used + DiskBytesOfDrafts(request.drafts) > SpareLimit(space_, frees))) {
    return TakesNothingMore(Code::kFull, options_.self, space_.refused);
  }
  const Peer* const full = NeededMirrorWithoutSpace();
  if (full == nullptr || use != SpaceUse::kTakes) return {};
  const auto known = positions_.find(request.source);
  // A repeated append adds no record.
  if (known != positions_.end() && request.position <= known->second.first) return {};
  // Others wait, as they do for any mirror. The agent of the uploads must go on to its deletions.
  return TakesNothingMore(IsSourceOfUploads(request.source) ? Code::kFull : Code::kUnavailable,
                          full->name, full->no_space);
}

void Replica::CountSpace(const AppendRequest& request) {
  const bool frees = SpaceUseOf(request.source, request.drafts) == SpaceUse::kFrees;
  if (frees) frees_to_ = last_index_ + request.drafts.size();
  if (space_.refused.empty()) return;
  SpareSpaceUsed& used = frees ? used_to_free_ : used_to_serve_;
  used.Add(DiskBytesOfDrafts(request.drafts), SpareLimit(space_, frees), now_.mono_ms);
}

// The record up to which a full mirror may take records from its spare space; 0: none; or
// kOnlyServes. `catches_up`: space is freed as soon as all records are held, so all of them count.
uint64_t Replica::FreesTo(const Peer& peer) const {
  if (peer.no_space.empty()) return 0;
  if (space_.catches_up) return last_index_;
  if (peer.progress.next() <= frees_to_) return frees_to_;
  return NeededMirrorWithoutSpace() != nullptr ? kOnlyServes : 0;
}

bool Replica::TakeSpace(const Entries& entries) {
  if (space_.refused.empty()) return true;
  const FrameBatch& batch = *entries.batch;
  if (!space_.catches_up && batch.first_index > entries.frees_to) return false;
  const bool frees = space_.catches_up || entries.frees_to != kOnlyServes;
  SpareSpaceUsed& used = frees ? used_to_free_ : used_to_serve_;
  if (used.At(now_.mono_ms) >= SpareLimit(space_, frees)) return false;
  if (batch.first_index <= last_index_ + 1 && batch.last_index() > last_index_) {
    used.Add(DiskBytesOfRecords(batch.bytes, batch.frames.size()), SpareLimit(space_, frees),
             now_.mono_ms);
  }
  return true;
}

}  // namespace kembar
