// SPDX-License-Identifier: Apache-2.0
// repair_plan.h — the rows of a repair, under the names that they have in today's tables.
//
// Thread-safety: PlanRow uses the connection of its arguments. All else is pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/common/sql/sql.h"
#include "tools/restore/repair/old_rows.h"
#include "tools/restore/rows/float_text.h"

namespace kembar::restore {

// A fitted row, and what has to be done with it.
struct PlannedRow : OldRow {
  std::string package, item;
  std::string found_as;  // its name as ReadRows gives it; empty: its table or its key is not known
  uint64_t index = 0, until = 0;  // it was so from the first record to the second
  Digest sha256{};
  sql::RowKey key;                   // empty: the table has no key
  std::vector<std::string> columns;  // those that differ; empty: the database lacks the row
  bool deleted = false;
  bool renamed = false;  // a migration has given it another item

  std::string NameOf(const std::string& column) const {
    return table->name.Display() + "." + column;
  }
};
Result<PlannedRow> PlanRow(OldRowFitter* old_rows, const FloatText& floats,
                           const history::Version& logged, uint64_t until);

// In the middle of a migration the log has a row under several names. Its newest record counts.
// Rows without a key may have become equal, so these get other numbers.
void SettleRenamed(std::vector<PlannedRow>* rows);

// Returns prefixes of items that cover the rows of `table` with these values in `columns`. The node
// searches all packages for each prefix, so for many rows it is faster to read the whole table.
std::vector<std::string> PrefixesOf(const capture::TableShape& table,
                                    const std::vector<std::string>& columns,
                                    const std::set<sql::RowKey>& rows);

// kNotFound: a value is given for a column that these tables lack.
Status CheckGivenColumns(GivenValues given, const TableShapes& tables);

// Gives a hint to the errors of the server after which the same restore would fail again.
Status WithAdviceFor(const std::string& sqlstate, const Status& error);
// Whether a statement has failed because another session holds a lock.
bool IsLockTrouble(const std::string& sqlstate);
// Why this session cannot write now, whatever the rows are. Nothing: the error has another cause.
std::optional<Msg> WhyCannotWrite(const std::string& sqlstate, const Status& error);

}  // namespace kembar::restore
