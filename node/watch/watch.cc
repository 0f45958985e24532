// SPDX-License-Identifier: Apache-2.0
#include "node/watch/watch.h"

#include <algorithm>
#include <cstdio>
#include <iomanip>
#include <sstream>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/log.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr int64_t kMeasureEveryMs = 10'000;
// The logs are measured at once when this fraction of the reserve was written since the last time.
// So a fast-growing log is found before it has filled the disk for all.
constexpr uint64_t kMeasureDivisor = 16;
constexpr size_t kDaysKept = 31;

// These files only serve plots and planning, so they are not synced.
void WriteHistory(const std::string& file, const std::string& text) {
  const Status written = WriteFile(file, text, {.durable = false});
  if (!written.ok()) LogWarning("history_unwritten error=\"{}\"", written.ToString());
}

// A history that cannot be read begins anew.
std::istringstream ReadHistory(const std::string& file) {
  const Result<std::string> text = ReadFileIfAny(file);
  if (!text.ok()) LogWarning("history_unread error=\"{}\"", text.status().ToString());
  return std::istringstream(text.ok() ? *text : "");
}

int64_t NumberAt(const DelaySpan& span, int64_t wall_us) {
  return wall_us / 1'000'000 / span.slot_s;
}

}  // namespace

std::map<std::string, std::string> RefusedLogs(const DiskUse& space) {
  std::map<std::string, std::string> refused;
  for (const auto& [log, one] : space.logs) {
    if (!one.refused.empty()) refused[log] = one.refused;
  }
  return refused;
}

DiskWatch::DiskWatch(const std::string& dir) : file_(dir + "/free-by-day") {
  std::istringstream in = ReadHistory(file_);
  int64_t day = 0;
  uint64_t free = 0;
  while (in >> day >> free) by_day_[day] = free;
}

bool DiskWatch::Look(const DiskLimits& limits, const Result<uint64_t>& free,
                     const MeasureFn& measure_logs) {
  const DiskUse before = Space();
  DiskUse now{.full_us = before.full_us};
  if (!free.ok()) LogError("disk_unknown error=\"{}\"", free.status().ToString());
  now.free_bytes = free.ok() ? *free : 0;  // a check that could not run counts as failed
  for (const auto& [log, space] : before.logs) now.logs[log].bytes = space.bytes;
  const bool filling = now.free_bytes + limits.reserve_bytes / kMeasureDivisor < measured_free_;
  if (filling || MonoMs() >= measure_at_ms_) {
    measure_at_ms_ = MonoMs() + kMeasureEveryMs;
    measured_free_ = now.free_bytes;
    const auto sizes = measure_logs();
    if (!sizes.ok()) LogError("log_sizes_unknown error=\"{}\"", sizes.status().ToString());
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

void DiskWatch::Remember(uint64_t free_bytes) {
  if (!by_day_.emplace(WallUs() / kDayUs, free_bytes).second) return;
  while (by_day_.size() > kDaysKept) by_day_.erase(by_day_.begin());
  std::ostringstream out;
  for (const auto& [day, free] : by_day_) out << day << ' ' << free << '\n';
  WriteHistory(file_, out.str());
}

DiskUse DiskWatch::Space() const {
  const MutexLock lock(&mutex_);
  return space_;
}

DelayHistory::DelayHistory(const std::string& dir) : file_(dir + "/delays") {
  std::istringstream in = ReadHistory(file_);
  std::string log;
  Slot slot;
  Delays delays;
  const MutexLock lock(&mutex_);
  while (in >> std::quoted(log) >> slot.first >> slot.second >> delays.other_site_ms >>
         delays.source_ms) {
    logs_[log][slot] = delays;
  }
}

DelayHistory::~DelayHistory() {
  const MutexLock lock(&mutex_);
  Write();
}

void DelayHistory::Note(int64_t wall_us, const std::map<std::string, Delays>& now) {
  const MutexLock lock(&mutex_);
  std::erase_if(logs_, [&now](const auto& log) { return !now.contains(log.first); });
  bool begins = false;
  for (const auto& [log, delays] : now) {
    std::map<Slot, Delays>& slots = logs_[log];
    for (const DelaySpan& span : {kOneDay, kOneMonth}) {
      const int64_t number = NumberAt(span, wall_us);
      const auto [slot, is_new] = slots.try_emplace({span.slot_s, number});
      Delays& longest = slot->second;
      longest.other_site_ms = std::max(longest.other_site_ms, delays.other_site_ms);
      longest.source_ms = std::max(longest.source_ms, delays.source_ms);
      if (!is_new) continue;
      begins = true;
      slots.erase(slots.lower_bound({span.slot_s, INT64_MIN}),
                  slots.upper_bound({span.slot_s, number - span.slots}));
    }
  }
  if (begins) Write();
}

std::vector<Delays> DelayHistory::Of(const std::string& log, const DelaySpan& span,
                                     int64_t wall_us) const {
  std::vector<Delays> delays(static_cast<size_t>(span.slots));
  const int64_t first = NumberAt(span, wall_us) - span.slots + 1;
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  if (known == logs_.end()) return delays;
  for (int64_t i = 0; i < span.slots; ++i) {
    const auto slot = known->second.find({span.slot_s, first + i});
    if (slot != known->second.end()) delays[static_cast<size_t>(i)] = slot->second;
  }
  return delays;
}

void DelayHistory::Write() const {
  std::ostringstream out;
  for (const auto& [log, slots] : logs_) {
    for (const auto& [slot, delays] : slots) {
      out << std::quoted(log) << ' ' << slot.first << ' ' << slot.second << ' '
          << delays.other_site_ms << ' ' << delays.source_ms << '\n';
    }
  }
  WriteHistory(file_, out.str());
}

}  // namespace kembar
