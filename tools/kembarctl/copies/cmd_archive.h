// SPDX-License-Identifier: Apache-2.0
// cmd_archive.h — the commands `archive …`, and the part of `doctor` about the archive.
#pragma once

#include <string>
#include <vector>

#include "node/service/check_run.h"
#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {

AddCommands AddArchiveCommands;

// Adds the tests of the archive that `dir`/archive.toml sets up. They find nothing without that
// file.
std::vector<CheckId> AddArchiveChecks(const std::string& dir, CheckRun* run);

}  // namespace kembar::ctl
