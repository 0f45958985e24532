// SPDX-License-Identifier: Apache-2.0
// repair_writer.h — writes the rows of a repair or an undo into a database in use, in batches.
//
// The application's triggers do not fire. Foreign keys and all other constraints are checked. At
// the end, each row is read again and compared with the plan.
//
// Thread-safety: the functions use the connection inside the caller's transaction.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/common/sql/sql.h"

namespace kembar::restore {

struct PlannedRow {
  const capture::TableShape* table = nullptr;
  std::string package, item;         // `item` is its name as ReadRows gives it
  uint64_t index = 0;                // of the record that has it
  sql::RowKey key;                   // empty: the table has no key
  capture::Row row;                  // of an update, only `columns` and the key
  std::vector<std::string> columns;  // those that are updated; empty: the database lacks the row
  bool deleted = false;
};

struct TableLock {
  std::string statement;
  std::string table;           // as SQL names it
  bool stops_readers = false;  // or else only writers, and those who lock rows
  auto operator<=>(const TableLock&) const = default;
};
// Every lock for which WritePlanned could wait. They also keep out those
// who only lock rows, in these tables and in the tables to which the written values refer.
Result<std::vector<TableLock>> LocksToWrite(postgres::Connection* connection,
                                            const std::vector<PlannedRow>& rows);

// The caller has locked the tables against other writers.
Status WritePlanned(postgres::Connection* connection, const std::vector<PlannedRow>& rows);

// Adds the large objects that the rows refer to and that the database lacks, as of the first of
// these records that has them. Returns the OIDs that none has.
Result<std::vector<std::string>> AddLargeObjects(postgres::Connection* connection,
                                                 history::LogReader* log,
                                                 const std::vector<PlannedRow>& rows,
                                                 const std::vector<uint64_t>& indexes);

// Gives a hint to the errors of the server after which the same repair would fail again.
Status WithAdviceFor(const std::string& sqlstate, const Status& error);
// Whether a statement has failed because another session holds a lock.
bool IsLockTrouble(const std::string& sqlstate);
// Why this session cannot write now, whatever the rows are. Nothing: the error has another cause.
std::optional<Msg> WhyCannotWrite(const std::string& sqlstate, const Status& error);

}  // namespace kembar::restore
