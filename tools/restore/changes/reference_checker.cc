// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/reference_checker.h"

#include <algorithm>
#include <ranges>

#include "replicator/log/record.h"

namespace kembar::changes {
namespace {

using restore::PlannedRow, sql::RowKey;

bool UpdatesAnyOf(const PlannedRow& row, const std::vector<std::string>& columns) {
  return std::ranges::find_first_of(row.columns, columns) != row.columns.end();
}

}  // namespace

Result<ReferenceChecker> ReferenceChecker::Read(postgres::Connection* connection,
                                                const history::CapturedDatabase& present,
                                                UndoHistory* history) {
  ReferenceChecker read(connection, &present.tables, history);
  ASSIGN_OR_RETURN(read.mapping_, mapping::Mapping::Parse(present.mapping, "mapping"));
  for (const auto& [name, table] : present.tables) read.keys_[table.root] = table.key;
  ASSIGN_OR_RETURN(const auto keys, postgres::ListForeignKeys(connection));
  for (const postgres::ForeignKey& key : keys) {
    if (present.tables.contains(key.child)) read.foreign_keys_[key.child].push_back(key);
  }
  return read;
}

std::set<std::string> ReferenceChecker::ColumnsOf(const capture::TableShape& table) const {
  std::set<std::string> columns;
  for (const mapping::MemberTable& rule : mapping_.members()) {
    if (rule.table != mapping_.RuleTable(table)) continue;
    // A rule may name a column inside a template.
    for (const capture::Column& column : table.columns) {
      if ((rule.column + " " + rule.only.where).find(column.name) != std::string::npos)
        columns.insert(column.name);
    }
  }
  if (!foreign_keys_.contains(table.name)) return columns;
  for (const postgres::ForeignKey& key : foreign_keys_.at(table.name))
    columns.insert(key.child_columns.begin(), key.child_columns.end());
  return columns;
}

std::map<std::pair<ReferenceChecker::Parent, RowKey>, ReferenceChecker::Bond>
ReferenceChecker::ParentsOf(const PlannedRow& planned, const capture::Row& row) const {
  std::map<std::pair<Parent, RowKey>, Bond> parents;
  const auto* const rule = mapping_.MemberFor(mapping_.RuleTable(*planned.table), row);
  if (rule != nullptr && keys_.contains(rule->parent) && keys_.at(rule->parent).size() == 1) {
    parents[{Parent(rule->parent, keys_.at(rule->parent)), RowKey{*rule->KeyIn(row)}}] =
        planned.package == kNoPackage ? Bond::kRuleOutsidePackages : Bond::kRule;
  }
  if (!foreign_keys_.contains(planned.table->name)) return parents;
  for (const postgres::ForeignKey& key : foreign_keys_.at(planned.table->name)) {
    // The catalog repeats a foreign key for each partition of its parent. NULL refers to nothing.
    if (!keys_.contains(key.parent)) continue;
    const Result<RowKey> values = sql::KeyOf(row, key.child_columns);
    if (values.ok()) parents[{Parent(key.parent, key.parent_columns), *values}] = Bond::kForeignKey;
  }
  return parents;
}

void ReferenceChecker::Add(const std::vector<PlannedRow>& rows, const capture::Row* now,
                           const RowOrigin& origin) {
  const PlannedRow& row = rows.back();
  auto parents = ParentsOf(row, now != nullptr ? WithValues(*now, row.row) : row.row);
  if (now != nullptr) {
    for (const auto& had : ParentsOf(row, *now)) parents.erase(had.first);
  }
  for (const auto& [parent, bond] : parents)
    wanted_[parent.first][parent.second].push_back({rows.size() - 1, bond, &origin});
}

void ReferenceChecker::AddDisplaced(const capture::TableShape& table, capture::Row row) {
  displaced_.emplace_back(&table, std::move(row));
}

bool ReferenceChecker::IsPartOf(const capture::TableShape& table, const TableName& parent) const {
  return table.name == parent || table.root == parent || mapping_.RuleTable(table) == parent;
}

Result<std::set<RowKey>> ReferenceChecker::FindMissing(const Parent& parent,
                                                       const Children& children) const {
  const TableName& table = parent.first;
  const std::vector<std::string>& columns = parent.second;
  std::vector<RowKey> keys(std::from_range, std::views::keys(children));
  std::set<RowKey> unseen(keys.begin(), keys.end()), missing;
  size_t found = 0;
  const auto find = [&](const std::string& condition) -> Status {
    ASSIGN_OR_RETURN(const postgres::Rows there,
                     connection_->Query("SELECT " + sql::QuoteColumns(columns) + " FROM " +
                                        postgres::QuoteTable(table) + " WHERE " + condition));
    for (const auto& values : there) {
      if (const auto key = sql::KeyOf({columns, values}, columns); key.ok()) unseen.erase(*key);
    }
    found = there.size();
    return {};
  };
  RETURN_IF_ERROR(sql::ForKeys(table, columns, keys, find));
  // Equal values may have different texts, as 7 and 7.0 do.
  for (const RowKey& key : std::exchange(unseen, {})) {
    RETURN_IF_ERROR(sql::ForKeys(table, columns, {&key, 1}, find));
    if (found == 0) missing.insert(key);
  }
  return missing;
}

// `missing`: the database has no parent with this key. Otherwise it has one, which may be another
// row by now. `parts` are the tables in which the parent may be a row with this primary key.
Result<std::optional<UndoObstacle::Kind>> ReferenceChecker::Judge(
    const std::vector<TableName>& parts, const RowKey& key, const Child& child,
    bool missing) const {
  using Found = std::optional<UndoObstacle::Kind>;
  if (missing && child.bond == Bond::kForeignKey) return Found(UndoObstacle::Kind::kParentMissing);
  for (const TableName& table : parts) {
    // A row that was an orphan before the change comes back as one.
    ASSIGN_OR_RETURN(const bool lost, missing
                                          ? history_->Existed(table, key, *child.origin)
                                          : history_->IsReplaced(table, key, child.origin->before));
    if (lost)
      return Found(missing ? UndoObstacle::Kind::kParentMissing : UndoObstacle::Kind::kParentTaken);
  }
  return Found();
}

// Each wanted parent is looked for in three sources, and its children leave `children` at the first
// hit: among the displaced rows (an obstacle), in the plan (they share its fate), in the database.
Status ReferenceChecker::CheckParents(const Parent& parent, Children children,
                                      const std::vector<PlannedRow>& rows,
                                      UndoObstacles* obstacles) {
  const TableName& table = parent.first;
  const std::vector<std::string>& columns = parent.second;
  const auto take_children = [&](const capture::Row& row) {
    const Result<RowKey> key = sql::KeyOf(row, columns);
    auto found = key.ok() ? children.extract(*key) : Children::node_type();
    return found ? std::move(found.mapped()) : std::vector<Child>();
  };
  for (const auto& [shape, row] : displaced_) {
    if (!IsPartOf(*shape, table)) continue;
    for (const Child& child : take_children(row))
      obstacles->try_emplace(child.row,
                             UndoObstacle{UndoObstacle::Kind::kParentTaken, table.Display()});
  }
  for (size_t at = 0; at < rows.size(); ++at) {
    const PlannedRow& row = rows[at];
    if (!IsPartOf(*row.table, table) || (!row.columns.empty() && !UpdatesAnyOf(row, columns)))
      continue;
    for (const Child& child : take_children(row.row)) planned_children_.emplace(at, child.row);
  }
  for (auto& [key, some] : children)
    std::erase_if(some, [](const Child& one) { return one.bond == Bond::kRuleOutsidePackages; });
  std::erase_if(children, [](const auto& one) { return one.second.empty(); });
  ASSIGN_OR_RETURN(const std::set<RowKey> missing, FindMissing(parent, children));
  std::set<TableName> partitioned;  // these have no rows of their own
  for (const auto& [name, shape] : *tables_) {
    if (shape.root != name) partitioned.insert(shape.root);
  }
  std::vector<TableName> parts;
  for (const auto& [name, shape] : *tables_) {
    if (IsPartOf(shape, table) && shape.key == columns && !partitioned.contains(name))
      parts.push_back(name);
  }
  for (const auto& [key, some] : children) {
    for (const Child& child : some) {
      ASSIGN_OR_RETURN(const auto kind, Judge(parts, key, child, missing.contains(key)));
      if (kind) obstacles->try_emplace(child.row, UndoObstacle{*kind, table.Display()});
    }
  }
  return {};
}

Status ReferenceChecker::FindObstacles(const std::vector<PlannedRow>& rows,
                                       UndoObstacles* obstacles) {
  for (auto& [parent, children] : std::exchange(wanted_, {}))
    RETURN_IF_ERROR(CheckParents(parent, std::move(children), rows, obstacles));
  // The transitive closure, with a worklist: a row is held back if its planned parent is.
  std::vector<size_t> next(std::from_range, std::views::keys(*obstacles));
  while (!next.empty()) {
    const size_t parent = next.back();
    next.pop_back();
    const UndoObstacle held{UndoObstacle::Kind::kParentHeld, rows[parent].table->name.Display()};
    for (auto [at, end] = planned_children_.equal_range(parent); at != end; ++at) {
      if (obstacles->try_emplace(at->second, held).second) next.push_back(at->second);
    }
  }
  return {};
}

// ON UPDATE CASCADE or SET NULL would change a row that has come to refer to the wrong value.
Status ReferenceChecker::CheckChildren(const postgres::ForeignKey& key,
                                       const std::vector<PlannedRow>& rows) const {
  std::map<const capture::TableShape*, std::vector<RowKey>> parents;
  std::set<std::string_view> planned;
  for (const PlannedRow& row : rows) {
    if ((row.table->name == key.parent || row.table->root == key.parent) &&
        UpdatesAnyOf(row, key.parent_columns))
      parents[row.table].push_back(row.key);
    if (row.table->name == key.child && UpdatesAnyOf(row, key.child_columns))
      planned.insert(row.item);
  }
  std::string other;
  const auto take = [&](const sql::FoundRow& found) {
    if (!planned.contains(found.item)) other = found.item;
    return Status();
  };
  const capture::TableShape& child = tables_->at(key.child);
  for (const auto& [parent, keys] : parents) {
    const std::string refers = "(" + sql::QuoteColumns(key.child_columns) + ") IN (SELECT " +
                               sql::QuoteColumns(key.parent_columns) + " FROM ONLY " +
                               postgres::QuoteTable(parent->name) + " WHERE ";
    const auto read = [&](const std::string& condition) {
      return sql::ReadRows(connection_, child,
                           child.key.empty() ? sql::PayloadColumns(child) : child.key,
                           refers + condition + ")", take);
    };
    RETURN_IF_ERROR(sql::ForKeys(parent->name, parent->key, keys, read));
  }
  if (other.empty()) return {};
  return {Code::kPrecondition,
          Msg("a foreign key of {} refers to a wrong value in {}", {other, key.parent.Display()}),
          Msg("change or delete that row in SPSE first")};
}

Status ReferenceChecker::Check(const std::vector<PlannedRow>& rows) const {
  std::set<std::string> updated;
  for (const PlannedRow& row : rows) updated.insert(row.columns.begin(), row.columns.end());
  for (const auto& [child, keys] : foreign_keys_) {
    for (const postgres::ForeignKey& key : keys) {
      if (std::ranges::find_first_of(updated, key.parent_columns) != updated.end())
        RETURN_IF_ERROR(CheckChildren(key, rows));
    }
  }
  return {};
}

}  // namespace kembar::changes
