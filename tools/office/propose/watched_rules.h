// SPDX-License-Identifier: Apache-2.0
// watched_rules.h — writes the rules for the unassigned files that Mapping::WatchedIn finds. It
// reads all rows, because a sample may miss the first row of a new kind.
//
// Thread-safety: the functions use what they are given.
#pragma once

#include <vector>

#include "tools/office/propose/propose.h"
#include "tools/office/propose/templates.h"

namespace kembar::propose {

// Adds those that `rules` lacks. Removes rules for the files of tables that are not watched.
Status AddWatchedRules(const Fields& fields, const FileIndex& index,
                       const mapping::Mapping& mapping, std::vector<ProposedRule>* rules);

}  // namespace kembar::propose
