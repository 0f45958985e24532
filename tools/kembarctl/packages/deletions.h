// SPDX-License-Identifier: Apache-2.0
// deletions.h — tells a person what a package has lost, and how to bring it back.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tools/common/json/json.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {

// The "deleted" of `package show`: restore::DeletionJson with "shared_changes". A failure is only a
// warning, and gives null.
common::Json DeletedJson(const Context& context, const std::string& package, const v1::AsOf& as_of);
// These three take such a value, and return nothing for null.
// Says when it was deleted, in one line.
std::string DeletionText(const common::Json& deleted);
// The last lines of an answer: the command that brings it back.
std::string DeletionAdvice(const common::Json& deleted);
// The earlier deletions that the agent has not seen happen, each with its command.
std::string UnseenDeletionsText(const common::Json& deleted);
// After a restore that wrote nothing: notes what was deleted in these packages, unless --as-of has
// chosen a restore target. False: it had nothing to say.
bool NoteDeletions(const Context& context, const std::vector<std::string>& packages);

// The result of changes::FindSharedChanges, as a list of {index, time, has_all, command}. After a
// warning it is empty.
common::Json SharedChangesJson(const Context& context, const std::string& package,
                               const std::set<uint64_t>& deletions);
std::string SharedChangesText(const common::Json& shared);
// Fills in `shared_change` if packages are incomplete, and the log shows it within a few seconds.
void AddSharedChange(const client::LogHandle& handle, common::LogView* view);

// The "earlier" of a package whose rows lead to files that the log lacks: {time, as_of, files,
// command}. Null: the log has no earlier version of these rows. A failure is only a warning.
common::Json EarlierJson(const Context& context, const std::string& package, const v1::AsOf& as_of);
// The last lines of an answer; nothing for null.
std::string EarlierAdvice(const common::Json& earlier);

}  // namespace kembar::ctl
