// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/row_migration.h"

#include <utility>

#include "tools/restore/sql.h"

namespace kembar::agent {

RowMigration::RowMigration(const TablePast& past, const capture::TableShape& now, Cast cast)
    : old_columns_(restore::PayloadColumns(past.whole)), cast_(std::move(cast)) {
  for (const capture::Column& column : now.columns) {
    if (column.generated) continue;
    Target target{column.name, past.FormerName(now, column.name), ""};
    for (const capture::Column& old : past.whole.columns) {
      if (old.name == target.former && old.type != column.type) target.new_type = column.type;
    }
    targets_.push_back(std::move(target));
  }
}

const capture::Value* RowMigration::ValueFor(const Target& target, const capture::Row& row) const {
  // The stream may have brought the row after the migration, or in its middle.
  const capture::Value* const newer = row.columns == old_columns_ ? nullptr : row.Find(target.name);
  return newer != nullptr || !target.former ? newer : row.Find(*target.former);
}

Result<bool> RowMigration::Learn(const std::vector<Example>& examples) {
  size_t wrong = 0;
  for (const Example& example : examples) {
    for (const Target& target : targets_) {
      const capture::Value* const value = example.now.Find(target.name);
      if (value == nullptr || ValueFor(target, example.logged) != nullptr) continue;
      if (added_.try_emplace(target.name, *value).first->second != *value) return false;
    }
    ASSIGN_OR_RETURN(const std::optional<capture::Row> migrated, Apply(example.logged));
    if (migrated != example.now) ++wrong;
  }
  // The application may have updated a few of them under a new name of the table.
  return 2 * wrong <= examples.size();
}

Result<std::optional<capture::Row>> RowMigration::Apply(const capture::Row& row) const {
  capture::Row migrated;
  for (const Target& target : targets_) {
    migrated.columns.push_back(target.name);
    capture::Value& value = migrated.values.emplace_back();
    const capture::Value* const old = ValueFor(target, row);
    if (old == nullptr) {
      if (added_.contains(target.name)) value = added_.at(target.name);
    } else if (*old && !target.new_type.empty()) {
      ASSIGN_OR_RETURN(value, cast_(**old, target.new_type));
      if (!value) return std::optional<capture::Row>();
    } else {
      value = *old;
    }
  }
  return std::optional(std::move(migrated));
}

}  // namespace kembar::agent
