// SPDX-License-Identifier: Apache-2.0
// mappings.h — tests and proposes the mapping of this server's agent. It needs no node.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "node/service/check_result.h"
#include "tools/common/client/audience.h"
#include "tools/office/propose/propose.h"

namespace kembar::office {

// An empty name gives an empty mapping.
Result<mapping::Mapping> ReadMappingFile(const std::string& file);
// The mapping of this server's agent. It is empty without an agent, and if it is still the sample.
Result<mapping::Mapping> ReadOwnMapping();
// Whether the tables have the columns that the rules name.
Status CheckColumnNames(const propose::Survey& survey, const mapping::Mapping& mapping);
// Before the install, it is `init` that asks about doubtful rules.
Msg ProposalSummary(const propose::Proposal& proposal, bool installed = true);

// `mapping propose` only prints, so this advice also says how to put its output into effect.
Msg HowToReplaceMapping(const std::string& file);

// What `mapping check` finds. Doubts and the gap are only looked for in a mapping without faults,
// and each of them is a warning among the checks.
struct MappingFindings {
  std::vector<CheckResult> checks;
  propose::MappingGap gap = {};

  bool HasFault() const;
};
Result<MappingFindings> FindingsOfMapping(propose::Survey* survey, const mapping::Mapping& mapping,
                                          bool has_uploads);

// Whether the database has the tables of the mapping that this agent.toml names. It reads no row.
// The agent's own checks name missing columns, and it returns none where these fail already.
std::vector<CheckResult> MappingChecks(const std::string& agent_file);

// If the agent does not run yet and its mapping is still the sample that came with Kembar, this
// adds a line about the proposal to the plan of `protect`, and returns true.
bool OfferProposal(const std::string& agent_file, client::Audience* audience);
// Replaces that sample by a proposal, and tells the person what it has found. If the sample fits
// the database, its rules stay. The agent can work without a proposal, so a failure is only a
// warning.
void ProposeForAgent(const std::string& agent_file, client::Audience* audience);

}  // namespace kembar::office
