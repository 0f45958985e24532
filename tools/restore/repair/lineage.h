// SPDX-License-Identifier: Apache-2.0
// lineage.h — follows a table through all migrations that a log has recorded.
//
// Within one database a table is known by its OID. Where that ends, as after a takeover, a dump or
// a rebuild of the table, it is followed by its name.
//
// A *copy* is a table's record which says that the log has all its rows. A *mark* says that the
// table awaits a copy. In a table's `identity`, `file` changes with each rewrite or TRUNCATE, and
// `width` is 0 if only the stream has described the table. A *rewrite* among a package's records
// only repeats a row, without a change by the application (replicator/content/rewrites.h).
//
// Thread-safety: functions use the reader they are given. All others are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/repair/deletion.h"
#include "tools/restore/rows/migration.h"

namespace kembar::restore {

using TableShapes = std::map<TableName, capture::TableShape>;
// Reads the tables that can hold rows. Call it before SetSearchPath, which changes the names of
// types.
Result<TableShapes> ReadTableShapes(postgres::Connection* connection);

// One shape in the evolution of a table.
struct TableStage {
  enum class Kind : uint8_t {
    kLogged,
    kRestored,  // a restore in the middle of a migration has created the table in this shape
    kPresent,   // the database has it now
  };
  capture::TableShape shape;
  uint64_t index = 0;  // of its record
  Kind kind = Kind::kLogged;
};
using TableEvolution = std::vector<TableStage>;

class Lineage {
 public:
  // `last_sql` has the changed tables of the last SQL of each database.
  Lineage(capture::SchemaHistory history, std::vector<capture::TableShape> last_sql)
      : history_(std::move(history)), last_sql_(std::move(last_sql)) {}
  static Result<Lineage> Read(history::LogReader* log);

  const capture::SchemaHistory& history() const { return history_; }
  // The shape of a row that was recorded with these columns, and stayed so up to `until`. If no
  // record fits, the shape has only the names and the key, and its index is 0.
  TableStage StageOf(const TableName& table, const std::vector<std::string>& columns,
                     uint64_t index, uint64_t until) const;
  // The stages from `first` to one of the `present` tables. Empty: the table is gone.
  TableEvolution Follow(const TableStage& first, const TableShapes& present) const;
  // The evolutions of all tables that the log had at `index`, and that are not gone.
  std::vector<TableEvolution> FollowAll(uint64_t index, const TableShapes& present) const;
  // Whether the log has all rows of a table with this name now.
  bool IsWhole(const TableName& table) const;

  // Why a row was written or deleted.
  enum class Cause : uint8_t {
    kApplication,
    kMigration,  // the agent has copied the row in another shape, or under another name
    kDrop,       // its table was dropped, and has not come back
  };
  Result<Cause> CauseOf(history::LogReader* log, const history::Version& row);
  // The record that ends the copy which wrote the row. Null: no copy did, or none that is recorded.
  Result<const capture::TableRecord*> CopyOf(history::LogReader* log, const history::Version& row);
  // Whether a copy wrote the row when its table was dropped, replaced, or given other keys. Then
  // the row may go on as another item.
  Result<bool> IsOfRebuild(history::LogReader* log, const history::Version& row);

 private:
  Result<history::TransactionBoundary> BoundaryAt(history::LogReader* log, uint64_t index);
  // Whether the record `index` belongs to the copy that ends with the record `end`.
  Result<bool> IsOfCopy(history::LogReader* log, const capture::TableRecord& end, uint64_t index);
  void AddOwnStages(TableEvolution* evolution) const;
  bool AddSuccessor(TableEvolution* evolution) const;

  capture::SchemaHistory history_;
  std::vector<capture::TableShape> last_sql_;
  std::map<uint64_t, history::TransactionBoundary> boundaries_;  // the last one up to each index
};

// Takes the records by which the agent has only followed a migration out of a package's changes.
// They are neither a deletion nor work. A dropped table counts as deleted only if no row is left.
// A row that a rebuilt table lacks stays deleted, even if it is among the node's rewrites.
Status DiscountMigrations(history::LogReader* log, const std::string& package,
                          const v1::AsOf& as_of, std::vector<ItemChange>* changes);

// Removes the deletions of rebuilds. These concern all packages, and so tie no rows together.
Status DropRebuilds(history::LogReader* log, history::ItemVersions* deletions);

// The names that these columns of the last stage had in the first. Nothing: one was not there.
std::optional<std::vector<std::string>> FormerColumns(const TableEvolution& evolution,
                                                      std::vector<std::string> columns);
// Gives the database's foreign keys the names at the beginning of `evolutions`.
std::vector<postgres::ForeignKey> FormerKeys(const std::vector<TableEvolution>& evolutions,
                                             std::vector<postgres::ForeignKey> keys);

}  // namespace kembar::restore
