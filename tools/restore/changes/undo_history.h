// SPDX-License-Identifier: Apache-2.0
// undo_history.h — the history of the keys that some changes wrote: their states around these
// changes, and after each later transaction. All rows are fitted to the current tables.
//
// It refuses whatever the log cannot tell.
//
// A *copy* is a table's record which says that the log has all its rows. A *mark* says that the
// table awaits a copy (replicator/schema/history.h). "Today" means in the database in use.
//
// Thread-safety: none. `floats` uses its connection, inside the caller's transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/changes/exact_fit.h"
#include "tools/restore/changes/reinsertions.h"
#include "tools/restore/changes/row_undo.h"
#include "tools/restore/changes/transactions.h"
#include "tools/restore/rows/float_text.h"

namespace kembar::changes {

// What is known of a row that the changes have updated or deleted.
struct RowOrigin {
  std::string package = {};    // where it would be without the changes
  uint64_t earlier_index = 0;  // of its version before the last change
  uint64_t before = 0;         // the boundary before the first change that wrote it
  int64_t changed_us = 0;      // when that change was committed
};
struct KeyHistory : RowOrigin {
  sql::RowKey key;
  RowUndo undo = {};
  std::string last_package = {};  // where the log has it
  uint64_t index = 0;             // of its last record in the last change
};
struct EqualRowsHistory : RowOrigin {
  std::string payload;
  EqualRowsUndo undo = {};
  uint64_t highest = 0;  // of the numbers that the changes have deleted
};
struct TableHistory {
  std::map<std::string, KeyHistory> keys;         // as their items end
  std::set<std::string> columns;                  // those that RowUndo::Choose needs
  std::map<Digest, EqualRowsHistory> equal_rows;  // of a table without a key, by today's payload
};

// A row or some of its values, for a person.
struct NamedRow {
  std::string package;
  TableName table;
  std::string key;
  std::vector<std::string> columns = {};
};

class UndoHistory {
 public:
  // All arguments but `lineage` must outlive it.
  UndoHistory(LogReader* log, restore::Lineage lineage, const restore::TableShapes& present,
              const restore::FloatText& floats)
      : log_(log), lineage_(std::move(lineage)), present_(present), floats_(floats) {}

  // The changes must come in the order of the log. kUnavailable: a table awaits its copy.
  Status Add(const Transaction& change, const std::vector<postgres::ForeignKey>& keys);
  // Takes the other transactions up to the boundary with this index.
  Status Follow(uint64_t until);

  const std::map<TableName, TableHistory>& tables() const { return tables_; }
  const std::vector<NamedRow>& inserted() const { return inserted_; }
  // The rows that were only inserted again, under their new keys (reinsertions.h).
  const std::vector<NamedRow>& reinserted() const { return reinserted_; }
  // Columns whose earlier values have no place any more, as SCHEMA.TABLE.COLUMN.
  const std::set<std::string>& dropped() const { return dropped_; }

  // These two are about any row with a key, such as a parent. `table` is today's.
  // Whether it was there at that boundary. True also if the log cannot tell.
  Result<bool> Existed(const TableName& table, const sql::RowKey& key, const RowOrigin& child);
  // Whether other changes have deleted it since that boundary, and given its key to another row.
  Result<bool> IsReplaced(const TableName& table, const sql::RowKey& key, uint64_t boundary);

 private:
  struct Fitted : ExactRow {
    const ExactFit* fit = nullptr;  // null: the table is gone
    capture::Row logged = {};
  };

  const ExactFit* FitFrom(const capture::TableRecord& record);
  // The row stayed as it is up to the record `until`.
  Result<Fitted> Fit(const Version& version, uint64_t until);
  Status CheckCopied(const TableName& table, const Transaction& change) const;
  Status CheckEarlier(const Version& before, const Fitted& fitted);
  Status CheckUpdate(const Fitted& before, const Fitted& after);
  Status TrackTable(const ExactFit* fit);
  Result<KeyHistory*> Track(const Fitted& fitted, const Version& version);
  EqualRowsHistory* TrackedEqual(const Fitted& fitted, const KeylessKey& key);
  KeyHistory* Tracked(const ExactFit* fit, const std::string& key);
  Status TakeInserted(const Version& after);
  Status TakeChanged(const ChangedKey& key, const Transaction& change);
  Status TakeDeleted(const Version& version, const Fitted& before, const Transaction& change);
  Status FollowNewKeys(const Reinsertions& reinsertions);
  Status TakeOthers(const std::map<std::string, Version>& rows, const Transaction& other);

  LogReader* const log_;
  restore::Lineage lineage_;
  const restore::TableShapes& present_;
  const restore::FloatText& floats_;
  std::map<uint64_t, std::optional<ExactFit>> fits_;  // by a table's record
  std::set<const ExactFit*> checked_;
  std::map<TableName, std::set<TableName>> names_;  // today's tables that have had each name
  std::map<TableName, TableHistory> tables_;
  std::vector<NamedRow> inserted_, reinserted_;
  std::set<std::string> dropped_;
  std::map<std::pair<TableName, Digest>, EqualRowsHistory*> equal_rows_;  // as the log names them
  std::unordered_set<size_t> ended_;  // the hashes of all items that other changes have deleted
  std::map<uint64_t, std::vector<restore::TableEvolution>>
      evolutions_;                                            // from each boundary to today
  std::map<std::pair<std::string, uint64_t>, bool> existed_;  // by item and boundary
  TransactionBoundary read_;                                  // it has taken the log up to here
};

// The refusal for a value that a migration has made unknown.
Status UnknownValue(const TableName& table, const std::string& column);

}  // namespace kembar::changes
