// SPDX-License-Identifier: Apache-2.0
// unrecorded_sources.h — finds the sources whose new data is not being captured.
//
// Pure, apart from what the log answers.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "replicator/health/conditions/conditions.h"
#include "tools/common/history/log_reader.h"

namespace kembar::restore {

// Whether the source's new data is not recorded until a person acts. An agent that only holds
// deletions back raises the same alarm, but it still records new files.
bool BlocksRecording(const Alarm& alarm);

// At the record `last`, an incident stops their capture, or their agent fails or is refused.
Result<std::set<std::string>> FindUnrecordedSources(history::LogReader* history, uint64_t last);

}  // namespace kembar::restore
