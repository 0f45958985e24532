// SPDX-License-Identifier: Apache-2.0
// daemons.h — tests the daemons that are configured on this server.
//
// Thread-safety: any thread.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "node/service/check_run.h"

namespace kembar::office {

// The daemons of a server, each with the name of its configuration file.
inline constexpr std::pair<const char*, const char*> kDaemons[] = {{"kembard", "kembard.toml"},
                                                                   {"kembar-agent", "agent.toml"}};

// The properties StatusText, SubState, UnitFileState and Result of a service. Empty: systemd does
// not run, or does not know it.
struct UnitFacts {
  std::string status_text = {}, sub_state = {}, file_state = {}, result = {};
};
// The fault of a daemon that has no process. `unit` is an error if systemd could not be asked.
// Pure.
Status WhyNotRunning(const std::string& program, const Result<UnitFacts>& unit, bool can_protect);

// Lets the daemons that are configured in `dir` test themselves, and looks whether they run.
// kNotFound: none is configured.
Result<std::vector<CheckResult>> CheckDaemons(const std::string& dir);
Status NotSetUpIn(const std::string& dir);

// The same for one of kDaemons, as two checks of a run. They find nothing if `file` does not exist.
struct DaemonChecks {
  CheckId own, running;
};
DaemonChecks AddDaemonChecks(const std::string& program, const std::string& file, CheckRun* run);

}  // namespace kembar::office
