// SPDX-License-Identifier: Apache-2.0
// snapshot_job.h — reconciliations and audits against a snapshot (docs/internals/capture.md).
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/postgres/jobs/schema_jobs.h"
#include "tools/agent/postgres/jobs/unseen_deletions_job.h"
#include "tools/agent/postgres/jobs/vanished_rows_job.h"
#include "tools/agent/postgres/reconcile/table_audit.h"

namespace kembar::agent {

class SnapshotJob : public SessionPart {
 public:
  SnapshotJob(SessionShared* shared, SchemaJobs* schema, VanishedRowsJob* vanished,
              UnseenDeletionsJob* unseen)
      : SessionPart(shared), schema_(*schema), vanished_(*vanished), unseen_(*unseen) {}
  // The next session repeats an audit that was not finished.
  ~SnapshotJob();

  // Takes the mapping that the log has, and how a copy of everything follows on the log.
  void Load(std::string mapping, capture::Continuity continuity);
  bool HasWork() const;
  // Begins a snapshot, or goes on with it. After an error, there is none.
  Status Step();
  bool runs() const { return snapshot_ != nullptr; }
  bool BringsDump() const { return snapshot_ && snapshot_->dump.valid(); }
  bool HoldsStream() const;

  // Creates the slot of the stream, which waits for open transactions as a snapshot does.
  Status CreateSlot();

 private:
  // What a snapshot is for. An audit takes two: it first compares while the stream goes on.
  enum class Purpose : uint8_t {
    kCopy,
    kCompare,
    kEndAudit,  // reconciles the tables that were not found equal, and records the result
  };
  // A snapshot that was requested.
  struct Snapshot {
    Purpose purpose = Purpose::kCopy;
    int64_t began_us = 0;
    bool follows_correction = false;  // see SourceDatabase::RepeatCorrection
    std::unique_ptr<postgres::ReplicationStream> connection;
    std::optional<postgres::CreatedSlot> slot;
    SchemaDump dump;
    bool dumped = false;  // the dump was done between two transactions
    TouchedRows touches;
    uint64_t cancelled_reads = 0;  // ServerWatch::cancelled_reads at its beginning
    bool explains_lag = false;     // the stream was not far behind for another reason
  };
  // The tables that the first step of an audit has settled.
  struct Compared {
    Lsn lsn = 0;
    std::vector<TableDifference> tables;
  };

  std::optional<Purpose> NextPurpose() const;
  void Drop();
  void Pause(std::chrono::seconds time) {
    jobs_.Postpone(SideJob::kSnapshot, MonoMs() + time.count() * 1'000);
  }
  Status BeginSnapshot(Purpose purpose);
  Status AdvanceSnapshot();
  Result<std::optional<postgres::CreatedSlot>> PollSlot(postgres::ReplicationStream* stream,
                                                        int timeout_ms);
  std::set<TableName> DueTables() const;
  Result<std::unique_ptr<postgres::Connection>> OpenSnapshot(TableInventory* inventory);
  Status BeginComparing();
  void EndComparing();
  Status UseSnapshot();
  Status CopyTick();
  void NoteCopyMoved();
  Result<std::optional<mapping::Mapping>> BeginNewMapping();
  Status WriteSnapshot(postgres::Connection* connection, const std::set<TableName>& tables,
                       const std::set<TableName>& unrepaired);
  Status BeginWriting();
  DamageWatch WatchDamage(const capture::SchemaHistory& history);
  bool WasCancelled() const {
    return context_->watch.cancelled_reads() != snapshot_->cancelled_reads;
  }
  Result<bool> MustRestart(const postgres::Connection& connection);
  Status RecordMapping();
  Status EndSnapshot(const DamageWatch& damage);
  void LeaveOut(const TableName& table, const Status& why);
  Status PutAudit(std::vector<TableDifference> differences, const std::set<TableName>& awaited,
                  const std::set<TableName>& unrepaired);

  SchemaJobs& schema_;
  VanishedRowsJob& vanished_;
  UnseenDeletionsJob& unseen_;
  std::string logged_mapping_;
  bool rewrite_packages_ = false;  // the mapping has changed, so all rows are checked
  capture::Continuity continuity_ = capture::Continuity::kBroken;  // until the log is complete
  Clock::time_point audit_began_ = context_->audit_began;
  std::unique_ptr<Snapshot> snapshot_;
  Clock::time_point report_at_;    // when to report next why a new slot must wait
  int interruptions_ = 0;          // how many copies in a row have let go of a lock
  uint64_t copy_steps_ = 0;        // how far the copy from the current snapshot has come
  bool audit_follows_up_ = false;  // the last audit found differences, so it is repeated once
  std::unique_ptr<TableAudit> comparing_;
  int compare_failures_ = 0;          // in a row
  std::optional<Compared> compared_;  // set until the audit is recorded
};

}  // namespace kembar::agent
