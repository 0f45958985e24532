// SPDX-License-Identifier: Apache-2.0
// How a notary asks other sites for old signed checkpoints, and answers them (handover.h).
#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/signing/notary.h"
#include "replicator/checkpoints/handover.h"
#include "replicator/checkpoints/kept_notes.h"

namespace kembar {
namespace {

constexpr int64_t kAskForNotesAgainMs = 10'000;
constexpr int64_t kRestsPerPage = 4;  // a page reads all notes of its log, while nothing is signed

}  // namespace

void CheckpointNotary::HandOver() {
  for (int64_t began_ms = MonoMs(); began_ms >= hand_ms_; began_ms = MonoMs()) {
    MutexLock lock(&news_mutex_);
    if (handover_inbox_.empty()) break;
    const auto [from, message] = std::move(handover_inbox_.front());
    handover_inbox_.pop_front();
    lock.Unlock();
    if (const Status taken = TakeHandoverMessage(from, message); !taken.ok()) {
      LogWarning("checkpoints_not_handed log={} peer={} error=\"{}\"", from.first, from.second,
                 taken.ToString());
    }
    hand_ms_ = MonoMs() + kRestsPerPage * (MonoMs() - began_ms);
  }
  AskForOldNotes();
}

void CheckpointNotary::AskForOldNotes() {
  const MutexLock lock(&mutex_);
  if (!keys_ || ask_ms_.empty()) return;
  MutexLock news(&news_mutex_);
  const auto connected = institutions_;
  news.Unlock();
  const auto count = static_cast<ptrdiff_t>(std::min(keys_->all.size(), kSiteKeysMax));
  for (auto next = ask_ms_.begin(); next != ask_ms_.end();) {
    const auto one = next++;
    if (one->second > MonoMs()) continue;
    const auto& [log, peer] = one->first;
    const uint64_t from = files_.WantedFrom(log, peer);
    if (from == 0 || !connected.contains(peer) || !signers_.contains(log)) {
      ask_ms_.erase(one);
      continue;
    }
    one->second = MonoMs() + kAskForNotesAgainMs;
    options_.send(peer, log,
                  {.keys = {keys_->all.end() - count, keys_->all.end()}, .wants_from = from});
  }
}

Status CheckpointNotary::TakeHandoverMessage(const LogAndPeer& from,
                                             const CheckpointMessage& message) {
  const auto& [log, peer] = from;
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  if (std::ranges::count(held.status.control.config.Nodes(), peer, &Member::name) == 0) return {};
  if (message.handed.empty()) {
    ASSIGN_OR_RETURN(const KeptCheckpoints kept, KeptForProofs(log));
    options_.send(peer, log, {.handed = PageToHand(kept, message)});
    return {};
  }
  ASSIGN_OR_RETURN(const KeptCheckpoints page, ParseKeptCheckpoints(message.handed));
  ASSIGN_OR_RETURN(const std::vector<CheckpointNote> own, KeptNotes(held));
  ASSIGN_OR_RETURN(const std::vector<CheckpointNote> handed, files_.HandedNotes(log));
  const MutexLock lock(&mutex_);
  if (!signers_.contains(log)) return {};  // the log was just removed
  // Handed notes count only before the oldest one that this node has signed: no other site may
  // state other times for what came later. A restored node also has notes that it has not signed.
  const std::vector<NoteKey> own_keys = files_.OwnPublicKeys();
  const auto first = std::ranges::find_if(
      own, [&own_keys](const CheckpointNote& one) { return VerifyNote(one.note, own_keys).ok(); });
  Handover handover{files_.WantedFrom(log, peer), files_.HandedKeys(log)[peer]};
  const std::vector<CheckpointNote> taken =
      TakeHandedPage(page, first == own.end() ? UINT64_MAX : first->checkpoint.size,
                     kKeptNotesMax - std::min(handed.size(), kKeptNotesMax), &handover);
  RETURN_IF_ERROR(files_.AddHandedNotes(log, taken));
  files_.PutHandover(log, peer, handover);
  if (!taken.empty()) ask_ms_[from] = 0;
  return MakeDurable();
}

std::vector<std::pair<NoteKey, std::string>> CheckpointNotary::HandedKeys(const std::string& log) {
  std::vector<NoteKey> known = Keys(log);
  std::vector<std::pair<NoteKey, std::string>> handed;
  const MutexLock lock(&mutex_);
  for (const auto& [site, keys] : files_.HandedKeys(log)) {
    for (const NoteKey& key : keys) {
      if (std::ranges::count(known, key) > 0) continue;
      known.push_back(key);
      handed.emplace_back(key, site);
    }
  }
  return handed;
}

Result<KeptCheckpoints> CheckpointNotary::KeptForProofs(const std::string& log) {
  ASSIGN_OR_RETURN(const HeldLog held, Held(log));
  ASSIGN_OR_RETURN(std::vector<CheckpointNote> notes, KeptNotes(held, /*with_handed=*/true));
  KeptCheckpoints kept{Keys(log), std::move(notes)};
  for (const auto& [key, site] : HandedKeys(log)) kept.keys.push_back(key);
  return kept;
}

}  // namespace kembar
