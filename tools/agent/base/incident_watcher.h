// SPDX-License-Identifier: Apache-2.0
// incident_watcher.h — follows what a capture has written into the log, and appends an incident
// after a mass loss in its source. The nodes of all sites raise the alarm from that record, and the
// warm standbys stop at its last good recovery point.
//
// The watcher has threads and connections of its own, so it never delays a capture.
//
// A "finding" is a loss that the detector has seen, and that may not be in the log yet.
#pragma once

#include <string>

#include "tools/agent/base/component.h"

namespace kembar::agent {

// The name under which the agent appends the incidents of `source`.
inline std::string IncidentsWriter(const common::AgentConfig& config, const std::string& source) {
  return FittingName("agent/", config.name + "/" + source + "/incidents");
}

// Returns a component that runs `capture` and the watcher of its source.
Component WithIncidents(Component capture, const common::AgentConfig& config,
                        const std::string& source, const IncidentRules& rules);

}  // namespace kembar::agent
