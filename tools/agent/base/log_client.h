// SPDX-License-Identifier: Apache-2.0
// log_client.h — the agent's access to the log. LogClient reads a source's position and its
// records from the primary, with Sight::kLocal.
#pragma once

#include <algorithm>

#include "tools/agent/base/drafts.h"
#include "tools/common/history/captured.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/target/start_facts.h"

namespace kembar::agent {

// At most this many batches are in flight. After a kill, they may still reach the log.
inline constexpr size_t kBatchesInFlightMax = 512;

struct SourceCursor {
  uint64_t position = 0;  // the position of the source's last batch
  Marker marker;  // the marker of that batch; its LSN is 0 if this source has written nothing yet
  uint64_t index = 0;  // of that marker; Fence does not renew it
  uint64_t epoch = 0;  // only Fence sets these two, from its acknowledgement
  bool committed = false;
};

// The client does not repeat a failed call. The session ends, and the next one begins.
//
// Thread-safety: none; belongs to the thread of its session.
class LogClient {
 public:
  LogClient(const common::AgentConfig& config, std::string source,
            client::Millis timeout = client::Millis(15'000))
      : source_(std::move(source)),
        timeout_(timeout),
        cluster_(config.nodes, Sight::kLocal),
        follower_(&cluster_, config.log) {}

  // Finds the log and its primary.
  Status Connect();
  const std::string& log() const { return follower_.log(); }
  // The epoch of the primary that Connect has found.
  uint64_t found_epoch() const { return found_epoch_; }

  // What the primary says about itself, and about this log as its only one. It asks no other node
  // while it knows the primary, and it gives up quickly.
  Result<v1::StatusResponse> PrimaryStatus();

  // Appends under the name of the source. Use it only for records that may be lost or repeated,
  // such as a report of the current state. `epoch` is as in AppendRequest.
  Status Append(std::vector<v1::Draft> drafts, uint64_t epoch = 0);
  // The epoch in which the last Append was acknowledged. 0: there was none.
  uint64_t acknowledged_in() const { return acknowledged_in_; }

  // Appends a batch with `drafts`, and returns the source's new position. After this batch, the log
  // ignores batches of earlier sessions that are still in flight. With `discontinued`, the batch's
  // marker says that the log is not complete at any LSN, and why; later sessions see that, too.
  // kUnavailable: another session has begun since the source was at position `seen`.
  // `await_commit` is as in AppendRequest.
  Result<SourceCursor> Fence(const std::vector<v1::Draft>& drafts,
                             std::optional<capture::Continuity> discontinued, uint64_t seen,
                             bool await_commit);
  // Returns the source's position without appending anything.
  Result<SourceCursor> ReadCursor();

  // Later reads show the log as of this index, the last one that was acknowledged to this source.
  // Without it, a restarted primary could answer with an older state.
  void ReadAsOf(uint64_t index) { as_of_ = std::max(as_of_, index); }
  uint64_t as_of() const { return as_of_; }
  // Returns the item's payload; nullopt: the item does not exist or is deleted.
  Result<std::optional<std::string>> Get(const std::string& package, const std::string& item);
  // Calls `read` with a reader of the log and with the AsOf that `read` must ask for.
  Status Read(const std::function<Status(history::LogReader*, const v1::AsOf&)>& read);
  // Like history::LogReader::List, but never beyond as_of(). `query.as_of` must be an index.
  Status List(history::ListQuery query, const history::LogReader::EachVersion& each);
  // Passes the records from index `from` up to `to` to `each`, as LogReader::Watch does.
  Status ReadFrom(uint64_t from, uint64_t to,
                  const std::function<Status(const history::Version&)>& each);
  // As ReadStartFacts.
  Result<common::StartFacts> CompareWith(const common::PostgresConfig& config,
                                         postgres::Connection* database,
                                         const postgres::SystemIdentity& known,
                                         const postgres::SystemIdentity& server);
  // Reads the tables, sequences, SQL and mapping. Call it after Fence.
  Result<history::CapturedDatabase> ReadCaptured();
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
  uint64_t found_epoch_ = 0, acknowledged_in_ = 0;
};

}  // namespace kembar::agent
