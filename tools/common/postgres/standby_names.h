// SPDX-License-Identifier: Apache-2.0
// standby_names.h — reads the setting synchronous_standby_names.
//
// Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/msg.h"

namespace kembar::postgres {

// The command that lets commits return without any standby. `place`: see postgres_command.h.
Msg UnblockCommitsHint(std::string_view place);
// Says that the next commit waits for these standbys.
Msg WaitsFor(const std::string& standby_names);

// Returns the names in "a, b" or in "FIRST 2 (a, "b c")".
std::vector<std::string> StandbyNames(std::string_view text);
// Whether this value makes commits wait for a standby of this name.
bool NamesStandby(std::string_view standby_names, std::string_view application_name);

}  // namespace kembar::postgres
