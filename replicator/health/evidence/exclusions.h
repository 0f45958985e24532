// SPDX-License-Identifier: Apache-2.0
// exclusions.h — what the configuration of a capture leaves out on purpose.
//
// The agent says that in the item "office/SOURCE", and not among its alarms. A node of an earlier
// release would take an alarm that it does not know for a failure.
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "replicator/health/conditions/conditions.h"

namespace kembar {

// Its subjects are the tables of a database, or the patterns of a folder. Nothing: there are none.
std::optional<Alarm> ExclusionNote(std::string_view office, const std::string& source);

}  // namespace kembar
