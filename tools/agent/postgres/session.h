// SPDX-License-Identifier: Apache-2.0
// session.h — one attempt to capture a database. It connects to the server and to the log, and runs
// until one of them fails or the program stops.
//
// A session reads all its state from the log and the server at its start. Any failure ends it, and
// the next session continues exactly at the end of the log (docs/capture.md, "Exactly once").
//
// All work is done on one thread, which never blocks for long: while it waits for the log it
// answers the server. Files: session_start.cc, session.cc (the loop), session_snapshot.cc
// (reconciliation and audit), session_periodic.cc.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "tools/agent/config.h"
#include "tools/agent/postgres/capturer.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/log_client.h"
#include "tools/agent/postgres/reconcile.h"
#include "tools/agent/postgres/stats.h"
#include "tools/agent/postgres/wakeup.h"
#include "tools/postgres/replication.h"
#include "tools/restore/captured.h"

namespace kembar::agent {

struct SessionOptions {
  bool accept_new_database = false;
  bool first = true;          // the first session refuses to start if a table cannot be captured
  bool discontinued = false;  // the previous session found that the server has another history
};

class Session : private CaptureHost {
 public:
  // `config`, `board` and `wakeup` outlive the session. After a stop request, wake `wakeup`.
  Session(const AgentConfig& config, SessionOptions options, std::stop_token stop,
          StatsBoard* board, Wakeup* wakeup);

  // OK: a stop was requested. kDiverged: the server has another history than the log.
  Status Run();
  // Whether Run failed with an error that no retry can solve.
  bool fatal() const { return fatal_; }
  // Whether the session started to stream.
  bool streamed() const { return streamed_; }

 private:
  using Clock = std::chrono::steady_clock;
  // A snapshot that was requested, and its purpose.
  struct Snapshot {
    bool audit = false;  // all tables, and the result is recorded
    bool all = false;
    std::set<TableName> tables;  // unless all
    std::unique_ptr<postgres::ReplicationStream> connection;
    std::optional<postgres::CreatedSlot> slot;
    SchemaDump dump;
    Touches touches;

    // Whether the snapshot reconciles this table. If the log is newer, another snapshot is needed.
    bool Settles(const TableName& table) const {
      return (all || tables.contains(table)) && !touches.IsPending(table, slot->consistent_point);
    }
  };
  // Why a table could not be read, and when it is tried again.
  struct Failure {
    LeftOutTable told;
    std::chrono::seconds pause{0};
    Clock::time_point retry_at;
  };
  // The schedule of a periodic task.
  struct Period {
    int64_t every_s = 0;  // 0: never
    Clock::time_point next = {};
    bool Due() const { return every_s > 0 && Clock::now() >= next; }
    void Done() { next = Clock::now() + std::chrono::seconds(every_s); }
  };

  // session_start.cc
  Status Connect();
  Status CheckBoth();
  Status LoadLog();
  Status LoadRows();
  Status CheckIdentity();
  Status CheckHistory(const Marker& marker);
  Status PrepareServer();
  Status ReadTables();
  Status PrepareSlot();
  Status CreateSlot();
  Status StartStream();
  Status FatalIfInvalid(Status status);

  // session.cc
  Status Loop();
  Status Feedback(bool now);
  Status Boundary();
  Status Next();
  Status OnEvent(postgres::StreamEvent event);
  Status OnStreamFailure(Status status);
  Status AdvanceIdle();
  Status Tick();
  Status WaitIdle();
  Status Shutdown();
  // Appends the agent's own drafts between transactions. The boundary does not move.
  Status EmitAside(std::vector<v1::Draft> drafts);
  bool Reached(Lsn lsn) const { return covered_ >= lsn; }

  // CaptureHost
  Status Emit(Batch batch) override;
  Result<std::optional<std::string>> CurrentPayload(const std::string& package,
                                                    const std::string& item) override;
  Status VisitRows(const TableName& table, const EachRow& each) override;
  Result<std::map<std::string, std::string>> PackageRows(const std::string& package) override;
  Result<std::optional<TableShape>> VisibleShape(uint32_t oid) override {
    return database_->VisibleShape(oid);
  }

  // session_snapshot.cc
  Status BeginSnapshot(bool audit);
  Status AdvanceSnapshot();
  bool HoldsStream() const;
  void EndSnapshot() {
    capturer_->NoteTouches(nullptr);
    snapshot_.reset();
  }
  Reconciler::Parts ReconcilerParts(postgres::Connection* connection);
  Status CopyTick();
  Result<std::optional<postgres::CreatedSlot>> PollSlot(postgres::ReplicationStream* stream,
                                                        int timeout_ms);
  void NoteSchema(const Status& status);
  void LeaveOut(const TableName& table, const Status& why);
  std::set<TableName> DueTables() const;
  Status UseSnapshot();
  Status Reconcile(postgres::Connection* connection, std::vector<postgres::TableInfo> tables);
  std::vector<v1::Draft> NewSchema(const Result<SchemaTexts>& dump);
  Status PutAudit(const std::vector<TableDifference>& differences, uint64_t found,
                  PartWriter* writer);

  // session_periodic.cc
  Status Periodic();
  Status PollServer();
  Status Canary();
  Status Sequences();
  Status CheckSchema();
  std::vector<TableShape> Changed() const;
  Status TakeSchema();
  Status LargeObjects();
  Status OneLargeObject(const std::string& oid, std::map<std::string, Digest>* known,
                        PartWriter* writer);
  void ReportProgress();
  std::map<std::string, LeftOutTable> NotCaptured() const;
  void ReportTables();

  const PostgresConfig& postgres_;
  const SessionOptions options_;
  const std::stop_token stop_;
  const std::string source_;
  StatsBoard* const board_;
  Wakeup* const wakeup_;
  bool fatal_ = false;
  bool streamed_ = false;

  std::unique_ptr<Database> database_;
  std::unique_ptr<postgres::ReplicationStream> stream_;
  postgres::SystemIdentity identity_;
  LogClient log_;
  LogStanding standing_;
  std::vector<v1::Draft> identity_record_;  // still to be written; empty: the log has it
  CapturedState state_;
  std::unique_ptr<LogWriter> writer_;
  std::unique_ptr<Capturer> capturer_;

  // What the log holds besides rows; its tables are moved to state_.
  restore::Captured recorded_;

  // False until the log is complete at some LSN. Earlier changes are copied, not streamed.
  bool complete_ = false;
  bool discontinued_ = options_.discontinued;  // the server does not match the log's end
  bool resent_ = false;            // the server sends the last transaction of the log again
  bool rewrite_packages_ = false;  // the mapping has changed, so all rows are checked
  bool canary_on_ = false;
  Inventory inventory_;

  Lsn covered_ = 0;    // everything that was committed before has been handled
  Lsn confirmed_ = 0;  // last reported to the server
  bool reply_wanted_ = false;
  Clock::time_point feedback_at_;
  std::optional<postgres::PgMessage> held_;  // the first message after a pending snapshot
  std::unique_ptr<Snapshot> snapshot_;
  Clock::time_point say_at_;          // when to report next what a new slot waits for
  Clock::time_point snapshot_after_;  // after a failure, no snapshot is taken before this
  std::map<TableName, Failure> failures_;
  int dump_failures_ = 0;         // consecutive failures of pg_dump
  SchemaDump schema_dump_;        // a dump that runs between snapshots
  bool schema_outdated_ = false;  // the log has a newer schema than schema_dump_
  std::map<TableName, TableName> refused_sequences_;  // see postgres::Sequences
  std::vector<std::string> refused_objects_;          // large objects that the role may not read
  bool synchronous_ = false;
  LogWriter::Acknowledged reported_acknowledged_;
  uint64_t copy_steps_ = 0;  // of the snapshot in use

  Period poll_{.every_s = 2};
  Period canary_{.every_s = postgres_.canary_every_s};
  Period sequences_due_{.every_s = postgres_.sequences_every_s};
  Period schema_due_{.every_s = postgres_.schema_check_every_s};
  Period large_objects_due_{.every_s = postgres_.large_objects_every_s};
  Period audit_due_{.every_s = postgres_.audit_every_s};
  Clock::time_point advanced_at_;
  bool audit_asked_ = false;
  bool audit_follows_up_ = false;  // this audit repeats one with differences; no third follows
  Lsn target_wal_ = 0;             // what the server had written at `target_us_`
  int64_t target_us_ = 0;
};

}  // namespace kembar::agent
