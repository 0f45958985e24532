// SPDX-License-Identifier: Apache-2.0
// session_snapshot.cc — see session.h: reconciliations and audits against a snapshot.
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "node/service/clock.h"
#include "replicator/base/time.h"
#include "replicator/log/record.h"
#include "tools/agent/postgres/session.h"

namespace kembar::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kAskEvery{100};
constexpr seconds kAfterFailure{5};
constexpr seconds kPauseLongest{600};
constexpr seconds kSayEvery{10};
constexpr int kDumpsMax = 3;  // then the rows are captured without the schema

// See docs/agent.md. An uncaptured table counts as unequal, unless the cause is temporary.
std::string EncodeAudit(Lsn lsn, int64_t time_us, const std::vector<TableDifference>& tables,
                        const std::map<std::string, LeftOutTable>& not_captured) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const TableDifference& table : tables) {
    list.push_back({{"name", table.table.Display()},
                    {"rows", table.rows},
                    {"equal", table.equal()},
                    {"missing", table.missing},
                    {"extra", table.extra},
                    {"differing", table.differing},
                    {"packages", table.packages}});
  }
  for (const auto& [name, table] : not_captured) {
    if (table.passes) continue;
    list.push_back({{"name", name}, {"equal", false}, {"not_captured", table.why}});
  }
  const nlohmann::ordered_json audit = {
      {"lsn", capture::FormatLsn(lsn)}, {"time", JsonTime(time_us)}, {"tables", std::move(list)}};
  return audit.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
}

}  // namespace

Status Session::BeginSnapshot(bool audit) {
  auto snapshot = std::make_unique<Snapshot>();
  snapshot->audit = audit;
  snapshot->all = audit || rewrite_packages_ || !complete_;
  ASSIGN_OR_RETURN(snapshot->connection,
                   postgres::ReplicationStream::Open(Database::Options(postgres_, "snapshot")));
  const std::string name =
      postgres_.slot.substr(0, 40) + "_" + std::to_string(::getpid()) + "_snapshot";
  say_at_ = Clock::now() + seconds(2);
  RETURN_IF_ERROR(snapshot->connection->BeginCreateSlot(name, true));
  snapshot_ = std::move(snapshot);
  capturer_->NoteTouches(&snapshot_->touches);
  return Status::Ok();
}

// A full copy includes all earlier changes, so the stream waits for it from the start. If the log
// is complete, the stream continues until it has reached the snapshot's LSN.
bool Session::HoldsStream() const {
  if (!complete_) return true;
  return snapshot_ && snapshot_->slot && Reached(snapshot_->slot->consistent_point);
}

// Returns nullopt until the server has created the slot. The server waits for all open transactions
// that have written something, so the agent's log and its status name them.
Result<std::optional<postgres::CreatedSlot>> Session::PollSlot(postgres::ReplicationStream* stream,
                                                               int timeout_ms) {
  ASSIGN_OR_RETURN(std::optional<postgres::CreatedSlot> slot, stream->PollCreatedSlot(timeout_ms));
  std::string open;
  if (!slot) {
    if (Clock::now() < say_at_) return slot;
    say_at_ = Clock::now() + kSayEvery;
    ASSIGN_OR_RETURN(open, database_->OpenTransactions());
    if (!open.empty()) spdlog::warn("source={} waits for open transactions: {}", source_, open);
  }
  board_->Update([&](SourceStats* stats) { stats->waits_for = open; });
  return slot;
}

// Notes the result of pg_dump. The first few failures because of a busy lock are not reported.
void Session::NoteSchema(const Status& status) {
  dump_failures_ = status.ok() ? 0 : dump_failures_ + 1;
  if (!status.ok()) spdlog::warn("source={} no schema: {}", source_, status.ToString());
  const bool passes = status.code() == Code::kUnavailable && dump_failures_ < kDumpsMax;
  if (passes) return;
  board_->Update([&](SourceStats* stats) {
    stats->schema_trouble = status.ok() ? std::string() : status.ToString();
  });
}

Status Session::AdvanceSnapshot() {
  Snapshot& snapshot = *snapshot_;
  if (!snapshot.slot) {
    ASSIGN_OR_RETURN(snapshot.slot, PollSlot(snapshot.connection.get(), 0));
    if (!snapshot.slot) return Status::Ok();
    spdlog::debug("source={} snapshot at {}", source_,
                  capture::FormatLsn(snapshot.slot->consistent_point));
    snapshot.dump = BeginSchemaDump(postgres_.dsn, snapshot.slot->snapshot);
  }
  if (complete_ && !Reached(snapshot.slot->consistent_point)) {
    // An idle server reports its position only when we ask.
    return Clock::now() - feedback_at_ >= kAskEvery ? Feedback(true) : Status::Ok();
  }
  if (!IsDone(snapshot.dump)) return Status::Ok();
  const Status dumped = snapshot.dump.get().status();
  NoteSchema(dumped);
  if (dumped.code() == Code::kUnavailable && dump_failures_ < kDumpsMax) {
    // Nothing was appended yet; the stream goes on.
    spdlog::warn("source={} a snapshot is given up for now: {}", source_, dumped.ToString());
    audit_asked_ = audit_asked_ || snapshot.audit;
    EndSnapshot();
    snapshot_after_ = Clock::now() + kAfterFailure;
    return Status::Ok();
  }
  return UseSnapshot();
}

// A table that could not be read stays as it is in the log, and is tried again.
void Session::LeaveOut(const TableName& table, const Status& why) {
  snapshot_->touches.Pending(table, UINT64_MAX);
  const bool passes = why.code() == Code::kUnavailable;
  state_.pending.insert(table);
  Failure& failure = failures_[table];
  failure.told = {.why = why.message(), .passes = passes};
  failure.pause = passes ? seconds(1) : std::clamp(2 * failure.pause, kAfterFailure, kPauseLongest);
  failure.retry_at = Clock::now() + failure.pause;
  spdlog::warn("source={} {} could not be read and is tried again in {} s: {}", source_,
               table.Display(), failure.pause.count(), why.ToString());
}

// The tables that are to be reconciled, without those that failed a moment ago.
std::set<TableName> Session::DueTables() const {
  std::set<TableName> due = state_.pending;
  std::erase_if(due, [this](const TableName& table) {
    const auto failure = failures_.find(table);
    return failure != failures_.end() && Clock::now() < failure->second.retry_at;
  });
  return due;
}

Status Session::UseSnapshot() {
  RETURN_IF_ERROR(capturer_->VerifyResent());
  RETURN_IF_ERROR(WaitIdle());
  ASSIGN_OR_RETURN(const auto connection,
                   postgres::Connection::Open(Database::Options(postgres_, "copy")));
  RETURN_IF_ERROR(connection->Execute("SET lock_timeout = '1s'"));
  RETURN_IF_ERROR(connection->Execute(
      "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT " +
      postgres::QuoteLiteral(snapshot_->slot->snapshot)));
  ASSIGN_OR_RETURN(Inventory inventory, ReadInventory(connection.get(), postgres_));
  // A table that the server does not publish is also left out of the snapshot.
  for (const auto& [table, why] : inventory_.refused) inventory.Refuse(table, why);
  inventory_ = inventory;
  if (!snapshot_->all) {
    // The log gets the snapshot's SQL, so it also needs the rows of every table that has changed.
    for (const TableShape& table : Changed()) state_.pending.insert(table.name);
    snapshot_->tables = DueTables();
    std::erase_if(inventory.captured, [this](const postgres::TableInfo& table) {
      return !snapshot_->tables.contains(table.shape.name);
    });
  }
  // The transaction has the snapshot now. Drop the temporary slot, because it keeps WAL.
  snapshot_->connection.reset();
  Status status = Reconcile(connection.get(), std::move(inventory.captured));
  if (status.ok()) board_->Update([](SourceStats* stats) { stats->copy_steps = 0; });
  copy_steps_ = 0;
  EndSnapshot();
  return status;
}

Reconciler::Parts Session::ReconcilerParts(postgres::Connection* connection) {
  return {.snapshot = connection,
          .log = &log_,
          .mapping = &postgres_.mapping,
          .state = &state_,
          .touches = &snapshot_->touches,
          .lsn = snapshot_->slot->consistent_point,
          .rewrite_packages = rewrite_packages_,
          .tick = [this] { return CopyTick(); },
          .left_out = [this](const TableName& table, const Status& why) { LeaveOut(table, why); }};
}

// After an interruption, a copy first compares rows that are already in the log. So it counts as
// progress only when it gets further than every earlier attempt.
Status Session::CopyTick() {
  ++copy_steps_;
  if (copy_steps_ % 16 == 0) {
    board_->Update([this](SourceStats* stats) {
      if (copy_steps_ <= stats->copy_steps) return;
      stats->copy_steps = copy_steps_;
      stats->NoteProgress(WallUs());
    });
  }
  return Tick();
}

Status Session::Reconcile(postgres::Connection* connection,
                          std::vector<postgres::TableInfo> tables) {
  const auto begun = Clock::now();
  const Lsn snapshot_lsn = snapshot_->slot->consistent_point;
  // The log may be past the snapshot; its boundary never goes back.
  const Lsn lsn = complete_ ? std::max(snapshot_lsn, capturer_->marker().lsn) : snapshot_lsn;
  PartWriter writer(capturer_->NewBatch(), {.lsn = lsn, .committed_us = WallUs()},
                    [this](Batch batch) { return Emit(std::move(batch)); });
  for (v1::Draft& text : NewSchema(snapshot_->dump.get())) {
    RETURN_IF_ERROR(writer.Put(text.item(), std::move(*text.mutable_payload())));
  }
  schema_outdated_ = true;
  std::vector<TableName> ended;
  for (const auto& [name, shape] : state_.tables) {
    if (snapshot_->Settles(name) && !inventory_.Has(name)) ended.push_back(name);
  }
  Reconciler reconciler(ReconcilerParts(connection), &writer);
  ASSIGN_OR_RETURN(const std::vector<TableDifference> differences, reconciler.Run(tables));
  for (const TableName& table : ended) RETURN_IF_ERROR(reconciler.EndTable(table));
  std::erase_if(state_.pending, [this](const auto& table) { return snapshot_->Settles(table); });
  std::erase_if(failures_, [this](const auto& entry) { return snapshot_->Settles(entry.first); });
  if (recorded_.mapping != postgres_.mapping.text()) {
    RETURN_IF_ERROR(writer.Put(MappingItem(source_), postgres_.mapping.text()));
    recorded_.mapping = postgres_.mapping.text();
  }
  uint64_t rows = 0;
  uint64_t changed = 0;
  for (const TableDifference& difference : differences) {
    rows += difference.rows;
    changed += difference.differences();
  }
  if (snapshot_->audit) RETURN_IF_ERROR(PutAudit(differences, changed, &writer));
  const uint64_t written = writer.written();
  ASSIGN_OR_RETURN(const Marker marker, writer.Finish());
  capturer_->StartAfter(marker);
  capturer_->Recheck();
  complete_ = true;
  rewrite_packages_ = false;
  spdlog::info(
      "source={} reconciled tables={} ended={} rows={} differing={} records={} lsn={} ms={}",
      source_, differences.size(), ended.size(), rows, changed, written, capture::FormatLsn(lsn),
      std::chrono::duration_cast<milliseconds>(Clock::now() - begun).count());
  board_->Update([&](SourceStats* stats) {
    ++stats->reconciliations;
    stats->reconciled_rows += changed;
    stats->state = "streaming";
  });
  return Status::Ok();
}

// An audit is a reconciliation that also records its result, so the log is corrected at once. If it
// found differences, a second audit follows, so that the newest record shows the corrected state.
Status Session::PutAudit(const std::vector<TableDifference>& differences, uint64_t found,
                         PartWriter* writer) {
  const int64_t time_us = WallUs();
  for (const TableDifference& difference : differences) {
    if (difference.equal()) continue;
    spdlog::error("source={} audit: {} missing={} extra={} differing={} of {}", source_,
                  difference.table.Display(), difference.missing, difference.extra,
                  difference.differing, difference.rows);
  }
  spdlog::info("source={} audit tables={} differing={}", source_, differences.size(), found);
  audit_follows_up_ = found > 0 && !audit_follows_up_;
  audit_asked_ = audit_asked_ || audit_follows_up_;
  board_->Update([&](SourceStats* stats) {
    stats->audit_us = time_us;
    stats->audit_differences = found;
    stats->audit_repaired += found;
  });
  return writer->Put(AuditItem(source_), EncodeAudit(snapshot_->slot->consistent_point, time_us,
                                                     differences, NotCaptured()));
}

}  // namespace kembar::agent
