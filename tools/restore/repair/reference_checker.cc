// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/reference_checker.h"

#include <algorithm>
#include <ranges>

#include "replicator/log/record.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

using sql::RowKey;

bool UpdatesAnyOf(const PlannedRow& row, const std::vector<std::string>& columns) {
  return std::ranges::find_first_of(row.columns, columns) != row.columns.end();
}

}  // namespace

Result<ReferenceChecker> ReferenceChecker::Read(postgres::Connection* connection,
                                                Selection* selection) {
  const history::CapturedDatabase& present = selection->present();
  ReferenceChecker read(connection, &present.tables, selection);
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
      if ((rule.column + " " + rule.only.where).contains(column.name)) columns.insert(column.name);
    }
  }
  if (!foreign_keys_.contains(table.name)) return columns;
  for (const postgres::ForeignKey& key : foreign_keys_.at(table.name))
    columns.insert(key.child_columns.begin(), key.child_columns.end());
  return columns;
}

std::optional<ReferenceChecker::Reference> ReferenceChecker::ParentByRule(
    const capture::TableShape& table, const capture::Row& row) const {
  const auto* const rule = mapping_.MemberFor(mapping_.RuleTable(table), row);
  if (rule == nullptr || !keys_.contains(rule->parent) || keys_.at(rule->parent).size() != 1)
    return std::nullopt;
  return Reference({rule->parent, keys_.at(rule->parent)}, RowKey{rule->KeyIn(row).value_or("")});
}

std::map<ReferenceChecker::Reference, ReferenceChecker::Bond> ReferenceChecker::ParentsOf(
    const capture::TableShape& table, const capture::Row& row) const {
  std::map<Reference, Bond> parents;
  if (const auto parent = ParentByRule(table, row)) parents[*parent] = Bond::kRule;
  if (!foreign_keys_.contains(table.name)) return parents;
  for (const postgres::ForeignKey& key : foreign_keys_.at(table.name)) {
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
  auto parents = ParentsOf(*row.table, now != nullptr ? WithValues(*now, row.row) : row.row);
  if (now != nullptr) {
    for (const auto& had : ParentsOf(*row.table, *now)) parents.erase(had.first);
  }
  if (origin.owner && origin.owner != kNoPackage) owners_[rows.size() - 1] = &*origin.owner;
  const bool is_loose = origin.may_be_orphan || origin.package == kNoPackage;
  for (const auto& [parent, bond] : parents) {
    wanted_[parent.first][parent.second].push_back(
        {rows.size() - 1, bond == Bond::kRule && is_loose ? Bond::kLooseRule : bond, &origin});
  }
}

// The packages of the database's row with these values. It recurses upwards through PackagesOf.
Result<ReferenceChecker::Packages> ReferenceChecker::PackagesAt(const Reference& reference) {
  const auto [known, is_new] = packages_.try_emplace(reference);  // this also ends a cycle
  for (const capture::TableShape& table : std::views::values(*tables_)) {
    if (!is_new) break;
    if (!IsPartOf(table, reference.first.first)) continue;
    const std::vector<std::string> columns = sql::PayloadColumns(table);
    std::optional<capture::Row> row;
    const auto read = [&](const std::string& condition) {
      return sql::ReadRows(connection_, table, columns, condition, [&](const sql::FoundRow& found) {
        row = {columns, {found.values.begin(), found.values.end()}};
        return Status();
      });
    };
    // A value of another type, or a table that this role may not read, leads to no package.
    Status tried;
    ASSIGN_OR_RETURN(const auto refused, TryInSavepoint(connection_, [&] {
                       return tried = sql::ForKeys(table.name, reference.first.second,
                                                   {&reference.second, 1}, read);
                     }));
    if (refused && IsLockTrouble(refused->sqlstate)) return tried;
    if (!row) continue;
    ASSIGN_OR_RETURN(known->second, PackagesOf(table, *row));
    break;
  }
  return known->second;
}

// A rule of the mapping decides. A row of a table without one hangs on its foreign keys.
Result<ReferenceChecker::Packages> ReferenceChecker::PackagesOf(const capture::TableShape& table,
                                                                const capture::Row& row) {
  const TableName& name = mapping_.RuleTable(table);
  Packages packages;
  if (mapping_.FindPackage(name) == nullptr && mapping_.FindMember(name) == nullptr) {
    for (const auto& parent : ParentsOf(table, row)) {
      ASSIGN_OR_RETURN(Packages above, PackagesAt(parent.first));
      packages.merge(above);
    }
    return packages;
  }
  const Result<RowKey> key = sql::KeyOf(row, table.key);
  if (!key.ok()) return packages;  // a payload has no generated column
  const std::string item = key->empty() ? "" : ItemOfKey(table.name, *key);
  const std::string package =
      mapping::PackageIndex(&mapping_).Place(table, item, row).NamedPackage();
  if (package != kNoPackage) return Packages{package};
  if (const auto parent = ParentByRule(table, row)) return PackagesAt(*parent);
  return packages;
}

Result<std::optional<std::string>> ReferenceChecker::OtherPackageOf(
    const capture::TableShape& table, const capture::Row& row, const std::string& own) {
  std::optional<std::string> other;
  if (own == kNoPackage) return other;
  ASSIGN_OR_RETURN(const Packages packages, PackagesOf(table, row));
  if (!packages.empty() && !packages.contains(own)) other = *packages.begin();
  return other;
}

// The packages are judged as after the repair, so the planned parents count as their owners'.
Status ReferenceChecker::CheckOwners(const std::vector<PlannedRow>& rows, Obstacles* obstacles) {
  packages_.clear();
  for (const auto& [parent, children] : wanted_) {
    for (const auto& [at, owner] : owners_) {
      const Result<RowKey> key = sql::KeyOf(rows[at].row, parent.second);
      if (key.ok() && IsPartOf(*rows[at].table, parent.first)) packages_[{parent, *key}] = {*owner};
    }
  }
  for (const auto& [at, owner] : owners_) {
    const PlannedRow& row = rows[at];
    const TableName& table = mapping_.RuleTable(*row.table);
    const mapping::MemberTable* const rule = mapping_.MemberFor(table, row.row);
    const TableName& parent = rule == nullptr ? table : rule->parent;
    // Such a row names its package itself, whatever a migration has made of that name.
    if (mapping_.FindPackage(parent) != nullptr) continue;
    ASSIGN_OR_RETURN(const auto other, OtherPackageOf(*row.table, row.row, *owner));
    if (other) Hold(obstacles, at, Obstacle{Obstacle::Kind::kParentTaken, parent.Display()});
  }
  return {};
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
Result<std::optional<Obstacle::Kind>> ReferenceChecker::Judge(const std::vector<TableName>& parts,
                                                              const RowKey& key, const Child& child,
                                                              bool missing) const {
  using Found = std::optional<Obstacle::Kind>;
  if (missing && child.bond == Bond::kForeignKey) return Found(Obstacle::Kind::kParentMissing);
  for (const TableName& table : parts) {
    // A row that was an orphan before the change comes back as one.
    ASSIGN_OR_RETURN(const bool lost,
                     missing ? selection_->Existed(table, key, *child.origin)
                             : selection_->IsReplaced(table, key, child.origin->before));
    if (lost) return Found(missing ? Obstacle::Kind::kParentMissing : Obstacle::Kind::kParentTaken);
  }
  return Found();
}

// Each wanted parent is looked for in three sources, and its children leave `children` at the first
// hit: among the displaced rows (an obstacle), in the plan (they share its fate), in the database.
Status ReferenceChecker::CheckParents(const Parent& parent, Children children,
                                      const std::vector<PlannedRow>& rows, Obstacles* obstacles) {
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
      Hold(obstacles, child.row, Obstacle{Obstacle::Kind::kParentTaken, table.Display()});
  }
  for (size_t at = 0; at < rows.size(); ++at) {
    const PlannedRow& row = rows[at];
    if (row.deleted || !IsPartOf(*row.table, table) ||
        (!row.columns.empty() && !UpdatesAnyOf(row, columns)))
      continue;
    for (const Child& child : take_children(row.row)) planned_children_.emplace(at, child.row);
  }
  for (auto& [key, some] : children)
    std::erase_if(some, [](const Child& one) { return one.bond == Bond::kLooseRule; });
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
      if (kind == Obstacle::Kind::kParentMissing)
        orphans_.emplace(child.row, Reference(parent, key));
      if (kind) Hold(obstacles, child.row, Obstacle{*kind, table.Display()});
    }
  }
  return {};
}

void ReferenceChecker::Hold(Obstacles* obstacles, size_t row, const Obstacle& obstacle) {
  obstacles->try_emplace(row, obstacle);
  if (obstacle.kind != Obstacle::Kind::kParentMissing) lasting_.try_emplace(row, obstacle);
}

// The transitive closure, with a worklist: a row is held back if its planned parent is.
void ReferenceChecker::HoldChildren(const std::vector<PlannedRow>& rows,
                                    Obstacles* obstacles) const {
  std::vector<size_t> next(std::from_range, std::views::keys(*obstacles));
  while (!next.empty()) {
    const size_t parent = next.back();
    next.pop_back();
    const Obstacle held{Obstacle::Kind::kParentHeld, rows[parent].table->name.Display()};
    for (auto [at, end] = planned_children_.equal_range(parent); at != end; ++at) {
      if (obstacles->try_emplace(at->second, held).second) next.push_back(at->second);
    }
  }
}

Result<Selection::MissingRows> ReferenceChecker::FindObstacles(const std::vector<PlannedRow>& rows,
                                                               Obstacles* obstacles) {
  lasting_ = *obstacles;
  RETURN_IF_ERROR(CheckOwners(rows, obstacles));
  for (auto& [parent, children] : std::exchange(wanted_, {}))
    RETURN_IF_ERROR(CheckParents(parent, std::move(children), rows, obstacles));
  HoldChildren(rows, obstacles);
  HoldChildren(rows, &lasting_);
  Selection::MissingRows missing;
  for (const auto& [row, parent] : orphans_) {
    if (!lasting_.contains(row)) missing[parent.first].insert(parent.second);
  }
  return missing;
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

}  // namespace kembar::restore
