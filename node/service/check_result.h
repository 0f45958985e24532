// SPDX-License-Identifier: Apache-2.0
// check_result.h — the result of one check of a server: for --check, doctor, a mapping and a
// takeover.
//
// Thread-safety: a value.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

// An error says what is wrong, and its hint says what to type.
struct CheckResult {
  std::string what;  // what was checked, such as "clock"
  Status result;
  Status warning = {};       // a risk that the operator should know; the check still passes
  std::string program = {};  // who has checked, where the checks of several programs are listed
  bool blocks = true;        // false: it is a fault, but in an emergency the work is still tried
};

}  // namespace kembar
