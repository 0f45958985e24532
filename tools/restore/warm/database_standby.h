// SPDX-License-Identifier: Apache-2.0
// database_standby.h — keeps a warm standby database up to date from a log, transaction by
// transaction.
//
// It first fills an empty database. Then it applies each transaction of the source as one
// transaction, which also updates kembar.sink_position. So after any crash, it continues exactly
// where it stopped. When the schema changes, it drops the captured schemas and fills them again in
// one transaction. Readers wait meanwhile.
//
// Each night it compares the database with the log, and fills it again if somebody has changed it.
//
// Deleting the row in kembar.sink_position detaches the database permanently: Run returns, and it
// never starts on a database that is not empty.
//
// Thread-safety: only one call of Run may be active. Any thread may call status().
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "tools/common/client/standby_base.h"
#include "tools/common/history/log_reader.h"

namespace kembar::restore {

struct DatabaseStandbyStatus : client::StandbyStatus {
  int64_t applied_time_us = 0;  // when the source committed the last applied transaction
  uint64_t newest_index = 0;    // the log's newest boundary, when it was last polled
  int64_t newest_time_us = 0;   // when the source committed that transaction
  uint64_t transactions = 0;    // how many transactions this process has applied
  uint64_t fillings = 0;        // how often this process has filled the database

  // The database has all that the log had this many seconds ago. If it is empty, this is infinite.
  double LagSeconds(int64_t now_us) const;
};

class DatabaseStandby : public client::StandbyBase<DatabaseStandbyStatus> {
 public:
  // Called at the start and after every failure; it may choose another node. `stop` must also end
  // the calls of the reader.
  using OpenLog =
      std::function<Result<std::unique_ptr<history::LogReader>>(const std::stop_token& stop)>;

  // An empty `source` means the database that was captured last.
  DatabaseStandby(std::string dsn, std::string source, OpenLog open_log);

  // Runs until `stop`, or until an error that no retry can solve: the database holds other data or
  // was detached, the DSN is wrong, or the log or source is ambiguous.
  Status Run(const std::stop_token& stop);

 private:
  class Applier;
  class Session;

  const std::string dsn_;
  const std::string source_;
  const OpenLog open_log_;
  int64_t compared_night_;  // of the last comparison, or else of the start
};

}  // namespace kembar::restore
