// SPDX-License-Identifier: Apache-2.0
// repair_commands.h — the commands to type on this server that repair the plan's kSpoiled losses
// (docs/guide/08-take-over.md).
//
// Pure, except for WriteRepairs.
#pragma once

#include "tools/office/rebuild/preflight.h"
#include "tools/office/takeover/journal.h"

namespace kembar::office {

RepairCommands RepairsOf(const TakeoverSetting& setting, const Preflight& preflight);
// Whether they would fill the screen. Then a takeover writes them into a file.
bool AreManyRepairs(const RepairCommands& found);
Status WriteRepairs(const RepairCommands& found, const std::string& config_dir);
std::string RunRepairsCommand(const std::string& config_dir);
// Each line ends with a line break. It is empty if there is nothing to type. `config_dir` is empty
// while that file is not written yet.
Msg RepairsText(const RepairCommands& found, const std::string& config_dir);
// A DSN as one word of a printed command.
std::string DsnToType(std::string dsn);

}  // namespace kembar::office
