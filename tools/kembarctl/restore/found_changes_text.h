// SPDX-License-Identifier: Apache-2.0
// found_changes_text.h — the part of `change list` that is no transaction: what reconciliations
// have found, and what the log does not know yet.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "tools/common/json/json.h"
#include "tools/kembarctl/base/context.h"
#include "tools/restore/changes/change_list.h"

namespace kembar::ctl {

// Adds the keys "reconciliations" and "awaited_tables".
void AddFoundChanges(const Context& context, const changes::ChangeList& list, common::Json* json);
// It needs these keys, and shows up to `top` reconciliations.
std::string FoundChangesText(const changes::ChangeList& list, const common::Json& json, size_t top);

}  // namespace kembar::ctl
