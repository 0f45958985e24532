// SPDX-License-Identifier: Apache-2.0
// unrecorded.h — the sources at which SPSE may work, while the log gets nothing of that.
//
// Pure, apart from what the log answers.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "tools/restore/plan/plan_past.h"

namespace kembar::admin {

// At the record `last`, an incident stops their capture, or their agent fails or is refused.
Result<std::set<std::string>> FindUnrecordedSources(PlanPast* past, uint64_t last);

}  // namespace kembar::admin
