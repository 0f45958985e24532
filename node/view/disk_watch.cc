// SPDX-License-Identifier: Apache-2.0
// disk_watch.cc — see disk_watch.h.
#include "node/view/disk_watch.h"

#include <spdlog/spdlog.h>

#include <cstdio>
#include <fstream>
#include <utility>

#include "node/service/clock.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr int64_t kMeasureEveryMs = 10'000;
// The logs are measured at once when this fraction of the reserve was written since the last time.
// So a fast-growing log is found before it has filled the disk for all.
constexpr uint64_t kMeasureDivisor = 16;
constexpr size_t kDaysKept = 31;

}  // namespace

std::map<std::string, std::string> RefusedLogs(const DiskUse& space) {
  std::map<std::string, std::string> refused;
  for (const auto& [log, one] : space.logs) {
    if (!one.refused.empty()) refused[log] = one.refused;
  }
  return refused;
}

DiskWatch::DiskWatch(const std::string& dir) : file_(dir + "/free-by-day") {
  std::ifstream in(file_);
  int64_t day = 0;
  uint64_t free = 0;
  while (in >> day >> free) by_day_[day] = free;
}

bool DiskWatch::Look(const DiskLimits& limits, const Result<uint64_t>& free,
                     const MeasureFn& measure_logs) {
  const DiskUse before = Space();
  DiskUse now{.full_us = before.full_us};
  if (!free.ok()) spdlog::error("disk_unknown error=\"{}\"", free.status().ToString());
  now.free_bytes = free.ok() ? *free : 0;  // a check that could not run counts as failed
  for (const auto& [log, space] : before.logs) now.logs[log].bytes = space.bytes;
  const bool filling = now.free_bytes + limits.reserve_bytes / kMeasureDivisor < measured_free_;
  if (filling || MonoMs() >= measure_at_ms_) {
    measure_at_ms_ = MonoMs() + kMeasureEveryMs;
    measured_free_ = now.free_bytes;
    const auto sizes = measure_logs();
    if (!sizes.ok()) spdlog::error("log_sizes_unknown error=\"{}\"", sizes.status().ToString());
    if (sizes.ok()) {
      now.logs.clear();
      for (const auto& [log, bytes] : *sizes) now.logs[log].bytes = bytes;
    }
  }
  JudgeDisk(limits, before, &now);
  const bool changed = now.full != before.full || RefusedLogs(now) != RefusedLogs(before);
  if (free.ok()) {
    Remember(*free);
    now.full_us = DiskFullUs(by_day_, *free, limits.reserve_bytes, WallUs());
  }
  const MutexLock lock(&mutex_);
  space_ = std::move(now);
  return changed;
}

// Keeps the free space at the beginning of each day. The file only helps planning: no sync.
void DiskWatch::Remember(uint64_t free_bytes) {
  if (!by_day_.emplace(WallUs() / kDayUs, free_bytes).second) return;
  while (by_day_.size() > kDaysKept) by_day_.erase(by_day_.begin());
  std::ofstream out(file_ + ".new", std::ios::trunc);
  for (const auto& [day, free] : by_day_) out << day << ' ' << free << '\n';
  out.close();
  if (!out || std::rename((file_ + ".new").c_str(), file_.c_str()) != 0) {
    spdlog::warn("disk_history_unwritten file=\"{}\"", file_);
  }
}

DiskUse DiskWatch::Space() const {
  const MutexLock lock(&mutex_);
  return space_;
}

}  // namespace kembar
