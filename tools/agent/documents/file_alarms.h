// SPDX-License-Identifier: Apache-2.0
// file_alarms.h — the alarms that name files of a captured directory.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "tools/agent/documents/source.h"

namespace kembar::agent {

// The alarms about files that are not recorded, damaged, or not synced.
std::vector<Alarm> FileAlarms(const documents::SourceStatus& status, const std::string& dir);

}  // namespace kembar::agent
