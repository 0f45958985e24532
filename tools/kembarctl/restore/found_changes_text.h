// SPDX-License-Identifier: Apache-2.0
// found_changes_text.h — the part of `change list` that is no transaction: what reconciliations
// have found, and what the log does not know yet.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/json/json.h"
#include "tools/kembarctl/base/context.h"
#include "tools/restore/changes/change_list.h"

namespace kembar::ctl {

// For each of the list's reconciliations, the commands that bring its rows back.
using FoundCommands = std::vector<std::vector<std::string>>;
FoundCommands CommandsForFoundChanges(const Context& context, const changes::ChangeList& list);
// The keys "reconciliations" and "awaited_tables".
common::Json FoundChangesJson(const changes::ChangeList& list, const FoundCommands& commands);
// Shows up to `top` reconciliations.
std::string FoundChangesText(const changes::ChangeList& list, const FoundCommands& commands,
                             size_t top);

}  // namespace kembar::ctl
