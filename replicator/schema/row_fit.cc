// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/row_fit.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace kembar::capture {
namespace {

// A column that rows have.
struct StoredColumn : ColumnIdentity {
  std::string name, type_name;
};

std::vector<StoredColumn> StoredColumns(const TableShape& table) {
  std::vector<StoredColumn> columns;
  const std::vector<ColumnIdentity>& identities = table.identity.columns;
  for (size_t i = 0; i < table.columns.size(); ++i) {
    if (table.columns[i].generated) continue;
    columns.push_back({i < identities.size() ? identities[i] : ColumnIdentity(),
                       table.columns[i].name, table.columns[i].type});
  }
  return columns;
}

// Whether column numbers (attnum) mean the same in both. `width` is the highest number that the
// table has ever used; 0: the numbers are not known.
bool ShareNumbers(const TableIdentity& a, const TableIdentity& b) {
  return a.width != 0 && b.width != 0 && a.database == b.database && a.table == b.table;
}

// Whether each value of the first type has the same text in the second, unless it is rewritten.
bool TypeKeepsText(const ColumnIdentity& from, const ColumnIdentity& to) {
  constexpr uint32_t kTextType = 25, kVarcharType = 1043;
  const auto is_text = [](uint32_t type) { return type == kTextType || type == kVarcharType; };
  const bool is_wide_enough =
      to.modifier == -1 || (from.modifier != -1 && to.modifier >= from.modifier);
  return is_wide_enough && (from.type == to.type || (is_text(from.type) && is_text(to.type)));
}

// Finds each column by its name in `first`, or else in `second`. Empty: a name is in neither, or
// the numbers are not in their order.
std::vector<uint32_t> NumbersByName(const TableShape& table, const TableShape& first,
                                    const TableShape& second) {
  std::vector<StoredColumn> known = StoredColumns(first);
  for (StoredColumn& column : StoredColumns(second)) known.push_back(std::move(column));
  std::vector<uint32_t> numbers;
  for (const Column& column : table.columns) {
    const auto found = std::ranges::find(known, column.name, &StoredColumn::name);
    if (found == known.end() || (!numbers.empty() && numbers.back() >= found->number)) return {};
    numbers.push_back(found->number);
  }
  return numbers;
}

std::vector<uint32_t> NumbersBetween(const TableShape& table, const TableShape& before,
                                     const TableShape& after) {
  const std::vector<StoredColumn> old = StoredColumns(before);
  const uint32_t width = before.identity.width;
  // It has all old columns and all that were added, so their places tell the numbers.
  if (after.identity.width > width &&
      table.columns.size() == old.size() + after.identity.width - width) {
    std::vector<uint32_t> numbers;
    uint32_t added = width;
    for (size_t i = 0; i < table.columns.size(); ++i)
      numbers.push_back(i < old.size() ? old[i].number : ++added);
    return numbers;
  }
  // Otherwise by name. If the two shapes give a name different numbers, nothing is guessed.
  std::vector<uint32_t> early = NumbersByName(table, before, after);
  std::vector<uint32_t> late = NumbersByName(table, after, before);
  if (early.empty()) return late;
  if (late.empty() || late == early) return early;
  return {};
}

}  // namespace

RowFit::RowFit(const TableShape& from, const TableShape& to, bool missed)
    : by_name_(!ShareNumbers(from.identity, to.identity)) {
  for (const StoredColumn& column : StoredColumns(from)) columns_.push_back(column.name);
  if (by_name_) {
    MatchNames(from, to);
  } else {
    MatchNumbers(from, to, missed || from.identity.published != to.identity.published);
  }
}

// A change that was missed may have filled a new column, or saved the values of a dropped one.
// PostgreSQL never reuses a column's number, so one above a shape's `width` was added after it.
void RowFit::MatchNumbers(const TableShape& from, const TableShape& to, bool missed) {
  const std::vector<StoredColumn> had = StoredColumns(from), has = StoredColumns(to);
  const bool rewritten = from.identity.file != to.identity.file;
  // `unseen`: the catalog did not show the row's transaction yet when `from` was read. That
  // transaction may have dropped the last columns, and added others like them.
  const auto is_last = [&had](const StoredColumn& one) { return one.number == had.back().number; };
  const bool may_be_newer = from.identity.unseen && to.identity.width > from.identity.width &&
                            !had.empty() && std::ranges::none_of(has, is_last);
  missed = missed || may_be_newer;
  for (const StoredColumn& column : has) {
    Wanted wanted{.name = column.name, .required = column.required};
    if (const auto old = std::ranges::find(had, column.number, &StoredColumn::number);
        old != had.end()) {
      wanted.source = old->name;
      // PostgreSQL keeps no trace of USING, and that may give any value, also in the same type.
      const bool converted = rewritten ? MayBeConverted(*old, column) : column.outdated;
      wanted.known = !converted && TypeKeepsText(*old, column) && old->labels == column.labels;
    } else if (column.number > from.identity.width) {
      wanted.fill = column.fill;
      wanted.known = !rewritten && !missed;
      if (may_be_newer && std::ranges::count(had, column.name, &StoredColumn::name) != 0)
        wanted.source = column.name;
    } else {
      // The row is newer than the drop of this column, unless the column was generated then.
      wanted.known =
          std::ranges::count(from.identity.columns, column.number, &ColumnIdentity::number) == 0;
    }
    wanted_.push_back(std::move(wanted));
  }
  for (const StoredColumn& column : had) {
    if (std::ranges::count(has, column.number, &StoredColumn::number) != 0) continue;
    const bool is_newer = column.number > to.identity.width;
    spare_.push_back({column.name, !is_newer && !missed, is_newer ? column.fill : Value()});
  }
}

// Names cannot tell a renamed column from one that was dropped and one that was added.
void RowFit::MatchNames(const TableShape& from, const TableShape& to) {
  const std::vector<StoredColumn> had = StoredColumns(from), has = StoredColumns(to);
  std::vector<std::string> common;  // in the order of `from`
  for (const StoredColumn& column : had) {
    if (std::ranges::count(has, column.name, &StoredColumn::name) != 0) {
      common.push_back(column.name);
    } else {
      spare_.push_back({column.name});
    }
  }
  size_t next = 0;
  for (const StoredColumn& column : has) {
    Wanted wanted{.name = column.name, .known = false, .required = column.required};
    if (const auto old = std::ranges::find(had, column.name, &StoredColumn::name);
        old != had.end()) {
      wanted.source = column.name;
      // A column never moves. So one at another place has taken the name of another.
      const bool in_place = next < common.size() && common[next] == column.name;
      ++next;
      const bool same_type = old->type_name.empty() || column.type_name.empty()
                                 ? old->type == 0 || column.type == 0 || TypeKeepsText(*old, column)
                                 : old->type_name == column.type_name;
      wanted.known = in_place && same_type;
    }
    wanted_.push_back(std::move(wanted));
  }
}

Row RowFit::Apply(const Row& row, FitNotes* notes) const {
  Row fitted;
  for (const Wanted& column : wanted_) {
    const Value* value = column.known ? &column.fill : nullptr;
    if (column.source) value = row.Find(*column.source);
    if (value != nullptr && column.required && !*value) value = nullptr;
    if (value == nullptr || !column.known) notes->unknown.insert(column.name);
    if (value == nullptr) continue;
    fitted.columns.push_back(column.name);
    fitted.values.push_back(*value);
  }
  for (const Spare& column : spare_) {
    const Value* const value = row.Find(column.name);
    if (value == nullptr || *value == column.usual) continue;
    (column.dropped ? notes->dropped : notes->unknown).insert(column.name);
  }
  // An interrupted copy leaves rows that are not in the shape of their table's record.
  for (size_t i = 0; i < row.columns.size(); ++i) {
    if (i >= columns_.size() || row.columns[i] != columns_[i])
      notes->unknown.insert(row.columns[i]);
  }
  return fitted;
}

std::optional<std::string> RowFit::SourceOf(const std::string& column) const {
  const auto found = std::ranges::find(wanted_, column, &Wanted::name);
  return found == wanted_.end() ? std::nullopt : found->source;
}

bool RowFit::ChangesNothing() const {
  return spare_.empty() && std::ranges::all_of(wanted_, [](const Wanted& column) {
           return column.known && column.source == column.name;
         });
}

// The first rewrite after ADD COLUMN … DEFAULT also changes `altered_by`, but it keeps the default.
bool MayBeConverted(const ColumnIdentity& was, const ColumnIdentity& now) {
  return was.altered_by != now.altered_by &&
         (was.default_id == 0 || was.default_id != now.default_id);
}

bool LookAlike(const TableShape& a, const TableShape& b) {
  return std::ranges::equal(StoredColumns(a), StoredColumns(b), [](const auto& x, const auto& y) {
    const bool same_type = x.type == y.type && x.modifier == y.modifier;
    return x.name == y.name && (same_type || x.type == 0 || y.type == 0);
  });
}

TableShape WithOutdated(TableShape known, const TableShape& now) {
  if (!ShareNumbers(known.identity, now.identity)) return known;
  const bool rewritten = known.identity.file != now.identity.file;
  for (ColumnIdentity& column : known.identity.columns) {
    const auto next =
        std::ranges::find(now.identity.columns, column.number, &ColumnIdentity::number);
    if (next == now.identity.columns.end()) continue;
    if (next->type != column.type || next->modifier != column.modifier) continue;
    if (next->outdated || (rewritten && MayBeConverted(column, *next))) column.outdated = true;
  }
  return known;
}

TableShape WithNumbers(TableShape streamed, const TableShape& before, const TableShape& after) {
  TableIdentity& identity = streamed.identity;
  if (identity.width != 0 || identity.table != before.identity.table ||
      !ShareNumbers(before.identity, after.identity))
    return streamed;
  const std::vector<uint32_t> numbers = NumbersBetween(streamed, before, after);
  if (numbers.empty()) return streamed;
  // In doubt the rows are older than a rewrite, so that its values count as unknown.
  const bool is_late = LookAlike(streamed, after) && !LookAlike(streamed, before);
  const TableIdentity& near = is_late ? after.identity : before.identity;
  identity.database = near.database;
  identity.file = near.file;
  identity.published = near.published;
  identity.width = std::max(near.width, numbers.back());
  for (size_t i = 0; i < numbers.size(); ++i) {
    ColumnIdentity& column = identity.columns.at(i);
    column.number = numbers[i];
    const auto known = std::ranges::find(near.columns, numbers[i], &ColumnIdentity::number);
    if (known == near.columns.end()) continue;
    column.altered_by = known->altered_by;
    column.default_id = known->default_id;
    column.labels = known->labels;
  }
  return streamed;
}

}  // namespace kembar::capture
