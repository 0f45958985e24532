// SPDX-License-Identifier: Apache-2.0
// checks.h — what a daemon tests before it starts, for `--check`. Each daemon has its own checks;
// this file has the parts that they share.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

// The result of one check. An error says what is wrong, and its hint says what to type.
struct Check {
  std::string what;  // "clock"
  Status result;
};

// Changes from root to the service's user, if that user exists on this system. Otherwise a check
// could find a file readable that the service cannot read.
Status BecomeServiceUser();
// The name of this process's user, such as "kembar".
std::string UserName();

// Compares this clock with that of another node, which was asked and answered at these times.
Status CheckClock(const std::string& node, int64_t its_us, int64_t asked_us, int64_t answered_us);

// For people: a line for each check, and two for a fault.
std::string ChecksText(const std::vector<Check>& checks);
// For programs: [{"what": …, "ok": true}, {"what": …, "ok": false, "fault": …, "hint": …}]
std::string ChecksJson(const std::vector<Check>& checks);

}  // namespace kembar
