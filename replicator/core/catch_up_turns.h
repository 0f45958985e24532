// SPDX-License-Identifier: Apache-2.0
// catch_up_turns.h — decides which logs of a node catch up now. A hub that has lost its server
// lacks the records of all offices, and each primary would fill its window at once.
//
// A few logs have a turn, and those that lack the least get the next one. While the disk keeps up,
// the links are the limit. Then one more log begins each second, so a slow office holds up nobody.
//
// The records of a log that waits are dropped, and its positions say "busy". So its primary sends
// nothing more. The protocol tolerates both. The first position is never changed, so the primary
// knows what this node lacks. Only records that were committed without this node can wait.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "replicator/core/message.h"

namespace kembar {

class CatchUpTurns {
 public:
  static constexpr size_t kTurns = 4;
  static constexpr uint64_t kFreeBytes = uint64_t{1} << 20;  // who lacks less needs no turn
  // These two concern the records that wait for the disk. Below the first the disk keeps up. From
  // the second on, only kTurns logs keep their turns.
  static constexpr uint64_t kCalmBytes = uint64_t{8} << 20;
  static constexpr uint64_t kCrowdedBytes = uint64_t{64} << 20;
  static constexpr int64_t kOneMoreMs = 1'000;
  static constexpr int64_t kSilentMs = 10'000;  // a turn that is unused for so long does not count

  // False: these records must be dropped. `last_index` is the end of the log at this node.
  bool Admits(const std::string& log, const Entries& entries, uint64_t last_index, int64_t now_ms);
  // Call this with each position that the log sends.
  void Amend(const std::string& log, Position* position);
  // Gives turns away. Call it often, with the size of the records that wait for the disk.
  void Tick(uint64_t unwritten_bytes, int64_t now_ms);
  void Forget(const std::string& log) { logs_.erase(log); }

 private:
  enum class State : uint8_t {
    kWaits,
    kCalled,  // it has got a turn, and its next position asks for the records
    kAsked,   // records that were sent before that may still arrive
    kRuns,
  };
  struct Log {
    State state = State::kWaits;
    uint64_t lacking_bytes = 0;  // an estimate
    int64_t used_ms = 0;         // when it got its turn, or records
  };
  size_t InUse(int64_t now_ms) const;

  std::map<std::string, Log> logs_;
  bool crowded_ = false;
  int64_t calm_since_ms_ = 0;  // since then the disk has kept up, and no turn has begun
};

}  // namespace kembar
