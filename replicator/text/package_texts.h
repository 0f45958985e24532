// SPDX-License-Identifier: Apache-2.0
// package_texts.h — says why a package is incomplete or unproven.
//
// Thread-safety: pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/schema/needed.h"
#include "replicator/text/texts.h"

namespace kembar {

// The names in JSON: "no-row", "by-path". That of Flaw::kNone is empty.
std::string_view FlawName(Flaw flaw);
std::string_view AssignmentName(Assignment assignment);

// One sentence that names the document and says what is wrong. Empty for Flaw::kNone.
Msg FlawMsg(const NeededDocument& document);

// What the state of a package cannot promise; empty: nothing. For an unproven package this is the
// reason, which follows "Unproven: ", such as "rows complete, files not assigned. …"
Msg CaveatMsg(Assignment assignment, uint64_t unchecked_documents, bool awaits_initial_sync,
              size_t unassigned_documents = 0);

}  // namespace kembar
