// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/exact_fit.h"

#include <algorithm>
#include <utility>

#include "tools/common/sql/sql.h"

namespace kembar::changes {

ExactFit::ExactFit(restore::TableEvolution evolution) : evolution_(std::move(evolution)) {
  for (const std::string& column : sql::PayloadColumns(first())) names_[column] = column;
  const std::vector<std::string> present = sql::PayloadColumns(today());
  for (size_t i = 1; i < evolution_.size(); ++i) {
    const capture::TableShape &from = evolution_[i - 1].shape, &to = evolution_[i].shape;
    Step step{capture::RowFit(from, to), sql::PayloadColumns(to)};
    const auto source = [&step](const std::string& one) { return step.fit.SourceOf(one); };
    keeps_key_ = keeps_key_ && std::ranges::equal(from.key, to.key, std::equal_to(), {}, source);
    if (step.fit.ChangesNothing()) continue;
    // A row with a value in each column shows which columns this step drops. `names_` leads from a
    // column's first name to its name after the steps so far.
    capture::Row any{sql::PayloadColumns(from), {}};
    any.values.resize(any.columns.size(), "");
    capture::FitNotes notes;
    step.fit.Apply(any, &notes);
    for (const auto& [oldest, name] : std::exchange(names_, {})) {
      for (const std::string& column : step.columns) {
        if (source(column) == name) names_[oldest] = column;
      }
      if (notes.dropped.contains(name) && !sql::Contains(present, name) &&
          !sql::Contains(present, oldest))
        dropped_.insert(oldest);
    }
    steps_.push_back(std::move(step));
  }
}

const std::string* ExactFit::NameToday(const std::string& column) const {
  const auto found = names_.find(column);
  return found == names_.end() ? nullptr : &found->second;
}

ExactRow ExactFit::Apply(capture::Row row) const {
  if (steps_.empty()) return {std::move(row)};
  ExactRow exact;
  for (const std::string& column : row.columns) {
    if (NameToday(column) == nullptr && row.Text(column))
      (IsDropped(column) ? exact.notes.dropped : exact.notes.unknown).insert(column);
  }
  // Taint tracking: a column is unknown after a step if the step says so, or its source was.
  std::set<std::string> unknown;
  for (const Step& step : steps_) {
    capture::FitNotes notes;
    const capture::Row fitted = step.fit.Apply(row, &notes);
    const std::set<std::string> unknown_before = std::exchange(unknown, {});
    row = {step.columns, {}};
    for (const std::string& column : step.columns) {
      row.values.emplace_back(fitted.Text(column));
      if (notes.unknown.contains(column) ||
          (!unknown_before.empty() &&
           unknown_before.contains(step.fit.SourceOf(column).value_or(""))))
        unknown.insert(column);
    }
  }
  for (size_t i = 0; i < row.columns.size(); ++i) {
    if (unknown.contains(row.columns[i])) continue;
    exact.row.columns.push_back(std::move(row.columns[i]));
    exact.row.values.push_back(std::move(row.values[i]));
  }
  exact.notes.unknown.merge(unknown);
  return exact;
}

}  // namespace kembar::changes
