// SPDX-License-Identifier: Apache-2.0
// repair_notes.h — what the commands share that write into a database in use: the option --set,
// and the account of fitted rows and raised sequences.
#pragma once

#include <string>
#include <vector>

#include "tools/kembarctl/base/commands.h"
#include "tools/restore/repair/repair.h"

namespace kembar::ctl {

inline constexpr MsgPattern kSetValueHelp(
    "SCHEMA.TABLE.COLUMN=VALUE in SQL, for old rows that lack today's value; may be repeated");
Result<restore::GivenValues> ParseGivenValues(const std::vector<std::string>& options);

// Applies `rows` to the first elements of the list `key`, and counts the others.
Layout FirstRows(std::string key, size_t shown, Layout rows);
// The last line of a dry run that has not tried to write.
Layout DryRunLine();
// The value of the key "raised_sequences", and its table.
common::Json RaisedSequencesJson(const std::vector<restore::LowSequence>& sequences);
Layout RaisedSequences();

// Adds the keys "fitted", "raised_sequences", "taken_rows" and "tied_rows".
common::Json WithRepairNotes(const restore::RepairReport& report, common::Json json);
// Both need these keys. The first is a part of the second.
Layout TakenNotes(size_t shown = SIZE_MAX);
Layout RepairNotes(const restore::RepairReport& report);
// Whether rows stay away because their table is gone.
bool LeavesRows(const restore::RepairReport& report);

// The value of the key "later_work", and its lines.
// Null: it is not known. The rows may be written already, so the command must not fail.
common::Json LaterWorkJson(history::LogReader* log, const restore::RepairReport& report,
                           uint64_t until);
Layout ShowLaterWork(bool refused, bool dry_run, uint64_t newest);

}  // namespace kembar::ctl
