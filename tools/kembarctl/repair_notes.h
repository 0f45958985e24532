// SPDX-License-Identifier: Apache-2.0
// repair_notes.h — what `restore package` and a repair by `restore postgres` share: the option
// --set, and the account of fitted rows and raised sequences.
#pragma once

#include <string>
#include <vector>

#include "tools/kembarctl/commands.h"
#include "tools/write_rows/repair.h"

namespace kembar::admin {

inline constexpr Words kSetValueHelp(
    "SCHEMA.TABLE.COLUMN=VALUE in SQL, for old rows that lack today's value; may be repeated");
Result<restore::GivenValues> ParseGivenValues(const std::vector<std::string>& options);

// Adds the keys "fitted", "raised_sequences", "taken_rows" and "tied_rows".
Json WithRepairNotes(const restore::RepairReport& report, Json json);
// Both need these keys. The first is a part of the second.
Layout TakenNotes();
Layout RepairNotes(const restore::RepairReport& report);
// Whether rows stay away because their table is gone.
bool LeavesRows(const restore::RepairReport& report);

}  // namespace kembar::admin
