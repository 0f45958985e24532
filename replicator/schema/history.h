// SPDX-License-Identifier: Apache-2.0
// history.h — the schema history in a log: the names of each table, its shape at an index, its last
// whole copy, and its open mark.
//
// Each version of a table's item is a copy, a mark or a deletion. A *copy* says that the log has
// all rows of the table. A *mark* says that the table awaits a copy. Items are named after their
// tables, so a renamed table has records under several names, which only its identity joins.
//
// Pure. Take and Shorten end the life of the pointers and spans that it has returned.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "replicator/schema/database_items.h"

namespace kembar::capture {

// The database and the OID. A record of an older agent has neither, so it gives its name and 0.
using TableId = std::pair<std::string, uint32_t>;
TableId IdOf(const TableShape& table);
// False if their identities are not known.
bool IsOneTable(const TableShape& a, const TableShape& b);

// One version of the item of a table.
struct TableRecord {
  // A payload that is no table counts as a deletion.
  static TableRecord Of(const std::string& item, std::string_view payload, uint64_t index,
                        int64_t time_us);
  bool is_copy() const { return shape && !shape->storage.empty(); }
  bool is_mark() const { return shape && shape->storage.empty(); }

  uint64_t index = 0;
  TableName name;
  std::optional<TableShape> shape;  // unset: it was deleted
  int64_t time_us = 0;
};

// The rows of a table under one of its names. Their indexes are above `after`, and up to `until`.
struct NamePeriod {
  TableName name;
  uint64_t after = 0, until = UINT64_MAX;
  bool operator==(const NamePeriod&) const = default;
};

// A table since its last copy, under all its names.
struct TableLineage {
  const TableRecord* copy = nullptr;           // null: it was never copied
  std::vector<const TableRecord*> marks = {};  // the oldest first
  std::vector<NamePeriod> name_periods = {};   // the oldest first
  std::set<TableName> left_over = {};  // former names that still have its rows from before the copy
};

class SchemaHistory {
 public:
  static constexpr uint64_t kNow = UINT64_MAX;
  using Records = std::span<const TableRecord>;  // the oldest first

  // The records of one name must come in the order of the log.
  void Take(TableRecord record);
  // Forgets all records of this name except the current ones.
  void Shorten(const TableName& name);

  // By name. Null: there is no such record.
  const std::map<TableName, std::vector<TableRecord>>& by_name() const { return by_name_; }
  Records Of(const TableName& name, uint64_t until = kNow) const;
  // Those that describe the rows which the name has: its last copy, if any, and the marks since.
  Records Current(const TableName& name, uint64_t index = kNow) const;
  const TableShape* ShapeAt(const TableName& name, uint64_t index = kNow) const;
  const TableRecord* LastCopy(const TableName& name, uint64_t index = kNow) const;
  const TableRecord* OpenMark(const TableName& name, uint64_t index = kNow) const;
  // The first copy or deletion after this index.
  const TableRecord* NextEnd(const TableName& name, uint64_t index) const;
  // The record of a row that was written with these columns, and has stayed so up to `until`.
  const TableRecord* RecordOfRow(const TableName& name, const std::vector<std::string>& columns,
                                 uint64_t index, uint64_t until) const;

  // By identity.
  std::set<TableName> NamesOf(const TableId& table) const;
  std::vector<const TableRecord*> RecordsOf(const TableId& table) const;  // the oldest first
  const TableRecord* LastCopyOf(const TableId& table) const;
  // Several identities are one table after a dump, or if it was recreated under its name.
  TableLineage LineageOf(const std::set<TableId>& tables) const;
  // Whether one table has had both names.
  bool ShareTable(const TableName& a, const TableName& b) const;
  // The newest other name that the table of LastCopy has got since.
  std::optional<TableName> NewName(const TableName& name, uint64_t index = kNow) const;

 private:
  std::map<TableName, std::vector<TableRecord>> by_name_;
  std::map<TableId, std::set<TableName>> names_;
  std::string database_;  // of the last record that named one; the stream does not
};

}  // namespace kembar::capture
