// SPDX-License-Identifier: Apache-2.0
// removal.h — `kembar-agent --removal STEP`, which the packages run before they take the guard
// away. A slot without its guard fills the server's disk.
//
// Thread-safety: none. The whole process briefly becomes the service's user.
#pragma once

#include <string>

#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// An error means that the package must stay. `file` is the path of the configuration. The steps:
//   check    changes nothing, while the services still run. It fails if commits wait for the agent.
//   release  drops the slot of the stopped agent, and makes the publication harmless.
Status PrepareRemoval(const common::AgentConfig& config, const std::string& file,
                      const std::string& step);

}  // namespace kembar::agent
