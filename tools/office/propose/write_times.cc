// SPDX-License-Identifier: Apache-2.0
#include "tools/office/propose/write_times.h"

#include <algorithm>
#include <cmath>
#include <ctime>
#include <set>

#include "replicator/base/decimal.h"

namespace kembar::propose {
namespace {

constexpr uint64_t kTimedRowsMax = 500'000, kTimedRowsInAll = 4'000'000;
constexpr size_t kTimedIdsMin = 8, kTimeColumnsMax = 3, kTiedRowsMax = 8;
constexpr int64_t kMicrosOfSecond = 1'000'000, kTogetherUs = 3'600 * kMicrosOfSecond;

// Reads a transaction's number, or "2019-07-03 14:05:00.5+07" as microseconds. A day is no time.
std::optional<int64_t> TickOf(const Value& text) {
  // 19 is the length of "YYYY-MM-DD HH:MM:SS".
  if (!text || text->size() < 19) {
    int64_t writer = 0;
    return text && ReadNumber(*text, &writer) ? std::optional(writer) : std::nullopt;
  }
  std::tm time{};
  const char* rest = strptime(text->c_str(), "%Y-%m-%d", &time);
  if (rest != nullptr && *rest != '\0') rest = strptime(rest + 1, "%H:%M:%S", &time);
  if (rest == nullptr) return std::nullopt;
  int64_t micros = 0;
  if (*rest == '.') {
    for (int64_t unit = kMicrosOfSecond / 10; *++rest >= '0' && *rest <= '9'; unit /= 10)
      micros += (*rest - '0') * unit;
  }
  std::tm zone{};
  const int64_t east_s =
      *rest != '\0' && strptime(rest, "%z", &zone) != nullptr ? zone.tm_gmtoff : 0;
  return (timegm(&time) - east_s) * kMicrosOfSecond + micros;
}

std::vector<const Field*> TimeColumns(const Fields& fields, size_t table) {
  std::vector<const Field*> columns;
  for (const Field& field : fields.Of(table)) {
    const bool usable = field.kind == ValueKind::kTime && field.IsColumn() && field.bytes >= 19 &&
                        field.filled * 2 > field.sample->size();
    if (usable && columns.size() < kTimeColumnsMax) columns.push_back(&field);
  }
  return columns;
}

}  // namespace

void WriteTimes::NoteFiles(const Field& target,
                           std::vector<std::pair<int64_t, const std::string*>> files) {
  if (files.size() > kTimedRowsMax || !files_.try_emplace(&target, std::move(files)).second) return;
  clocks_.erase(&target);
  std::erase_if(compared_, [&target](const auto& one) { return one.first.second == &target; });
}

// Scanning is costly, so each target is read once, and all share a budget of rows. A target beyond
// the limits has no clocks, and proves nothing.
const std::vector<WriteTimes::Clock>& WriteTimes::ClocksOf(const Field& target) {
  const auto [at, is_new] = clocks_.try_emplace(&target);
  std::vector<Clock>& clocks = at->second;
  const SurveyedTable& table = fields_->table(target.table);
  if (!is_new || table.rows > kTimedRowsMax || !target.IsColumn() || !status_.ok()) return clocks;
  if (rows_read_ > kTimedRowsInAll && !files_.contains(&target)) return clocks;
  rows_read_ += table.rows;
  std::vector<std::string> columns = {target.value};
  if (!table.writers.empty()) {
    columns.emplace_back(kWriterColumn);
    clocks.push_back({.kind = ClockKind::kWriter});
  }
  for (const Field* const time : TimeColumns(*fields_, target.table)) {
    if (time == &target) continue;
    columns.push_back(time->value);
    clocks.push_back({.kind = ClockKind::kColumn});
  }
  const auto take = [&clocks](const capture::Row& row) {
    const int64_t id = IdSet().Add(row.values[0].value_or(""));
    for (size_t i = 0; i < clocks.size() && id != 0; ++i) {
      if (const std::optional<int64_t> tick = TickOf(row.values[i + 1]))
        clocks[i].ticks.emplace_back(*tick, id);
    }
  };
  if (!clocks.empty()) status_ = fields_->survey()->Scan(table.name, columns, take);
  if (const auto files = files_.find(&target); files != files_.end()) {
    Clock& clock = clocks.emplace_back(Clock{.kind = ClockKind::kFile});
    for (const auto& [id, path] : files->second) {
      if (const auto second = fields_->survey()->SecondOf(*path))
        clock.ticks.emplace_back(*second * kMicrosOfSecond, id);
    }
  }
  for (Clock& clock : clocks) std::ranges::sort(clock.ticks);
  return clocks;
}

// A nearest-neighbour test. A row agrees if the id that it names is among the few ticks that are
// nearest to its own time. By chance that has the probability tied / ticks, so `evidence` sums the
// negative logarithms of these. `needed` is the share of distinct ids that must agree.
TimeCorrelation WriteTimes::Agreeing(const Field& field, const std::vector<Value>& times,
                                     const Clock& clock, int64_t shift_s, double needed) {
  const auto& ticks = clock.ticks;
  const auto from = [&ticks](int64_t tick) {
    return std::ranges::lower_bound(ticks, std::pair(tick, INT64_MIN));
  };
  TimeCorrelation found{.agrees = std::vector<bool>(times.size())};
  std::set<int64_t> tried, agreed;
  double evidence = 0;
  for (size_t row = 0; row < times.size(); ++row) {
    const int64_t id = IdSet().Add((*field.sample)[row].value_or(""));
    const std::optional<int64_t> own = TickOf(times[row]);
    if (id == 0) continue;
    // Stop early when so many ids have failed that `needed` is out of reach.
    if (Ratio(tried.size() - agreed.size(), field.ids.size()) > 1.1 - needed && tried.size() > 16)
      return {};
    tried.insert(id);
    if (!own) continue;
    const int64_t tick = *own - shift_s * kMicrosOfSecond;
    const auto after = from(tick);
    int64_t nearest = after == ticks.end() ? INT64_MAX : after->first - tick;
    if (after != ticks.begin()) nearest = std::min(nearest, tick - std::prev(after)->first);
    if (nearest > (clock.kind == ClockKind::kWriter ? 0 : kTogetherUs)) continue;
    const auto first = from(tick - nearest), end = from(tick + nearest + 1);
    const auto tied = static_cast<size_t>(end - first);
    if (tied > kTiedRowsMax ||
        std::none_of(first, end, [id](const auto& one) { return one.second == id; }))
      continue;
    found.agrees[row] = true;
    if (agreed.insert(id).second) evidence += std::log(Ratio(ticks.size(), tied));
  }
  found.proves = agreed.size() >= kTimedIdsMin && Ratio(agreed.size(), tried.size()) >= needed &&
                 evidence >= kBeyondChance;
  found.why =
      "For " + PartText(agreed.size(), tried.size()) + " values tried, " +
      (clock.kind == ClockKind::kWriter ? "one transaction has written both rows."
       : clock.kind == ClockKind::kFile ? "that file was written nearest in time to the row."
                                        : "that row was written nearest in time.");
  return found;
}

const TimeCorrelation& WriteTimes::Compare(const Field& field, const Field& target) {
  const auto [at, is_new] = compared_.try_emplace({&field, &target});
  TimeCorrelation& found = at->second;
  const SurveyedTable& own = fields_->table(field.table);
  if (!is_new || field.ids.size() < kTimedIdsMin || field.kind == ValueKind::kList ||
      field.table == target.table)
    return found;
  const std::vector<const Field*> columns = TimeColumns(*fields_, field.table);
  if (own.writers.empty() && columns.empty()) return found;
  // Numbers without gaps (`counts`) may count the rows of any table that grows in step with the
  // target. One row more or less there would shift all later ones. So they must reach its end, and
  // all that are tried must agree. 0.9 is a heuristic.
  const std::vector<int64_t>& ids = field.ids.ids;
  const double in_table = static_cast<double>(ids.size()) * Ratio(own.rows, own.sampled());
  const int64_t steps = (ids.back() - ids.front()) / field.ids.step + 1;
  const bool counts =
      field.ids.numeric && field.MostlyUnique() && in_table >= 0.9 * static_cast<double>(steps);
  for (const Clock& clock : ClocksOf(target)) {
    const auto newer = [&ids](const auto& tick) { return tick.second > ids.back(); };
    if (counts && own.rows <= own.sampled() && std::ranges::any_of(clock.ticks, newer)) continue;
    const double needed = counts ? 1 : 0.85;
    if (clock.kind == ClockKind::kWriter) {
      found = Agreeing(field, own.writers, clock, 0, needed);
      if (found.proves) return found;
      continue;
    }
    for (const Field* const time : columns) {
      // A column without a zone has the time of the office, but a file has UTC.
      for (const int64_t hours : {0, 7, 8, 9}) {
        if (hours > 0 && clock.kind != ClockKind::kFile) break;
        found = Agreeing(field, *time->sample, clock, hours * 3'600, needed);
        if (found.proves) return found;
      }
    }
  }
  return found = {};
}

}  // namespace kembar::propose
