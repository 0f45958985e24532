// SPDX-License-Identifier: Apache-2.0
// guard.h — keeps the capture from harming its server. It drops a slot before the disk is full, and
// takes a table out of the publication when the server refuses to update it. It ends a read of the
// agent for whose lock the application waits.
//
// It needs only the server, never the log. The running agent does this work on a thread of its own.
// `kembar-agent --guard` does the same once, so that a timer can do it while the agent is dead.
// harm.h and stall_detector.h have the decisions.
//
// The watch is "blind" when its probes have had no answer for some seconds. A "reader" is a session
// of the agent that copies, audits or dumps, and so holds locks on tables.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include "node/service/clock.h"
#include "node/service/mutex.h"
#include "tools/agent/postgres/server/guard_connection.h"
#include "tools/agent/postgres/server/harm.h"
#include "tools/common/postgres/connection.h"

namespace kembar::agent {

inline constexpr MsgPattern kServerShutsDown(
    "PostgreSQL shuts down, so the agent leaves it; the slot keeps what was not recorded");

// Changes nothing. It leaves `stall_alarms` empty, because one probe cannot tell, and
// `fatal_settings` (fatal_settings.h).
Result<ServerFacts> ReadServerFacts(postgres::Connection* connection,
                                    const common::PostgresConfig& config);

// Guards the server every two seconds.
//
// Thread-safety: Run belongs to one thread. Any thread may call the other methods.
class ServerWatch {
 public:
  struct Seen {
    ServerFacts facts;
    int64_t time_us = 0;             // 0: the server has not answered yet
    std::optional<int64_t> sure_ms;  // see StallDetector
  };
  struct Hooks {
    std::function<bool()> is_copied;       // whether the log is complete, and the agent streams
    std::function<void()> on_unpublished;  // a table was taken out of the publication
    // The server shuts down. It waits until the stream has ended, and lets nobody in meanwhile.
    std::function<void()> on_shutdown;
  };

  explicit ServerWatch(const common::PostgresConfig& config) : config_(config) {}

  // Works until `stop`.
  void Run(const std::stop_token& stop, const Hooks& hooks);
  Seen seen();
  void Recall(const std::string& standby_names);  // see StallDetector
  void NoteStreamMoved() { moved_ms_ = MonoMs(); }

  // It is stopped while the watch is blind. A reader cannot know then who waits for it.
  std::stop_token ForReader() const;
  // How often it has ended a read of the agent. It counts before it does so.
  uint64_t cancelled_reads() const { return cancelled_reads_; }

 private:
  Status Watch(const Hooks& hooks);
  Result<WaitSample> Probe();
  Status Guard(const WaitSample& sample, const Hooks& hooks);
  void CancelReadsWhenBlind(const std::stop_token& stop);

  const common::PostgresConfig& config_;
  // Only Run uses these six.
  GuardConnection guard_connection_{config_, GuardConnection::Kind::kWatch};
  uint64_t probes_ = 0;
  bool reader_in_the_way_ = false;
  int64_t uncopied_ms_ = MonoMs();
  int64_t settings_due_ms_ = 0;
  std::vector<FatalSetting> fatal_settings_;

  std::atomic<uint64_t> cancelled_reads_ = 0;
  std::atomic<int64_t> moved_ms_ = MonoMs();
  mutable Mutex mutex_;
  Seen seen_ GUARDED_BY(mutex_);
  StallDetector stall_detector_ GUARDED_BY(mutex_){config_.application_name};
  int64_t last_answer_ms_ GUARDED_BY(mutex_) = MonoMs();
  std::stop_source readers_ GUARDED_BY(mutex_);
};

// Guards the server once. It takes ten seconds if a session waits. Unless the agent probes itself,
// it also raises the alarms. An error: the server could not be guarded, or its disk fills and the
// slot must stay.
Status GuardOnce(const common::AgentConfig& config);

}  // namespace kembar::agent
