// SPDX-License-Identifier: Apache-2.0
// reference_checker.h — finds the rows that a repair must hold back, because they would lose their
// parent row or get a wrong one. It also checks that the repair changes no other row.
//
// A row has a parent by a foreign key, or by a rule of the mapping. Many applications declare no
// foreign keys, so the database alone would accept a bid of a tender that was deleted since. The
// database itself says whose a row is, because the log may not have seen that row yet.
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
#include "tools/restore/repair/repair_writer.h"
#include "tools/restore/repair/selection.h"

namespace kembar::restore {

// Why a row is not written.
struct Obstacle {
  enum class Kind : uint8_t {
    kKeyTaken,       // another row has its key
    kFileTaken,      // another file has the path or the number of its file
    kParentTaken,    // another row has the key of its parent, or its parent is another package's
    kParentMissing,  // its parent was deleted, and does not come back
    kParentHeld,     // its parent is held back
  };
  Kind kind = Kind::kKeyTaken;
  std::string what = {};  // the path, the parent's table, or else the parent's package
};
using Obstacles = std::map<size_t, Obstacle>;  // by the index of the row in the plan

class ReferenceChecker {
 public:
  // Both must outlive the result.
  static Result<ReferenceChecker> Read(postgres::Connection* connection, Selection* selection);

  const mapping::Mapping& mapping() const { return mapping_; }
  // The columns by which the rows of this table name their parents.
  std::set<std::string> ColumnsOf(const capture::TableShape& table) const;
  // Notes the parents that the last of these rows gets. `now` has ColumnsOf its table; null: the
  // row is missing.
  void Add(const std::vector<PlannedRow>& rows, const capture::Row* now, const RowOrigin& origin);
  // The package to which a row with these values belongs, if that is another one than `own`.
  Result<std::optional<std::string>> OtherPackageOf(const capture::TableShape& table,
                                                    const capture::Row& row,
                                                    const std::string& own);
  // Notes a deleted row whose key another row has taken.
  void AddDisplaced(const capture::TableShape& table, capture::Row row);
  // Adds the rows whose parent is in doubt, and all that hang on a row with an obstacle.
  // Returns the missing parents of those that have no other obstacle.
  Result<Selection::MissingRows> FindObstacles(const std::vector<PlannedRow>& rows,
                                               Obstacles* obstacles);
  // For the rows that are written.
  Status Check(const std::vector<PlannedRow>& rows) const;

 private:
  using Parent = std::pair<TableName, std::vector<std::string>>;  // a table and its columns
  using Reference = std::pair<Parent, sql::RowKey>;
  using Packages = std::set<std::string>;
  // How sure it is that a row needs the parent. One outside the packages may never have had it.
  enum class Bond : uint8_t { kLooseRule, kRule, kForeignKey };
  struct Child {
    size_t row = 0;
    Bond bond = Bond::kRule;
    const RowOrigin* origin = nullptr;
  };
  using Children = std::map<sql::RowKey, std::vector<Child>>;  // by their parent

  ReferenceChecker(postgres::Connection* connection, const TableShapes* tables,
                   Selection* selection)
      : connection_(connection), tables_(tables), selection_(selection) {}
  std::optional<Reference> ParentByRule(const capture::TableShape& table,
                                        const capture::Row& row) const;
  std::map<Reference, Bond> ParentsOf(const capture::TableShape& table,
                                      const capture::Row& row) const;
  Result<Packages> PackagesAt(const Reference& reference);
  Result<Packages> PackagesOf(const capture::TableShape& table, const capture::Row& row);
  void Hold(Obstacles* obstacles, size_t row, const Obstacle& obstacle);
  void HoldChildren(const std::vector<PlannedRow>& rows, Obstacles* obstacles) const;
  Status CheckOwners(const std::vector<PlannedRow>& rows, Obstacles* obstacles);
  bool IsPartOf(const capture::TableShape& table, const TableName& parent) const;
  Result<std::set<sql::RowKey>> FindMissing(const Parent& parent, const Children& children) const;
  Result<std::optional<Obstacle::Kind>> Judge(const std::vector<TableName>& parts,
                                              const sql::RowKey& key, const Child& child,
                                              bool missing) const;
  Status CheckParents(const Parent& parent, Children children, const std::vector<PlannedRow>& rows,
                      Obstacles* obstacles);
  Status CheckChildren(const postgres::ForeignKey& key, const std::vector<PlannedRow>& rows) const;

  postgres::Connection* connection_;
  const TableShapes* tables_;
  Selection* selection_;
  mapping::Mapping mapping_;
  std::map<TableName, std::vector<postgres::ForeignKey>> foreign_keys_;  // by child
  std::map<TableName, std::vector<std::string>> keys_;  // of the tables that are no partitions
  std::map<Parent, Children> wanted_;
  std::vector<std::pair<const capture::TableShape*, capture::Row>> displaced_;
  std::map<size_t, const std::string*> owners_;  // of the planned rows that have one
  std::map<Reference, Packages> packages_;       // of the rows that were looked up
  std::multimap<size_t, Reference> orphans_;     // the planned rows whose parent is missing
  Obstacles lasting_;  // those that would remain if these parents came back
  std::multimap<size_t, size_t> planned_children_;  // of each planned row
};

}  // namespace kembar::restore
