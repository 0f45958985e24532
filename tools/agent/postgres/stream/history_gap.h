// SPDX-License-Identifier: Apache-2.0
// history_gap.h — keeps the warning `history-gap` in the log, so that a crash does not end it. A
// person ends it: by stopping the agent cleanly, or by accepting a database.
#pragma once

#include <string>

#include "tools/agent/postgres/stream/session_context.h"

namespace kembar::agent {

Result<bool> ReadHistoryGap(LogClient* log, const std::string& source);
// Begins or ends the warning, first in the log.
Status SetHistoryGap(SessionContext* context, bool warns);

}  // namespace kembar::agent
