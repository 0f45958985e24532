// SPDX-License-Identifier: Apache-2.0
// losses_accepted.cc — see losses.h: what the accepted clean-ups of a table or a folder cover.
#include <algorithm>
#include <ranges>

#include "replicator/schema/items.h"
#include "tools/common/incidents/losses.h"

namespace kembar::incidents {

bool LossLedger::IsAcceptedFile(std::string_view name, const LivingItems::Entry& was) const {
  if (of_ != Of::kFiles || was.package != 0 || !name.starts_with(kDocumentPrefix)) return false;
  name.remove_prefix(sizeof kDocumentPrefix - 1);
  return std::ranges::any_of(accepted_, [name](const std::string& place) {
    return place.ends_with('/') && name.starts_with(place);
  });
}

// A partition is accepted with its whole table, or by its own name.
std::optional<uint32_t> LossLedger::AcceptedTableOf(uint32_t table) const {
  if (of_ != Of::kRows) return std::nullopt;
  for (const uint32_t one : {tables_.all[table].root.value_or(table), table}) {
    if (accepted_.contains(tables_.all[one].name)) return one;
  }
  return std::nullopt;
}

// A table may be emptied in many small transactions, so all its deletions of the last hour count.
void LossLedger::CountIfEmptied(uint32_t accepted, Step* step) {
  constexpr int64_t kEmptyingUs = 3'600'000'000;
  std::set<uint32_t> groups;
  for (uint32_t table = 0; table < tables_.all.size(); ++table) {
    if (table != accepted && tables_.all[table].root != accepted) continue;
    if (tables_.all[table].own_items > 0) return;
    groups.insert(GroupOf(table));
  }
  const auto count = [&groups](Step* one) {
    for (Gone& gone : one->gone) {
      if (gone.accepted && groups.contains(gone.group))
        gone.accepted = gone.kept = gone.scratch = false;
    }
  };
  count(step);
  for (Step& earlier : steps_) {
    if (earlier.time_us >= step->time_us - kEmptyingUs) count(&earlier);
  }
}

Status LossLedger::KeepToNeededFiles(const FindNeeded& find) {
  const auto is_unplaced = [](const Gone& one) {
    return (one.old_upload && one.was.package == 0) ||
           (one.accepted && !one.kept && one.claim == 0);
  };
  const auto first = std::ranges::find_if(
      steps_, [&](const Step& step) { return std::ranges::any_of(step.gone, is_unplaced); });
  if (first == steps_.end()) return {};
  ASSIGN_OR_RETURN(const std::unordered_set<uint64_t> needed, find(first->before.index));
  for (Gone& gone : steps_ | std::views::transform(&Step::gone) | std::views::join) {
    if (!is_unplaced(gone)) continue;
    const bool is_needed = needed.contains(gone.was.name);
    gone.old_upload = gone.old_upload && is_needed;
    gone.accepted = gone.accepted && !is_needed;
    gone.kept = gone.kept || gone.accepted;
  }
  return {};
}

}  // namespace kembar::incidents
