// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/references.h"

#include <algorithm>

#include "replicator/log/record.h"

namespace kembar::changes {
namespace {

using restore::PlannedRow, restore::RowKey;

bool UpdatesAnyOf(const PlannedRow& row, const std::vector<std::string>& columns) {
  return std::ranges::find_first_of(row.columns, columns) != row.columns.end();
}

}  // namespace

Result<References> References::Read(postgres::Connection* connection,
                                    const restore::Captured& present) {
  References read(connection, &present.tables);
  ASSIGN_OR_RETURN(read.mapping_, capture::Mapping::Parse(present.mapping, "mapping"));
  for (const auto& [name, table] : present.tables) read.keys_[table.root] = table.key;
  ASSIGN_OR_RETURN(const auto keys, postgres::ListForeignKeys(connection));
  for (const postgres::ForeignKey& key : keys) {
    if (present.tables.contains(key.child)) read.foreign_keys_[key.child].push_back(key);
  }
  return read;
}

std::set<std::string> References::ColumnsOf(const capture::TableShape& table) const {
  std::set<std::string> columns;
  for (const capture::MemberTable& rule : mapping_.members()) {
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

std::set<std::pair<References::Parent, RowKey>> References::ParentsOf(
    const PlannedRow& planned, const capture::Row& row) const {
  std::set<std::pair<Parent, RowKey>> parents;
  // A row outside the packages may never have had the parent that a rule names.
  const auto* const rule = planned.package == kNoPackage
                               ? nullptr
                               : mapping_.MemberFor(mapping_.RuleTable(*planned.table), row);
  if (rule != nullptr && keys_.contains(rule->parent) && keys_.at(rule->parent).size() == 1)
    parents.emplace(Parent(rule->parent, keys_.at(rule->parent)), RowKey{*rule->KeyIn(row)});
  if (!foreign_keys_.contains(planned.table->name)) return parents;
  for (const postgres::ForeignKey& key : foreign_keys_.at(planned.table->name)) {
    // The catalog repeats a foreign key for each partition of its parent. NULL refers to nothing.
    if (!keys_.contains(key.parent)) continue;
    const Result<RowKey> values = restore::KeyOf(row, key.child_columns);
    if (values.ok()) parents.emplace(Parent(key.parent, key.parent_columns), *values);
  }
  return parents;
}

void References::Add(const PlannedRow& row, const capture::Row* now) {
  capture::Row then = now != nullptr ? *now : row.row;
  for (size_t i = 0; now != nullptr && i < then.columns.size(); ++i) {
    if (const capture::Value* const value = row.row.Find(then.columns[i])) then.values[i] = *value;
  }
  auto parents = ParentsOf(row, then);
  if (now != nullptr) {
    for (const auto& had : ParentsOf(row, *now)) parents.erase(had);
  }
  for (const auto& [parent, key] : parents) wanted_[parent].try_emplace(key, row.item);
}

Status References::CheckParents(const Parent& parent, Children children,
                                const std::vector<PlannedRow>& rows) const {
  const TableName& table = parent.first;
  const std::vector<std::string>& columns = parent.second;
  const auto is_there = [&](const capture::Row& row) {
    if (const Result<RowKey> key = restore::KeyOf(row, columns); key.ok()) children.erase(*key);
  };
  for (const PlannedRow& row : rows) {
    if (row.table->root == table || mapping_.RuleTable(*row.table) == table) is_there(row.row);
  }
  size_t found = 0;
  const auto find = [&](const std::string& condition) -> Status {
    ASSIGN_OR_RETURN(const postgres::Rows there,
                     connection_->Query("SELECT " + restore::QuoteColumns(columns) + " FROM " +
                                        postgres::QuoteTable(table) + " WHERE " + condition));
    for (const auto& values : there) is_there({columns, values});
    found = there.size();
    return {};
  };
  std::vector<RowKey> keys;
  keys.reserve(children.size());
  for (const auto& child : children) keys.push_back(child.first);
  RETURN_IF_ERROR(restore::ForKeys(table, columns, keys, find));
  // Equal values may have different texts, as 7 and 7.0 do.
  for (const auto& [key, child] : std::exchange(children, {})) {
    RETURN_IF_ERROR(restore::ForKeys(table, columns, {&key, 1}, find));
    if (found != 0) continue;
    return {Code::kPrecondition,
            Msg("the parent of {} is missing: {} has no row {}",
                {child, table.Display(), restore::NamesText(key)}),
            Msg("also name the change that has deleted it: kembarctl change list --table {}",
                {table.Display()})};
  }
  return {};
}

// ON UPDATE CASCADE or SET NULL would change a row that has come to refer to the wrong value.
Status References::CheckChildren(const postgres::ForeignKey& key,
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
  const auto take = [&](const restore::FoundRow& found) {
    if (!planned.contains(found.item)) other = found.item;
    return Status();
  };
  const capture::TableShape& child = tables_->at(key.child);
  for (const auto& [parent, keys] : parents) {
    const std::string refers = "(" + restore::QuoteColumns(key.child_columns) + ") IN (SELECT " +
                               restore::QuoteColumns(key.parent_columns) + " FROM ONLY " +
                               postgres::QuoteTable(parent->name) + " WHERE ";
    const auto read = [&](const std::string& condition) {
      return restore::ReadRows(connection_, child,
                               child.key.empty() ? restore::PayloadColumns(child) : child.key,
                               refers + condition + ")", take);
    };
    RETURN_IF_ERROR(restore::ForKeys(parent->name, parent->key, keys, read));
  }
  if (other.empty()) return {};
  return {Code::kPrecondition,
          Msg("a foreign key of {} refers to a wrong value in {}", {other, key.parent.Display()}),
          Msg("change or delete that row in SPSE first")};
}

Status References::Check(const std::vector<PlannedRow>& rows) {
  for (auto& [parent, children] : std::exchange(wanted_, {}))
    RETURN_IF_ERROR(CheckParents(parent, std::move(children), rows));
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
