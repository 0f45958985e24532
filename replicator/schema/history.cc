// SPDX-License-Identifier: Apache-2.0
#include "replicator/schema/history.h"

#include <algorithm>

namespace kembar::capture {
namespace {

bool HasRowColumns(const TableShape& table, const std::vector<std::string>& columns) {
  auto next = columns.begin();
  for (const Column& column : table.columns) {
    if (!column.generated && (next == columns.end() || *next++ != column.name)) return false;
  }
  return next == columns.end();
}

// `run` are successive records of the table under one name. `next` has ended them, if any has.
void AddRun(SchemaHistory::Records run, const TableRecord* next, TableLineage* course) {
  if (run.empty() || (next != nullptr && !next->shape)) return;  // its rows were deleted with it
  const TableRecord& first = run.front();
  const uint64_t copied = course->copy != nullptr ? course->copy->index : 0;
  // A run that began before the last copy counts only if it holds that copy. Otherwise the copy has
  // superseded its rows, which are left over if nothing has ended the run.
  const bool is_older = course->copy != nullptr && first.index <= copied;
  if (is_older && (first.name != course->copy->name || run.back().index < copied)) {
    if (next == nullptr) course->left_over.insert(first.name);
    return;
  }
  // A copy writes its rows ahead of its record, and leaves equal rows as they are.
  course->name_periods.push_back({first.name, is_older ? 0 : first.index,
                                  next != nullptr ? next->index : SchemaHistory::kNow});
  for (const TableRecord& record : run) {
    if (record.index > copied) course->marks.push_back(&record);
  }
}

}  // namespace

TableId IdOf(const TableShape& table) {
  const TableIdentity& identity = table.identity;
  return {identity.table != 0 ? identity.database : table.name.Encoded(), identity.table};
}

bool IsOneTable(const TableShape& a, const TableShape& b) {
  return a.identity.table != 0 && a.identity.table == b.identity.table &&
         a.identity.database == b.identity.database;
}

TableRecord TableRecord::Of(const std::string& item, std::string_view payload, uint64_t index,
                            int64_t time_us) {
  TableRecord record{index, ParseItem(item).table, std::nullopt, time_us};
  if (Result<TableShape> read = DecodeTable(payload); read.ok()) record.shape = *std::move(read);
  return record;
}

void SchemaHistory::Take(TableRecord record) {
  if (record.shape) {
    record.shape->name = record.name;
    TableIdentity& identity = record.shape->identity;
    if (!identity.database.empty()) database_ = identity.database;
    if (identity.table != 0) identity.database = database_;
    names_[IdOf(*record.shape)].insert(record.name);
  }
  std::vector<TableRecord>& own = by_name_[record.name];
  own.push_back(std::move(record));
}

void SchemaHistory::Shorten(const TableName& name) {
  const Records current = Current(name);
  const std::vector<TableRecord> kept(current.begin(), current.end());
  for (const TableRecord& record : Of(name)) {
    if (!record.shape) continue;
    const TableId table = IdOf(*record.shape);
    names_[table].erase(name);
    if (names_[table].empty()) names_.erase(table);
  }
  by_name_.erase(name);
  for (const TableRecord& record : kept) Take(record);
}

SchemaHistory::Records SchemaHistory::Of(const TableName& name, uint64_t until) const {
  const auto own = by_name_.find(name);
  if (own == by_name_.end()) return {};
  return {own->second.begin(),
          std::ranges::upper_bound(own->second, until, {}, &TableRecord::index)};
}

SchemaHistory::Records SchemaHistory::Current(const TableName& name, uint64_t index) const {
  const Records all = Of(name, index);
  size_t first = all.size();
  while (first > 0 && all[first - 1].is_mark()) --first;
  return all.subspan(first > 0 && all[first - 1].is_copy() ? first - 1 : first);
}

const TableShape* SchemaHistory::ShapeAt(const TableName& name, uint64_t index) const {
  const Records all = Of(name, index);
  return !all.empty() && all.back().shape ? &*all.rbegin()->shape : nullptr;
}

const TableRecord* SchemaHistory::LastCopy(const TableName& name, uint64_t index) const {
  const Records current = Current(name, index);
  return !current.empty() && current.front().is_copy() ? &current.front() : nullptr;
}

const TableRecord* SchemaHistory::OpenMark(const TableName& name, uint64_t index) const {
  for (const TableRecord& record : Current(name, index)) {
    if (record.is_mark()) return &record;
  }
  return nullptr;
}

const TableRecord* SchemaHistory::NextEnd(const TableName& name, uint64_t index) const {
  for (const TableRecord& record : Of(name).subspan(Of(name, index).size())) {
    if (!record.is_mark()) return &record;
  }
  return nullptr;
}

const TableRecord* SchemaHistory::RecordOfRow(const TableName& name,
                                              const std::vector<std::string>& columns,
                                              uint64_t index, uint64_t until) const {
  // Of the records with these columns, the newest one before the row counts, or a copy up to
  // `until`, because a copy writes its rows ahead of its record. Failing both, the oldest one does.
  const TableRecord* best = nullptr;
  for (const TableRecord& record : Of(name)) {
    const bool holds = record.index < index || (record.index <= until && record.is_copy());
    if ((holds || best == nullptr) && record.shape && HasRowColumns(*record.shape, columns))
      best = &record;
  }
  return best;
}

std::set<TableName> SchemaHistory::NamesOf(const TableId& table) const {
  return names_.contains(table) ? names_.at(table) : std::set<TableName>();
}

std::vector<const TableRecord*> SchemaHistory::RecordsOf(const TableId& table) const {
  std::vector<const TableRecord*> own;
  for (const TableName& name : NamesOf(table)) {
    for (const TableRecord& record : Of(name)) {
      if (record.shape && IdOf(*record.shape) == table) own.push_back(&record);
    }
  }
  std::ranges::sort(own, {}, &TableRecord::index);
  return own;
}

const TableRecord* SchemaHistory::LastCopyOf(const TableId& table) const {
  const TableRecord* last = nullptr;
  for (const TableRecord* record : RecordsOf(table)) {
    if (record->is_copy()) last = record;
  }
  return last;
}

TableLineage SchemaHistory::LineageOf(const std::set<TableId>& tables) const {
  TableLineage course;
  std::set<TableName> names;
  for (const TableId& table : tables) {
    names.merge(NamesOf(table));
    const TableRecord* const copy = LastCopyOf(table);
    if (copy != nullptr && (course.copy == nullptr || copy->index > course.copy->index))
      course.copy = copy;
  }
  for (const TableName& name : names) {
    // Other tables may have had this name in between. Their records, and deletions, end a run.
    const Records all = Of(name);
    size_t first = 0;
    for (size_t i = 0; i < all.size(); ++i) {
      if (all[i].shape && tables.contains(IdOf(*all[i].shape))) continue;
      AddRun(all.subspan(first, i - first), &all[i], &course);
      first = i + 1;
    }
    AddRun(all.subspan(first), nullptr, &course);
  }
  std::ranges::sort(course.marks, {}, &TableRecord::index);
  std::ranges::sort(course.name_periods, {}, &NamePeriod::after);
  return course;
}

bool SchemaHistory::ShareTable(const TableName& a, const TableName& b) const {
  return a != b && std::ranges::any_of(Of(a), [&](const TableRecord& record) {
           return record.shape && names_.at(IdOf(*record.shape)).contains(b);
         });
}

std::optional<TableName> SchemaHistory::NewName(const TableName& name, uint64_t index) const {
  const TableRecord* const copy = LastCopy(name, index);
  std::optional<TableName> newest;
  if (copy == nullptr || names_.at(IdOf(*copy->shape)).size() == 1) return newest;
  for (const TableRecord* record : RecordsOf(IdOf(*copy->shape))) {
    if (record->index > copy->index && record->name != name) newest = record->name;
  }
  return newest;
}

}  // namespace kembar::capture
