// SPDX-License-Identifier: Apache-2.0
// ask_units.h — shows names from each table that may hold the work units, and asks which it is.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/common/mapping/mapping.h"
#include "tools/kembarctl/terminal/terminal.h"
#include "tools/office/propose/survey.h"

namespace kembar::ctl {

// Returns the text of the mapping with the work units. Empty: there was nothing to ask, or the
// person has chosen none.
Result<std::string> AskForUnits(const Terminal& terminal, propose::Survey* survey,
                                const mapping::Mapping& mapping);

}  // namespace kembar::ctl
