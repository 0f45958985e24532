// SPDX-License-Identifier: Apache-2.0
// guard_connection.h — the guard's connection to the server. It uses the captured database, or else
// the database `postgres`, whose catalogs have locks of their own. It keeps a connection after a
// timeout, because a new login would hang behind the same lock.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <memory>

#include "tools/agent/postgres/server/stall_detector.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

// It works in every database of the server, and changes nothing.
Result<WaitSample> ReadWaits(postgres::Connection* connection,
                             const common::PostgresConfig& config);

class GuardConnection {
 public:
  // The agent refuses a pooler. But an earlier release may have made a slot through one, so a guard
  // that runs once accepts it.
  enum class Kind : uint8_t { kWatch, kOnce };
  GuardConnection(const common::PostgresConfig& config, Kind kind);

  // Asks in one database, and then in the other. An error is that of the captured one.
  Status Ask(const std::function<Status(postgres::Connection*)>& question);
  Result<WaitSample> Probe();

  // The connection that has given the last answer. Behind a pooler it is in a transaction.
  postgres::Connection* connection() const { return trouble_.ok() ? own_.get() : other_.get(); }
  // Why that was not in the captured database.
  const Status& trouble() const { return trouble_; }
  bool is_outside() const { return own_ == nullptr && other_ == nullptr; }
  // Commits such a transaction, so that no lock is kept.
  Status Rest();
  void Leave();

 private:
  const common::PostgresConfig& config_;
  postgres::ConnectOptions options_;
  std::unique_ptr<postgres::Connection> own_, other_;
  Status trouble_;
  bool logins_hang_ = false;
};

}  // namespace kembar::agent
