// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/losses.h"

#include <algorithm>
#include <ranges>
#include <unordered_map>
#include <utility>

#include "replicator/base/time.h"
#include "replicator/log/record.h"

namespace kembar::incidents {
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
        all_(static_cast<int64_t>(ledger.living_.size())),
        packages_(ledger.living_packages_) {}

  void Add(const Step& step) {
    for (const Gain& gain : step.gains) Shift(gain.group, -int64_t{gain.count});
    for (const Gone& gone : step.gone) {
      if (gone.kept) continue;
      if (gone.claim != 0) {
        AddClaimed(gone.group);
      } else if (Shift(gone.group, 1) > 0) {
        if (gone.old_upload) old_uploads_.insert(gone.was.name);
        if (gone.was.package != 0) Harm(gone);
      }
    }
  }

  uint64_t lost() const { return static_cast<uint64_t>(lost_); }
  // If much is missing: the configured share of all items, or of the table that has lost much. Or
  // the minimum, because an application does not rewrite the old files of its packages in bulk.
  std::optional<uint64_t> Much() const {
    if (lost() < ledger_.rules_.min) return std::nullopt;
    const uint64_t share = ShareOf(std::max(all_, lost_));
    const uint64_t ruined = std::min(ruined_, lost());
    const bool of_packages = ruined > 0 && ruined * 100 >= packages_ * ledger_.rules_.percent;
    if (lost() >= share || of_packages) return share;
    if (old_uploads_.size() >= ledger_.rules_.min) return ledger_.rules_.min;
    for (const uint32_t table : large_) {
      const Count& count = counts_.at(table);
      const uint64_t of_table = ShareOf(static_cast<int64_t>(ledger_.tables_.all[table].items) +
                                        count.missing + count.claimed);
      if (std::cmp_greater_equal(count.missing, std::max(of_table, ledger_.rules_.min))) {
        return of_table;
      }
    }
    return std::nullopt;
  }

 private:
  struct Harmed {
    uint64_t deleted = 0, overwritten = 0;
    bool ruined = false;
  };

  struct Count {
    int64_t missing = 0;  // negative: the group has grown
    int64_t claimed = 0;  // missing too, but an incident is about them
  };

  uint64_t ShareOf(int64_t items) const {
    return (static_cast<uint64_t>(std::max<int64_t>(items, 0)) * ledger_.rules_.percent + 99) / 100;
  }

  int64_t Shift(uint32_t group, int64_t by) {
    int64_t& missing = counts_[group].missing;
    lost_ += std::max<int64_t>(missing + by, 0) - std::max<int64_t>(missing, 0);
    all_ += by;
    missing += by;
    if (ledger_.of_ == Of::kRows && std::cmp_equal(missing, ledger_.rules_.min)) {
      large_.insert(group);
    }
    return missing;
  }

  // Takes a loss that an incident has claimed. If its group has grown since, the item was restored,
  // and cancels that gain, which must not make up for another loss.
  void AddClaimed(uint32_t group) {
    if (counts_[group].missing < 0) return void(Shift(group, 1));
    ++counts_[group].claimed;
    ++all_;
    before_claim_ = true;
  }

  // A package is ruined when half of its items are gone, or its rows in a table that is empty now.
  // `half` is deleted + overwritten >= (living + deleted) / 2, because it had living + deleted.
  void Harm(const Gone& gone) {
    // A later incident has reduced `living`, so a small earlier loss would look like half a
    // package.
    if (before_claim_) return;
    const uint64_t living = ledger_.packages_.all[gone.was.package].items;
    const auto [entry, is_new] = harmed_.try_emplace(gone.was.package);
    Harmed& harmed = entry->second;
    if (is_new && living == 0) ++packages_;
    ++(gone.overwritten ? harmed.overwritten : harmed.deleted);
    const bool emptied = ledger_.of_ == Of::kRows && ledger_.tables_.all[gone.group].items == 0;
    const bool half = harmed.deleted + 2 * harmed.overwritten >= living;
    if ((emptied || half) && !std::exchange(harmed.ruined, true)) ++ruined_;
  }

  const LossLedger& ledger_;
  std::unordered_map<uint32_t, Count> counts_;  // by group
  std::set<uint32_t> large_;                    // the tables that may lack the minimum of rows
  bool before_claim_ = false;  // the walk back has passed a claimed item that is still missing
  std::unordered_map<uint32_t, Harmed> harmed_;  // by package
  std::unordered_set<uint64_t> old_uploads_;     // by name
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

uint32_t LossLedger::GroupOf(uint32_t table) const {
  const uint32_t root = tables_.all[table].counts_as;
  return root != 0 ? root : table;
}

void LossLedger::CountAs(uint32_t table, uint32_t group) {
  Group& own = tables_.all[table];
  tables_.all[GroupOf(table)].items -= own.own_items;
  own.counts_as = group;
  tables_.all[group].items += own.own_items;
}

void LossLedger::SetRoot(std::string_view table, std::string_view root) {
  const uint32_t number = tables_.NumberOf(table);
  const uint32_t of_root = tables_.NumberOf(root);
  tables_.all[number].root = of_root;
  if (!tables_.all[number].had_package) CountAs(number, of_root);
}

void LossLedger::Insert(const LivingItems::Entry& entry, uint32_t table) {
  living_.Set(entry);
  if (entry.package != 0 && !std::exchange(tables_.all[table].had_package, true))
    CountAs(table, table);
  ++tables_.all[table].own_items;
  ++tables_.all[GroupOf(table)].items;
  if (packages_.all[entry.package].items++ == 0 && entry.package != 0) ++living_packages_;
}

void LossLedger::Remove(const LivingItems::Entry& entry, uint32_t table) {
  --tables_.all[table].own_items;
  --tables_.all[GroupOf(table)].items;
  if (--packages_.all[entry.package].items == 0 && entry.package != 0) --living_packages_;
  living_.Erase(entry.name);
}

void LossLedger::Know(const Item& item) {
  const uint64_t name = LossId(item.name);
  if (living_.Find(name) != nullptr) return;
  const uint32_t table = tables_.NumberOf(item.table);
  Insert({name, item.content, packages_.NumberOf(item.package)}, table);
}

void LossLedger::Forget(std::string_view name) {
  const LivingItems::Entry* const found = living_.Find(LossId(name));
  if (found != nullptr) Remove(LivingItems::Entry(*found), 0);
}

void LossLedger::Undo(uint64_t as_of, uint64_t last) {
  std::erase_if(steps_, [&](const Step& step) {
    return step.before.index >= as_of && step.before.index < last;
  });
}

void LossLedger::CompareWith(const std::optional<LogPoint>& before) {
  compared_ = before;
  renewed_.clear();
}

void LossLedger::NoteGone(const Gone& gone, const LogPoint& before) {
  if (current_.gone.empty() || before.index < current_.before.index) current_.before = before;
  current_.gone.push_back(gone);
  if (compared_) current_.compared = *compared_;
}

void LossLedger::AddGain(const Gain& gain, Step* step) const {
  const auto same = of_ == Of::kRows ? std::ranges::find(step->gains, gain.group, &Gain::group)
                                     : step->gains.end();
  if (same == step->gains.end()) return step->gains.push_back(gain);
  same->count += gain.count;
}

void LossLedger::Put(const Item& item, const LogPoint& before) {
  const uint32_t table = tables_.NumberOf(item.table);
  const LivingItems::Entry entry{LossId(item.name), item.content, packages_.NumberOf(item.package)};
  const bool first = tables_.all[GroupOf(table)].items == 0;
  std::optional<LivingItems::Entry> was;
  if (const LivingItems::Entry* const found = living_.Find(entry.name)) {
    was = *found;
    Remove(*was, table);
  } else if (!current_.gone.empty() && current_.gone.back().was.name == entry.name) {
    was = current_.gone.back().was;  // it only changes its package
    current_.gone.pop_back();
  }
  Insert(entry, table);
  const bool by_move = IsCompared(entry.name) && !item.newer;
  if (compared_) renewed_.insert(entry.name);
  if (was && ((of_ == Of::kRows && !by_move) || was->content == entry.content)) return;
  if (was) {
    // To get back the content from before a closed incident (see Close) is no loss.
    const bool restores = former_.erase(entry.name ^ entry.content) > 0;
    NoteGone({.was = *was,
              .group = of_ == Of::kRows ? GroupOf(table) : was->content,
              .overwritten = true,
              .kept = restores,
              .by_move = by_move,
              .accepted = !restores && IsAcceptedFile(item.name, *was),
              .old_upload = item.replaces_old},
             before);
  }
  if (current_.gone.empty() && current_.gains.empty()) current_.before = before;
  if (current_.gains.empty()) current_.gained_after = before.index;
  AddGain({of_ == Of::kRows ? GroupOf(table) : entry.content, 1, first}, &current_);
}

void LossLedger::Delete(const Item& item, const LogPoint& before, std::string_view new_name) {
  const LivingItems::Entry* const found = living_.Find(LossId(item.name));
  if (found == nullptr || found->package != packages_.NumberOf(item.package)) return;
  const LivingItems::Entry was = *found;
  const uint32_t table = tables_.NumberOf(item.table);
  Remove(was, table);
  const uint32_t heir = GroupOf(tables_.NumberOf(new_name));
  const bool by_move = IsCompared(was.name);
  const std::optional<uint32_t> cleaned = by_move ? std::nullopt : AcceptedTableOf(table);
  if (cleaned) cleaned_.insert(*cleaned);
  NoteGone({.was = was,
            .group = of_ == Of::kRows ? GroupOf(table) : was.content,
            .heir = heir != GroupOf(table) ? heir : 0,
            .kept = cleaned.has_value(),
            .scratch = cleaned.has_value(),
            .by_move = by_move,
            .accepted = cleaned || IsAcceptedFile(item.name, was)},
           before);
}

uint64_t LossLedger::EndStep(int64_t time_us, bool intended) {
  Step step = std::exchange(current_, {});
  step.time_us = time_us;
  const auto is_claimed = [this](const auto& claim) {
    return claim.second.last_good.index <= steps_.front().before.index;
  };
  while (!steps_.empty() && steps_.front().time_us < time_us - kDayUs &&
         std::ranges::none_of(claims_, is_claimed)) {
    steps_.pop_front();
  }
  for (const uint32_t table : std::exchange(cleaned_, {})) {
    if (!intended) CountIfEmptied(table, &step);
  }
  if (intended) step.gone.clear();
  if (intended && claims_.empty()) return 0;  // otherwise its gains may be a restore
  if (step.gone.empty() && step.gains.empty()) return 0;
  if (step.gone.empty()) worked_us_ = time_us;
  ClaimSequels(&step);
  // No last good recovery point lies between steps without losses, so they are joined to save
  // memory.
  const bool joins = step.gone.empty() && !steps_.empty() && steps_.back().gone.empty() &&
                     (!compared_ || steps_.back().before.index >= compared_->index) &&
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

void LossLedger::SetBack(int64_t time_us) {
  const auto limit = [time_us](int64_t* us) { *us = std::min(*us, time_us); };
  for (Step& step : steps_) {
    limit(&step.time_us);
    limit(&step.before.time_us);
  }
  limit(&worked_us_);
  for (auto& [number, claim] : claims_) {
    for (auto& [table, lost_us] : claim.lost_us) limit(&lost_us);
  }
}

std::vector<const LossLedger::Step*> LossLedger::NewestFirst() const {
  std::vector<const Step*> steps;
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) steps.push_back(&*step);
  return steps;
}

// First finds the latest point since which much is missing. The damage may have begun before that.
// So earlier losses are added while they came faster than an ordinary pace. That pace follows from
// the shortest of the three windows in which much was lost. The first few losses may be recorded
// just before the others, so those of the last seconds before the onset count too.
std::optional<Loss> LossLedger::FindOnset() const {
  Tally tally(*this);
  const Step* newest = nullptr;
  const Step* core = nullptr;
  const Step* onset = nullptr;
  double pace = 0;  // items in a microsecond
  double best = 0;
  int64_t best_us = 0;
  uint64_t lost = 0;  // since the onset
  const auto is_open = [](const Gone& one) {
    return one.claim == 0 && !(one.accepted && one.kept);
  };
  for (const Step* step : NewestFirst()) {
    if (newest != nullptr && step->time_us < newest->time_us - kDayUs) break;
    tally.Add(*step);
    if (std::ranges::none_of(step->gone, is_open)) continue;
    if (newest == nullptr) newest = step;
    if (core == nullptr) {
      const std::optional<uint64_t> share = tally.Much();
      if (!share) continue;
      core = step;
      const int64_t window_us =
          *std::ranges::lower_bound(kLossWindowsUs, newest->time_us - core->time_us);
      // A heuristic: in one window, ordinary work may lose a twentieth of the share that is much.
      // Half of the minimum is a floor for small sources, whose share is next to nothing.
      pace = std::max(static_cast<double>(rules_.min) / 2, static_cast<double>(*share) / 20) /
             static_cast<double>(window_us);
    }
    // The losses since this step, beyond the ordinary pace. The onset is where that is highest.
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
  return Loss{.last_good = onset->before, .lost = lost, .began_us = onset->time_us};
}

// A deleted item is kept if its content lives on. Each living item stands in for one deleted item.
// A file that is renamed again passes that on to its new name.
void LossLedger::KeepMoved() {
  struct Copies {
    int64_t living = 0, used = 0;
  };
  std::unordered_map<uint32_t, Copies> copies;  // by content
  for (const Step& step : steps_) {
    for (const Gone& gone : step.gone) copies.try_emplace(gone.was.content);
  }
  living_.ForEach([&copies](const LivingItems::Entry& entry) {
    if (const auto found = copies.find(entry.content); found != copies.end())
      ++found->second.living;
  });
  for (Step& step : steps_) {
    for (const Gain& gain : step.gains) {
      const auto found = of_ == Of::kFiles ? copies.find(gain.group) : copies.end();
      if (found != copies.end() && found->second.used > 0) --found->second.used;
    }
    for (Gone& gone : step.gone) {
      Copies& same = copies[gone.was.content];
      // An item that is back under its own name has counted as a gain already.
      const bool may_be_moved =
          !gone.overwritten && !gone.by_move && living_.Find(gone.was.name) == nullptr;
      if (may_be_moved && gone.claim == 0 && same.used < same.living) gone.kept = true;
      if (gone.kept && gone.heir == 0 && !gone.accepted) ++same.used;
    }
  }
}

// An application may fill a table and empty it again. Rows outside the packages are such scratch if
// their table has gained them lately. But gains may be older rows that came from another table, or
// that were restored or filled in again. Without any packages, nobody knows which rows matter.
void LossLedger::KeepScratch() {
  if (living_packages_ == 0) return;
  struct Balance {
    // `gained`: the recent rows that the table still has. `older_gone`: rows from before the steps
    // that it has lost. A table that is filled again from empty replaces these, which is no gain.
    int64_t gained = 0, older_gone = 0;
  };
  std::map<uint32_t, Balance> balances;  // by table
  // Counts the older rows that live on in some other table. Any table's gains may be these rows, so
  // only its gains beyond this number are certainly new, and can go as scratch.
  int64_t moved = 0;
  for (Step& step : steps_) {
    for (const Gain& gain : step.gains) {
      Balance& table = balances[gain.group];
      table.gained += gain.count - (gain.first ? std::exchange(table.older_gone, 0) : 0);
    }
    for (Gone& gone : step.gone) {
      Balance& table = balances[gone.group];
      const bool loose = gone.was.package == 0 && !gone.by_move;
      if (loose && gone.claim == 0 && table.gained > moved) gone.kept = gone.scratch = true;
      // A claimed loss may make `gained` negative, so that its restore counts as no gain.
      if (table.gained > 0 || gone.claim != 0) {
        --table.gained;
      } else if (loose && !gone.scratch) {
        ++(gone.kept ? moved : table.older_gone);
      }
    }
  }
}

void LossLedger::KeepWhatLivesOn() {
  KeepMoved();
  if (of_ == Of::kFiles) return;
  KeepScratch();
  KeepRenamed();
}

std::optional<Loss> LossLedger::FindLossByMove() const {
  const auto counts = [](const Gone& gone) {
    return gone.by_move && !gone.kept && gone.claim == 0;
  };
  for (const Step& step : steps_) {
    if (std::ranges::none_of(step.gone, counts)) continue;
    return Loss{.last_good = step.before.index < step.compared.index ? step.before : step.compared,
                .began_us = step.time_us,
                .by_move = true};
  }
  return std::nullopt;
}

std::optional<Loss> LossLedger::Judge() {
  if (std::optional<Loss> loss = FindLossByMove()) return loss;
  if (!FindOnset()) return std::nullopt;
  KeepWhatLivesOn();  // only now, because it reads all items
  return FindOnset();
}

}  // namespace kembar::incidents
