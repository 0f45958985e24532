// SPDX-License-Identifier: Apache-2.0
// cmd_mapping.h — `mapping propose` and `mapping check`, and what `protect` and `doctor` use of
// them. None of these needs a node.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/kembarctl/commands.h"

namespace kembar::ctl {

AddCommands AddMappingCommands;

// Tests the mapping that this agent.toml names against its database and files. Returns checks in
// the form of CheckDaemons (setup.h). It returns none where the agent's own checks fail already.
Json MappingChecks(const std::string& agent_file);

// If the agent does not run yet and its mapping is still the sample that came with Kembar, this
// adds a line about the proposal to the plan of `protect`, and returns true.
bool OfferProposal(const std::string& agent_file);
// Replaces that sample by a proposal, and tells the person what it has found. If the sample fits
// the database, its rules stay. The agent can work without a proposal, so a failure is only a
// warning.
void ProposeForAgent(const std::string& agent_file);

}  // namespace kembar::ctl
