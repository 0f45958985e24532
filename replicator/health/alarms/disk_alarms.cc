// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/disk_alarms.h"

#include <algorithm>
#include <optional>
#include <string>

#include "replicator/base/cause.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

constexpr int64_t kOrderDiskDays = 60;  // how long it takes to buy a disk
constexpr uint64_t kMostlyUsedPercent = 90;
constexpr uint64_t kAmpleReserves = 4;
constexpr uint64_t kAmpleInodes = 100'000;

// Nothing: that time is not known, or far away.
std::optional<int64_t> FewDaysUntil(int64_t full_us, int64_t now_us) {
  const int64_t days = (full_us - now_us) / kDayUs;
  if (full_us == 0 || days >= kOrderDiskDays) return std::nullopt;
  return std::max<int64_t>(days, 0);
}

// The worst that can be said of the free bytes.
std::optional<Alarm> JudgeFreeBytes(const NodeFacts& facts) {
  const std::string free = std::to_string(facts.disk_free_bytes >> 20);
  if (const std::string& error = facts.disk_fill.unmeasured; !error.empty()) {
    const Msg why = Msg("the free disk space cannot be measured: {}", {Msg::Finished(error)});
    return Alarm{Condition::kStatusUnreadable, {why.English()}};
  }
  if (facts.disk_full) {
    return Alarm{.condition = Condition::kDiskFull,
                 .values = {free, std::to_string(facts.disk_reserve_bytes >> 20)},
                 .cause = CauseOfFullDisk(facts)};
  }
  if (facts.documents_refused) return Alarm{Condition::kDocumentsRefused, {free}};
  if (const auto days = FewDaysUntil(facts.disk_full_us, facts.wall_us)) {
    return Alarm{Condition::kDiskFillsSoon, {std::to_string(*days)}};
  }
  const DiskFill& fill = facts.disk_fill;
  const uint64_t percent = PercentUsed(fill.used_bytes, facts.disk_free_bytes);
  if (percent < kMostlyUsedPercent) return std::nullopt;
  // Only a note, by a heuristic: the free space is still several times the limit below which
  // documents are refused, and all logs could double.
  if (facts.disk_free_bytes >=
      std::max(kAmpleReserves * facts.space_needed_bytes, fill.own_bytes)) {
    return Alarm{Condition::kDiskMostlyUsed, {std::to_string(percent)}};
  }
  return Alarm{Condition::kDiskNearlyUsed, {std::to_string(percent), free}};
}

bool LacksInodes(const DiskFill& fill, int64_t now_us) {
  if (fill.free_inodes < 2 * kInodesReserve || FewDaysUntil(fill.inodes_full_us, now_us))
    return true;
  return fill.free_inodes < kAmpleInodes &&
         PercentUsed(fill.used_inodes, fill.free_inodes) >= kMostlyUsedPercent;
}

}  // namespace

Cause CauseOfFullDisk(const NodeFacts& facts) {
  const bool lacks_only_inodes = facts.disk_full && IsOutOfInodes(facts.disk_fill, true) &&
                                 facts.disk_free_bytes >= facts.disk_reserve_bytes;
  return lacks_only_inodes ? Cause::kNoInodes : Cause::kNone;
}

std::vector<Alarm> DiskSpaceAlarms(const NodeFacts& facts) {
  std::vector<Alarm> alarms;
  if (const std::optional<Alarm> bytes = JudgeFreeBytes(facts); bytes && !IsNote(*bytes)) {
    alarms.push_back(*bytes);
  }
  if (LacksInodes(facts.disk_fill, facts.wall_us)) {
    alarms.push_back({Condition::kFewInodes, {std::to_string(facts.disk_fill.free_inodes)}});
  }
  return alarms;
}

std::vector<Alarm> DiskSpaceNotes(const NodeFacts& facts) {
  const std::optional<Alarm> bytes = JudgeFreeBytes(facts);
  if (bytes && IsNote(*bytes)) return {*bytes};
  return {};
}

}  // namespace kembar
