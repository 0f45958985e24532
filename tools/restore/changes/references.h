// SPDX-License-Identifier: Apache-2.0
// references.h — checks that an undo leaves no row without its parent, and changes no other row.
//
// A row has a parent by a foreign key, or by a rule of the mapping. Many applications declare no
// foreign keys, so the database alone would accept a bid of a tender that was deleted since.
//
// Thread-safety: none. It only reads, inside the caller's transaction.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/mapping/mapping.h"
#include "tools/common/postgres/foreign_keys.h"
#include "tools/restore/repair/repair_plan.h"

namespace kembar::changes {

class References {
 public:
  // `present` has the database's tables and the mapping. It must outlive the result.
  static Result<References> Read(postgres::Connection* connection,
                                 const restore::Captured& present);

  // The columns by which the rows of this table name their parents.
  std::set<std::string> ColumnsOf(const capture::TableShape& table) const;
  // Notes the parents that the row gets. `now` has ColumnsOf its table; null: the row is missing.
  void Add(const restore::PlannedRow& row, const capture::Row* now);
  Status Check(const std::vector<restore::PlannedRow>& rows);

 private:
  using Parent = std::pair<TableName, std::vector<std::string>>;  // a table and its columns
  using Children = std::map<restore::RowKey, std::string>;  // for each parent, the item of one

  References(postgres::Connection* connection, const restore::TableShapes* tables)
      : connection_(connection), tables_(tables) {}
  std::set<std::pair<Parent, restore::RowKey>> ParentsOf(const restore::PlannedRow& planned,
                                                         const capture::Row& row) const;
  Status CheckParents(const Parent& parent, Children children,
                      const std::vector<restore::PlannedRow>& rows) const;
  Status CheckChildren(const postgres::ForeignKey& key,
                       const std::vector<restore::PlannedRow>& rows) const;

  postgres::Connection* connection_;
  const restore::TableShapes* tables_;
  capture::Mapping mapping_;
  std::map<TableName, std::vector<postgres::ForeignKey>> foreign_keys_;  // by child
  std::map<TableName, std::vector<std::string>> keys_;  // of the tables that are no partitions
  std::map<Parent, Children> wanted_;
};

}  // namespace kembar::changes
