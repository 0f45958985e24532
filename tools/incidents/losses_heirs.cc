// SPDX-License-Identifier: Apache-2.0
// losses_heirs.cc — see losses.h: rows that live on in another table, with other columns.
#include <algorithm>

#include "tools/incidents/losses.h"

namespace kembar {

// Counts for each table the rows that it has gained and has not lost, and that stand in for no
// other. A row that has moved on is not lost.
std::map<uint32_t, int64_t> LossLedger::SpareRows() const {
  std::map<uint32_t, int64_t> gained, used;
  for (const Step& step : steps_) {
    for (const Gain& gain : step.gains) gained[gain.group] += gain.count;
    for (const Gone& gone : step.gone) {
      if (gone.kept && gone.heir != 0) ++used[gone.heir];
      if (gone.kept && !gone.scratch) continue;
      int64_t& rows = gained[gone.group];
      rows = std::max<int64_t>(rows - 1, 0);
      used[gone.group] = std::min(used[gone.group], rows);
    }
  }
  for (const auto& [table, rows] : used) gained[table] -= rows;
  return gained;
}

void LossLedger::KeepRenamed() {
  std::map<uint32_t, int64_t> spare = SpareRows();
  for (Step& step : steps_) {
    for (Gone& gone : step.gone) {
      if (!gone.kept && gone.claim == 0 && gone.heir != 0) gone.kept = spare[gone.heir]-- > 0;
    }
  }
}

// Divides the lost rows of each table into blocks, the newest first. The first row of a block is
// asked for all of them. So a large step shares no block with another step.
std::vector<std::vector<LossLedger::Gone*>> LossLedger::DivideLostRows(uint64_t* after) {
  constexpr size_t kBlocksOfTable = 200;
  std::map<uint32_t, size_t> lost, open;  // by table: its rows, and the place of its last block
  for (const Step& step : steps_) {
    for (const Gone& gone : step.gone) lost[gone.group] += size_t{!gone.kept && gone.claim == 0};
  }
  std::vector<std::vector<Gone*>> blocks;
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) {
    const bool is_large = step->gone.size() >= rules_.min;
    if (is_large) open.clear();
    for (Gone& gone : step->gone) {
      if (gone.kept || gone.claim != 0) continue;
      if (!open.contains(gone.group) ||
          blocks[open[gone.group]].size() * kBlocksOfTable >= lost[gone.group]) {
        open[gone.group] = blocks.size();
        blocks.emplace_back();
      }
      blocks[open[gone.group]].push_back(&gone);
      *after = std::min(*after, step->before.index);
    }
    if (is_large) open.clear();
  }
  return blocks;
}

Status LossLedger::KeepFound(const std::function<Result<RowHomes>(const LostRows&)>& find) {
  if (of_ == Of::kFiles) return {};
  KeepWhatLivesOn();
  LostRows sample{.deleted_after = UINT64_MAX, .gained_after = UINT64_MAX};
  const std::vector<std::vector<Gone*>> blocks = DivideLostRows(&sample.deleted_after);
  for (const std::vector<Gone*>& block : blocks) sample.rows.insert(block.front()->was.name);
  for (const Step& step : steps_) {
    for (const Gain& gain : step.gains) sample.tables.insert(tables_.all[gain.group].name);
    if (!step.gains.empty()) sample.gained_after = std::min(sample.gained_after, step.gained_after);
  }
  if (sample.rows.empty() || sample.tables.empty()) return {};
  ASSIGN_OR_RETURN(RowHomes homes, find(sample));
  std::map<uint32_t, int64_t> spare = SpareRows();
  for (const std::vector<Gone*>& block : blocks) {
    for (const std::string& home : homes[block.front()->was.name]) {
      const uint32_t heir = tables_.NumberOf(home);
      for (Gone* const gone : block) {
        if (gone->kept || spare[heir] <= 0) continue;
        gone->kept = true;
        gone->heir = heir;
        --spare[heir];
        ++spare[gone->group];  // an earlier move may have brought it there
      }
    }
  }
  return {};
}

}  // namespace kembar
