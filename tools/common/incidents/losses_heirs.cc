// SPDX-License-Identifier: Apache-2.0
// losses_heirs.cc — see losses.h: rows that live on in another table, with other columns.
#include <algorithm>

#include "tools/common/incidents/losses.h"

namespace kembar::incidents {

// A deleted row counts as moved only if its new table, the "heir", has a spare row for it, and each
// spare row serves once. This counts the spare rows of each table: those that it has gained and has
// not lost, and that serve no deleted row yet. A row that has moved on to a third table is not
// lost.
class LossLedger::SpareRows {
 public:
  explicit SpareRows(const std::deque<Step>& steps) : steps_(steps), end_(steps.size()) {
    std::map<uint32_t, int64_t> gained, used;
    for (size_t place = 0; place < steps.size(); ++place) {
      const Step& step = steps[place];
      for (const Gain& gain : step.gains) gained[gain.group] += gain.count;
      for (const Gone& gone : step.gone) {
        if (gone.kept && gone.heir != 0) ++used[gone.heir];
        int64_t& rows = gained[gone.group];
        was_spare_.push_back(rows > used[gone.group]);
        int64_t& left = counts_[gone.group].left;
        if (gone.kept && !gone.scratch && gone.heir != 0 && rows > used[gone.group] + left) {
          ++left;
          departures_.emplace_back(place, gone.group);
        }
        if (gone.kept && !gone.scratch) continue;
        rows = std::max<int64_t>(rows - 1, 0);
        used[gone.group] = std::min(used[gone.group], rows);
      }
    }
    for (const auto& [table, rows] : gained) counts_[table].now = rows;
    for (const auto& [table, rows] : used) counts_[table].now -= rows;
  }

  // From now on, each table has the most spare rows that it has had since the end of this step.
  // Rows that went as scratch stay out, because nothing else would report their loss.
  // So do rows that had moved on before this step.
  void GoBackTo(size_t place) {
    went_back_ = true;
    for (; !departures_.empty() && departures_.back().first >= place; departures_.pop_back())
      --counts_[departures_.back().second].left;
    while (end_ > place + 1) {
      const Step& step = steps_[--end_];
      for (const Gain& gain : step.gains) counts_[gain.group].more -= gain.count;
      for (auto gone = step.gone.rbegin(); gone != step.gone.rend(); ++gone) {
        Count& count = counts_[gone->group];
        if (was_spare_.back() && !gone->kept) ++count.more;
        count.most = std::max(count.most, count.more);
        was_spare_.pop_back();
      }
    }
  }

  // Uses one spare row of this table. False: it has none.
  bool Take(uint32_t table) {
    Count& count = counts_[table];
    if (count.now + count.most <= (went_back_ ? count.left : 0)) return false;
    --count.now;
    return true;
  }
  void Give(uint32_t table) { ++counts_[table].now; }

 private:
  struct Count {
    int64_t now = 0;
    int64_t more = 0;  // than now, before the step at end_
    int64_t most = 0;  // the highest value of `more`
    int64_t left = 0;  // its entries in departures_
  };

  const std::deque<Step>& steps_;
  size_t end_;
  bool went_back_ = false;
  std::vector<std::pair<size_t, uint32_t>>
      departures_;                    // step and table of each spare row that has moved on
  std::vector<bool> was_spare_;       // for each deleted row of the steps before end_
  std::map<uint32_t, Count> counts_;  // by table
};

void LossLedger::KeepRenamed() {
  SpareRows spare(steps_);
  for (Step& step : steps_) {
    for (Gone& gone : step.gone) {
      if (!gone.kept && gone.claim == 0 && gone.heir != 0) gone.kept = spare.Take(gone.heir);
    }
  }
}

// Divides the lost rows of each table into blocks, the newest first. The first row of a block is
// asked for all of them. So a large step shares no block with another step.
std::vector<LossLedger::Block> LossLedger::DivideLostRows(uint64_t* after) {
  constexpr size_t kBlocksOfTable = 200;
  std::map<uint32_t, size_t> lost, open;  // by table: its rows, and the place of its last block
  for (const Step& step : steps_) {
    for (const Gone& gone : step.gone) lost[gone.group] += size_t{!gone.kept && gone.claim == 0};
  }
  std::vector<Block> blocks;
  for (size_t place = steps_.size(); place-- > 0;) {
    Step* const step = &steps_[place];
    const bool is_large = step->gone.size() >= rules_.min;
    if (is_large) open.clear();
    for (Gone& gone : step->gone) {
      if (gone.kept || gone.claim != 0) continue;
      if (!open.contains(gone.group) ||
          blocks[open[gone.group]].rows.size() * kBlocksOfTable >= lost[gone.group]) {
        open[gone.group] = blocks.size();
        blocks.push_back({.step = place});
      }
      blocks[open[gone.group]].rows.push_back(&gone);
      *after = std::min(*after, step->before.index);
    }
    if (is_large) open.clear();
  }
  return blocks;
}

Status LossLedger::KeepFound(const std::function<Result<RowDestinations>(const LostRows&)>& find) {
  if (of_ == Of::kFiles) return {};
  KeepWhatLivesOn();
  LostRows sample{.deleted_after = UINT64_MAX, .gained_after = UINT64_MAX};
  const std::vector<Block> blocks = DivideLostRows(&sample.deleted_after);
  for (const Block& block : blocks) sample.rows.insert(block.rows.front()->was.name);
  for (const Step& step : steps_) {
    for (const Gain& gain : step.gains) sample.tables.insert(tables_.all[gain.group].name);
    if (!step.gains.empty()) sample.gained_after = std::min(sample.gained_after, step.gained_after);
  }
  for (const Group& table : tables_.all) {
    if (sample.tables.contains(tables_.all[table.counts_as].name)) sample.tables.insert(table.name);
  }
  if (sample.rows.empty() || sample.tables.empty()) return {};
  ASSIGN_OR_RETURN(RowDestinations destinations, find(sample));
  SpareRows spare(steps_);
  for (const Block& block : blocks) {
    spare.GoBackTo(block.step);
    for (const std::string& destination : destinations[block.rows.front()->was.name]) {
      const uint32_t heir = GroupOf(tables_.NumberOf(destination));
      if (heir == block.rows.front()->group) continue;  // another partition; its gain has counted
      for (Gone* const gone : block.rows) {
        if (gone->kept || !spare.Take(heir)) continue;
        gone->kept = true;
        gone->heir = heir;
        spare.Give(gone->group);  // an earlier move may have brought it there
      }
    }
  }
  return {};
}

}  // namespace kembar::incidents
