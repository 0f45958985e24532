// SPDX-License-Identifier: Apache-2.0
// repairs.h — the commands that make up for what the plan calls spoiled, as they are typed on this
// server (docs/more/takeover.md).
//
// Pure.
#pragma once

#include "tools/office/rebuild/survey.h"
#include "tools/office/takeover/journal.h"

namespace kembar::admin {

Repairs RepairsOf(const TakeoverSetting& setting, const Survey& survey);
// Each line ends with a line break. It is empty if there is nothing to type.
Msg RepairsText(const Repairs& found);
// A DSN as one word of a printed command.
std::string DsnToType(std::string dsn);

}  // namespace kembar::admin
