// SPDX-License-Identifier: Apache-2.0
// repair_report.h — what the commands share that write into a database in use: their options, and
// the report of what comes back and what does not.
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

// The options that say what a restore does at a conflict.
struct ConflictOptions {
  bool overwrite = false, keep_newer = false;

  restore::AtConflict Rule() const;
};
inline constexpr MsgPattern kKeepNewerHelp(
    "Bring back what is missing, and keep the rows and files that have changed");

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

// A table of the first rows. It has their columns if they name any.
std::string NamedRowsText(const std::vector<restore::NamedRow>& rows, size_t shown);
common::Json NamedRowJson(const restore::NamedRow& row);

// The last line of a dry run that has not tried to write.
std::string DryRunLine();
// A list of {name, rows}, and its table.
common::Json RowsByTableJson(const std::map<TableName, uint64_t>& tables);
std::string RowsByTableText(const std::map<TableName, uint64_t>& tables);

// The keys that all repairs have.
common::Json RepairJson(const restore::RepairReport& report);
// The same with "taken_rows" and "tied_rows", and with the conflicting rows under this key.
common::Json RestoreJson(const restore::RepairReport& report, const char* key_of_conflicts);
// The three parts of the report: the rows and files that are written, those that are not, and how
// they were fitted.
std::string WrittenText(const restore::RepairReport& report);
std::string ConflictsText(const restore::RepairReport& report, size_t shown);
std::string FittingText(const restore::RepairReport& report);
// The one command for all files that the log has and that are still missing. Nothing: no single
// restore of their paths brings them.
std::optional<std::string> CommandForFiles(const Context& context,
                                           const restore::FilesReport& files);

// The work that a repair undoes, or would undo, up to the record `until`. Nothing: it is not known.
// The rows may be written already, so the command must not fail.
std::optional<changes::LaterWork> LaterWorkOrWarn(history::LogReader* log,
                                                  const restore::RepairReport& report,
                                                  const history::TransactionBoundary& after,
                                                  uint64_t until);
common::Json LaterWorkJson(const changes::LaterWork& work);
std::string LaterWorkText(const changes::LaterWork& work, bool refused, bool dry_run,
                          uint64_t until);

}  // namespace kembar::ctl
