// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/catch_up_turns.h"

#include <algorithm>

namespace kembar {

size_t CatchUpTurns::InUse(int64_t now_ms) const {
  return static_cast<size_t>(std::ranges::count_if(logs_, [now_ms](const auto& log) {
    return log.second.state != State::kWaits && now_ms - log.second.used_ms < kSilentMs;
  }));
}

bool CatchUpTurns::Admits(const std::string& log, const Entries& entries, uint64_t last_index,
                          int64_t now_ms) {
  const FrameBatch& batch = *entries.batch;
  auto own = logs_.find(log);
  // The replica would answer each of these by asking for everything again.
  if (batch.first_index > last_index + 1)
    return own == logs_.end() || own->second.state == State::kRuns;
  if (entries.commit_index <= batch.last_index()) {
    Forget(log);
    return true;
  }
  const uint64_t records =
      std::min<uint64_t>(entries.commit_index - batch.last_index(), UINT32_MAX);
  const uint64_t lacking_bytes = records * (batch.bytes / std::max<size_t>(batch.frames.size(), 1));
  if (own == logs_.end()) {
    if (lacking_bytes < kFreeBytes) return true;
    own = logs_.emplace(log, Log{InUse(now_ms) < kTurns ? State::kRuns : State::kWaits}).first;
    if (own->second.state == State::kRuns) calm_since_ms_ = now_ms;
  }
  Log& known = own->second;
  known.lacking_bytes = lacking_bytes;
  known.used_ms = now_ms;
  const bool waits = known.state == State::kWaits || (crowded_ && InUse(now_ms) > kTurns);
  known.state = waits ? State::kWaits : State::kRuns;
  return !waits;
}

// A position without a `seq` is a promise or a request, and stays as it is.
void CatchUpTurns::Amend(const std::string& log, Position* position) {
  const auto own = logs_.find(log);
  if (own == logs_.end() || position->seq == 0) return;
  State& state = own->second.state;
  if (state == State::kWaits) position->busy = true;
  if (state != State::kCalled) return;
  position->seq = 0;
  state = State::kAsked;
}

void CatchUpTurns::Tick(uint64_t unwritten_bytes, int64_t now_ms) {
  crowded_ = unwritten_bytes >= kCrowdedBytes;
  if (unwritten_bytes >= kCalmBytes) calm_since_ms_ = now_ms;
  Log* next = nullptr;
  for (auto& [name, log] : logs_) {
    if (log.state != State::kWaits) continue;
    if (next == nullptr || log.lacking_bytes < next->lacking_bytes) next = &log;
  }
  if (next == nullptr || (InUse(now_ms) >= kTurns && now_ms - calm_since_ms_ < kOneMoreMs)) return;
  next->state = State::kCalled;
  next->used_ms = calm_since_ms_ = now_ms;
}

}  // namespace kembar
