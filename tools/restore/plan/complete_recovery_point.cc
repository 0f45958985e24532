// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/complete_recovery_point.h"

#include <algorithm>

namespace kembar::restore {
namespace {

// The first record of what is not whole; 0: all is.
uint64_t UnwholeSince(const DatabaseCopy& copy, RequiredCompleteness need,
                      const std::set<std::string>& gaps) {
  uint64_t first = UINT64_MAX;
  for (const auto& [table, columns] : copy.unknowns.values) {
    if (!gaps.contains(table.Display())) first = copy.unknowns.since;
  }
  for (const TableName& table : copy.captured.incomplete) {
    if (need != RequiredCompleteness::kTables || gaps.contains(table.Display())) continue;
    const auto since = copy.migration.since.find(table);
    first = std::min(first, since == copy.migration.since.end() ? 1 : since->second);
  }
  return first == UINT64_MAX ? 0 : first;
}

Result<bool> HasWaitedTooLong(history::LogReader* log, const history::TransactionBoundary& now,
                              uint64_t since) {
  ASSIGN_OR_RETURN(const auto history, history::ReadSchemaHistory(log, history::AtIndex(since), 1));
  return std::ranges::any_of(history.by_name(), [&](const auto& table) {
    const capture::TableRecord& mark = table.second.back();
    return mark.index == since && mark.time_us < now.time_us - kRereadingMaxUs;
  });
}

}  // namespace

// The record before one migration may lie in an earlier one.
Result<std::optional<AlternativeRecoveryPoint>> FindCompleteRecoveryPoint(
    history::LogReader* log, const DatabaseCopy& now, RequiredCompleteness need,
    const std::set<std::string>& gaps) {
  constexpr int kMigrationsInARow = 8;
  std::optional<AlternativeRecoveryPoint> found;
  uint64_t since = UnwholeSince(now, need, gaps);
  for (int round = 0; since > 1; ++round) {
    if (need == RequiredCompleteness::kTables) {
      ASSIGN_OR_RETURN(const bool too_long, HasWaitedTooLong(log, now.captured.boundary, since));
      if (too_long || round == kMigrationsInARow) break;
    }
    Result<history::CapturedDatabase> captured =
        history::ReadCaptured(log, history::AtIndex(since - 1), "");
    if (captured.status().code() == Code::kNotFound) break;
    DatabaseCopy then;
    ASSIGN_OR_RETURN(then.captured, std::move(captured));
    ASSIGN_OR_RETURN(then.migration, ReadMigration(log, then.captured));
    ASSIGN_OR_RETURN(then.unknowns, FindUnknowns(log, then.captured, then.migration));
    found = {since - 1, then.captured.boundary.time_us};
    since = UnwholeSince(then, need, gaps);
  }
  return since == 0 ? found : std::nullopt;
}

}  // namespace kembar::restore
