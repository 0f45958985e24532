// SPDX-License-Identifier: Apache-2.0
// this_server.h — what is installed, configured and running on the server where kembarctl was
// typed. The commands that set a server up, test it and describe it share these functions.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "node/service/program.h"
#include "replicator/base/status.h"
#include "tools/common/settings/agent_file.h"
#include "tools/common/settings/running_daemons.h"

namespace kembar::office {

// Runs a program to its end, and returns its output. If it fails, the last line that it wrote is
// the error.
Result<std::string> OutputOf(const Program& program);
inline Status RunToEnd(const std::vector<std::string>& arguments) {
  return OutputOf({.argv = arguments}).status();
}
bool HasSystemd();
inline constexpr const char* kServiceUnits[] = {
    "kembard",      "kembar-agent",     "kembar-guard",   "kembar-notify",
    "kembar-drill", "kembar-readiness", "kembar-archive", "kembar-fill"};

// The process that runs `program` as a daemon with this configuration file. 0: there is none.
int DaemonProcess(const std::string& program, const std::string& config);
inline bool DaemonRuns(const std::string& program, const std::string& config) {
  return DaemonProcess(program, config) != 0;
}
// Whether its configuration file was in `dir` when it started. That file may be gone.
bool DaemonRunsIn(const std::string& program, const std::string& dir);

// Asks a daemon of this server for a page such as "/metrics". kUnavailable: it does not answer.
Result<std::string> FetchPage(const std::string& address, const std::string& path);

}  // namespace kembar::office
