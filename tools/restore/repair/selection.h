// SPDX-License-Identifier: Apache-2.0
// selection.h — the keys that a repair is about, and what the log says of each. A command only
// selects: `change undo` by transactions (tools/restore/changes/undo_history.h), and the restores
// by a package or a table at a recovery point (earlier_state.h). repair_plan.h does the rest.
//
// "Today" means in the database in use.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/sql/sql.h"
#include "tools/restore/plan/item_versions.h"
#include "tools/restore/repair/row_fitter.h"
#include "tools/restore/repair/row_undo.h"

namespace kembar::restore {

// What is known of a row as it is wanted.
struct RowOrigin {
  std::string package = {};    // where the log had it
  uint64_t earlier_index = 0;  // of that version
  uint64_t before = 0;         // a record at which the log had it, with all that it refers to
  HeldUntil held = {};         // when it was changed or deleted
  // The package to which it must belong afterwards, if the selection is of one.
  std::optional<std::string> owner = {};
  bool may_be_orphan = false;  // it needs only the parents that the database demands
};
struct WantedRow;
struct KeyHistory : RowOrigin {
  sql::RowKey key;
  uint64_t index = 0;  // the rows are planned from the highest to the lowest
  // Of an undo. `last_package` is where the log has the row.
  RowUndo undo = {};
  std::string last_package = {};
  WantedRow* wanted = nullptr;                       // of a restore
  std::optional<RowChoice::Kind> final_choice = {};  // the planner notes it
};
// Equal rows of a table without a key.
struct EqualRowsHistory : RowOrigin {
  std::string payload;  // the values by which they are found
  EqualRowsUndo undo = {};
  uint64_t highest = 0;         // of an undo: the highest number that the changes have deleted
  WantedRow* wanted = nullptr;  // of a restore
  uint64_t gone = 0;            // of a restore: so many more were deleted by its recovery point
};
struct TableHistory {
  const capture::TableShape* shape = nullptr;     // MigrationPath::today
  std::map<std::string, KeyHistory> keys;         // as their items end today
  std::set<std::string> columns;                  // those that Selection::Choose needs
  std::map<Digest, EqualRowsHistory> equal_rows;  // by their payload
};

// A row or some of its values, for a person.
struct NamedRow {
  std::string package;
  TableName table;
  std::string key;
  std::vector<std::string> columns = {};
  auto operator<=>(const NamedRow&) const = default;
};

class Selection {
 public:
  using TableWithKey = std::pair<TableName, std::vector<std::string>>;
  // The values that no row has in these columns of these tables.
  using MissingRows = std::map<TableWithKey, std::set<sql::RowKey>>;

  Selection(history::LogReader* log, std::unique_ptr<RowFitter> fitter)
      : log_(log), fitter_(std::move(fitter)) {}
  virtual ~Selection() = default;

  const history::CapturedDatabase& present() const { return fitter_->present(); }
  std::map<TableWithKey, TableHistory>& tables() { return tables_; }
  const FitAccount& account() const { return account_; }
  // The records that may have the large objects of the rows, the best first.
  const std::vector<uint64_t>& recovery_points() const { return recovery_points_; }

  // `now` is the database's row; null: it has none.
  virtual Result<RowChoice> Choose(const KeyHistory& history, const capture::Row* now,
                                   FitAccount* account) = 0;
  // The same for one of some equal rows that the database lacks.
  virtual Result<capture::Row> RowToAdd(const EqualRowsHistory& history, FitAccount* account) = 0;
  // Takes what was written since the last plan. It is called outside a transaction.
  virtual Status CatchUp() { return {}; }
  // Selects the parents that foreign keys demand, if it can. False: it has added none.
  virtual Result<bool> AddParents(const MissingRows&) { return false; }
  // These two are about any row with a key, such as a parent. `table` is today's.
  // Whether it was there together with the child. True also if the log cannot tell.
  virtual Result<bool> Existed(const TableName&, const sql::RowKey&, const RowOrigin&) {
    return true;
  }
  // Whether it is known to have been deleted since that boundary, and its key given to another row.
  virtual Result<bool> IsReplaced(const TableName&, const sql::RowKey&, uint64_t) { return false; }

 protected:
  TableHistory& HistoryOf(const capture::TableShape& today) {
    return tables_.try_emplace({today.name, today.key}, TableHistory{&today}).first->second;
  }

  history::LogReader* const log_;
  const std::unique_ptr<RowFitter> fitter_;
  std::map<TableWithKey, TableHistory> tables_;
  FitAccount account_;
  std::vector<uint64_t> recovery_points_;
};

inline std::string ItemOfKey(const TableName& table, const sql::RowKey& key) {
  return RowItem(table, std::vector<std::string_view>(key.begin(), key.end()));
}

inline Msg RunAgainHint() { return Msg("run the same command again; it writes nothing twice"); }

// The refusal for a value that a migration has made unknown.
inline Status UnknownValue(const TableName& table, const std::string& column) {
  return {Code::kPrecondition,
          Msg("a migration has changed the column {}, so its right value is unknown",
              {table.Display() + "." + column})};
}

}  // namespace kembar::restore
