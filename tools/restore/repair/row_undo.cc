// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/row_undo.h"

#include <algorithm>

namespace kembar::restore {
namespace {

void SetValue(capture::Row* row, const std::string& column, const capture::Value& value) {
  const auto at = std::ranges::find(row->columns, column);
  if (at != row->columns.end()) {
    row->values[static_cast<size_t>(at - row->columns.begin())] = value;
    return;
  }
  row->columns.push_back(column);
  row->values.push_back(value);
}

}  // namespace

std::string PayloadOf(const capture::Row& row) {
  return capture::EncodeRow(row.columns,
                            std::vector<capture::ValueView>(row.values.begin(), row.values.end()));
}

capture::Row WithValues(capture::Row row, const capture::Row& values) {
  for (size_t i = 0; i < values.columns.size(); ++i)
    SetValue(&row, values.columns[i], values.values[i]);
  return row;
}

capture::Row OnlyColumns(const capture::Row& row,
                         const std::function<bool(const std::string&)>& is_kept) {
  capture::Row kept;
  for (size_t i = 0; i < row.columns.size(); ++i) {
    if (!is_kept(row.columns[i])) continue;
    kept.columns.push_back(row.columns[i]);
    kept.values.push_back(row.values[i]);
  }
  return kept;
}

void RowUndo::TakeChosen(const capture::Row* before, const capture::Row* after) {
  // If `before` is not what the last chosen transaction has left, another one has come between.
  TakeOther(before);
  if (before != nullptr && after != nullptr) {
    TakeUpdate(*before, *after);
  } else if (before != nullptr) {
    deleted_ = PayloadOf(*before);
    was_deleted_ = true;
  } else if (after != nullptr && is_waiting()) {
    TakeUpdate(DeletedRow(), *after);
    deleted_ = std::string();
  }
}

// Chosen updates of a column form a run from `earlier` to `wrong`. Another transaction's write ends
// the run ("overtakes" it). The next chosen update starts a new one, and only that can be undone.
void RowUndo::TakeUpdate(const capture::Row& before, const capture::Row& after) {
  for (size_t i = 0; i < before.columns.size(); ++i) {
    const capture::Value& was = before.values[i];
    const capture::Value* const wrong = after.Find(before.columns[i]);
    if (wrong == nullptr || *wrong == was) continue;
    const auto known = std::ranges::find(values_, before.columns[i], &ChangedValue::column);
    if (known == values_.end()) {
      values_.push_back({before.columns[i], was, was, *wrong});
      continue;
    }
    if (known->overtaken) known->earlier = was;
    known->wrong = *wrong;
    known->overtaken = false;
  }
}

// `after` is the row as another transaction has left it. If it fills the key of a deleted row with
// a different row, the deleted one is displaced, and the history starts again for the new row.
void RowUndo::TakeOther(const capture::Row* after, uint64_t change) {
  const bool waits = is_waiting();
  if (waits && after == nullptr) return;
  if (waits && !IsDeletedRow(*after)) {
    if (displaced_.empty()) displaced_ = deleted_;
    values_.clear();
    unknown_.clear();
  }
  deleted_ = std::string();
  for (ChangedValue& value : values_) {
    if (value.overtaken) continue;
    const bool ends = waits || after == nullptr;
    const capture::Value* const now = ends ? nullptr : after->Find(value.column);
    if (!ends && now == nullptr) unknown_ = value.column;
    value.overtaken = now == nullptr || *now != value.wrong;
    if (value.overtaken && value.overtaken_by == 0) value.overtaken_by = change;
  }
}

capture::Row RowUndo::DeletedRow() const { return *capture::DecodeRow(deleted_); }

// An earlier undo, or a repair, may have brought the row back.
bool RowUndo::IsDeletedRow(const capture::Row& row) const {
  const capture::Row deleted = DeletedRow();
  return std::ranges::all_of(deleted.columns, [&](const std::string& column) {
    const capture::Value* const now = row.Find(column);
    if (now == nullptr) return false;
    const auto changed = std::ranges::find(values_, column, &ChangedValue::column);
    return *now == *deleted.Find(column) ||
           (changed != values_.end() && !changed->overtaken && *now == changed->earlier);
  });
}

RowChoice RowUndo::Choose(const capture::Row* now) const {
  RowUndo all = *this;
  all.TakeOther(now);  // the database may be ahead of the log
  return all.ChooseAfterAll(now);
}

RowChoice RowUndo::ChooseAfterAll(const capture::Row* now) const {
  using Kind = RowChoice::Kind;
  RowChoice choice;
  if (!displaced_.empty()) choice.displaced = *capture::DecodeRow(displaced_);
  if (now == nullptr && deleted_.empty()) {
    if (was_deleted_ || !values_.empty()) choice.kind = Kind::kDeletedLater;
    return choice;
  }
  choice.unknown = unknown_;
  if (now == nullptr) choice.write = DeletedRow();
  for (const ChangedValue& value : values_) {
    if (!value.overtaken && value.earlier != value.wrong)
      SetValue(&choice.write, value.column, value.earlier);
    const capture::Value* end = choice.write.Find(value.column);
    if (end == nullptr && now != nullptr) end = now->Find(value.column);
    if (end != nullptr && *end == value.first) continue;
    choice.staying.push_back(value.column);
    if (value.overtaken_by != 0) choice.overtaken_by.insert(value.overtaken_by);
  }
  if (!choice.write.columns.empty()) choice.kind = now == nullptr ? Kind::kInsert : Kind::kUpdate;
  return choice;
}

void EqualRowsUndo::TakeChosenDeletion(uint64_t number) {
  ++waiting_;
  TakeOtherDeletion(number);
}

// Equal rows are numbered without gaps, so deleting number n leaves at most n - 1. `count_` is that
// bound, and `waiting_` counts the chosen deletions that no added row has made up for.
void EqualRowsUndo::TakeOtherDeletion(uint64_t number) { count_ = std::min(count_, number - 1); }

uint64_t EqualRowsUndo::TakePresent(uint64_t count) {
  if (count <= count_) return 0;
  const uint64_t back = std::min(waiting_, count - count_);
  waiting_ -= back;
  count_ = count;
  return back;
}

uint64_t EqualRowsUndo::Missing(uint64_t now) const {
  return waiting_ - EqualRowsUndo(*this).TakePresent(now);
}

}  // namespace kembar::restore
