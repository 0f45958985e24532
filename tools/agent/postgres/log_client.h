// SPDX-License-Identifier: Apache-2.0
// log_client.h — the log of a source as the agent sees it: where it stands and what it holds, as
// the primary has it committed, and the writer that hands batches to it.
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

// How many batches may be under way: what a killed session may have left in flight.
inline constexpr size_t kBatchesInFlightMax = 512;

struct LogStanding {
  uint64_t position = 0;  // of the source's last batch
  Marker marker;          // at its end; lsn 0: nothing of this source yet
};

// Nothing here repeats a call that failed; the session ends and another one begins.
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

  // Appends under the name of the source. For what may be lost or come twice, such as the present
  // state of something.
  Status Append(std::vector<v1::Draft> drafts);

  // Where the source stands, after a batch of this session's own that makes sure of it: batches
  // that an earlier session left on their way can't come to the log after it. `drafts` go along.
  // With `discontinued` its marker says, to later sessions too, that the log is not whole at any
  // LSN.
  Result<LogStanding> Fence(const std::vector<v1::Draft>& drafts, bool discontinued);
  // The same without the batch.
  Result<LogStanding> Standing();

  // Reads show the log as of this index, the last that this source is known to have committed. What
  // a primary that has begun anew holds further back would otherwise be taken for the present.
  void ReadAsOf(uint64_t index) { as_of_ = std::max(as_of_, index); }
  // The payload; nullopt: not there (any more).
  Result<std::optional<std::string>> Get(const std::string& package, const std::string& item);
  // As restore::LogReader; `query.as_of` is not looked at.
  Status List(restore::ItemQuery query, const restore::LogReader::EachVersion& each);
  // Calls `read` with a reader of the log, and with the moment for which `read` must ask: it covers
  // everything up to ReadAsOf.
  Status Read(const std::function<Status(restore::LogReader*, const v1::AsOf&)>& read);
  // kInvalid: the log holds another database whose capture is not retired. Tables of both may have
  // the same names, and there is one schema.
  Status CheckOnlyDatabase();

 private:
  friend class LogWriter;

  const Options options_;
  const std::shared_ptr<client::ChannelPool> channels_ = std::make_shared<client::ChannelPool>();
  client::Cluster cluster_;
  std::string log_;
  std::unique_ptr<client::PrimaryFollower> follower_;
  uint64_t as_of_ = 0;     // 0: nothing is known; now
  uint64_t position_ = 0;  // of the last Append; 0: there was none
};

// Hands batches to the log on a thread of its own, so that the session's thread stays free to
// answer the PostgreSQL server while a node is away.
//
// Thread-safety: used by one thread; acknowledgements come on others and wake it.
class LogWriter {
 public:
  // Gives up when nothing was acknowledged for 20 s. Begins where LogClient::Fence left the source.
  // `wakeup` is woken by acknowledgements and failures. It and `log` outlive the writer. The
  // destructor drops what is not acknowledged.
  LogWriter(const LogClient& log, const LogStanding& standing, Wakeup* wakeup);

  // Takes a batch; never waits. The caller keeps below kBatchesInFlightMax.
  // Batches that follow each other closely are gathered for a moment, because a group costs both
  // sites hardly more than one batch.
  void Push(Batch batch);
  // Sends what has gathered at once, because somebody waits for it.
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
  client::Cluster cluster_;    // the thread's only
  client::Appender appender_;  // the thread's too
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
