// SPDX-License-Identifier: Apache-2.0
// disk_space.h — decides which logs may still write to a node's disk, and when it will be full.
//
// A log may have a quota: above it, its contents are refused, and after an allowance its records
// too. It may also have a reserve: free space that other logs must not use. When less than the
// node's reserve is free, all are refused. A refused log keeps a spare allowance for records that
// free space.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace kembar {

struct LogShare {
  std::string log;             // "*": each log that has no share of its own
  uint64_t quota_bytes = 0;    // 0: no quota
  uint64_t reserve_bytes = 0;  // disk space that only this log may use
};

struct DiskLimits {
  uint64_t reserve_bytes = 0;
  std::vector<LogShare> shares;
  LogShare Of(const std::string& log) const;
};

struct LogSpace {
  uint64_t bytes = 0;                 // the size of its records and documents
  uint64_t quota_bytes = 0;           // 0: no quota
  std::string refused = {};           // why new records are refused; empty: they are accepted
  std::string contents_refused = {};  // the same for the contents of documents
  uint64_t spare_bytes = 0;  // while records are refused, what frees space may take this much
};

// With fewer free inodes, every log is refused: a write that fails would close the store.
inline constexpr uint64_t kInodesReserve = 64;

// What is known of a disk beside its free bytes.
struct DiskFill {
  std::string id = {};  // see node/service/disk.h
  uint64_t used_bytes = 0;
  uint64_t own_bytes = 0;  // the size of all logs
  uint64_t used_inodes = 0, free_inodes = UINT64_MAX;
  int64_t inodes_full_us = 0;   // when the inodes will be used up; 0: not known
  std::string unmeasured = {};  // why the disk cannot be measured; then it counts as full
};

// The share that is used, rounded down.
uint64_t PercentUsed(uint64_t used, uint64_t free);

struct DiskUse {
  uint64_t free_bytes = 0;
  bool full = false;    // every log is refused
  int64_t full_us = 0;  // when the disk will be full; see DiskFullUs
  std::map<std::string, LogSpace> logs;
  DiskFill fill = {};
};

// Fills in `now`, in which the caller has set only the bytes. A log that was refused in `before`
// needs some extra space to be accepted again, so that its state does not flap.
void JudgeDisk(const DiskLimits& limits, const DiskUse& before, DiskUse* now);

// Why a full disk refuses all logs. It has no numbers, so it stays the same while that lasts.
std::string WhyDiskRefuses(const DiskUse& disk);
// Whether the disk is too short of inodes to take records.
constexpr bool IsOutOfInodes(const DiskFill& fill, bool was_full) {
  return fill.free_inodes < kInodesReserve + (was_full ? kInodesReserve / 2 : 0);
}

// Estimates when less than `reserve_bytes` will be free. `free_by_day` maps days since 1970 to the
// free bytes on that day. The pace is that of all days without the fastest tenth, unless two of the
// last three days were twice as fast. So one large copy is no pace. Returns 0 if the time is not
// known, or is more than ten years away.
int64_t DiskFullUs(const std::map<int64_t, uint64_t>& free_by_day, uint64_t free_bytes,
                   uint64_t reserve_bytes, int64_t now_us);

// The same for inodes. The pace is that of the used ones, because XFS computes its free inodes from
// its free bytes.
int64_t InodesFullUs(const std::map<int64_t, uint64_t>& used_by_day, uint64_t free_inodes,
                     int64_t now_us);

}  // namespace kembar
