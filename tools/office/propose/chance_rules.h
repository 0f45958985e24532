// SPDX-License-Identifier: Apache-2.0
// chance_rules.h — drops the new rules that the data refutes. A real loss contradicts a rule too.
// So a rule goes only if all of this holds:
//   - It rests on numbers alone. No size or hash proves it, and no file is missing whose name
//     stands in a row.
//   - It fails for each of its packages, and these are at least three.
//   - The other rules assign more files than it would add.
//
// Thread-safety: the function uses the Survey it is given.
#pragma once

#include <string>
#include <vector>

#include "tools/office/propose/propose.h"

namespace kembar::propose {

// `rules` are to be added to `given`. Each dropped rule gets one sentence in `notes`.
Status DropChanceRules(Survey* survey, const mapping::Mapping& given,
                       std::vector<ProposedRule>* rules, std::vector<std::string>* notes);
// The same for a mapping that is in use. It drops them only if its comments name them already.
Status DropNamedChanceRules(Survey* survey, const mapping::Mapping& given,
                            std::vector<ProposedRule>* rules);

}  // namespace kembar::propose
