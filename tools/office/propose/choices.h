// SPDX-License-Identifier: Apache-2.0
// choices.h — carries a person's choices from a mapping into the proposal that replaces it.
//
// The data does not show which table has the packages, nor their titles, tender codes and work
// units. So these stay while their tables and columns exist. The rules for files are always new.
//
// Thread-safety: the functions use the Survey they are given.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/office/propose/propose.h"

namespace kembar::propose {

// The example for another proposal, with the table that was chosen for `fit`.
TenderExample SameExample(const std::string& text, const ExampleFit& fit);

// The column of an example that is the code of a package of `mapping`: its table is a member, has
// no titles, and has about one row for each package.
std::optional<CodeColumn> CodeOfMember(const Survey& survey, const mapping::Mapping& mapping,
                                       const ExampleFit& fit);

// `fresh` was proposed from the data and `example` alone. An example from another table overrules
// the packages of `old`.
Result<Proposal> KeepChoices(Survey* survey, const mapping::Mapping& old, Proposal fresh,
                             const std::string& example);

// One warning for each choice of `old` that `now` lacks.
std::vector<Msg> LostChoices(const Survey& survey, const mapping::Mapping& old,
                             const mapping::Mapping& now);

}  // namespace kembar::propose
