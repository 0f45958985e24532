// SPDX-License-Identifier: Apache-2.0
// watch.h — what a node monitors: how full its disk is, and how large its delays are. Files of the
// data directory keep the history of both across restarts. If one cannot be read, that history
// starts empty.
//
// Thread-safety: one thread calls DiskWatch::Poll. Any thread may call the rest.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "node/service/disk.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"
#include "replicator/health/space/disk_space.h"

namespace kembar {

// The logs that accept no new contents, and why.
std::map<std::string, std::string> RefusedLogs(const DiskUse& space);

// The free bytes, or the used inodes, at the beginning of each of the last days. Not thread-safe.
class AmountByDay {
 public:
  explicit AmountByDay(std::string file);

  void Note(int64_t wall_us, uint64_t amount);
  // This much was taken by something that happens only once, so it must not count as a pace.
  void Discount(uint64_t taken);
  const std::map<int64_t, uint64_t>& days() const { return days_; }

 private:
  void Write() const;

  const std::string file_;
  std::map<int64_t, uint64_t> days_;
};

// Checks how full the disk is, as a whole and for each log.
class DiskWatch {
 public:
  explicit DiskWatch(const std::string& dir);

  struct Logs {
    // Their sizes are measured every few seconds, and when much was written.
    std::function<Result<std::map<std::string, uint64_t>>()> measure;
    // Whether a log is in its initial sync. It is asked only when the log has grown much.
    std::function<bool(const std::string& log)> is_copying;
  };
  // Returns true if the set of refused logs has changed, or the disk is newly full or free.
  bool Poll(const DiskLimits& limits, const Result<FileSystemSpace>& file_system, const Logs& logs);
  void MeasureAtNextPoll() { measure_at_ms_ = 0; }  // for Poll's thread
  DiskUse Space() const;

 private:
  void DiscountInitialSyncs(const std::map<std::string, uint64_t>& sizes, const Logs& logs);
  void AdoptFreeInodes(uint64_t all);

  const std::string dir_;
  int64_t measure_at_ms_ = 0;   // when to measure the logs; these five belong to Poll's thread
  uint64_t measured_free_ = 0;  // what was free when the logs were measured
  AmountByDay bytes_by_day_, inodes_by_day_;
  std::map<std::string, uint64_t> asked_at_;  // the size of each log when `is_copying` was asked
  mutable Mutex mutex_;
  DiskUse space_ GUARDED_BY(mutex_);
};

inline constexpr int64_t kDelaySlotS = 900, kDelaySlots = 96, kEarlierSlotS = 21'600;
// By the number of a slot of six hours: the longest delay to the other site, and that of a source.
using EarlierDelays = std::map<int64_t, std::array<int64_t, 2>>;

// The longest delay to the other site in each quarter of an hour of the last day, for each log. It
// is the age of the newest data that the other site is known to hold, in ms; -1: not known.
class DelayHistory {
 public:
  explicit DelayHistory(const std::string& dir);
  ~DelayHistory();

  // Records the current delay of each log. Logs that are not in `now` are forgotten.
  void Note(int64_t wall_us, const std::map<std::string, int64_t>& now);
  // The oldest slot comes first. The last one is not over yet.
  std::vector<int64_t> Of(const std::string& log, int64_t wall_us) const;
  // What releases up to 0.9.0 have measured before the node kept its outages. It is shown until it
  // is 30 days old.
  EarlierDelays EarlierOf(const std::string& log) const;

 private:
  void Write() const REQUIRES(mutex_);

  const std::string file_;
  mutable Mutex mutex_;
  // By the number of the slot since 1970.
  std::map<std::string, std::map<int64_t, int64_t>> logs_ GUARDED_BY(mutex_);
  std::map<std::string, EarlierDelays> earlier_ GUARDED_BY(mutex_);
};

// A history that cannot be read starts empty.
std::istringstream ReadHistory(const std::string& file);

}  // namespace kembar
