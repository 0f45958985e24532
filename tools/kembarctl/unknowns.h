// SPDX-License-Identifier: Apache-2.0
// unknowns.h — tells what the log does not know at a moment in the middle of a migration.
#pragma once

#include "tools/json/json.h"
#include "tools/past/captured.h"

namespace kembar::admin {

// Prints the warnings, and adds their keys to the answer `json`.
Status WarnOfUnknowns(restore::LogReader* log, const restore::Boundary& boundary, Json* json);

}  // namespace kembar::admin
