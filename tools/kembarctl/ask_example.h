// SPDX-License-Identifier: Apache-2.0
// ask_example.h — asks for one tender that the person sees in SPSE, to find the table of packages.
//
// Thread-safety: none.
#pragma once

#include <optional>
#include <string>

#include "tools/kembarctl/terminal/terminal.h"
#include "tools/office/propose/propose.h"

namespace kembar::admin {

// Proposes a mapping. If several tables have the example, the person at a terminal chooses one.
// If nobody does, it takes the first one, and sets `unchosen`.
Result<propose::Proposal> ProposeByExample(const Terminal& terminal, propose::Survey* survey,
                                           const capture::Mapping& given, const std::string& text,
                                           bool* unchosen);

struct MappingByExample {
  capture::Mapping mapping;
  std::string package;  // the tender that was named; empty: the rules stay the same
};
// Returns nothing after silence or an empty answer, and if the example changes nothing in `now`.
Result<std::optional<MappingByExample>> AskForExample(const Terminal& terminal,
                                                      propose::Survey* survey,
                                                      const capture::Mapping& now);

}  // namespace kembar::admin
