// SPDX-License-Identifier: Apache-2.0
// log_client.h — the agent's access to the log. LogClient reads a source's position and its
// committed records from the primary. LogWriter appends the source's batches.
#pragma once

#include <poll.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <thread>

#include "node/service/fd.h"
#include "node/service/mutex.h"
#include "tools/agent/postgres/capturer.h"
#include "tools/client/appender.h"
#include "tools/past/captured.h"
#include "tools/target/start_facts.h"

namespace kembar::agent {

struct LogStanding {
  uint64_t position = 0;  // the position of the source's last batch
  Marker marker;  // the marker of that batch; its LSN is 0 if this source has written nothing yet
  uint64_t index = 0;  // of that marker; Fence does not renew it
};

// The client does not repeat a failed call. The session ends, and the next one begins.
//
// Thread-safety: none; belongs to the thread of its session.
class LogClient {
 public:
  LogClient(const AgentConfig& config, std::string source,
            client::Millis timeout = client::Millis(15'000))
      : source_(std::move(source)),
        timeout_(timeout),
        cluster_(config.nodes),
        follower_(&cluster_, config.log) {}

  // Finds the log and its primary.
  Status Connect();
  const std::string& log() const { return follower_.log(); }

  // What the primary says about itself, and about this log as its only one. It asks no other node
  // while it knows the primary, and it gives up after a moment.
  Result<v1::StatusResponse> PrimaryStatus();

  // Appends under the name of the source. Use it only for records that may be lost or repeated,
  // such as a report of the current state.
  Status Append(std::vector<v1::Draft> drafts);
  // The epoch in which the last Append was acknowledged. 0: there was none.
  uint64_t acknowledged_in() const { return acknowledged_in_; }

  // Appends a batch with `drafts`, and returns the source's new position. After this batch, the log
  // ignores batches of earlier sessions that are still in flight. With `discontinued`, the batch's
  // marker says that the log is not complete at any LSN, and why; later sessions see that, too.
  // kUnavailable: another session has begun since the source was at position `seen`.
  Result<LogStanding> Fence(const std::vector<v1::Draft>& drafts,
                            std::optional<capture::Continuity> discontinued, uint64_t seen);
  // Returns the source's position without appending anything.
  Result<LogStanding> Standing();

  // Later reads show the log as of this index, the last one that this source has committed. Without
  // it, a restarted primary could answer with an older state.
  void ReadAsOf(uint64_t index) { as_of_ = std::max(as_of_, index); }
  uint64_t as_of() const { return as_of_; }
  // Returns the item's payload; nullopt: the item does not exist or is deleted.
  Result<std::optional<std::string>> Get(const std::string& package, const std::string& item);
  // Calls `read` with a reader of the log and with the moment that `read` must ask for.
  Status Read(const std::function<Status(restore::LogReader*, const v1::AsOf&)>& read);
  // Like restore::LogReader::List, but never beyond as_of(). `query.as_of` must be an index.
  Status List(restore::ListQuery query, const restore::LogReader::EachVersion& each);
  // Passes the records from index `from` up to `to` to `each`, as LogReader::Watch does.
  Status ReadFrom(uint64_t from, uint64_t to,
                  const std::function<Status(const restore::Version&)>& each);
  // As ReadStartFacts.
  Result<StartFacts> CompareWith(const PostgresConfig& config, postgres::Connection* database,
                                 const postgres::SystemIdentity& known,
                                 const postgres::SystemIdentity& server);
  // Reads the tables, sequences, SQL and mapping. Call it after Fence.
  Result<restore::Captured> ReadCaptured();
  // Reads the recent records of the tables.
  Result<capture::SchemaHistory> ReadSchemaHistory();
  // kInvalid: the log holds another database whose capture is not retired. That is not allowed,
  // because table names could collide, and a log has only one schema.
  Status CheckOnlyDatabase();

 private:
  friend class LogWriter;

  const std::string source_;
  const client::Millis timeout_;
  client::Cluster cluster_;
  client::PrimaryFollower follower_;
  uint64_t as_of_ = 0;     // 0: not known, so reads show the newest state
  uint64_t position_ = 0;  // the position of the last Append; 0: there was none
  uint64_t acknowledged_in_ = 0;
};

// Lets other threads wake a thread that waits in poll.
//
// Thread-safety: any thread may call Wake. Only the waiting thread calls the rest.
class Wakeup {
 public:
  void Wake() {
    if (!woken_.exchange(true)) Signal(fd_);
  }
  // The descriptor is readable after Wake, until Wait is called.
  int fd() const { return fd_.get(); }
  // Waits until Wake is called or the timeout expires.
  void Wait(int timeout_ms) {
    pollfd waiting{.fd = fd(), .events = POLLIN, .revents = 0};
    eventfd_t count = 0;
    if (::poll(&waiting, 1, timeout_ms) <= 0) return;
    ::eventfd_read(fd(), &count);
    woken_ = false;
  }

 private:
  const Fd fd_ = MakeSignal();
  std::atomic<bool> woken_ = false;  // fd_ is readable
};

// Appends batches on its own thread, so that the session's thread can answer the PostgreSQL server
// while a node is unreachable.
//
// Thread-safety: used by one thread. Acknowledgements arrive on another thread and wake it.
class LogWriter {
 public:
  // Starts at the position from LogClient::Fence. Gives up when nothing was acknowledged for 20 s.
  // Acknowledgements and failures wake `wakeup`, which must outlive the writer. The destructor
  // drops unacknowledged batches.
  LogWriter(const LogClient& log, const LogStanding& standing, Wakeup* wakeup);

  // Many batches at once cost little more than one, so they are collected for up to this time.
  static constexpr client::Millis kGatherFor{100};

  // Takes a batch and never waits. The caller must wait for room. `hurry`: as if Hurry followed.
  void Push(Batch batch, bool hurry);
  // Sends the collected batches at once.
  void Hurry();

  struct Progress {
    Status status;       // why the writer has given up
    size_t waiting = 0;  // batches that are not acknowledged
    size_t waiting_bytes = 0;
    // The following fields describe what was acknowledged; 0: nothing yet.
    Lsn boundary = 0;          // the LSN of the last marker that ends a transaction
    uint64_t index = 0;        // the index of the last record
    int64_t canary_us = 0;     // when the last canary was acknowledged
    int64_t committed_us = 0;  // the commit time of the last whole transaction
    uint64_t batches = 0;      // how many batches

    bool HasRoom() const;
  };
  Progress progress() const {
    const MutexLock lock(&mutex_);
    return progress_;
  }

 private:
  Status Write(const std::stop_token& stop, const std::string& source, uint64_t position);
  std::vector<Batch> TakeCollected();
  void OnAck(const v1::AppendResponse& response);

  Wakeup* const wakeup_;
  // Only thread_ uses these four.
  client::Cluster cluster_;
  client::Appender appender_;
  std::deque<Batch> sent_;  // batches that are not acknowledged; the appender has their drafts
  int acks_to_come_ = 0;    // in the message that is being read

  mutable Mutex mutex_;
  std::vector<Batch> collected_ GUARDED_BY(mutex_);
  bool hurry_ GUARDED_BY(mutex_) = false;
  Progress progress_ GUARDED_BY(mutex_);
  std::jthread thread_;
};

}  // namespace kembar::agent
