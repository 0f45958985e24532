// SPDX-License-Identifier: Apache-2.0
// cmd_archive.h — the commands `archive …`, and the part of `doctor` about the archive.
#pragma once

#include <string>

#include "node/service/check_result.h"
#include "tools/kembarctl/commands.h"

namespace kembar::ctl {

AddCommands AddArchiveCommands;

// Tests the archive that `dir`/archive.toml sets up, and returns checks as CheckDaemons does. There
// are none without that file.
std::vector<CheckResult> ArchiveChecks(const std::string& dir);

}  // namespace kembar::ctl
