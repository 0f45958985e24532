// SPDX-License-Identifier: Apache-2.0
// losses.h — tells the operator what a restore or an export could not read from the last copy.
#pragma once

#include "replicator/base/status.h"
#include "tools/client/losses.h"
#include "tools/terminal/layout.h"

namespace kembar::admin {

// Adds the key "damaged", tables for people, and an error, so that the exit code is 1. Without a
// loss, it returns the answer as it is.
Result<Answer> WithLosses(Result<Answer> answer, const client::Losses::List& lost);

}  // namespace kembar::admin
