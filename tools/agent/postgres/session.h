// SPDX-License-Identifier: Apache-2.0
// session.h — one attempt to capture a database. It connects to the server and to the log, and runs
// until one of them fails or the program stops.
//
// A session brings its state up to date with the log and the server at its start. Any failure ends
// it, and the next session continues exactly at the end of the log (docs/internals/capture.md,
// "Exactly once").
//
// All work is done on one thread, which never blocks for long: while it waits for the log it
// answers the server. Only an audit compares on another one. Files: session_start.cc, session.cc
// (the loop), session_snapshot.cc (reconciliation and audit), session_periodic.cc,
// session_writer.cc, session_incident.cc.
#pragma once

#include <atomic>
#include <chrono>
#include <stop_token>

#include "replicator/schema/incident.h"
#include "tools/agent/postgres/beginning.h"
#include "tools/agent/postgres/canary_pace.h"
#include "tools/agent/postgres/copy_window.h"
#include "tools/agent/postgres/guard.h"
#include "tools/agent/postgres/moment.h"
#include "tools/agent/postgres/reconcile.h"
#include "tools/agent/postgres/sequence_records.h"
#include "tools/agent/postgres/stats.h"
#include "tools/agent/postgres/table_audit.h"
#include "tools/agent/writer_watch.h"
#include "tools/postgres/replication.h"

namespace kembar::agent {

// The sessions of one capture share this state. Other threads use only the members from `wakeup`
// on.
struct SessionContext {
  const AgentConfig config;
  FirstStart first;
  const std::shared_ptr<WriterWatch> writer;
  CapturedState state{&config.postgres->mapping};
  bool may_be_reloaded = false;  // the publication or the slot was missing
  bool diverged = false;         // see StartFacts
  bool wal_gone = false;         // the stream has shown that the server cannot read the slot's WAL
  std::string stream_failure = {};  // the last one, until the slot moves on
  // Up to this record, another mapping may have placed rows. 0: the first session found none.
  std::optional<uint64_t> earlier_rows = {};
  int64_t began_us = 0;  // when the last stream began
  int64_t compare_at_ns =
      0;  // when a database that waits for a person is compared with the log again
  SourceStats stats;
  // When the last whole audit began, or else this process. The period goes on in the next session.
  std::chrono::steady_clock::time_point audit_began = std::chrono::steady_clock::now();

  Wakeup wakeup;
  std::atomic<bool> audit_wanted = false;
  std::atomic<bool> schema_wanted = false;  // the schema must be checked now
  std::atomic<uint64_t> shutdowns = 0;      // how often the watch has seen the server shut down
  ServerWatch watch;
  Mutex mutex;
  SourceStats published GUARDED_BY(mutex);
  // A person has accepted that these tables are not captured.
  AcceptedGaps accepted_tables GUARDED_BY(mutex);

  // Lets other threads see `stats`.
  void Publish() {
    const MutexLock lock(&mutex);
    published = stats;
  }
};

class Session : private CaptureHost {
 public:
  // `context` outlives the session. After a stop request, wake its `wakeup`.
  Session(SessionContext* context, std::stop_token stop)
      : context_(context), stop_(std::move(stop)) {}

  // Returns OK after a stop request. kDiverged: the server's history differs from the log's.
  Status Run();

 private:
  using Clock = std::chrono::steady_clock;
  // What a snapshot is for. An audit takes two: it first compares while the stream goes on.
  enum class Purpose : uint8_t {
    kCopy,
    kCompare,
    kEndAudit,  // reconciles the tables that were not found equal, and records the result
  };
  // A snapshot that was requested.
  struct Snapshot {
    Purpose purpose = Purpose::kCopy;
    bool follows_correction = false;  // see Database::RepeatCorrection
    std::unique_ptr<postgres::ReplicationStream> connection;
    std::optional<postgres::CreatedSlot> slot;
    SchemaDump dump;
    bool dumped = false;  // the dump was done between two transactions
    Touches touches;
    uint64_t let_go = 0;        // ServerWatch::let_go at its beginning
    bool explains_lag = false;  // the stream was not far behind for another reason
  };
  // The tables that the first step of an audit has settled.
  struct Compared {
    Lsn lsn = 0;
    std::vector<TableDifference> tables;
  };
  // Says why a table could not be read, and when it is tried again.
  struct Failure {
    Status why;
    std::chrono::seconds pause{0};
    Clock::time_point retry_at;
  };
  // The schedule of a periodic task.
  struct Period {
    int64_t every_s = 0;                         // 0: never
    std::optional<Clock::time_point> done = {};  // when it last ran
    bool Due() const {
      return every_s > 0 && (!done || Clock::now() - *done >= std::chrono::seconds(every_s));
    }
  };

  // session_start.cc
  Status NoteWrongSetup(Status check);
  Result<StartFacts> GatherFacts(const postgres::SystemIdentity& known,
                                 const postgres::SystemIdentity& server, const Marker& marker);
  Status AwaitReload();
  Status CheckKeys();
  Status LoadLog();
  Status PrepareServer(const Marker& logged);
  Status PrepareSlot(const Beginning& plan, const StartFacts& facts);
  Status CreateSlot();
  Status StartStream(const LogStanding& standing);

  // session_writer.cc
  Result<Trace> TraceOf(const postgres::SystemIdentity& server,
                        const postgres::SystemIdentity& known, const Marker& marker);
  Result<std::vector<v1::Draft>> BecomeWriter(const postgres::SystemIdentity& server,
                                              const std::optional<std::string>& recorded,
                                              const Marker& marker);
  Status CheckStillWriter() const;
  Status Flush();

  // session_incident.cc
  Result<Beginning> Decide(StartFacts* facts, const Status& same);
  Status EndSetBack();
  Status LoadVanished();
  Status ReadVanished();
  Status PollVanished();
  Status LoadUnseen();
  Status RecordUnseen(const UnseenNote& note);
  Status RecordVanished(const std::map<std::string, VanishedRows>& tables);

  // session.cc
  Status Loop();
  Status CheckMayGoOn() const;
  Status Feedback(bool now);
  Status Boundary();
  Status AdvanceIdle();
  bool MayRest() const;
  Status NoteStreamFailure(Status status);
  Status Next();
  Status OnMessage(postgres::PgMessage message);
  Status Handle(const postgres::PgMessage& message);
  Status Tick();
  Status WaitIdle();
  bool Idle() const { return writer_->progress().waiting == 0; }  // everything is acknowledged

  // CaptureHost
  Status Emit(Batch batch) override;
  Result<std::optional<std::string>> CurrentPayload(const std::string& package,
                                                    const std::string& item) override;
  Status List(restore::ListQuery query, const restore::LogReader::EachVersion& each) override;
  Result<std::optional<TableShape>> VisibleShape(uint32_t oid) override;
  Result<bool> MayDiffer(const capture::TableIdentity& table) override;
  Result<bool> IsHeldBy(uint32_t oid, uint32_t xid) override;

  // session_snapshot.cc
  Status PlanSnapshot();
  Status BeginSnapshot(Purpose purpose);
  Status AdvanceSnapshot();
  bool HoldsStream() const;
  Result<std::optional<postgres::CreatedSlot>> PollSlot(postgres::ReplicationStream* stream,
                                                        int timeout_ms);
  bool NoteSchema(const Status& status);
  std::set<TableName> DueTables() const;
  Result<std::unique_ptr<postgres::Connection>> OpenSnapshot(Inventory* inventory);
  Status BeginComparing();
  void EndComparing();
  Status UseSnapshot();
  Status CopyTick();
  void NoteCopyMoved();
  Result<std::optional<capture::Mapping>> BeginNewMapping();
  Status WriteSnapshot(postgres::Connection* connection, const std::set<TableName>& tables,
                       const std::set<TableName>& unrepaired);
  Status BeginWriting();
  bool HasLetGo() const { return context_->watch.let_go() != snapshot_->let_go; }
  Result<bool> MustBeginAnew(const postgres::Connection& connection);
  Status RecordMapping();
  Status EndSnapshot(const DamageWatch& damage);
  void LeaveOut(const TableName& table, const Status& why);
  Status PutAudit(std::vector<TableDifference> differences, const std::set<TableName>& awaited,
                  const std::set<TableName>& unrepaired);

  // session_shapes.cc
  Status LoadShapes();
  std::string MappingMistake();
  Status Sequences();
  Status AddSequences(bool repeat, std::vector<v1::Draft>* drafts);
  Status AddSqlTables(const Result<postgres::SchemaTexts>& dump, std::vector<v1::Draft>* drafts);
  Status MarkNewTables();
  Result<std::map<TableName, Status>> TablesWithoutSql(const std::set<TableName>& tables);
  Status RecordUnread(const std::vector<TableDifference>& differences);

  // session_office.cc
  Status AddOffice(std::vector<v1::Draft>* drafts);
  Status RecordOffice();
  Status AddObjectOwners();

  // session_periodic.cc
  Status Periodic();
  Status PollServer();
  LogWriter::Progress CountAcknowledged();
  void ListNotCaptured();
  Status AdvanceMoment(CaptureMoment::Look look);
  void SetCanary(const Status& status);
  Status Canary();
  bool LogTakesRecords();
  Status CheckSchema();
  Status PublishBusyTables();
  std::vector<v1::Draft> MarkRefused();
  Status NoticeTruncate(std::optional<uint32_t> xid);
  std::vector<TableShape> Changed() const;
  Status TakeSchema();
  std::vector<v1::Draft> NewSchema(const Result<postgres::SchemaTexts>& dump);
  Status LargeObjects();
  Status OneLargeObject(const std::string& oid, std::map<std::string, Digest>* known);

  SessionContext* const context_;
  const std::stop_token stop_;
  const PostgresConfig& postgres_ = *context_->config.postgres;
  const std::string source_ = postgres_.Source();
  SourceStats& stats_ = context_->stats;
  const uint64_t earlier_batches_ = stats_.batches;  // those of earlier sessions
  const uint64_t earlier_shutdowns_ = context_->shutdowns;

  Database database_{postgres_};
  std::unique_ptr<postgres::ReplicationStream> stream_;
  LogClient log_{context_->config, source_};
  std::optional<LogWriter> writer_;
  CapturedState& state_ = context_->state;
  BatchWriter batches_{postgres_, this};
  Capturer capturer_{postgres_, &state_, &batches_, this, &stats_.counts};
  restore::Captured recorded_;  // what the log holds besides rows; its tables are moved to state_
  Inventory inventory_;
  std::string office_;  // the description of the database that the log has

  // False until the log is complete at some LSN. Earlier changes are copied, not streamed.
  bool complete_ = false;
  capture::Continuity continuity_ = capture::Continuity::kBroken;  // until it is complete
  bool accepted_ = false;  // a person has accepted the database as it is at this session's start
  bool rewrite_packages_ = false;  // the mapping has changed, so all rows are checked
  Lsn covered_ = 0;                // everything that was committed before this LSN has been handled
  Lsn confirmed_ = 0;              // the LSN that was last reported to the server
  int64_t unsent_commit_us_ = 0;   // when the last transaction since the last rest was committed
  bool reply_wanted_ = false;
  bool ends_set_back_ = false;  // an incident ends when the stream has shown the log's last commit
  Clock::time_point feedback_at_;
  Clock::time_point advanced_at_;

  std::optional<postgres::PgMessage> held_;  // the first message after a pending snapshot
  std::unique_ptr<Snapshot> snapshot_;
  Clock::time_point say_at_;          // when to report next why a new slot must wait
  Clock::time_point snapshot_after_;  // after a failure, no snapshot is taken before this
  int interruptions_ = 0;             // how many copies in a row have let go of a lock
  uint64_t copy_steps_ = 0;           // how far the copy from the current snapshot has come
  CopyWindow copy_window_;
  bool audit_follows_up_ = false;  // the last audit found differences, so it is repeated once
  std::unique_ptr<TableAudit> comparing_;
  int compare_failures_ = 0;          // in a row
  std::optional<Compared> compared_;  // set until the audit is recorded
  std::map<TableName, Failure> failures_;
  KeepingIncidents keeping_;
  std::future<Result<bool>> publishing_;  // an attempt to publish tables that are in use
  size_t publish_attempts_ = 0;
  int dump_failures_ = 0;         // consecutive failures of pg_dump
  SchemaDump schema_dump_;        // a dump that runs between snapshots
  bool schema_outdated_ = false;  // the log has a newer schema than schema_dump_
  std::string sql_tables_;        // the payload of schema/tables in the log
  SequenceRecords sequence_records_;
  std::set<TableName> mapped_tables_;  // those of the mapping that the log has ever had
  std::map<TableName, TableName> refused_sequences_;  // unreadable sequence -> its table, or itself
  std::vector<std::string> refused_objects_;          // large objects that the role may not read

  // The first check of the schema and the first audit are a whole period after the start, because
  // the start has just compared everything.
  Period poll_{2};
  Period closing_{2};
  Period publish_{3};
  Period canary_{postgres_.canary_every_s};
  Period sequences_{postgres_.sequences_every_s};
  Period large_objects_{postgres_.large_objects_every_s};
  Period schema_{postgres_.schema_check_every_s, Clock::now()};
  Period audit_{postgres_.audit_every_s, context_->audit_began};
  int64_t flush_us_ = 0;  // the flush for which the periodic tasks were made due
  TableFiles files_;      // what NoticeTruncate has last read, and when
  Clock::time_point files_at_;
  CaptureMoment moment_;
  CanaryPace canary_pace_{postgres_.canary_every_s};
  int64_t logged_canary_us_ = 0;  // the last LogWriter::Progress::canary_us that was counted
  Lsn target_wal_ = 0;            // what the server had written at `target_us_`
  int64_t target_us_ = 0;
};

}  // namespace kembar::agent
