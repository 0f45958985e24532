// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/warm/refill_check.h"

#include <algorithm>

#include "tools/restore/rows/migration.h"

namespace kembar::restore {
namespace {

// The copy of a table comes with its SQL, which may be the same as before.
bool HasSqlOrCopyCome(const history::CapturedDatabase& before,
                      const history::CapturedDatabase& now) {
  const auto is_copied = [&now](const TableName& name) { return !now.incomplete.contains(name); };
  return std::ranges::any_of(before.incomplete, is_copied) ||
         (now.incomplete.empty() && now.tables != before.tables) ||
         now.pre_data != before.pre_data || now.post_data != before.post_data;
}

}  // namespace

Result<bool> RefillCheck::IsReady(const history::CapturedDatabase& now) {
  if (sql_to_come_ && !HasSqlOrCopyCome(*before_, now)) return false;
  if (now.incomplete.empty()) return true;
  // The search reads all rows of the changed tables, so it is not repeated for each transaction.
  if (unknown_at_ && !HasSqlOrCopyCome(*unknown_at_, now)) return false;
  ASSIGN_OR_RETURN(const Migration migration, ReadMigration(log_, now));
  ASSIGN_OR_RETURN(const UnknownValues unknowns, FindUnknowns(log_, now, migration));
  if (unknowns.values.empty()) return true;
  unknown_at_ = now;
  return false;
}

}  // namespace kembar::restore
