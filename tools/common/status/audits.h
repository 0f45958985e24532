// SPDX-License-Identifier: Apache-2.0
// audits.h — what the recorded result of an audit says (docs/internals/operating-rules.md).
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/audit_result.h"
#include "tools/common/json/json.h"

namespace kembar::common {

// Returns the problems that an audit shows, each with its hint.
std::vector<Status> TroublesOf(const std::string& source, const AuditResult& audit);
// Adds the "files" object of one audit to `all`: sums the counts and appends the troubles. "equal"
// stays true only if it is true in every audit.
void MergeFiles(const Json& files, Json* all);

}  // namespace kembar::common
