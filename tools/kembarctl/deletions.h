// SPDX-License-Identifier: Apache-2.0
// deletions.h — tells a person what a package has lost, and how to bring it back.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/common/json/json.h"
#include "tools/kembarctl/context.h"

namespace kembar::ctl {

// These three take the result of DeletionJson (tools/restore/repair/wanted_package.h), and return
// nothing for null. Says when it was deleted, in one line.
std::string DeletionText(const common::Json& deleted);
// The last lines of an answer: the command that brings it back.
std::string DeletionAdvice(const common::Json& deleted);
// The earlier deletions that the agent has not seen happen, each with its command.
std::string UnseenDeletionsText(const common::Json& deleted);
// After a restore that wrote nothing: notes what was deleted in these packages, unless --as-of has
// chosen a restore target. False: it had nothing to say.
bool NoteDeletions(const Context& context, const std::vector<std::string>& packages);

// The "earlier" of a package whose rows lead to files that the log lacks: {time, as_of, files,
// command}. Null: the log has no earlier version of these rows. A failure is only a warning.
common::Json EarlierJson(const Context& context, const std::string& package, const v1::AsOf& as_of);
// The last lines of an answer; nothing for null.
std::string EarlierAdvice(const common::Json& earlier);

}  // namespace kembar::ctl
