// SPDX-License-Identifier: Apache-2.0
// epoch_history.h — epochs, and which epoch began at which index. By comparing their histories, two
// nodes find how far their logs can agree, as in KIP-101 and in Raft's log matching. The Merkle
// root then confirms it.
//
// Pure value types.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

// An epoch is a number, the data directory of its primary, and a count, compared in this order.
// Each change of the primary takes the next number. The count grows with everything that the
// primary does by itself: restart, solo, another mode or other members. So a primary never outbids
// the one that has replaced it, and two nodes never begin the same epoch.
inline constexpr unsigned kEpochCountBits = 20;
inline constexpr unsigned kEpochDirectoryBits = 20;
inline constexpr uint64_t kFirstEpoch = uint64_t{1} << (kEpochCountBits + kEpochDirectoryBits);
constexpr uint64_t EpochNumber(uint64_t epoch) { return epoch / kFirstEpoch; }
constexpr uint64_t EpochCount(uint64_t epoch) {
  return epoch & ((uint64_t{1} << kEpochCountBits) - 1);
}
constexpr uint64_t EpochDirectory(uint64_t epoch) {
  return epoch >> kEpochCountBits & ((uint64_t{1} << kEpochDirectoryBits) - 1);
}
// Whether the same primary began both, without another one in between.
constexpr bool SamePrimary(uint64_t a, uint64_t b) {
  return a >> kEpochCountBits == b >> kEpochCountBits;
}
// The first epoch of a new primary, which has this data directory.
constexpr uint64_t MakeEpoch(uint64_t number, uint64_t directory) {
  return number * kFirstEpoch | EpochDirectory(directory << kEpochCountBits) << kEpochCountBits;
}
// The first epoch of the same node with the next number.
constexpr uint64_t NextEpoch(uint64_t epoch) {
  return MakeEpoch(EpochNumber(epoch) + 1, EpochDirectory(epoch));
}
// Whether the epoch belongs to the node with this data directory.
constexpr bool BegunBy(uint64_t epoch, uint64_t directory) {
  return SamePrimary(epoch, MakeEpoch(EpochNumber(epoch), directory));
}
// The highest number that a peer may ask for at this time. A dishonest peer must not use up all
// numbers, or no failover would be possible any more. A limit on each step would not stop it, and
// would make honest nodes refuse each other. So the limit is the same at all nodes, and only time
// raises it: by one in five minutes, which is enough for 150 years. An honest log never comes near
// it, so a wrong clock does no harm.
inline constexpr int64_t kEpochNumberEveryUs = 300'000'000;
constexpr uint64_t HighestEpochNumber(int64_t wall_us) {
  constexpr int64_t kYear2026Us = 1'767'225'600'000'000;
  const int64_t since_us = std::max(wall_us, kYear2026Us) - kYear2026Us;
  return 100'000 + static_cast<uint64_t>(since_us / kEpochNumberEveryUs);
}
// Whether a peer alone may raise a node's promise from `known` to `epoch`.
constexpr bool PeerMayRaise(uint64_t epoch, uint64_t known, int64_t wall_us) {
  return EpochNumber(epoch) <= std::max(HighestEpochNumber(wall_us), EpochNumber(known));
}
// A fence may take one number more, so that an operator can answer a lying peer at once.
constexpr bool FenceMayRaise(uint64_t epoch, int64_t wall_us) {
  return EpochNumber(epoch) <= HighestEpochNumber(wall_us) + 1;
}
// Whether a primary that remembers only epoch `known` may really have begun `epoch`, and forgotten
// it because its disk is an old copy. More than 1,000 counts are an error or a lie.
constexpr bool HasForgotten(uint64_t epoch, uint64_t known) {
  return SamePrimary(epoch, known) && epoch > known && epoch <= known + 1'000;
}
// The identity of a data directory, from its uuid. Never 0.
uint64_t DirectoryOf(std::string_view node_uuid);
// Returns the epoch as messages show it: "2", or "2.1" for number 2 and count 1.
std::string EpochText(uint64_t epoch);

struct EpochEntry {
  uint64_t epoch = 0;
  uint64_t first_index = 0;  // index of its first record
  bool lossy = false;        // the epoch began with an accepted loss; see ControlState::lossy
  bool unproven = false;     // it began with an assurance or an accepted loss; see ControlState
  bool operator==(const EpochEntry&) const = default;
};

class EpochHistory {
 public:
  EpochHistory() = default;
  explicit EpochHistory(std::vector<EpochEntry> entries);

  // `entry` must have a higher epoch and a higher index than all before it (CHECKed).
  void Append(EpochEntry entry);
  uint64_t LastEpoch() const { return entries_.empty() ? 0 : entries_.back().epoch; }
  // 0 for an index before the first epoch.
  uint64_t EpochOf(uint64_t index) const;
  const std::vector<EpochEntry>& entries() const { return entries_; }
  // Whether an epoch that begins after `index` is `lossy`, or is `unproven`.
  bool LossyAfter(uint64_t index) const;
  bool UnprovenAfter(uint64_t index) const;
  // The last few epochs that were entered with accepted loss, the oldest first. Only these raise
  // alarms: a lying primary could write millions, and each costs every status a read of the disk.
  std::vector<EpochEntry> LatestLosses() const;

  // The highest index up to which two logs can agree, by their histories and their last indices.
  static uint64_t CommonIndex(const EpochHistory& a, uint64_t a_last, const EpochHistory& b,
                              uint64_t b_last);
  // Checks input from outside: epochs and indices must grow from entry to entry.
  static bool WellFormed(const std::vector<EpochEntry>& entries);

  bool operator==(const EpochHistory&) const = default;

 private:
  std::vector<EpochEntry> entries_;
};

}  // namespace kembar
