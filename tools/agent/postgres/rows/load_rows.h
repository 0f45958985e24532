// SPDX-License-Identifier: Apache-2.0
// load_rows.h — brings the agent's memory of rows (captured_state.h) up to date at the start of a
// session. It lists all rows only if that memory is empty, or if the log's history has changed.
//
// Thread-safety: none; it belongs to the thread of the session.
#pragma once

#include <stop_token>

#include "tools/agent/base/log_client.h"
#include "tools/agent/postgres/rows/capturer.h"

namespace kembar::agent {

// Call it after LogClient::Fence and CapturedState::BeginSession.
Status LoadRows(const common::PostgresConfig& config, const std::stop_token& stop, LogClient* log,
                CapturedState* state);

}  // namespace kembar::agent
