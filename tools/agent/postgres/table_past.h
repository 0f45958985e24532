// SPDX-License-Identifier: Apache-2.0
// table_past.h — decides whether ordinary work explains that a table lacks rows which the log has
// (docs/internals/capture.md, "Rows that vanish").
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/capture/facts.h"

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

// What the log's records of a table say, back to the last one with which it had all rows.
struct TablePast {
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

  capture::TableShape whole;
  uint64_t whole_index = 0;  // 0: the log never had all rows
  std::vector<capture::TableShape> later;
  uint64_t marked_index = 0;  // of the first later record; 0: there is none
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
};

// Whether the rows may only have other names now, as after ALTER … USING on the key.
bool MayBeRenamed(const TablePast& past, const capture::TableShape& now, const Absence& absence);
// Whether the log and the table must have equally many rows, although these have other names.
bool KeepsCount(const TablePast& past, const capture::TableShape& now, const Absence& absence);
// False: the rows have vanished.
bool IsExplained(const TablePast& past, const capture::TableShape& now, const Absence& absence);

}  // namespace kembar::agent
