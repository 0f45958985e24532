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

// The files in `dir` that restored rows name, that the log never had, and that have the hash which
// these rows state. A path alone proves nothing, because SPSE may have used it again.
std::set<std::string> FindNeededFiles(const FilesCopy& files, const std::string& dir);
// Those, and the ones whose rows state no hash, and that fit by their size. A file may be in `dir`
// before it is in the log, such as a new upload.
std::set<std::string> FindFittingFiles(const FilesCopy& files, const std::string& dir);

}  // namespace kembar::restore
