// SPDX-License-Identifier: Apache-2.0
// capture_wait.h — waits until the log has all rows that a database has committed so far.
//
// Waiting for the recovery point is too slow: it is reported twice a minute, and waits for large
// objects. While SPSE works, its next commit proves that the log has come so far. In a quiet
// database, the agent is asked, as a takeover asks it. That appends one record.
//
// Thread-safety: none.
#pragma once

#include "tools/common/history/captured.h"
#include "tools/common/postgres/connection.h"

namespace kembar::changes {

// Refuses any database but the one that the agent records. Only there, the log knows all later
// work.
Status CheckRecordedDatabase(history::LogReader* log, postgres::Connection* connection);

// Gives up after the handle's timeout. The connection must be outside a transaction.
Status AwaitCapture(const client::LogHandle& handle, history::LogReader* log,
                    postgres::Connection* connection);

}  // namespace kembar::changes
