// SPDX-License-Identifier: Apache-2.0
// draft.h — writes the rules that a Study supports. They have not been tried on all rows yet.
//
// Thread-safety: the functions use what they are given.
#pragma once

#include <string_view>
#include <vector>

#include "tools/office/propose/folders.h"
#include "tools/office/propose/packages.h"
#include "tools/office/propose/propose.h"
#include "tools/office/propose/study.h"

namespace kembar::propose {

// A link from a package, or from a table beside it, to a table of names that no package has.
struct UnitLink {
  const Link* link = nullptr;
  const Field* name = nullptr;
};
// How the note about these links begins.
inline constexpr std::string_view kUnitNoteBegins =
    "The data does not show which table has the work units.";

struct RuleDraft {
  Proposal proposal;                 // without its text, and without the counts of files
  std::vector<FileUseState> states;  // for each file
  bool doubts = false;               // it has left out something that a trusting draft may take
  std::vector<UnitLink> units = {};  // each may lead to the work units
};

// `trusting`: it also proposes what only chance may support. `example` may be null.
Result<RuleDraft> DraftRules(Study* study, const mapping::Mapping& given, bool trusting,
                             const ExampleFit* example);
// Only finds which tables have to do with files.
Result<FileUse> FindFileUse(Study* study, const mapping::Mapping& given);

}  // namespace kembar::propose
