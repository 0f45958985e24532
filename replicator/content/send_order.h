// SPDX-License-Identifier: Apache-2.0
// send_order.h — in which order the exchange sends the chunks that one peer has asked for, and how
// much of them it gives to the link. The most urgent chunk goes first. Among equally urgent ones
// the logs take turns.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "replicator/content/message.h"

namespace kembar::blob {

// A chunk that a peer asked for.
struct Asked {
  ChunkId id;
  bool loading = false;                                // a Load was requested
  std::shared_ptr<const std::string> chunk = nullptr;  // null: no answer yet
  size_t offset = 0;                                   // bytes of the chunk that were sent
  uint64_t round = 0;                                  // each log sends one chunk in a round
  uint64_t urgency = 0;

  void Unload() {
    loading = false;
    chunk = nullptr;
  }
  bool GoesBefore(const Asked& other) const {
    return urgency != other.urgency ? urgency > other.urgency : round < other.round;
  }
};

inline constexpr size_t kUrgentKept = 4'096;  // chunks whose urgency is remembered

// Knows the chunks of the last urgent Ensures, also of those that were answered.
class SendOrder {
 public:
  void MakeUrgent(const std::string& log, const std::deque<Digest>& digests, uint64_t urgency) {
    if (urgencies_.size() >= kUrgentKept) urgencies_.clear();
    for (size_t i = 0; i < std::min(digests.size(), kUrgentKept); ++i) {
      urgencies_[{log, digests[i]}] = urgency;
    }
  }

  void Insert(const ChunkId& id, size_t offset, std::deque<Asked>* asked) const {
    Asked next{.id = id, .offset = offset, .urgency = UrgencyOf(id)};
    for (const Asked& other : *asked) {
      if (other.id.log == id.log) next.round = std::max(next.round, other.round + 1);
      if (other.loading) next.round = std::max(next.round, other.round);
    }
    const auto place = std::ranges::upper_bound(*asked, next, &Asked::GoesBefore);
    asked->insert(place, std::move(next));
  }

  // For chunks that have become urgent after they were asked for.
  void Sort(std::deque<Asked>* asked) const {
    for (Asked& one : *asked) one.urgency = std::max(one.urgency, UrgencyOf(one.id));
    std::ranges::stable_sort(*asked, &Asked::GoesBefore);
  }

 private:
  uint64_t UrgencyOf(const ChunkId& id) const {
    const auto found = urgencies_.find(id);
    return found == urgencies_.end() ? 0 : found->second;
  }

  std::map<ChunkId, uint64_t> urgencies_;
};

// Nothing passes the pieces that wait in a link. So they are no more than the link has lately taken
// in half a second.
class Supply {
 public:
  void NoteTaken(uint64_t bytes, int64_t now_us) {
    constexpr int64_t kPeriodUs = 500'000;
    if (now_us - began_us_ >= kPeriodUs) {
      before_ = std::exchange(taken_, 0);
      began_us_ = now_us;
    }
    taken_ += bytes;
  }
  size_t Bytes(size_t least, size_t most) const {
    return std::clamp<size_t>(std::max(taken_, before_), least, most);
  }

 private:
  uint64_t taken_ = 0, before_ = 0;  // in this period, and in the one before it
  int64_t began_us_ = 0;
};

// The chunks that go to a peer.
struct Outgoing {
  std::deque<Asked> asked;       // the first is being sent, and the next ones are read
  uint64_t sent = 0, taken = 0;  // bytes of pieces: sent, and acknowledged
  int64_t moved_us = 0;          // when `taken` last grew, or sending began
  Supply supply = {};
};

}  // namespace kembar::blob
