// SPDX-License-Identifier: Apache-2.0
// session_part.h — what a session and its side jobs have in common.
//
// Thread-safety: none; all of it belongs to the thread of the session.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "tools/agent/postgres/jobs/side_jobs.h"
#include "tools/agent/postgres/stream/change_stream.h"
#include "tools/agent/postgres/stream/recovery_point.h"

namespace kembar::agent {

// Says why a table could not be read, and when it is tried again.
struct UnreadTable {
  Status why;
  std::chrono::seconds pause{0};
  std::chrono::steady_clock::time_point retry_at;
};

struct SessionShared {
  SessionContext* const context;  // after a stop request, wake its `wakeup`
  const std::stop_token stop;
  ChangeStream stream{context, stop};
  SideJobs jobs{*context->config.postgres, MonoMs()};

  // What the jobs have found.
  TableInventory inventory = {};
  CaptureRecoveryPoint recovery_point = {};
  std::map<TableName, UnreadTable> unread = {};
  std::map<TableName, TableName> refused_sequences = {};  // each with its table, or with itself
  std::vector<std::string> refused_objects = {};          // the role may not read them
};

// Gives short names to the shared things. A job that fails is repeated in the same session. So it
// must not remember as recorded what it has not passed to `batches_`.
class SessionPart {
 public:
  explicit SessionPart(SessionShared* shared) : shared_(*shared) {}

 protected:
  using Clock = std::chrono::steady_clock;

  SessionShared& shared_;
  SessionContext* const context_ = shared_.context;
  const std::stop_token& stop_ = shared_.stop;
  const common::PostgresConfig& postgres_ = *context_->config.postgres;
  const std::string source_ = postgres_.Source();
  SourceStats& stats_ = context_->stats;
  CapturedState& state_ = context_->state;
  SideJobs& jobs_ = shared_.jobs;
  TableInventory& inventory_ = shared_.inventory;
  ChangeStream& stream_ = shared_.stream;
  SourceDatabase& database_ = stream_.database;
  LogClient& log_ = stream_.log;
  BatchWriter& batches_ = stream_.batches;
};

}  // namespace kembar::agent
