// SPDX-License-Identifier: Apache-2.0
// repair_notes.h — what the commands share that write into a database in use: the option --set,
// and the account of fitted rows and raised sequences.
#pragma once

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tools/kembarctl/base/commands.h"
#include "tools/restore/changes/change_list.h"
#include "tools/restore/repair/repair.h"

namespace kembar::ctl {

inline constexpr MsgPattern kSetValueHelp(
    "SCHEMA.TABLE.COLUMN=VALUE in SQL, for old rows that lack today's value; may be repeated");
Result<restore::GivenValues> ParseGivenValues(const std::vector<std::string>& options);

// Brings back what the package had at that record, and keeps newer work. `more` are further
// options.
std::string KeepNewerCommand(const Context& context, const std::string& package, uint64_t as_of,
                             const std::string& more = "");

// People see only the first elements of a long list, and then a line that counts the others.
template <class T>
std::span<const T> FirstShown(const std::vector<T>& all, size_t shown) {
  return std::span(all).first(std::min(all.size(), shown));
}
std::string NotShownLine(size_t all, size_t shown);

// A table of the first rows.
template <class Row>
std::string RowKeysText(const std::vector<Row>& rows, size_t shown) {
  const auto keys = [](const Row& row) {
    return Columns(row.package, row.table.Display(), row.key);
  };
  return SayTable("PACKAGE {package} | TABLE {table} | KEY {key}", FirstShown(rows, shown), keys) +
         NotShownLine(rows.size(), shown);
}

// The last line of a dry run that has not tried to write.
std::string DryRunLine();
// The value of the key "raised_sequences", and its table.
common::Json RaisedSequencesJson(const std::vector<restore::LowSequence>& sequences);
std::string RaisedSequencesText(const std::vector<restore::LowSequence>& sequences);
// A list of {name, rows}, and its table.
common::Json RowsByTableJson(const std::map<TableName, uint64_t>& tables);
std::string RowsByTableText(const std::map<TableName, uint64_t>& tables);

// The keys "fitted", "raised_sequences", "taken_rows" and "tied_rows", and their text.
common::Json RepairNotesJson(const restore::RepairReport& report);
std::string RepairNotesText(const restore::RepairReport& report);
// The part of that text about the rows of other packages.
std::string TakenRowsText(const restore::RepairReport& report, size_t shown = SIZE_MAX);

// The work that a repair undoes, or would undo, up to the record `until`. Nothing: it is not known.
// The rows may be written already, so the command must not fail.
std::optional<changes::LaterWork> LaterWorkOrWarn(history::LogReader* log,
                                                  const restore::RepairReport& report,
                                                  uint64_t until);
common::Json LaterWorkJson(const changes::LaterWork& work);
std::string LaterWorkText(const changes::LaterWork& work, bool refused, bool dry_run,
                          uint64_t until);

}  // namespace kembar::ctl
