// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/row_undo.h"

#include <algorithm>

namespace kembar::changes {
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

void RowUndo::TakeChosen(const capture::Row* before, const capture::Row* after) {
  TakeOther(before);
  if (before == nullptr) return TakeOther(after);
  if (after == nullptr) {
    deleted_ = PayloadOf(*before);
    was_deleted_ = true;
    return;
  }
  for (size_t i = 0; i < before->columns.size(); ++i) {
    const capture::Value& was = before->values[i];
    const capture::Value* const wrong = after->Find(before->columns[i]);
    if (wrong == nullptr || *wrong == was) continue;
    const auto known = std::ranges::find(values_, before->columns[i], &ChangedValue::column);
    if (known == values_.end()) {
      values_.push_back({before->columns[i], was, was, *wrong});
      continue;
    }
    if (known->overtaken) known->earlier = was;
    known->wrong = *wrong;
    known->overtaken = false;
  }
}

void RowUndo::TakeOther(const capture::Row* after) {
  const bool waits = !deleted_.empty();
  if (waits && after == nullptr) return;
  if (waits) {
    taken_ = taken_ || !IsDeletedRow(*after);
    deleted_ = std::string();
  }
  for (ChangedValue& value : values_) {
    if (waits || after == nullptr) value.overtaken = true;
    if (value.overtaken) continue;
    const capture::Value* const now = after->Find(value.column);
    if (now == nullptr) unknown_ = value.column;
    value.overtaken = now == nullptr || *now != value.wrong;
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
  if (now == nullptr && deleted_.empty())
    return {was_deleted_ || !values_.empty() ? Kind::kDeletedLater : Kind::kNothing};
  if (taken_) return {Kind::kKeyTaken};
  RowChoice choice{.unknown = unknown_};
  if (now == nullptr) choice.write = DeletedRow();
  for (const ChangedValue& value : values_) {
    if (!value.overtaken && value.earlier != value.wrong)
      SetValue(&choice.write, value.column, value.earlier);
    const capture::Value* end = choice.write.Find(value.column);
    if (end == nullptr && now != nullptr) end = now->Find(value.column);
    if (end == nullptr || *end != value.first) choice.staying.push_back(value.column);
  }
  if (!choice.write.columns.empty()) choice.kind = now == nullptr ? Kind::kInsert : Kind::kUpdate;
  return choice;
}

}  // namespace kembar::changes
