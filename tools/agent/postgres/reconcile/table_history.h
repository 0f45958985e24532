// SPDX-License-Identifier: Apache-2.0
// table_history.h — a table's history. If the table lacks rows that the log has, it decides whether
// the stream would have shown their deletion (docs/internals/capture.md, "Rows that vanish").
//
// Pure.
//
// A "copy" is a record of the table from a time when the log had all its rows; `whole` is its
// shape. The "marks" are the table's records since then, each with the shape of the rows after it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/history.h"
#include "tools/common/target/capture_objects.h"

namespace kembar::agent {

// A table since the log last had all its rows. It points into a SchemaHistory.
struct CapturedTableHistory : capture::TableLineage {
  // Whether all its rows have this name, and no other table has taken that.
  bool HasOnlyName(const TableName& name) const;
  // The shape of a row that was written under this name at this index.
  const capture::TableShape& ShapeAt(const TableName& name, uint64_t index) const;
  const capture::TableShape& first_shape() const { return ShapeAt({}, 0); }
  // The columns of `now` whose values no migration has changed.
  std::vector<std::string> SteadyColumns(const capture::TableShape& now) const;
  bool AnyMark(const std::function<bool(const capture::TableShape&)>& test) const;

  capture::TableShape whole;
  uint64_t whole_index = 0;  // 0: the log has never watched all its rows
};

// Pairs the tables of the log with those of the database. A table goes on by its identity. If that
// has ended, as by a dump, its heir is an uncopied table with its name.
class TableHeirs {
 public:
  using Present = std::map<TableName, const capture::TableShape*>;
  // The history and the shapes must outlive it. `doubted`: the server may be another one.
  TableHeirs(const capture::SchemaHistory& history, Present present, bool doubted);

  std::optional<TableName> HeirOf(const capture::TableId& table) const;
  // The other names to which rows that the log has under this one belong now.
  std::set<TableName> HeirsOfName(const TableName& name) const;
  // The name of the table that had this name at that record. Without an heir, it is that name.
  TableName NameNow(const TableName& name, uint64_t index) const;
  // For a name that the database lacks, it is the history of what has ended there without an heir.
  CapturedTableHistory HistoryOf(const TableName& name) const;
  const capture::SchemaHistory& history() const { return history_; }

 private:
  const capture::SchemaHistory& history_;
  const Present present_;
  const bool doubted_;
  std::map<capture::TableId, TableName> living_;
  std::map<TableName, std::set<capture::TableId>> identities_;  // those of each history
};

// What a copy knows beside the records of the table.
struct CopyFacts {
  bool stream_unbroken = true;
  bool streams_truncate = true;
  bool has_old_row = true;  // the table has a row that the log surely had before any rewrite
};

// What would have kept a deletion from the log.
enum class MissedDeletionCause : uint8_t {
  kNone,
  kOtherTable,  // it was recreated, and so needs no deletion
  kOtherKey,
  kBrokenStream,
  kTruncate,  // PostgreSQL 10 does not send it
};
MissedDeletionCause WhatHidesDeletions(const CapturedTableHistory& table_history,
                                       const capture::TableShape& now, const CopyFacts& copy);
// Whether each row that the table still has must have the key by which the log knows it.
bool KeepsKeys(const CapturedTableHistory& table_history, const capture::TableShape& now);
// Whether the log also has each update, under the item that the row has now.
bool HasEveryUpdate(const CapturedTableHistory& table_history, const capture::TableShape& now,
                    const CopyFacts& copy);

}  // namespace kembar::agent
