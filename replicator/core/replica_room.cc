// SPDX-License-Identifier: Apache-2.0
// replica_room.cc — a log without room. What frees room must still reach every site.
//
// A mirror cannot skip records. So its primary says up to which record it must take them. If the
// primary needs this mirror for each commit, it also lets new data wait at the sources.
#include <utility>

#include "replicator/core/replica.h"
#include "replicator/log/room_use.h"

namespace kembar {
namespace {

// As Entries::frees_to: these records free no room, but a deletion may wait for their commit.
constexpr uint64_t kOnlyServes = UINT64_MAX;

}  // namespace

void Replica::OnDiskSpace(DiskSpace room) {
  const std::string told = NoRoomToTell();
  room_ = std::move(room);
  if (room_.refused.empty()) spare_used_ = 0;
  const bool follows = !is_primary() && !asking_ && links_.contains(following_.primary);
  if (NoRoomToTell() != told && follows && stopped_.ok() && hard_.alarm.empty() &&
      following_.epoch == hard_.promised_epoch && durable_promise_ == following_.epoch) {
    Tell(following_.primary, MakePosition(0));
  }
}

// Without spare room, a mirror only refuses the records that come.
std::string Replica::NoRoomToTell() const {
  return room_.spare_bytes == 0 ? std::string() : room_.refused;
}

const Replica::Peer* Replica::NeededMirrorWithoutRoom() const {
  if (control_.config.mode != Mode::kMaxProtection) return nullptr;
  const Peer* full = nullptr;
  uint32_t others = 0;
  for (const auto& [name, peer] : primary_->peers) {
    if (!Counts(peer) || !peer.connected) continue;
    if (peer.no_room.empty()) {
      ++others;
    } else {
      full = &peer;
    }
  }
  return others < control_.config.RequiredMirrors() ? full : nullptr;
}

Status Replica::CheckRoom(const AppendRequest& request) const {
  const RoomUse use = RoomUseOf(request.source, request.drafts);
  // Reports come day and night, so they leave half of the spare room to what frees room.
  const uint64_t spare = use == RoomUse::kFrees ? room_.spare_bytes : room_.spare_bytes / 2;
  if (!room_.refused.empty() &&
      (use == RoomUse::kTakes || spare_used_ + RoomOfDrafts(request.drafts) > spare)) {
    return {Code::kFull, Msg("node {} takes nothing more: {}", {options_.self, room_.refused}),
            Msg("free some space there; appends are then accepted again")};
  }
  const Peer* const full = NeededMirrorWithoutRoom();
  if (full == nullptr || use != RoomUse::kTakes) return {};
  const auto known = positions_.find(request.source);
  if (known != positions_.end() && request.position <= known->second.first) return {};
  // Others wait, as they do for any mirror. The agent of the uploads must go on to its deletions.
  return {IsSourceOfUploads(request.source) ? Code::kFull : Code::kUnavailable,
          Msg("node {} takes nothing more: {}", {full->name, full->no_room}),
          Msg("free some space there; appends are then accepted again")};
}

void Replica::CountRoom(const AppendRequest& request) {
  if (!room_.refused.empty()) spare_used_ += RoomOfDrafts(request.drafts);
  if (RoomUseOf(request.source, request.drafts) == RoomUse::kFrees)
    frees_to_ = last_index_ + request.drafts.size();
}

uint64_t Replica::FreesTo(const Peer& peer) const {
  if (peer.no_room.empty()) return 0;
  if (room_.catches_up) return last_index_;
  if (peer.progress.next() <= frees_to_) return frees_to_;
  return NeededMirrorWithoutRoom() != nullptr ? kOnlyServes : 0;
}

bool Replica::TakeRoom(const Entries& entries) {
  if (room_.refused.empty()) return true;
  const FrameBatch& batch = *entries.batch;
  const bool frees = room_.catches_up || batch.first_index <= entries.frees_to;
  const bool serves = !room_.catches_up && entries.frees_to == kOnlyServes;
  if (!frees || spare_used_ >= (serves ? room_.spare_bytes / 2 : room_.spare_bytes)) return false;
  if (batch.first_index <= last_index_ + 1 && batch.last_index() > last_index_) {
    spare_used_ += RoomOfRecords(batch.bytes, batch.frames.size());
  }
  return true;
}

}  // namespace kembar
