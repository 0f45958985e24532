// SPDX-License-Identifier: Apache-2.0
// log_client.h — the agent's access to the log. LogClient reads a source's position and its
// committed records from the primary. LogWriter appends the source's batches.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "tools/agent/postgres/captured_state.h"
#include "tools/agent/postgres/capturer.h"
#include "tools/agent/postgres/wakeup.h"
#include "tools/client/appender.h"
#include "tools/client/cluster.h"
#include "tools/client/follower.h"
#include "tools/restore/log_reader.h"

namespace kembar::agent {

// The most batches in flight. A killed session may leave this many on their way to the log.
inline constexpr size_t kBatchesInFlightMax = 512;

struct LogStanding {
  uint64_t position = 0;  // of the source's last batch
  Marker marker;          // ends that batch; lsn 0: this source has written nothing yet
};

// The client does not repeat a failed call. The session ends, and the next one begins.
//
// Thread-safety: none; belongs to the thread of its session.
class LogClient {
 public:
  struct Options {
    std::vector<std::string> nodes;
    std::string log;  // empty: the only one
    std::string source;
    client::Millis timeout{15'000};
  };
  explicit LogClient(Options options)
      : options_(std::move(options)), cluster_(options_.nodes, channels_) {}

  // Finds the log and its primary.
  Status Connect();
  const std::string& log() const { return log_; }

  // Appends under the name of the source. Use it only for records that may be lost or repeated,
  // such as a report of the current state.
  Status Append(std::vector<v1::Draft> drafts);

  // Appends a batch with `drafts`, and returns the source's new position. After this batch, the log
  // ignores batches of earlier sessions that are still in flight. With `discontinued`, the batch's
  // marker says that the log is not complete at any LSN; later sessions see that, too.
  Result<LogStanding> Fence(const std::vector<v1::Draft>& drafts, bool discontinued);
  // Returns the source's position without appending anything.
  Result<LogStanding> Standing();

  // Later reads show the log as of this index, the last one that this source has committed. Without
  // it, a restarted primary could answer with an older state.
  void ReadAsOf(uint64_t index) { as_of_ = std::max(as_of_, index); }
  // Returns the item's payload; nullopt: the item does not exist or is deleted.
  Result<std::optional<std::string>> Get(const std::string& package, const std::string& item);
  // Like restore::LogReader::List, but ignores `query.as_of`.
  Status List(restore::ItemQuery query, const restore::LogReader::EachVersion& each);
  // Calls `read` with a reader of the log and with the moment that `read` must ask for. That moment
  // includes everything up to the index from ReadAsOf.
  Status Read(const std::function<Status(restore::LogReader*, const v1::AsOf&)>& read);
  // kInvalid: the log holds another database whose capture is not retired. That is not allowed,
  // because table names could collide, and a log has only one schema.
  Status CheckOnlyDatabase();

 private:
  friend class LogWriter;

  const Options options_;
  const std::shared_ptr<client::ChannelPool> channels_ = std::make_shared<client::ChannelPool>();
  client::Cluster cluster_;
  std::string log_;
  std::unique_ptr<client::PrimaryFollower> follower_;
  uint64_t as_of_ = 0;     // 0: not known, so reads show the newest state
  uint64_t position_ = 0;  // of the last Append; 0: there was none
};

// Appends batches on its own thread, so that the session's thread can answer the PostgreSQL server
// while a node is unreachable.
//
// Thread-safety: used by one thread. Acknowledgements arrive on another thread and wake it.
class LogWriter {
 public:
  // Starts at the position from LogClient::Fence. Gives up when nothing was acknowledged for 20 s.
  // Acknowledgements and failures wake `wakeup`. `wakeup` and `log` must outlive the writer. The
  // destructor drops unacknowledged batches.
  LogWriter(const LogClient& log, const LogStanding& standing, Wakeup* wakeup);

  // Takes a batch and never waits. The caller must stay below kBatchesInFlightMax. Batches that
  // follow each other closely are collected for a moment, because a group costs the sites hardly
  // more than one batch.
  void Push(Batch batch);
  // Sends the collected batches at once, because somebody waits for them.
  void Hurry();
  bool HasRoom() const;
  bool Idle() const {  // everything is acknowledged
    const std::lock_guard lock(mutex_);
    return waiting_.empty();
  }
  Status status() const {
    const std::lock_guard lock(mutex_);
    return ended_;
  }

  struct Acknowledged {
    Marker boundary;  // the last marker with `last`
    uint64_t canaries = 0;
    int64_t committed_us = 0;  // of the last transaction
    uint64_t index = 0;
    uint64_t batches = 0;
  };
  Acknowledged acknowledged() const {
    const std::lock_guard lock(mutex_);
    return acknowledged_;
  }

 private:
  struct Waiting {
    uint64_t position = 0;
    size_t bytes = 0;
    Batch batch;  // without its drafts once the appender has them
  };
  Status Write(const std::stop_token& stop);
  Status GiveWaiting();
  void OnAck(const v1::AppendResponse& response);

  const std::string source_;
  Wakeup* const wakeup_;
  client::Cluster cluster_;    // used only by thread_
  client::Appender appender_;  // used only by thread_
  const uint64_t position_at_start_;

  mutable std::mutex mutex_;
  std::deque<Waiting> waiting_;  // not acknowledged
  size_t given_ = 0;             // how many of them the appender has
  bool hurry_ = false;
  size_t waiting_bytes_ = 0;
  uint64_t position_ = 0;
  Status ended_;
  Acknowledged acknowledged_;

  std::jthread thread_;
};

}  // namespace kembar::agent
