// SPDX-License-Identifier: Apache-2.0
// table_audit.h — the first step of an audit. It compares a snapshot with the log on a thread of
// its own, while the capture goes on, and writes nothing (docs/internals/capture.md, "Audits").
//
// Thread-safety: used by the thread of its session.
#pragma once

#include <future>
#include <memory>
#include <set>
#include <stop_token>
#include <vector>

#include "tools/agent/postgres/reconcile/reconcile.h"
#include "tools/agent/postgres/rows/log_writer.h"

namespace kembar::agent {

class TableAudit {
 public:
  struct Task {
    std::unique_ptr<postgres::Connection> snapshot;  // its transaction uses the snapshot
    Lsn lsn = 0;
    TableInventory inventory;
    std::set<TableName> tables;  // the log has them with the shape of the snapshot
    // The log up to `index` has all commits up to `lsn`, and of later ones only `touches`.
    uint64_t index = 0;
    TouchedRows touches;
    AttachmentItems attachments;  // as of `index`
  };
  using Differences = Result<std::vector<TableDifference>>;

  // `config` and `wakeup` outlive the audit. It wakes `wakeup` when it has ended.
  TableAudit(const common::AgentConfig& config, Task task, Wakeup* wakeup);
  ~TableAudit() { stop_.request_stop(); }

  Lsn lsn() const { return lsn_; }
  bool done() const { return done_; }
  // Call it once, when done() is true.
  Differences Take() { return result_.get(); }

 private:
  Differences Run(const common::AgentConfig& config, Task task) const;

  const Lsn lsn_;
  std::stop_source stop_;
  std::atomic<bool> done_ = false;
  std::future<Differences> result_;  // its destructor waits for the thread
};

}  // namespace kembar::agent
