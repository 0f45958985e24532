// SPDX-License-Identifier: Apache-2.0
// losses_claims.cc — see losses.h: which losses belong to which incident, and whether they are
// back.
#include <algorithm>
#include <ranges>

#include "tools/common/incidents/losses.h"

namespace kembar::incidents {
namespace {

// A loss goes on if its next step follows at once, or soon and with no new work in between.
constexpr int64_t kLossGoesOnUs = 3'000'000, kLossPausesUs = 10'000'000;
// A job may fill a table with rows under new keys. Rows that come later are ordinary work.
constexpr int64_t kRefillJobUs = 3'600'000'000;
constexpr uint64_t kFewRows = 5;

}  // namespace

uint32_t LossLedger::Open(const LogPoint& last_good, bool logged) {
  KeepWhatLivesOn();
  const uint32_t number = ++last_claim_;
  Claim& claim = claims_[number];
  claim.last_good = last_good;
  const auto is_free = [&](const Gone& gone) {
    const auto other = claims_.find(gone.claim);
    return gone.claim == 0 ||
           (logged && other != claims_.end() && other->second.last_good.index < last_good.index);
  };
  // An earlier release let an acceptance cover less. Its incidents stay open until a person acts.
  auto since =
      steps_ |
      std::views::filter([&](auto& step) { return step.before.index >= last_good.index; }) |
      std::views::transform(&Step::gone) | std::views::join;
  const auto counts = [&](const Gone& gone) { return !gone.kept && is_free(gone); };
  if (logged && std::cmp_less(std::ranges::count_if(since, counts), rules_.min)) {
    for (Gone& gone : since) {
      if (gone.accepted) gone.accepted = gone.kept = gone.scratch = false;
    }
  }
  std::map<uint32_t, uint64_t> by_table;
  for (Step& step : steps_) {
    if (step.before.index < last_good.index) continue;
    for (Gone& gone : step.gone) {
      if (!counts(gone)) continue;
      Add(number, step.time_us, &gone);
      if (of_ == Of::kRows) ++by_table[gone.group];
    }
  }
  // Ordinary deletions of the same seconds must not keep the incident open.
  const auto lost_by_table = std::exchange(claim.lost_us, {});
  for (const auto& [table, rows] : by_table) {
    const bool large_part = rows * 100 >= (rows + tables_.all[table].items) * rules_.percent;
    if (rows >= rules_.min || (large_part && rows >= kFewRows)) {
      claim.lost_us[table] = lost_by_table.at(table);
    }
  }
  if (claim.lost_us.empty()) claim.lost_us = lost_by_table;
  return number;
}

std::optional<uint32_t> LossLedger::ContentOf(uint64_t name) const {
  const LivingItems::Entry* const now = living_.Find(name);
  return now == nullptr ? std::nullopt : std::optional(now->content);
}

void LossLedger::Add(uint32_t number, int64_t time_us, Gone* gone) {
  Claim& claim = claims_.at(number);
  gone->claim = number;
  int64_t& lost_us = claim.lost_us[of_ == Of::kRows ? gone->group : 0];
  lost_us = std::max(lost_us, time_us);
  if (of_ == Of::kRows) return;
  const auto file = claim.files.try_emplace(gone->was.name, LostFile{gone->was.content, {}}).first;
  file->second.left = ContentOf(gone->was.name);
}

bool LossLedger::GoesOn(const Claim& claim, const Gone& gone, int64_t time_us) const {
  if (gone.by_move && compared_ && claim.last_good.index == compared_->index) return true;
  const auto last = claim.lost_us.find(of_ == Of::kRows ? gone.group : 0);
  if (last == claim.lost_us.end()) return false;
  return time_us - last->second <= (worked_us_ > last->second ? kLossGoesOnUs : kLossPausesUs);
}

// To restore a lost file, or to replace what the loss has left of it, is no new loss. To destroy
// what has come under its name since then is one.
void LossLedger::ClaimSequels(Step* step) {
  for (Gone& gone : step->gone) {
    for (auto& [number, claim] : claims_) {
      const auto found = claim.files.find(gone.was.name);
      if (found == claim.files.end()) continue;
      LostFile& file = found->second;
      const std::optional<uint32_t> now = ContentOf(gone.was.name);
      if (gone.was.content != file.left && now != file.good) continue;
      gone.claim = number;
      // What goes here is only a loss if it is the good content.
      gone.kept = file.good != gone.was.content;
      if (!gone.kept || GoesOn(claim, gone, step->time_us)) file.left = now;
    }
    if (gone.accepted) continue;
    for (auto claim = claims_.rbegin(); gone.claim == 0 && claim != claims_.rend(); ++claim) {
      if (GoesOn(claim->second, gone, step->time_us)) Add(claim->first, step->time_us, &gone);
    }
  }
}

Loss LossLedger::Missing(uint32_t number) const {
  const Claim& claim = claims_.at(number);
  std::vector<const Step*> steps = NewestFirst();
  std::erase_if(steps,
                [&](const Step* step) { return step->before.index < claim.last_good.index; });
  std::unordered_map<uint32_t, int64_t> fewer;  // by group, than at the last good recovery point
  // The last good recovery point may be long before a table's loss. Rows that came before the loss
  // do not make up for it.
  std::map<uint32_t, int64_t> since_loss;
  for (const Step* step : steps) {
    for (const Gain& gain : step->gains) fewer[gain.group] -= gain.count;
    for (const Gone& gone : step->gone) {
      const int64_t rows = ++fewer[gone.group];
      if (of_ == Of::kRows && gone.claim == number && claim.lost_us.contains(gone.group))
        since_loss[gone.group] = std::max(since_loss[gone.group], rows);
    }
  }
  for (const auto& [table, rows] : since_loss) fewer[table] = std::max(fewer[table], rows);
  Loss loss{.last_good = claim.last_good};
  uint64_t beside = 0;  // the lost rows of tables that have not lost much
  for (const Step* step : steps) {
    for (const Gone& gone : step->gone) {
      if (gone.claim != number || gone.kept) continue;
      const bool made_up = fewer[gone.group]-- <= 0;
      // The new place's own rows make up for nothing, even if they have the same keys.
      const bool exact = gone.by_move && of_ == Of::kRows;
      if (exact ? ContentOf(gone.was.name) == gone.was.content : made_up) continue;
      loss.by_move = loss.by_move || gone.by_move;
      ++loss.lost;
      if (!claim.lost_us.contains(gone.group)) ++beside;
      if (gone.was.package != 0) loss.packages.insert(packages_.all[gone.was.package].name);
      if (of_ == Of::kFiles) loss.files.push_back(gone.was.name);
    }
  }
  if (of_ == Of::kFiles) {
    loss.back = loss.lost == 0;
    return loss;
  }
  loss.back = !loss.by_move && beside < rules_.min;
  for (const auto& [table, lost_us] : claim.lost_us) {
    loss.tables.push_back(tables_.all[table].name);
    loss.back = loss.back && IsTableBack(number, table, steps);
  }
  std::ranges::sort(loss.tables);
  return loss;
}

// New bids may fill a table again, so most of the lost keys themselves must be back, each in its
// package. Rows outside the packages may be a job's: it may give new keys, and a few rows less.
bool LossLedger::IsTableBack(uint32_t number, uint32_t table,
                             const std::vector<const Step*>& steps) const {
  const int64_t job_ends_us = claims_.at(number).lost_us.at(table) + kRefillJobUs;
  int64_t lost = 0, back = 0, fewer = 0, refilled = 0;
  bool of_packages = false;  // a row that is not back
  for (const Step* step : steps) {
    for (const Gain& gain : step->gains) {
      if (gain.group != table) continue;
      fewer -= gain.count;
      if (step->time_us <= job_ends_us) refilled += gain.count;
    }
    for (const Gone& gone : step->gone) {
      if (gone.group != table) continue;
      ++fewer;
      if (gone.claim != number || gone.kept) continue;
      ++lost;
      const LivingItems::Entry* const now = living_.Find(gone.was.name);
      const bool is_back =
          now != nullptr && (now->content == gone.was.content || now->package == gone.was.package);
      back += is_back;
      of_packages = of_packages || (!is_back && gone.was.package != 0);
    }
  }
  if (back == lost || (fewer <= 0 && 2 * back >= lost)) return true;
  // Little is the configured share of the lost rows, but at most a fifth, which is a heuristic.
  const auto is_little = [&](int64_t rows) {
    return rows * 100 < lost * static_cast<int64_t>(std::min<uint64_t>(rules_.percent, 20));
  };
  return !of_packages && is_little(fewer) && (2 * back >= lost || is_little(lost - refilled));
}

void LossLedger::Close(uint32_t number) {
  for (const auto& [name, file] : claims_.at(number).files) {
    if (ContentOf(name).value_or(file.good) != file.good) former_.insert(name ^ file.good);
  }
  claims_.erase(number);
}

}  // namespace kembar::incidents
