// SPDX-License-Identifier: Apache-2.0
// draft.h — writes the rules that a study supports. They have not been tried on all rows yet.
//
// Thread-safety: the functions use what they are given.
#pragma once

#include <vector>

#include "tools/office/propose/folders.h"
#include "tools/office/propose/packages.h"
#include "tools/office/propose/propose.h"
#include "tools/office/propose/study.h"

namespace kembar::propose {

struct RuleDraft {
  Proposal proposal;                 // without its text, and without the counts of files
  std::vector<FileUseState> states;  // for each file
  bool doubts = false;               // it has left out something that a trusting draft may take
};

// `trusting`: it also proposes what only chance may support. `example` may be null.
Result<RuleDraft> DraftRules(Study* study, const capture::Mapping& given, bool trusting,
                             const ExampleFit* example);
// Only finds which tables have to do with files.
Result<FileUse> FindFileUse(Study* study, const capture::Mapping& given);

}  // namespace kembar::propose
