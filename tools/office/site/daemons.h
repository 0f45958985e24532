// SPDX-License-Identifier: Apache-2.0
// daemons.h — tests the daemons that are configured on this server.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "node/service/check_result.h"

namespace kembar::office {

// The daemons of a server, each with the name of its configuration file.
inline constexpr std::pair<const char*, const char*> kDaemons[] = {{"kembard", "kembard.toml"},
                                                                   {"kembar-agent", "agent.toml"}};

// Lets the daemons that are configured in `dir` test themselves, and looks whether they run.
// kNotFound: none is configured. With `without_agent`, only the node is looked at.
Result<std::vector<CheckResult>> CheckDaemons(const std::string& dir, bool without_agent = false);

}  // namespace kembar::office
