// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/row_migration.h"

#include <algorithm>
#include <utility>

#include "tools/restore/sql.h"

namespace kembar::agent {

RowMigration::RowMigration(capture::TableShape was, capture::TableShape now, Cast cast)
    : was_(std::move(was)), now_(std::move(now)), cast_(std::move(cast)) {}

// No UPDATE has reached a vanished row, so it has missed whatever filled a new column.
capture::Row RowMigration::Fit(const capture::Row& row, capture::FitNotes* notes) const {
  if (row.columns == restore::PayloadColumns(was_))
    return capture::RowFit(was_, now_, /*missed=*/true).Apply(row, notes);
  // The stream has brought the row after the migration, or in its middle.
  capture::TableShape then;
  for (const std::string& column : row.columns) then.columns.push_back({column, "", false});
  return capture::RowFit(then, now_).Apply(row, notes);
}

Result<bool> RowMigration::Learn(const std::vector<Example>& examples) {
  capture::Row any{restore::PayloadColumns(was_), {}};
  any.values.resize(any.columns.size(), "");
  capture::FitNotes changes;
  const capture::Row carried = Fit(any, &changes);
  drops_column_ = carried.columns.size() < any.columns.size();
  for (const std::string& column : restore::PayloadColumns(now_)) {
    const auto has_value = [&column](const Example& one) {
      return one.now.Text(column).has_value();
    };
    if (!examples.empty() && std::ranges::all_of(examples, has_value)) filled_.insert(column);
    if (carried.Find(column) != nullptr) continue;
    for (const Example& example : examples) {
      const capture::Value value(example.now.Text(column));
      if (added_.try_emplace(column, value).first->second != value) return false;
    }
  }
  for (const Example& example : examples) {
    capture::FitNotes notes;
    Fit(example.logged, &notes);
    ASSIGN_OR_RETURN(const std::optional<capture::Row> migrated, Apply(example.logged));
    const auto differs = [&](const std::string& column) {
      return !migrated || migrated->Text(column) != example.now.Text(column);
    };
    if (std::ranges::any_of(notes.unknown, differs)) return false;
  }
  return true;
}

Result<std::optional<capture::Row>> RowMigration::Apply(const capture::Row& row) const {
  capture::FitNotes notes;
  const capture::Row fitted = Fit(row, &notes);
  capture::Row migrated;
  for (const capture::Column& column : now_.columns) {
    if (column.generated) continue;
    const capture::Value* const old = fitted.Find(column.name);
    if (old == nullptr && !added_.contains(column.name)) return std::optional<capture::Row>();
    capture::Value value = old != nullptr ? *old : added_.at(column.name);
    if (value && notes.unknown.contains(column.name)) {
      ASSIGN_OR_RETURN(value, cast_(*value, column.type));
      if (!value) return std::optional<capture::Row>();
    }
    // An earlier step may have moved the dropped values here, in all rows but this one.
    if (!value && drops_column_ && filled_.contains(column.name))
      return std::optional<capture::Row>();
    migrated.columns.push_back(column.name);
    migrated.values.push_back(std::move(value));
  }
  return std::optional(std::move(migrated));
}

}  // namespace kembar::agent
