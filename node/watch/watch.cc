// SPDX-License-Identifier: Apache-2.0
#include "node/watch/watch.h"

#include <algorithm>
#include <cstdio>
#include <format>
#include <iomanip>
#include <utility>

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
constexpr uint64_t kGrownMuchBytes = uint64_t{32} << 20;

// These files only serve plots and planning, so they are not synced.
void WriteHistory(const std::string& file, const std::string& text) {
  const Status written = WriteFile(file, text, {.durable = false});
  if (!written.ok()) LogWarning("history_unwritten error=\"{}\"", written.ToString());
}

int64_t SlotAt(int64_t wall_us) { return wall_us / 1'000'000 / kDelaySlotS; }

}  // namespace

std::istringstream ReadHistory(const std::string& file) {
  const Result<std::string> text = ReadFileIfAny(file);
  if (!text.ok()) LogWarning("history_unread error=\"{}\"", text.status().ToString());
  return std::istringstream(text.ok() ? *text : "");
}

std::map<std::string, std::string> RefusedLogs(const DiskUse& space) {
  std::map<std::string, std::string> refused;
  for (const auto& [log, one] : space.logs) {
    if (!one.contents_refused.empty()) refused[log] = one.contents_refused;
  }
  return refused;
}

AmountByDay::AmountByDay(std::string file) : file_(std::move(file)) {
  std::istringstream in = ReadHistory(file_);
  int64_t day = 0;
  uint64_t amount = 0;
  while (in >> day >> amount) days_[day] = amount;
}

void AmountByDay::Note(int64_t wall_us, uint64_t amount) {
  if (!days_.emplace(wall_us / kDayUs, amount).second) return;
  while (days_.size() > kDaysKept) days_.erase(days_.begin());
  Write();
}

void AmountByDay::Discount(uint64_t taken) {
  // The amounts are free bytes. Lowering the earlier days makes `taken` look as if it was always
  // used.
  for (auto& [day, amount] : days_) amount -= std::min(amount, taken);
  Write();
}

void AmountByDay::Write() const {
  std::ostringstream out;
  for (const auto& [day, amount] : days_) out << day << ' ' << amount << '\n';
  WriteHistory(file_, out.str());
}

DiskWatch::DiskWatch(const std::string& dir)
    : dir_(dir), bytes_by_day_(dir + "/free-by-day"), inodes_by_day_(dir + "/used-inodes-by-day") {}

bool DiskWatch::Poll(const DiskLimits& limits, const Result<FileSystemSpace>& file_system,
                     const Logs& logs) {
  const DiskUse before = Space();
  const std::string unmeasured = file_system.status().message();
  if (!file_system.ok() && unmeasured != before.fill.unmeasured)
    LogError("disk_unknown error=\"{}\"", unmeasured);
  const FileSystemSpace disk =
      file_system.ok() ? *file_system : FileSystemSpace();  // a check that could not run has failed
  DiskUse now{.free_bytes = disk.free_bytes, .full_us = before.full_us};
  now.fill = {.id = disk.id,
              .used_bytes = disk.used_bytes,
              .used_inodes = disk.used_inodes,
              .free_inodes = disk.free_inodes,
              .unmeasured = unmeasured};
  for (const auto& [log, space] : before.logs) now.logs[log].bytes = space.bytes;
  const bool filling = now.free_bytes + limits.reserve_bytes / kMeasureDivisor < measured_free_;
  if (filling || MonoMs() >= measure_at_ms_) {
    measure_at_ms_ = MonoMs() + kMeasureEveryMs;
    measured_free_ = now.free_bytes;
    const auto sizes = logs.measure();
    if (!sizes.ok()) LogError("log_sizes_unknown error=\"{}\"", sizes.status().ToString());
    if (sizes.ok()) {
      now.logs.clear();
      for (const auto& [log, bytes] : *sizes) now.logs[log].bytes = bytes;
      DiscountInitialSyncs(*sizes, logs);
    }
  }
  for (const auto& [log, space] : now.logs) now.fill.own_bytes += space.bytes;
  JudgeDisk(limits, before, &now);
  const bool changed = now.full != before.full || RefusedLogs(now) != RefusedLogs(before);
  const int64_t wall_us = WallUs();
  if (file_system.ok()) {
    bytes_by_day_.Note(wall_us, disk.free_bytes);
    now.full_us = DiskFullUs(bytes_by_day_.days(), disk.free_bytes, limits.reserve_bytes, wall_us);
  }
  if (disk.free_inodes != UINT64_MAX) {
    if (inodes_by_day_.days().empty()) AdoptFreeInodes(disk.used_inodes + disk.free_inodes);
    inodes_by_day_.Note(wall_us, disk.used_inodes);
    now.fill.inodes_full_us = InodesFullUs(inodes_by_day_.days(), disk.free_inodes, wall_us);
  }
  const MutexLock lock(&mutex_);
  space_ = std::move(now);
  return changed;
}

// On a slow link, an initial sync takes days, and would look like the pace of the last days.
void DiskWatch::DiscountInitialSyncs(const std::map<std::string, uint64_t>& sizes,
                                     const Logs& logs) {
  std::erase_if(asked_at_, [&sizes](const auto& log) { return !sizes.contains(log.first); });
  for (const auto& [log, bytes] : sizes) {
    uint64_t& asked_at = asked_at_.try_emplace(log, bytes).first->second;
    asked_at = std::min(asked_at, bytes);
    if (bytes - asked_at < kGrownMuchBytes) continue;
    if (logs.is_copying(log)) bytes_by_day_.Discount(bytes - asked_at);
    asked_at = bytes;
  }
}

// An older node has noted the free inodes. They tell the used ones, unless the disk had more inodes
// then than it has in `all` today.
void DiskWatch::AdoptFreeInodes(uint64_t all) {
  const AmountByDay older(dir_ + "/inodes-by-day");
  if (std::ranges::any_of(older.days(), [all](const auto& day) { return day.second > all; }))
    return;
  for (const auto& [day, free] : older.days()) inodes_by_day_.Note(day * kDayUs, all - free);
}

DiskUse DiskWatch::Space() const {
  const MutexLock lock(&mutex_);
  return space_;
}

DelayHistory::DelayHistory(const std::string& dir) : file_(dir + "/delays") {
  std::istringstream in = ReadHistory(file_);
  std::string log;
  int64_t slot_s = 0, slot = 0, delay_ms = 0, source_ms = 0;
  const MutexLock lock(&mutex_);
  while (in >> std::quoted(log) >> slot_s >> slot >> delay_ms >> source_ms) {
    if (slot_s == kDelaySlotS) logs_[log][slot] = delay_ms;
    if (slot_s == kEarlierSlotS && slot * slot_s * 1'000'000 > WallUs() - 31 * kDayUs)
      earlier_[log][slot] = {delay_ms, source_ms};
  }
  for (const char* unused : {"-measured", "-backlog"}) std::remove((file_ + unused).c_str());
}

EarlierDelays DelayHistory::EarlierOf(const std::string& log) const {
  const MutexLock lock(&mutex_);
  return earlier_.contains(log) ? earlier_.at(log) : EarlierDelays();
}

DelayHistory::~DelayHistory() {
  const MutexLock lock(&mutex_);
  Write();
}

void DelayHistory::Note(int64_t wall_us, const std::map<std::string, int64_t>& now) {
  const MutexLock lock(&mutex_);
  std::erase_if(logs_, [&now](const auto& log) { return !now.contains(log.first); });
  bool begins = false;
  for (const auto& [log, delay_ms] : now) {
    std::map<int64_t, int64_t>& slots = logs_[log];
    const auto [slot, is_new] = slots.try_emplace(SlotAt(wall_us), delay_ms);
    slot->second = std::max(slot->second, delay_ms);
    begins = begins || is_new;
    slots.erase(slots.begin(), slots.upper_bound(slot->first - kDelaySlots));
  }
  if (begins) Write();
}

std::vector<int64_t> DelayHistory::Of(const std::string& log, int64_t wall_us) const {
  std::vector<int64_t> delays(kDelaySlots, -1);
  const MutexLock lock(&mutex_);
  if (!logs_.contains(log)) return delays;
  for (const auto& [slot, delay_ms] : logs_.at(log)) {
    const int64_t i = slot - SlotAt(wall_us) + kDelaySlots - 1;
    if (i >= 0 && i < kDelaySlots) delays[static_cast<size_t>(i)] = delay_ms;
  }
  return delays;
}

void DelayHistory::Write() const {
  std::ostringstream out;
  for (const auto& [log, slots] : logs_) {
    for (const auto& [slot, delay_ms] : slots)
      out << std::quoted(log) << ' ' << kDelaySlotS << ' ' << slot << ' ' << delay_ms << " -1\n";
  }
  for (const auto& [log, slots] : earlier_) {
    for (const auto& [slot, ms] : slots)
      out << std::quoted(log) << std::format(" {} {} {} {}\n", kEarlierSlotS, slot, ms[0], ms[1]);
  }
  WriteHistory(file_, out.str());
}

}  // namespace kembar
