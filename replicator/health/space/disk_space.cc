// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/space/disk_space.h"

#include <algorithm>

#include "replicator/base/config_text.h"
#include "replicator/base/msg.h"
#include "replicator/base/quota_allowance.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

// A refused log is accepted again when this fraction of the node's reserve is free in addition.
constexpr uint64_t kSlackDivisor = 8;
constexpr double kDaysMax = 3'650;
// What frees space may use this fraction of the node's reserve. It leaves as much free, or
// kLastFreeBytes if that is less.
constexpr uint64_t kSpareDivisor = 4;
constexpr uint64_t kLastFreeBytes = uint64_t{256} << 20;

// The part of a log's reserve that it has not used yet.
uint64_t Owed(const LogShare& share, uint64_t bytes) {
  return share.reserve_bytes > bytes ? share.reserve_bytes - bytes : 0;
}

// The middle one of the last three days; 0: there are not so many.
double RecentPace(const std::vector<double>& a_day) {
  if (a_day.size() < 3) return 0;
  std::vector<double> last(a_day.end() - 3, a_day.end());
  std::ranges::sort(last);
  return last[1];
}

// The mean of the days without the fastest tenth, which is rounded up.
double UsualPace(std::vector<double> a_day) {
  std::ranges::sort(a_day);
  a_day.resize(a_day.size() - (a_day.size() + 9) / 10);
  double sum = 0;
  for (const double bytes : a_day) sum += bytes;
  return a_day.empty() ? 0 : sum / static_cast<double>(a_day.size());
}

}  // namespace

uint64_t PercentUsed(uint64_t used, uint64_t free) {
  const double all = static_cast<double>(used) + static_cast<double>(free);
  return used == 0 ? 0 : static_cast<uint64_t>(100 * static_cast<double>(used) / all);
}

LogShare DiskLimits::Of(const std::string& log) const {
  LogShare others;
  for (const LogShare& share : shares) {
    if (share.log == log) return share;
    if (share.log == "*") others = share;
  }
  return others;
}

std::string WhyDiskRefuses(const DiskUse& disk) {
  if (!disk.fill.unmeasured.empty()) {
    return Msg("the disk counts as nearly full, because it cannot be measured: {}",
               {Msg::Finished(disk.fill.unmeasured)})
        .English();
  }
  if (!IsOutOfInodes(disk.fill, /*was_full=*/true)) return Msg("disk nearly full").English();
  return Msg("disk nearly full: it has no free inodes").English();
}

void JudgeDisk(const DiskLimits& limits, const DiskUse& before, DiskUse* now) {
  const uint64_t reserve = limits.reserve_bytes;
  const uint64_t slack = reserve / kSlackDivisor;
  now->full = now->free_bytes < reserve + (before.full ? slack : 0) ||
              IsOutOfInodes(now->fill, before.full);
  const bool has_spare = now->free_bytes >= std::min(reserve / kSpareDivisor, kLastFreeBytes) &&
                         now->fill.free_inodes >= kInodesReserve / 2;
  // The unused reserves of all logs, also of configured ones that do not exist yet. A log that has
  // used up its own reserve must leave these free.
  uint64_t owed = 0;
  for (const auto& [log, space] : now->logs) owed += Owed(limits.Of(log), space.bytes);
  for (const LogShare& share : limits.shares) {
    if (share.log != "*" && !now->logs.contains(share.log)) owed += share.reserve_bytes;
  }
  for (auto& [log, space] : now->logs) {
    const LogShare share = limits.Of(log);
    const auto was = before.logs.find(log);
    const bool was_refused = was != before.logs.end() && !was->second.refused.empty();
    const uint64_t own = Owed(share, space.bytes);  // a log with unused reserve has disk space
    const uint64_t others = own == 0 ? owed : 0;
    space.quota_bytes = share.quota_bytes;
    const uint64_t allowance = QuotaAllowance(share.quota_bytes);
    const bool is_over = share.quota_bytes != 0 && space.bytes > share.quota_bytes;
    if (is_over)
      space.contents_refused = Msg("over its quota of {}", {SizeText(share.quota_bytes)}).English();
    uint64_t spare = reserve / kSpareDivisor;
    if (now->full) {
      space.refused = WhyDiskRefuses(*now);
    } else if (is_over && space.bytes > share.quota_bytes + allowance) {
      space.refused = space.contents_refused;
      spare = allowance;
    } else if (others != 0 && now->free_bytes < reserve + others + (was_refused ? slack : 0)) {
      space.refused = Msg("what is free on the disk is reserved for other logs").English();
    }
    if (space.refused.empty()) continue;
    space.contents_refused = space.refused;
    space.spare_bytes = has_spare ? spare : 0;
  }
}

int64_t DiskFullUs(const std::map<int64_t, uint64_t>& free_by_day, uint64_t free_bytes,
                   uint64_t reserve_bytes, int64_t now_us) {
  std::vector<double> a_day;  // bytes that were written
  for (auto day = free_by_day.begin(); day != free_by_day.end(); ++day) {
    const auto next = std::next(day);
    if (next == free_by_day.end()) break;
    a_day.push_back((static_cast<double>(day->second) - static_cast<double>(next->second)) /
                    static_cast<double>(next->first - day->first));
  }
  // Working days are faster than the average of a week, but not twice as fast.
  const double usual = UsualPace(a_day), recent = RecentPace(a_day);
  const double pace = recent >= 2 * usual ? recent : usual;
  if (pace <= 0 || free_bytes <= reserve_bytes) return 0;
  const double days = static_cast<double>(free_bytes - reserve_bytes) / pace;
  return days > kDaysMax ? 0 : now_us + static_cast<int64_t>(days * kDayUs);
}

int64_t InodesFullUs(const std::map<int64_t, uint64_t>& used_by_day, uint64_t free_inodes,
                     int64_t now_us) {
  uint64_t most = 0;
  for (const auto& [day, used] : used_by_day) most = std::max(most, used);
  std::map<int64_t, uint64_t> left_by_day;  // only their differences matter
  for (const auto& [day, used] : used_by_day) left_by_day[day] = most - used;
  return DiskFullUs(left_by_day, free_inodes, kInodesReserve, now_us);
}

}  // namespace kembar
