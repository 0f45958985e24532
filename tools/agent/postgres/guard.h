// SPDX-License-Identifier: Apache-2.0
// guard.h — keeps the capture from harming its server. It gives up a slot before the disk is full,
// and takes a table out of the publication when the server refuses to update it. It ends a
// read of the agent for whose lock the application waits.
//
// It needs only the server, never the log. The running agent does this work on a thread of its own.
// `kembar-agent --guard` does the same once, so that a timer can do it while the agent is dead.
// harm.h has the decisions.
#pragma once

#include <atomic>
#include <functional>
#include <stop_token>

#include "node/service/mutex.h"
#include "tools/agent/postgres/harm.h"
#include "tools/postgres/connection.h"

namespace kembar::agent {

inline constexpr Words kServerShutsDown(
    "PostgreSQL shuts down, so the agent leaves it; the slot keeps what was not recorded");

// Connects for one look at the server. If the captured database cannot be entered,
// `database_trouble` says why, and another database is used. If the connection is in a transaction,
// the caller must commit it.
Result<std::unique_ptr<postgres::Connection>> ConnectGuard(const PostgresConfig& config,
                                                           Status* database_trouble);

// Changes nothing. It leaves `stalled` false, because one look cannot tell.
Result<ServerFacts> ReadServerFacts(postgres::Connection* connection, const PostgresConfig& config);

// Guards the server every two seconds.
//
// Thread-safety: Run belongs to one thread. Any thread may call seen and let_go.
class ServerWatch {
 public:
  struct Seen {
    ServerFacts facts;
    int64_t time_us = 0;  // 0: the server has not answered yet
  };
  struct Hooks {
    std::function<bool()> is_copied;       // whether the log is complete, and the agent streams
    std::function<void()> on_unpublished;  // a table was taken out of the publication
    // The server shuts down. It waits until the stream has ended, and lets nobody in meanwhile.
    std::function<void()> on_shutdown;
  };

  // Works until `stop`. After a failure it connects again.
  void Run(const std::stop_token& stop, const PostgresConfig& config, const Hooks& hooks);
  Seen seen() const {
    const MutexLock lock(&mutex_);
    return seen_;
  }
  // How often it has ended a read of the agent. It counts before it does so.
  uint64_t let_go() const { return let_go_; }

 private:
  Status WatchUntilFailure(const std::stop_token& stop, const PostgresConfig& config,
                           const Hooks& hooks);

  std::atomic<uint64_t> let_go_ = 0;
  mutable Mutex mutex_;
  Seen seen_ GUARDED_BY(mutex_);
};

// Guards the server once. If no agent runs, it also writes its alarms into the log. An error: the
// server could not be guarded, or its disk fills and the slot must stay.
Status GuardOnce(const AgentConfig& config);

}  // namespace kembar::agent
