// SPDX-License-Identifier: Apache-2.0
// target_probes.h — probes a target for target_losses.h, read-only. The writers have the probes of
// values (value_probe.h) and of disks (disk_probe.h).
//
// Thread-safety: none.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/restore/plan/target_losses.h"

namespace kembar::restore {

// Where the absolute `base` of each rule of the mapping leads, if the files go to `dir`.
std::vector<BaseFacts> ProbeBases(const DatabaseCopy& copy, const std::string& dir);

// TargetFacts::own_settings of these roles.
Result<std::set<std::pair<std::string, std::string>>> ProbeRoleSettings(
    postgres::Connection* server, const DatabaseCopy& copy, const std::set<std::string>& roles);

}  // namespace kembar::restore
