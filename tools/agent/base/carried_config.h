// SPDX-License-Identifier: Apache-2.0
// carried_config.h — the part of an agent's configuration that is stored in the log, so that an
// agent at another site can capture in the same way (tools/common/mapping/office.h).
//
// Pure.
#pragma once

#include <string>

#include "tools/common/mapping/office.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// The configuration must have the section [postgres].
mapping::CarriedKeys CarriedOfDatabase(common::AgentConfig config);
// Returns the payload of the item "office/documents/NAME". It must have the section [documents].
std::string DescribeDocuments(common::AgentConfig config);

}  // namespace kembar::agent
