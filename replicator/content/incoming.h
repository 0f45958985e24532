// SPDX-License-Identifier: Apache-2.0
// incoming.h — the chunks that a node expects from one peer. A part of exchange.cc.
//
// Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/content/message.h"

namespace kembar::blob {

// Chunks that we ask one peer for at a time. The number grows with each chunk that arrives.
inline constexpr size_t kAskedMin = 8, kAskedMax = 32;

struct Incoming {
  std::set<ChunkId> assigned;  // all chunks that this peer should send
  // By log, the chunks that were not yet asked for; some may no longer be wanted. None is empty.
  std::map<std::string, std::deque<Digest>> pending;
  std::deque<ChunkId> urgent;  // those of them that go first, the newest offer before the others
  std::string last_log;        // the log whose turn was last
  // Chunks that were requested and are not saved yet, each with the bytes received so far.
  std::map<ChunkId, std::string> asked;
  size_t asked_max = kAskedMin;
  int64_t heard_us = 0;
  std::deque<Offer> offered;           // not yet looked up
  bool looking_up = false;             // one Lookup at a time
  bool lookup_is_urgent = false;       // the offer of that Lookup is urgent
  std::map<ChunkId, size_t> measured;  // the sizes of `asked` at the time `measured_us`
  int64_t measured_us = 0;

  // The requested chunks that have not grown for a whole period. The peer may take them for sent,
  // and other chunks that keep arriving hide that.
  std::vector<ChunkId> TakeOverdue(int64_t now_us) {
    constexpr int64_t kPeriodUs = 15'000'000;
    std::vector<ChunkId> overdue;
    if (now_us - measured_us < kPeriodUs) return overdue;
    measured_us = now_us;
    const std::map<ChunkId, size_t> before = std::exchange(measured, {});
    for (const auto& [id, data] : asked) {
      measured[id] = data.size();
      if (before.contains(id) && before.at(id) == data.size()) overdue.push_back(id);
    }
    return overdue;
  }
};

}  // namespace kembar::blob
