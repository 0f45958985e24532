// SPDX-License-Identifier: Apache-2.0
// reference_checker.h — finds the rows that an undo must hold back, because they would lose their
// parent row or get a wrong one. It also checks that the undo changes no other row.
//
// A row has a parent by a foreign key, or by a rule of the mapping. Many applications declare no
// foreign keys, so the database alone would accept a bid of a tender that was deleted since.
//
// Thread-safety: none. It only reads, inside the caller's transaction.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/changes/undo_history.h"
#include "tools/restore/repair/repair_plan.h"

namespace kembar::changes {

// Why a row is not written.
struct UndoObstacle {
  enum class Kind : uint8_t {
    kKeyTaken,       // another row has its key
    kFileTaken,      // another file has the path or the number of its file
    kParentTaken,    // another row has the key of its parent
    kParentMissing,  // its parent was deleted by a change that is not undone
    kParentHeld,     // its parent is held back
  };
  Kind kind = Kind::kKeyTaken;
  std::string what = {};  // the path, or the parent's table
};
using UndoObstacles = std::map<size_t, UndoObstacle>;  // by the index of the row in the plan

class ReferenceChecker {
 public:
  // `present` has the database's tables and the mapping. All arguments must outlive the result.
  static Result<ReferenceChecker> Read(postgres::Connection* connection,
                                       const history::CapturedDatabase& present,
                                       UndoHistory* history);

  const mapping::Mapping& mapping() const { return mapping_; }
  // The columns by which the rows of this table name their parents.
  std::set<std::string> ColumnsOf(const capture::TableShape& table) const;
  // Notes the parents that the last of these rows gets. `now` has ColumnsOf its table; null: the
  // row is missing.
  void Add(const std::vector<restore::PlannedRow>& rows, const capture::Row* now,
           const RowOrigin& origin);
  // Notes a deleted row whose key another row has taken.
  void AddDisplaced(const capture::TableShape& table, capture::Row row);
  // Adds the rows whose parent is in doubt, and all that hang on a row with an obstacle.
  Status FindObstacles(const std::vector<restore::PlannedRow>& rows, UndoObstacles* obstacles);
  // For the rows that are written.
  Status Check(const std::vector<restore::PlannedRow>& rows) const;

 private:
  using Parent = std::pair<TableName, std::vector<std::string>>;  // a table and its columns
  // How sure it is that a row needs the parent. One outside the packages may never have had it.
  enum class Bond : uint8_t { kRuleOutsidePackages, kRule, kForeignKey };
  struct Child {
    size_t row = 0;
    Bond bond = Bond::kRule;
    const RowOrigin* origin = nullptr;
  };
  using Children = std::map<sql::RowKey, std::vector<Child>>;  // by their parent

  ReferenceChecker(postgres::Connection* connection, const restore::TableShapes* tables,
                   UndoHistory* history)
      : connection_(connection), tables_(tables), history_(history) {}
  std::map<std::pair<Parent, sql::RowKey>, Bond> ParentsOf(const restore::PlannedRow& planned,
                                                           const capture::Row& row) const;
  bool IsPartOf(const capture::TableShape& table, const TableName& parent) const;
  Result<std::set<sql::RowKey>> FindMissing(const Parent& parent, const Children& children) const;
  Result<std::optional<UndoObstacle::Kind>> Judge(const std::vector<TableName>& parts,
                                                  const sql::RowKey& key, const Child& child,
                                                  bool missing) const;
  Status CheckParents(const Parent& parent, Children children,
                      const std::vector<restore::PlannedRow>& rows, UndoObstacles* obstacles);
  Status CheckChildren(const postgres::ForeignKey& key,
                       const std::vector<restore::PlannedRow>& rows) const;

  postgres::Connection* connection_;
  const restore::TableShapes* tables_;
  UndoHistory* history_;
  mapping::Mapping mapping_;
  std::map<TableName, std::vector<postgres::ForeignKey>> foreign_keys_;  // by child
  std::map<TableName, std::vector<std::string>> keys_;  // of the tables that are no partitions
  std::map<Parent, Children> wanted_;
  std::vector<std::pair<const capture::TableShape*, capture::Row>> displaced_;
  std::multimap<size_t, size_t> planned_children_;  // of each planned row
};

}  // namespace kembar::changes
