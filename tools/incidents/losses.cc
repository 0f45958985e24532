// SPDX-License-Identifier: Apache-2.0
#include "tools/incidents/losses.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "replicator/base/time.h"
#include "replicator/log/record.h"

namespace kembar {
namespace {

constexpr int64_t kLossMinuteUs = 60'000'000;
constexpr int64_t kFirstDropsUs = 5'000'000;
constexpr int64_t kLossWindowsUs[] = {kLossMinuteUs, 60 * kLossMinuteUs, kDayUs};

}  // namespace

uint64_t LossId(std::string_view item) {
  return std::max<uint64_t>(std::hash<std::string_view>()(item), 1);
}

// Adds steps from the newest to the oldest. Says what is missing now, compared with the state
// before the step that was added last.
class LossLedger::Tally {
 public:
  explicit Tally(const LossLedger& ledger)
      : ledger_(ledger),
        all_(static_cast<int64_t>(ledger.living_.size()) - std::ssize(ledger.held_.gone)),
        packages_(ledger.living_packages_) {}

  void Add(const Step& step) {
    for (const Gain& gain : step.gains) Shift(gain.group, -int64_t{gain.count});
    for (const Gone& gone : step.gone) {
      if (gone.kept || Shift(gone.group, 1) <= 0 || gone.was.package == 0) continue;
      Harm(gone, /*held=*/&step == &ledger_.held_);
    }
  }

  uint64_t lost() const { return static_cast<uint64_t>(lost_); }
  // The configured share of all items.
  uint64_t share() const {
    return (static_cast<uint64_t>(std::max(all_, lost_)) * ledger_.rules_.percent + 99) / 100;
  }
  bool IsMuch() const {
    const uint64_t ruined = std::min(ruined_, lost());
    const bool of_packages = ruined > 0 && ruined * 100 >= packages_ * ledger_.rules_.percent;
    return lost() >= ledger_.rules_.min && (lost() >= share() || of_packages);
  }
  // Takes one missing item of this group out of the count. False: none is left.
  bool TakeOne(uint32_t group) { return missing_[group]-- > 0; }

 private:
  struct Harmed {
    uint64_t deleted = 0, held = 0;
    bool ruined = false;
  };

  int64_t Shift(uint32_t group, int64_t by) {
    int64_t& missing = missing_[group];
    lost_ += std::max<int64_t>(missing + by, 0) - std::max<int64_t>(missing, 0);
    all_ += by;
    return missing += by;
  }

  // A package is ruined when half of its items are gone, or its rows in a table that is empty now.
  void Harm(const Gone& gone, bool held) {
    const uint64_t living = ledger_.packages_.all[gone.was.package].items;
    const auto [entry, is_new] = harmed_.try_emplace(gone.was.package);
    Harmed& harmed = entry->second;
    if (is_new && living == 0) ++packages_;
    ++(held || gone.overwritten ? harmed.held : harmed.deleted);  // these still count as living
    const bool emptied = ledger_.of_ == Of::kRows && ledger_.tables_.all[gone.group].items == 0;
    const bool half = harmed.deleted + 2 * harmed.held >= living;
    if ((emptied || half) && !std::exchange(harmed.ruined, true)) ++ruined_;
  }

  const LossLedger& ledger_;
  std::unordered_map<uint32_t, int64_t> missing_;  // by group; negative: it has grown
  std::unordered_map<uint32_t, Harmed> harmed_;    // by package
  int64_t lost_ = 0;
  int64_t all_;
  uint64_t ruined_ = 0;
  uint64_t packages_;
};

uint32_t LossLedger::Groups::NumberOf(std::string_view name) {
  if (name.empty() || name == kNoPackage) return 0;
  if (const auto found = numbers.find(name); found != numbers.end()) return found->second;
  all.push_back({.name = std::string(name)});
  return numbers[all.back().name] = static_cast<uint32_t>(all.size() - 1);
}

void LossLedger::Insert(const LivingItems::Entry& entry, uint32_t table) {
  living_.Set(entry);
  ++tables_.all[table].items;
  if (packages_.all[entry.package].items++ == 0 && entry.package != 0) ++living_packages_;
}

void LossLedger::Remove(const LivingItems::Entry& entry, uint32_t table) {
  --tables_.all[table].items;
  if (--packages_.all[entry.package].items == 0 && entry.package != 0) --living_packages_;
  living_.Erase(entry.name);
}

void LossLedger::Know(const Item& item) {
  const uint64_t name = LossId(item.name);
  if (living_.Find(name) != nullptr) return;
  const uint32_t table = tables_.NumberOf(item.table);
  Insert({name, item.content, packages_.NumberOf(item.package)}, table);
}

void LossLedger::NameColumns(std::string_view table, std::set<std::string> columns) {
  const uint32_t number = tables_.NumberOf(table);
  tables_.all[number].columns = std::move(columns);
}

void LossLedger::NoteGone(const Gone& gone, const LogMoment& before) {
  if (current_.gone.empty() || before.index < current_.before.index) current_.before = before;
  current_.gone.push_back(gone);
}

void LossLedger::AddGain(const Gain& gain, Step* step) const {
  const auto same = of_ == Of::kRows ? std::ranges::find(step->gains, gain.group, &Gain::group)
                                     : step->gains.end();
  if (same == step->gains.end()) return step->gains.push_back(gain);
  same->count += gain.count;
}

void LossLedger::Put(const Item& item, const LogMoment& before) {
  const uint32_t table = tables_.NumberOf(item.table);
  const LivingItems::Entry entry{LossId(item.name), item.content, packages_.NumberOf(item.package)};
  const bool first = tables_.all[table].items == 0;
  std::optional<LivingItems::Entry> was;
  if (const LivingItems::Entry* const found = living_.Find(entry.name)) {
    was = *found;
    Remove(*was, table);
  } else if (!current_.gone.empty() && current_.gone.back().was.name == entry.name) {
    was = current_.gone.back().was;  // it moves to another package
    current_.gone.pop_back();
  }
  Insert(entry, table);
  if (was && (of_ == Of::kRows || was->content == entry.content)) return;
  if (was && former_.erase(entry.name ^ entry.content) > 0) return;
  if (was) NoteGone({.was = *was, .group = was->content, .overwritten = true}, before);
  if (current_.gone.empty() && current_.gains.empty()) current_.before = before;
  AddGain({of_ == Of::kRows ? table : entry.content, 1, first}, &current_);
}

void LossLedger::Delete(const Item& item, const LogMoment& before) {
  const LivingItems::Entry* const found = living_.Find(LossId(item.name));
  if (found == nullptr || found->package != packages_.NumberOf(item.package)) return;
  const LivingItems::Entry was = *found;
  const uint32_t table = tables_.NumberOf(item.table);
  Remove(was, table);
  NoteGone({.was = was, .group = of_ == Of::kRows ? table : was.content}, before);
}

uint64_t LossLedger::EndStep(int64_t time_us, bool intended) {
  Step step = std::exchange(current_, {});
  step.time_us = time_us;
  while (!steps_.empty() && steps_.front().time_us < time_us - kDayUs &&
         steps_.front().before.index < keep_from_) {
    steps_.pop_front();
  }
  if (intended) step.gone.clear();
  if (intended && keep_from_ == UINT64_MAX) return 0;  // otherwise its gains may be a restore
  if (step.gone.empty() && step.gains.empty()) return 0;
  // No last good moment lies between steps without losses, so they are joined to save memory.
  const bool joins = step.gone.empty() && !steps_.empty() && steps_.back().gone.empty() &&
                     time_us - steps_.back().time_us < kLossMinuteUs;
  if (joins) {
    for (const Gain& gain : step.gains) AddGain(gain, &steps_.back());
    return 0;
  }
  // A transaction is committed before its records are appended, much earlier if the agent was away.
  step.before.time_us = std::min(step.before.time_us, time_us - 1);
  steps_.push_back(std::move(step));
  return steps_.back().gone.size();
}

void LossLedger::Hold(const std::vector<std::string>& items, const LogMoment& before,
                      int64_t time_us) {
  held_ = {.before = before, .time_us = time_us};
  for (const std::string& item : items) {
    const LivingItems::Entry* const found = living_.Find(LossId(item));
    if (found != nullptr) held_.gone.push_back({.was = *found, .group = found->content});
  }
}

std::vector<const LossLedger::Step*> LossLedger::NewestFirst() const {
  std::vector<const Step*> steps = {&held_};
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) steps.push_back(&*step);
  return steps;
}

// First finds the latest moment since which much is missing. The damage may have begun before that.
// So earlier losses are added while they came faster than an ordinary pace. That pace follows from
// the shortest of the three windows in which much was lost. The first few losses may be recorded a
// moment before the others, so those of the last seconds before the onset count too.
std::optional<LogMoment> LossLedger::FindOnset() const {
  Tally tally(*this);
  const Step* newest = nullptr;
  const Step* core = nullptr;
  const Step* onset = nullptr;
  double pace = 0;  // items in a microsecond
  double best = 0;
  int64_t best_us = 0;
  uint64_t lost = 0;  // since the onset
  for (const Step* step : NewestFirst()) {
    if (newest != nullptr && step->time_us < newest->time_us - kDayUs) break;
    tally.Add(*step);
    if (step->gone.empty()) continue;
    if (newest == nullptr) newest = step;
    if (core == nullptr) {
      if (!tally.IsMuch()) continue;
      core = step;
      const int64_t window_us =
          *std::ranges::lower_bound(kLossWindowsUs, newest->time_us - core->time_us);
      pace =
          std::max(static_cast<double>(rules_.min) / 2, static_cast<double>(tally.share()) / 20) /
          static_cast<double>(window_us);
    }
    const double score = static_cast<double>(tally.lost()) -
                         pace * static_cast<double>(core->time_us - step->time_us);
    if (score > best) {
      best = score;
      best_us = step->time_us;
    } else if (step->time_us < best_us - kFirstDropsUs || tally.lost() <= lost) {
      continue;
    }
    onset = step;
    lost = tally.lost();
  }
  if (onset == nullptr) return std::nullopt;
  const bool held_first = !held_.gone.empty() && held_.before.index < onset->before.index;
  return held_first ? held_.before : onset->before;
}

// A deleted item is kept if its content lives on. Each living item stands in for one deleted item.
void LossLedger::KeepMoved() {
  std::unordered_map<uint32_t, int64_t> spare;  // by content
  for (const Step& step : steps_) {
    for (const Gone& gone : step.gone) spare[gone.was.content] -= gone.kept && gone.heir == 0;
  }
  for (const LivingItems::Entry& entry : living_.slots()) {
    const auto found = entry.name == 0 ? spare.end() : spare.find(entry.content);
    if (found != spare.end()) ++found->second;
  }
  for (const Gone& gone : held_.gone) --spare[gone.was.content];
  for (Step& step : steps_) {
    for (Gone& gone : step.gone) {
      // An item that is back under its own name has counted as a gain already.
      if (gone.kept || gone.overwritten || living_.Find(gone.was.name) != nullptr) continue;
      gone.kept = spare[gone.was.content]-- > 0;
    }
  }
}

// With equal columns the rows must be equal too, and KeepMoved has found those. Only within one
// transaction may they differ, as when an update moves them to another partition.
bool LossLedger::MayInherit(uint32_t heir, uint32_t table, const Step& step) const {
  const std::set<std::string>& old_columns = tables_.all[table].columns;
  const std::set<std::string>& new_columns = tables_.all[heir].columns;
  if (heir == table) return false;
  const auto gain = std::ranges::find(step.gains, heir, &Gain::group);
  const bool at_once = gain != step.gains.end();
  if (at_once && gain->first) return true;
  const auto shared = std::ranges::count_if(
      old_columns, [&](const std::string& column) { return new_columns.contains(column); });
  return (at_once || old_columns != new_columns) && 2 * shared > std::ssize(old_columns);
}

// An application may fill a table and empty it again. Rows outside the packages are such scratch if
// their table has gained them lately. But as many gains as older rows have gone may be those rows
// in a new place. Without any packages, nobody knows which rows matter.
void LossLedger::KeepScratch() {
  if (living_packages_ == 0) return;
  std::map<uint32_t, int64_t> gained;  // by table
  int64_t older_gone = 0;
  for (Step& step : steps_) {
    for (const Gain& gain : step.gains) gained[gain.group] += gain.count;
    for (Gone& gone : step.gone) {
      int64_t& rows = gained[gone.group];
      const bool loose = gone.was.package == 0;
      if (loose && rows > older_gone) gone.kept = true;
      if (loose && rows == 0) ++older_gone;
      rows = std::max<int64_t>(rows - 1, 0);
    }
  }
}

// Counts for each table the rows that it has gained and still has, and that stand in for no other.
std::map<uint32_t, int64_t> LossLedger::SpareRows() const {
  std::map<uint32_t, int64_t> gained, used;
  for (const Step& step : steps_) {
    for (const Gain& gain : step.gains) gained[gain.group] += gain.count;
    for (const Gone& gone : step.gone) {
      int64_t& rows = gained[gone.group];
      rows = std::max<int64_t>(rows - 1, 0);
      used[gone.group] = std::min(used[gone.group], rows);
      if (gone.heir != 0) ++used[gone.heir];
    }
  }
  for (const auto& [table, rows] : used) gained[table] -= rows;
  std::erase_if(gained, [](const auto& table) { return table.second <= 0; });
  return gained;
}

// A migration may copy rows into a table with other columns. Each row that such a table has gained
// stands in for one deleted row.
void LossLedger::KeepInherited() {
  std::map<uint32_t, int64_t> spare = SpareRows();
  for (Step& step : steps_) {
    std::map<uint32_t, std::vector<Gone*>> by_table;
    for (Gone& gone : step.gone) {
      if (!gone.kept) by_table[gone.group].push_back(&gone);
    }
    for (auto& [table, rows] : by_table) {
      for (auto& [heir, count] : spare) {
        if (count == 0 || !MayInherit(heir, table, step)) continue;
        for (; count > 0 && !rows.empty(); --count, rows.pop_back()) {
          rows.back()->kept = true;
          rows.back()->heir = heir;
        }
      }
    }
  }
}

std::optional<Loss> LossLedger::Judge() {
  if (!FindOnset()) return std::nullopt;
  KeepMoved();  // only now, because it reads all items
  if (of_ == Of::kRows) {
    KeepScratch();
    KeepInherited();
  }
  const std::optional<LogMoment> onset = FindOnset();
  if (!onset) return std::nullopt;
  const uint64_t kept_from = keep_from_;
  Loss loss = Since(*onset);
  keep_from_ = kept_from;
  return loss;
}

Loss LossLedger::Since(const LogMoment& last_good) {
  keep_from_ = last_good.index;
  std::vector<const Step*> steps = NewestFirst();
  std::erase_if(steps, [&](const Step* step) {
    return step != &held_ && step->before.index < last_good.index;
  });
  Tally tally(*this);
  for (const Step* step : steps) tally.Add(*step);
  Loss loss{.last_good = last_good, .lost = tally.lost()};
  for (const Step* step : steps) {
    for (const Gone& gone : step->gone) {
      if (gone.kept || !tally.TakeOne(gone.group)) continue;
      if (step == &held_) ++loss.held;
      if (gone.was.package != 0) loss.packages.insert(packages_.all[gone.was.package].name);
      if (of_ == Of::kFiles) loss.files.push_back(gone.was.name);
    }
  }
  return loss;
}

uint64_t LossLedger::CountBack(uint64_t last_good_index) const {
  uint64_t back = 0;
  for (const Step& step : steps_) {
    if (step.before.index < last_good_index) continue;
    for (const Gone& gone : step.gone) {
      const LivingItems::Entry* const now = living_.Find(gone.was.name);
      if (now != nullptr && now->content == gone.was.content) ++back;
    }
  }
  return back;
}

void LossLedger::Forgive() {
  for (const Step& step : steps_) {
    for (const Gone& gone : step.gone) {
      if (gone.overwritten) former_.insert(gone.was.name ^ gone.was.content);
    }
  }
  steps_.clear();
  held_ = {};
  keep_from_ = UINT64_MAX;
}

void LossLedger::ForgiveDeletions() {
  for (Step& step : steps_) {
    std::erase_if(step.gone, [](const Gone& gone) { return !gone.overwritten; });
  }
  held_ = {};
}

}  // namespace kembar
