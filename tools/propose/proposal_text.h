// SPDX-License-Identifier: Apache-2.0
// proposal_text.h — writes a proposal as a mapping file, with its evidence in comments.
//
// Thread-safety: pure functions.
#pragma once

#include <string>
#include <string_view>

#include "tools/propose/propose.h"

namespace kembar::propose {

// Returns the line `key = "value"`, or nothing if the value is empty.
std::string KeyLine(std::string_view key, std::string_view value);

// `given` stays as it is, but for the list of what an earlier proposal left unassigned.
std::string ProposalText(const Proposal& proposal, std::string_view given);

}  // namespace kembar::propose
