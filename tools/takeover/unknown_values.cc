// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/unknown_values.h"

#include <algorithm>
#include <functional>

#include "tools/write_rows/sql.h"

namespace kembar::admin {

Msg UnknownValuesText(const restore::ColumnsByTable& values) {
  return Msg("SPSE was changing its tables, and the log does not know these values yet: {}",
             {restore::CommaList(restore::ColumnNames(values), std::identity())});
}

void JudgeUnknownValues(const restore::Unknowns& unknowns, bool accept_loss, TakeoverPlan* plan) {
  if (!unknowns.by_name.empty()) {
    plan->warnings.push_back(
        Msg("The columns of {} are matched by name, because the log does not know their identity.",
            {restore::CommaList(unknowns.by_name, std::mem_fn(&TableName::Display))}));
  }
  if (unknowns.values.empty()) return;
  const Msg what = UnknownValuesText(unknowns.values);
  if (accept_loss) return plan->warnings.push_back(Msg("You accept this loss: {}.", {what}));
  const Msg hint =
      unknowns.whole_at == 0
          ? Msg("wait if the office still runs; or add --accept-loss to go on with old or empty "
                "values")
          : Msg("wait if the office still runs; or add --as-of {} for the last whole moment, which "
                "leaves out all later data; or add --accept-loss to go on with old or empty values",
                {unknowns.whole_at});
  plan->lacks.push_back({kMigrationLack, {Code::kPrecondition, what, hint}});
}

bool IsExcused(const restore::TableFinding& table, const DatabaseFacts& planned) {
  // Rows count as missing and as extra if they differ in their key, or have none.
  const bool paired = table.missing == table.extra && !table.columns_differing.empty();
  if (!paired && (table.missing != 0 || table.extra != 0)) return false;
  // The log has no row of it.
  if (table.rows == 0 && restore::Contains(planned.incomplete, table.name.Display())) return true;
  const auto named = planned.unknowns.values.find(table.name);
  if (named == planned.unknowns.values.end()) return table.Equal();
  const auto is_named = [&](const std::string& column) { return named->second.contains(column); };
  return !table.absent && std::ranges::all_of(table.columns_differing, is_named) &&
         std::ranges::all_of(table.columns_missing, is_named) &&
         std::ranges::all_of(table.columns_extra, is_named);
}

}  // namespace kembar::admin
