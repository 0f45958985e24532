// SPDX-License-Identifier: Apache-2.0
// sources.cc — see sources.h.
#include "node/view/sources.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "replicator/health/conditions.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// Each capture and each of its alarms stands in every status of the node, so whoever may append
// must not be able to make many. An office has two or three captures.
constexpr size_t kCapturesMax = 64;
constexpr size_t kTroubleBytesMax = size_t{64} << 10;
constexpr size_t kTroubleAlarmsMax = 32;

// The items that say something about a source, or a drill.
constexpr const char* kPrefixes[] = {kProgressPrefix, kTroublePrefix, kRetiredPrefix,
                                     kIdentityPrefix, kDrillPrefix};
bool ConcernsSource(std::string_view item) {
  return std::any_of(std::begin(kPrefixes), std::end(kPrefixes),
                     [item](const char* prefix) { return item.starts_with(prefix); });
}

}  // namespace

void Sources::Take(const Record& record, Log* log) {
  const ItemName name = ParseItem(record.item);
  if (name.kind == ItemKind::kDrill) {
    log->drills.last = DecodeDrill(record.payload, record.time_us);
    return;
  }
  if (log->sources.size() >= kCapturesMax && !log->sources.contains(name.key)) {
    const auto last_heard = [](const auto& one) { return one.second.seen.index; };
    log->sources.erase(std::ranges::min_element(log->sources, {}, last_heard));
  }
  Source& source = log->sources[name.key];
  SourceSeen& seen = source.seen;
  seen.source = name.key;
  seen.retired = name.kind == ItemKind::kRetired;
  if (name.kind == ItemKind::kTrouble) {
    seen.alarms.clear();
    if (record.kind == RecordKind::kPut) {
      seen.alarms = WorstFirst(DecodeTrouble(record.payload.substr(0, kTroubleBytesMax), name.key));
      if (seen.alarms.size() > kTroubleAlarmsMax) seen.alarms.resize(kTroubleAlarmsMax);
    }
  }
  const bool is_progress = name.kind == ItemKind::kProgress;
  if (source.progressed && !is_progress) return;
  source.progressed = is_progress;
  source.read_ms = MonoMs();
  seen.index = record.index;
  seen.time_us = record.clock_us != 0 ? record.clock_us : record.time_us;
  // For a capture that never made progress, the silence counts from its first alarm.
  for (const Alarm& alarm : seen.alarms) {
    if (!is_progress && alarm.since_us != 0) seen.time_us = std::min(seen.time_us, alarm.since_us);
  }
}

std::vector<SourceSeen> Sources::Of(const std::string& log) const {
  std::vector<SourceSeen> sources;
  const int64_t wall_us = WallUs();
  const int64_t now_ms = MonoMs();
  MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  if (known == logs_.end()) return sources;
  for (const auto& [name, source] : known->second.sources) {
    SourceSeen& seen = sources.emplace_back(source.seen);
    // The primary's clock may be ahead of this one, or may have been.
    seen.silent_ms = std::max((wall_us - seen.time_us) / 1'000, now_ms - source.read_ms);
  }
  return sources;
}

DrillsSeen Sources::DrillsOf(const std::string& log) const {
  const MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? DrillsSeen() : known->second.drills;
}

Applied Sources::applied(const std::string& log) const {
  MutexLock lock(&mutex_);
  const auto known = logs_.find(log);
  return known == logs_.end() ? Applied() : known->second.applied;
}

Status Sources::Apply(const std::string& log, std::span<const RecordView> records,
                      const Applied& end) {
  MutexLock lock(&mutex_);
  Log& state = logs_[log];
  for (const RecordView& view : records) {
    if (view.index == 0) continue;  // damaged; the next sign of life comes soon
    if (view.index == 1) state.drills.log_begun_us = view.time_us;
    if (view.package == kNoPackage && ConcernsSource(view.item)) Take(ToRecord(view), &state);
  }
  state.applied = end;
  return {};
}

Status Sources::Forget(const std::string& log) {
  const MutexLock lock(&mutex_);
  logs_.erase(log);
  return {};
}

// The newest versions of a few items say as much as all records, so only these are read.
Status Sources::Rewind(const std::string& log, const Applied& committed) {
  // Ordered by index, because progress after a retirement ends the retirement.
  std::map<uint64_t, Record> newest;
  for (const char* prefix : kPrefixes) {
    const ItemQuery query{.package = kNoPackage, .item_prefix = prefix, .as_of = committed.index};
    RETURN_IF_ERROR(ForEachRecord(*store_, log, query, [&newest](const Record& record) {
      newest[record.index] = record;
      return true;
    }));
  }
  Log state{.applied = committed};
  // If the first record is damaged, no alarm reports a missing first drill. `verify` finds it.
  const Result<Record> first = ReadRecord(*store_, log, 1);
  if (committed.index > 0 && first.ok()) state.drills.log_begun_us = first->time_us;
  for (const auto& [index, record] : newest) Take(record, &state);
  MutexLock lock(&mutex_);
  logs_[log] = std::move(state);
  return {};
}

}  // namespace kembar
