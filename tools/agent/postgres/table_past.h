// SPDX-License-Identifier: Apache-2.0
// table_past.h — decides whether ordinary work explains that a table lacks rows which the log has
// (docs/internals/capture.md, "Rows that vanish").
//
// Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/schema/facts.h"

namespace kembar::agent {

// The parts of TableShape::storage. All are empty if it is. TableShape::identity has most of them
// too, but the records of older agents have no identity.
struct StorageParts {
  static StorageParts Of(const capture::TableShape& table);

  std::string oid, file;
  std::vector<std::string> numbers;  // one for each column
  std::string types;                 // changes with the names in user-defined types
  std::string membership;            // changes when the table is published again
  std::string options;               // changes with the options of the publication
};

// 0: the record does not tell it.
uint32_t OidOf(const capture::TableShape& table);

// So many records of one name are read at most.
inline constexpr uint32_t kTableRecordsMax = 256;
struct TableRecord {
  TableName name;
  uint64_t index = 0;
  std::optional<capture::TableShape> shape;  // unset: it was deleted, or cannot be read
};

// What the log's records of a table say, back to the last one with which it had all rows.
struct TablePast {
  // `records` may be of all tables. Those of one name come the newest first.
  static TablePast Of(const std::vector<TableRecord>& records, const TableName& name);
  // The log has watched the rows of a table that it never had whole, if all its records equal
  // `now`.
  void BeginWith(const capture::TableShape& now);
  // Takes the records, the newest first. It ignores those before the last whole one.
  void TakeOlder(const capture::TableShape& shape, uint64_t index);

  // Whether `now` is this table, under any name.
  bool IsTable(const capture::TableShape& now) const;
  // The name that a column of `now` had. Nothing: the column is new. Without the table's identity,
  // columns are known by their names.
  std::optional<std::string> FormerName(const capture::TableShape& now,
                                        const std::string& column) const;
  // Whether the same columns give the rows their names.
  bool HasKeyOf(const capture::TableShape& now) const;
  bool WasRewritten(const capture::TableShape& now) const;
  // The record that describes a row of this name that was written at `index`.
  const capture::TableShape& ShapeAt(uint64_t index) const;
  // The columns of `now` whose values no migration has changed.
  std::vector<std::string> SteadyColumns(const capture::TableShape& now) const;
  // The first record since the whole one, under any name. UINT64_MAX: there is none.
  uint64_t FirstMark() const;
  // Whether any record since the whole one, under any name, passes the test.
  bool AnySince(const std::function<bool(const capture::TableShape&)>& test) const;

  capture::TableShape whole;
  uint64_t whole_index = 0;  // 0: the log never had all rows
  std::vector<capture::TableShape> later;
  uint64_t marked_index = 0;  // of the first later record; 0: there is none
  std::vector<uint64_t> later_indexes = {};
  std::map<uint64_t, capture::TableShape> elsewhere = {};  // its records under other names
};

// What a comparison has seen of a table that lacks rows.
struct Absence {
  bool stream_unbroken = true;
  bool streams_truncate = true;
  uint64_t absent = 0;         // rows that only the log has
  uint64_t unknown = 0;        // rows that only the database has
  uint64_t old_rows = 0;       // rows that the log surely had before the table was rewritten
  uint64_t old_present = 0;    // those of them that the database has
  bool older_present = false;  // the database has a row that is older than an absent one
  uint64_t newest_absent = 0;  // the index of the newest absent row
  uint64_t old_until = 0;      // the rows up to this record are `old_rows`
  bool new_names = false;  // the stream has updated or deleted rows under keys that the log lacked
};

// Whether the log has a record of each deletion since the table was whole.
bool WasStreamed(const TablePast& past, const capture::TableShape& now, const Absence& absence);
// Whether it also has each update, under the name that the row has now.
bool HasEveryUpdate(const TablePast& past, const capture::TableShape& now, const Absence& absence);
// Whether the rows had a third kind of name in between.
bool HadOtherKey(const TablePast& past, const capture::TableShape& now);

// How rows that have other names now can be found in the database.
struct Tracing {
  enum class By : uint8_t { kNothing, kCount, kKey };
  By by = By::kNothing;
  uint64_t named_until = UINT64_MAX;  // up to this record, each row has only its first name
  bool may_be_emptied = false;  // by a TRUNCATE after that record, which the stream did not show
};
Tracing HowToTrace(const TablePast& past, const capture::TableShape& now, const Absence& absence);

// Whether the table was rewritten, and DDL has touched a column that names its rows.
bool MayHaveConvertedKey(const TablePast& past, const capture::TableShape& now);
// Whether the rows may only have other names now, as after ALTER … USING on the key.
bool MayBeRenamed(const TablePast& past, const capture::TableShape& now, const Absence& absence);
// Whether the log and the table must have equally many rows, although these have other names.
bool KeepsCount(const TablePast& past, const capture::TableShape& now, const Absence& absence);
// Whether the log has each change of the table's rows, except perhaps a TRUNCATE.
bool MayLackOnlyTruncate(const TablePast& past, const capture::TableShape& now,
                         const Absence& absence);
// Whether no DDL has touched the table's name or the columns that name its rows.
bool KeepsNames(const TablePast& past, const capture::TableShape& now);
// False: the rows have vanished.
bool IsExplained(const TablePast& past, const capture::TableShape& now, const Absence& absence);

}  // namespace kembar::agent
