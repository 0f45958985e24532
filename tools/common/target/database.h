// SPDX-License-Identifier: Apache-2.0
// database.h — inspects a database into which a command would write. It changes nothing, needs no
// special right, and calls no function that the database or a log has brought.
//
// Thread-safety: the functions use the connections and the reader that they are given.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/target/signs.h"

namespace kembar::common {

// Inspects the database `name`, which exists. If it lets nobody in, `connection` may lead to
// another database of its server. Without a `log`, it tells only whether somebody uses it.
Result<TargetInspection> InspectDatabase(history::LogReader* log, postgres::Connection* connection,
                                         const std::string& name);

struct DatabaseCanary {
  CanarySign sign = CanarySign::kNone;
  uint64_t index = 0;  // the database has been at this record; 0: its canary does not tell
  uint64_t next = 0;   // it has not been at this one; 0: no later canary is known
};
Result<DatabaseCanary> ReadDatabaseCanary(history::LogReader* log,
                                          postgres::Connection* connection);

// The mark of a takeover's result (target_state.h) is the comment of the database, which no agent
// records. `connection` may lead to any database of the server.
Status MarkRestoredDatabase(postgres::Connection* connection, const std::string& name,
                            const std::string& mark);
Result<std::string> ReadTakeoverMark(postgres::Connection* connection, const std::string& name);

// Says which other office has the database, and what the operator can do.
Status DatabaseRefusal(const TargetInspection& inspection);

// For a repair, which writes into its own office's database. It refuses that of another office.
Status CheckDatabaseToRepair(history::LogReader* log, postgres::Connection* connection);
Status CheckDatabaseToRepair(history::LogReader* log, const std::string& dsn);

// Where a warm database stands. It also names its log, in the comment of kembar.sink_position.
struct WarmDatabaseState {
  std::string source;
  uint64_t index = 0;
  bool at_boundary = false;  // this log has that transaction there
  bool ahead = false;        // this log does not reach so far
};
// Empty: it is no warm standby, or this role cannot read its position.
Result<std::vector<WarmDatabaseState>> ReadWarmDatabaseStates(history::LogReader* log,
                                                              postgres::Connection* connection);

}  // namespace kembar::common
