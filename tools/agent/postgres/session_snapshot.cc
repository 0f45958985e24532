// SPDX-License-Identifier: Apache-2.0
// session_snapshot.cc — see session.h: reconciliations and audits against a snapshot.

#include <algorithm>
#include <functional>
#include <iterator>
#include <nlohmann/json.hpp>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/time.h"
#include "tools/agent/postgres/session.h"

namespace kembar::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kAskEvery{100};
constexpr seconds kAfterFailure{5};
constexpr seconds kPauseLongest{600};
constexpr seconds kSayEvery{10};
constexpr char kBeingReplaced[] = "\n# This mapping is being replaced.\n";
constexpr int kComparisonsMax = 3;  // after this many failures, an audit holds the stream
constexpr int kDumpsMax = 3;  // after this many failures, rows are captured without the schema

// docs/more/audit.md has the format. An uncaptured table is unequal, unless the cause is temporary.
std::string EncodeAudit(Lsn lsn, int64_t time_us, const std::vector<TableDifference>& tables,
                        const std::map<std::string, LeftOutTable>& not_captured) {
  nlohmann::ordered_json list = nlohmann::ordered_json::array();
  for (const TableDifference& table : tables) {
    if (!table.failure.ok()) continue;
    list.push_back({{"name", table.table.Display()},
                    {"rows", table.rows},
                    {"equal", table.differences() == 0},
                    {"missing", table.missing},
                    {"extra", table.extra},
                    {"differing", table.differing},
                    {"packages", table.packages}});
    if (table.vanished > 0) list.back()["vanished"] = table.vanished;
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

Status Session::PlanSnapshot() {
  if (comparing_ && comparing_->done()) EndComparing();
  if (Clock::now() < snapshot_after_) return {};
  if (!complete_ || rewrite_packages_ || !DueTables().empty()) return BeginSnapshot(Purpose::kCopy);
  if (compared_) return BeginSnapshot(Purpose::kEndAudit);
  const bool audits = !comparing_ && (context_->audit_wanted || audit_.Due());
  return audits ? BeginSnapshot(Purpose::kCompare) : Status::Ok();
}

Status Session::BeginSnapshot(Purpose purpose) {
  auto snapshot = std::make_unique<Snapshot>();
  snapshot->purpose = purpose;
  snapshot->let_go = context_->watch.let_go();
  // A new session, or a copy that has let go, continues the copy before it.
  const bool continues = interruptions_ > 0 || stats_.server_seen_us < context_->began_us;
  snapshot->explains_lag = continues || AgeSeconds(stats_.caught_up_us, WallUs()) <
                                            static_cast<double>(postgres_.lag_critical_s);
  snapshot->follows_correction = database_.must_repeat_correction();
  if (purpose == Purpose::kCompare) {
    context_->audit_wanted = false;
    audit_.done = Clock::now();
  }
  ASSIGN_OR_RETURN(snapshot->connection,
                   postgres::ReplicationStream::Open(database_.Options("snapshot")));
  const std::string name = SnapshotSlot(postgres_);
  say_at_ = Clock::now() + seconds(2);
  RETURN_IF_ERROR(snapshot->connection->BeginCreateSlot(name, true));
  snapshot_ = std::move(snapshot);
  capturer_.NoteTouches(&snapshot_->touches);
  return {};
}

// A full copy includes all earlier changes, so the stream waits for it from the start. If the log
// is complete, the stream continues until it has reached the snapshot's LSN. The end of an audit
// comes every day, so there it also continues while pg_dump runs.
bool Session::HoldsStream() const {
  if (!complete_) return true;
  return snapshot_ && snapshot_->slot && covered_ >= snapshot_->slot->consistent_point &&
         (snapshot_->purpose != Purpose::kEndAudit || snapshot_->dumped);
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
    ASSIGN_OR_RETURN(open, database_.OpenTransactions());
    if (!open.empty()) LogWarning("source={} waits for open transactions: {}", source_, open);
  }
  stats_.waits_for = open;
  context_->Publish();
  return slot;
}

// Notes the result of pg_dump. Returns false if it should run again, because the cause is
// temporary, such as a lock. The first few such failures raise no alarm.
bool Session::NoteSchema(const Status& status) {
  // A migration has torn the dump. That is no fault, and rows must not be copied without their SQL.
  if (status.code() == Code::kDiverged) {
    LogInfo("source={} the dump is repeated: {}", source_, status.ToString());
    return false;
  }
  dump_failures_ = status.ok() ? 0 : dump_failures_ + 1;
  if (!status.ok()) LogWarning("source={} the dump failed: {}", source_, status.ToString());
  if (status.code() == Code::kUnavailable && dump_failures_ < kDumpsMax) return false;
  stats_.schema_trouble = status.ok() ? "" : status.ToString();
  return true;
}

Status Session::AdvanceSnapshot() {
  Snapshot& snapshot = *snapshot_;
  if (!snapshot.slot) {
    ASSIGN_OR_RETURN(snapshot.slot, PollSlot(snapshot.connection.get(), 0));
    if (!snapshot.slot) return {};
    LogDebug("source={} snapshot at {}", source_,
             capture::FormatLsn(snapshot.slot->consistent_point));
    if (snapshot.purpose != Purpose::kCompare) {
      snapshot.dump = BeginSchemaDump(postgres_.dsn, snapshot.slot->snapshot);
    }
  }
  snapshot.dumped = IsDone(snapshot.dump);
  if (!HoldsStream()) {
    // An idle server reports its position only when we ask.
    return Clock::now() - feedback_at_ >= kAskEvery ? Feedback(true) : Status::Ok();
  }
  if (snapshot.purpose == Purpose::kCompare) {
    RETURN_IF_ERROR(BeginComparing());
  } else if (!snapshot.dumped) {
    return {};
  } else if (NoteSchema(snapshot.dump.get().status())) {
    RETURN_IF_ERROR(UseSnapshot());
  } else {
    // Nothing was appended yet; the stream goes on.
    LogWarning("source={} the snapshot is dropped; a new one follows soon", source_);
    snapshot_after_ = Clock::now() + kAfterFailure;
  }
  // A check of the schema may have seen something newer than this snapshot.
  if (snapshot.purpose == Purpose::kEndAudit) context_->schema_wanted = true;
  const bool repeats = snapshot.follows_correction;
  capturer_.NoteTouches(nullptr);
  snapshot_.reset();
  if (!repeats) return {};
  RETURN_IF_ERROR(database_.RepeatCorrection());
  return CheckSchema();
}

// A table that could not be read stays as it is in the log, and is tried again.
void Session::LeaveOut(const TableName& table, const Status& why) {
  const bool passes = why.code() == Code::kUnavailable;
  Failure& failure = failures_[table];
  failure.why = why;
  failure.pause = passes ? seconds(1) : std::clamp(2 * failure.pause, kAfterFailure, kPauseLongest);
  failure.retry_at = Clock::now() + failure.pause;
  LogWarning("source={} {} could not be read and is tried again in {} s: {}", source_,
             table.Display(), failure.pause.count(), why.ToString());
}

// Returns the tables that must be reconciled, except those that have just failed. A table that is
// not published yet waits, too, because its copy would be outdated at once.
std::set<TableName> Session::DueTables() const {
  std::set<TableName> due = state_.pending;
  std::erase_if(due, [this](const TableName& table) {
    const auto found = inventory_.captured.find(table);
    if (found != inventory_.captured.end() && found->second.shape.storage.empty()) return true;
    const auto failure = failures_.find(table);
    return failure != failures_.end() && Clock::now() < failure->second.retry_at;
  });
  return due;
}

// Returns a connection whose transaction uses the snapshot, and reads the tables that it shows. The
// log has then committed all that the stream has brought.
Result<std::unique_ptr<postgres::Connection>> Session::OpenSnapshot(Inventory* inventory) {
  RETURN_IF_ERROR(capturer_.VerifyResent());
  RETURN_IF_ERROR(WaitIdle());
  ASSIGN_OR_RETURN(auto connection, postgres::Connection::Open(database_.Options("copy")));
  RETURN_IF_ERROR(connection->Execute("SET lock_timeout = '1s'"));
  RETURN_IF_ERROR(connection->Execute(
      "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET TRANSACTION SNAPSHOT " +
      postgres::QuoteLiteral(snapshot_->slot->snapshot)));
  ASSIGN_OR_RETURN(*inventory, ReadInventory(connection.get(), postgres_));
  // A table that the server does not publish is also left out of the snapshot.
  for (const auto& [table, why] : inventory_.refused) inventory->Refuse(table, why);
  // The transaction has the snapshot now. Drop the temporary slot, because it keeps WAL.
  snapshot_->connection.reset();
  return connection;
}

// The stream stands still now. So the log's last index and the touches belong together.
Status Session::BeginComparing() {
  TableAudit::Task task{.lsn = snapshot_->slot->consistent_point};
  ASSIGN_OR_RETURN(task.snapshot, OpenSnapshot(&task.inventory));
  for (const auto& [name, table] : task.inventory.captured) {
    const auto recorded = state_.tables.find(name);
    const bool alike = recorded != state_.tables.end() && recorded->second == table.shape;
    if (alike && !table.shape.storage.empty()) task.tables.insert(name);
  }
  task.index = log_.as_of();
  task.touches = std::move(snapshot_->touches);
  task.attachments = state_.attachments;
  LogInfo("source={} audit begins tables={} lsn={} index={}", source_, task.tables.size(),
          capture::FormatLsn(task.lsn), task.index);
  comparing_ = std::make_unique<TableAudit>(context_->config, std::move(task), &context_->wakeup);
  return {};
}

void Session::EndComparing() {
  const std::unique_ptr<TableAudit> audit = std::move(comparing_);
  TableAudit::Differences differences = audit->Take();
  if (!differences.ok()) {
    LogWarning("source={} the audit is repeated: {}", source_, differences.status().ToString());
    if (++compare_failures_ < kComparisonsMax) {
      context_->audit_wanted = true;
      snapshot_after_ = Clock::now() + kAfterFailure;
      return;
    }
    differences = std::vector<TableDifference>();
  }
  compare_failures_ = 0;
  std::erase_if(*differences, [this](const TableDifference& table) {
    return !table.failure.ok() || (table.records > 0 && postgres_.audit_repair) ||
           table.extra > 0 || table.differing > 0 || keeping_.contains(table.table.Display());
  });
  compared_ = Compared{audit->lsn(), *std::move(differences)};
}

Status Session::UseSnapshot() {
  Inventory inventory;
  ASSIGN_OR_RETURN(const auto connection, OpenSnapshot(&inventory));
  inventory_ = std::move(inventory);
  const bool copies_all = rewrite_packages_ || !complete_;
  if (!copies_all) {
    // The log gets the snapshot's SQL, so it also needs the rows of every table that has changed.
    for (const TableShape& table : Changed()) state_.pending.insert(table.name);
    if (snapshot_->purpose == Purpose::kCopy)
      return WriteSnapshot(connection.get(), DueTables(), {});
  }
  std::set<TableName> all = state_.pending;
  for (const auto& [name, table] : inventory_.captured) all.insert(name);
  for (const auto& [name, table] : state_.tables) all.insert(name);
  if (snapshot_->purpose == Purpose::kEndAudit) {
    std::erase_if(compared_->tables, [this](const TableDifference& table) {
      return state_.pending.contains(table.table) || !inventory_.captured.contains(table.table);
    });
    for (const TableDifference& table : compared_->tables) all.erase(table.table);
  }
  std::set<TableName> unrepaired;
  if (!copies_all && !postgres_.audit_repair) {
    std::ranges::set_difference(all, state_.pending, std::inserter(unrepaired, unrepaired.end()));
  }
  return WriteSnapshot(connection.get(), all, unrepaired);
}

// After an interruption, a copy first compares rows that are already in the log. So it counts as
// progress only when it gets further than every earlier attempt.
Status Session::CopyTick() {
  ++copy_steps_;
  if (copy_steps_ % 4'096 == 0 && copy_steps_ > stats_.copy_steps) {
    stats_.copy_steps = copy_steps_;
    stats_.NoteProgress(WallUs());
    NoteCopyMoved();
  }
  return copy_steps_ % 256 == 0 ? Tick() : Status::Ok();
}

void Session::NoteCopyMoved() {
  if (snapshot_->explains_lag) stats_.copy_moved_us = WallUs();
  context_->Publish();
}

// Returns the mapping by which the log's rows were placed, if it is being replaced and is known.
// The log gets a note first. If this change is interrupted and the old mapping comes back, the note
// makes it differ from that of the log, so the rows are assigned anew all the same.
Result<std::optional<capture::Mapping>> Session::BeginNewMapping() {
  std::optional<capture::Mapping> before;
  const std::string& logged = recorded_.mapping;
  if (!rewrite_packages_ || state_.tables.empty() || logged.ends_with(kBeingReplaced))
    return before;
  RETURN_IF_ERROR(batches_.AddChange(PutDraft(kMappingPrefix + source_, logged + kBeingReplaced)));
  // A later release may have written rules that this one does not know.
  if (auto parsed = capture::Mapping::Parse(logged, "mapping"); parsed.ok()) before = *parsed;
  return before;
}

// Opens the transaction of a reconciliation, and records the snapshot's SQL. From then on, the log
// describes its tables rightly after each batch. So the stream can go on after an interruption.
Status Session::BeginWriting() {
  batches_.in_transaction = true;
  // The log may be past the snapshot; its boundary never goes back.
  batches_.open.marker = {.lsn = std::max(snapshot_->slot->consistent_point, batches_.ended.lsn),
                          .committed_us = WallUs()};
  if (!complete_) batches_.open.marker.stream = continuity_;
  for (const TableShape& table : complete_ ? Changed() : std::vector<TableShape>()) {
    if (state_.MarkPending(table))
      RETURN_IF_ERROR(batches_.AddChange(TableDraft(state_.tables.at(table.name))));
  }
  RETURN_IF_ERROR(MarkNewTables());
  std::vector<v1::Draft> sql = NewSchema(snapshot_->dump.get());
  if (complete_) RETURN_IF_ERROR(AddSqlTables(snapshot_->dump.get(), &sql));
  for (v1::Draft& text : sql) RETURN_IF_ERROR(batches_.AddChange(std::move(text)));
  schema_outdated_ = true;
  if (complete_) batches_.open.marker.stream = capture::Continuity::kUnbroken;
  return {};
}

// A copy that has let go of its snapshot leaves its other tables for the next one. A copy of
// everything begins anew instead, so that the log's first boundary has all rows. It does so only a
// few times, because one table must not hold up the stream for ever.
Result<bool> Session::MustBeginAnew(const postgres::Connection& connection) {
  constexpr int kBeginningsMax = 3, kDoublingsMax = 6;
  if (!connection.is_lost()) {
    interruptions_ = 0;
    return false;
  }
  if (!HasLetGo()) return CopyInterrupted();
  snapshot_after_ = Clock::now() + seconds(1 << std::min(interruptions_, kDoublingsMax));
  if (++interruptions_ > kBeginningsMax || complete_) return false;
  RETURN_IF_ERROR(batches_.Flush());
  batches_.in_transaction = false;
  copy_steps_ = 0;
  return true;
}

// A new mapping holds when its rows are assigned. A table that was interrupted lacks that, unless
// the log has never had another mapping.
Status Session::RecordMapping() {
  const auto is_mapped = [this](const TableName& name) {
    return inventory_.captured.contains(name) &&
           postgres_.mapping.Rank(postgres_.mapping.RuleTable(state_.tables.at(name))) !=
               capture::Mapping::kUnmapped;
  };
  if (!rewrite_packages_ ||
      (context_->earlier_rows != 0 && std::ranges::any_of(state_.interrupted, is_mapped)))
    return {};
  rewrite_packages_ = false;
  return batches_.AddChange(PutDraft(kMappingPrefix + source_, postgres_.mapping.stored()));
}

// Writes one transaction that makes the schema and these tables equal to the snapshot. Those that
// are also in `unrepaired` are only compared.
Status Session::WriteSnapshot(postgres::Connection* connection, const std::set<TableName>& tables,
                              const std::set<TableName>& unrepaired) {
  const auto begun = Clock::now();
  const std::set<TableName> awaited = state_.pending;
  if (!complete_ || !awaited.empty()) stats_.copied_us = WallUs();
  RETURN_IF_ERROR(BeginWriting());
  ASSIGN_OR_RETURN(const std::optional<capture::Mapping> before, BeginNewMapping());
  DamageWatch damage{.stream = batches_.open.marker.stream,
                     .streams_truncate = database_.StreamsTruncate(),
                     .marks_in_time = !stats_.slot.synchronous,
                     .incidents = &keeping_,
                     .index = log_.as_of(),
                     .record = std::bind_front(&Session::RecordVanished, this),
                     .note_unseen = std::bind_front(&Session::RecordUnseen, this)};
  ASSIGN_OR_RETURN(auto withheld, TablesWithoutSql(tables));
  const Reconciliation job{
      .snapshot = connection,
      .lsn = snapshot_->slot->consistent_point,
      .inventory = &inventory_,
      .touches = &snapshot_->touches,
      .log = &log_,
      .batches = &batches_,
      .state = &state_,
      .mapping = &postgres_.mapping,
      .before = before ? &*before : nullptr,
      .rewrite_packages = rewrite_packages_,
      .unrepaired = &unrepaired,
      .tick = [this] { return CopyTick(); },
      .damage = &damage,
      .restate_until = rewrite_packages_ ? context_->earlier_rows.value_or(0) : 0,
      .withheld = std::move(withheld)};
  ASSIGN_OR_RETURN(const std::vector<TableDifference> differences, Reconcile(job, tables));
  ASSIGN_OR_RETURN(const bool anew, MustBeginAnew(*connection));
  if (anew) return {};
  std::erase_if(failures_,
                [this](const auto& entry) { return !state_.pending.contains(entry.first); });
  uint64_t rows = 0;
  uint64_t changed = 0;
  uint64_t repaired = 0;
  for (const TableDifference& difference : differences) {
    if (difference.failure.ok()) {
      rows += difference.rows;
      changed += difference.differences();
      if (!unrepaired.contains(difference.table)) repaired += difference.corrections();
    } else {
      LeaveOut(difference.table, difference.failure);
    }
  }
  for (v1::Draft& table : MarkRefused()) RETURN_IF_ERROR(batches_.AddChange(std::move(table)));
  RETURN_IF_ERROR(RecordUnread(differences));
  RETURN_IF_ERROR(RecordMapping());
  if (snapshot_->purpose == Purpose::kEndAudit)
    RETURN_IF_ERROR(PutAudit(differences, awaited, unrepaired));
  RETURN_IF_ERROR(EndSnapshot(damage));
  capturer_.Recheck();
  complete_ = true;
  LogInfo("source={} reconciled tables={} rows={} differing={} records={} lsn={} ms={}", source_,
          differences.size(), rows, changed, batches_.ended.changes,
          capture::FormatLsn(batches_.ended.lsn),
          std::chrono::duration_cast<milliseconds>(Clock::now() - begun).count());
  ++stats_.reconciliations;
  stats_.reconciled_rows += repaired;
  stats_.state = "streaming";
  stats_.copy_steps = copy_steps_ = 0;
  context_->Publish();
  return {};
}

// Ends the transaction of a reconciliation, and records its incidents.
Status Session::EndSnapshot(const DamageWatch& damage) {
  // A person has given these rows up, so their deletion must not open another incident.
  if (damage.released) {
    RETURN_IF_ERROR(
        batches_.AddChange(PutDraft(kIncidentAcceptPrefix + source_, EncodeAcceptance({}))));
  }
  // The incident comes first. After the end, nothing would lead the next session to this table.
  RETURN_IF_ERROR(RecordVanished(damage.found));
  return batches_.End(true);
}

// An audit is a reconciliation that also records its result. If it has corrected the log, a second
// audit follows, so that the newest record shows the corrected state. The second audit does not end
// the alarm about replaced rows. The `awaited` tables were known to need a copy, as after a
// migration, so only their damage counts.
Status Session::PutAudit(std::vector<TableDifference> differences,
                         const std::set<TableName>& awaited,
                         const std::set<TableName>& unrepaired) {
  uint64_t repaired = 0;
  for (TableDifference& table : differences) {
    if (awaited.contains(table.table)) table.ForgetCorrections();
    if (table.failure.ok() && !unrepaired.contains(table.table)) repaired += table.corrections();
  }
  const Compared compared = *std::exchange(compared_, std::nullopt);
  differences.insert(differences.begin(), compared.tables.begin(), compared.tables.end());
  if (!audit_follows_up_) stats_.audit_replaced.clear();
  uint64_t found = 0;
  for (const TableDifference& difference : differences) {
    if (difference.failure.ok()) found += difference.corrections();
    if (difference.differences() == 0) continue;
    if (const uint64_t rows = difference.corrections() - difference.missing; rows > 0) {
      stats_.audit_replaced[difference.table.Display()] = rows;
    }
    LogError("source={} audit: {} missing={} extra={} differing={} of {}", source_,
             difference.table.Display(), difference.missing, difference.extra, difference.differing,
             difference.rows);
  }
  LogInfo("source={} audit tables={} differing={}", source_, differences.size(), found);
  audit_follows_up_ = repaired > 0 && !audit_follows_up_;
  if (audit_follows_up_) context_->audit_wanted = true;
  stats_.audit_us = WallUs();
  context_->audit_began = audit_.done.value_or(Clock::now());
  stats_.audit_differences = found;
  stats_.audit_repaired += repaired;
  ListNotCaptured();
  std::string audit = EncodeAudit(compared.lsn, stats_.audit_us, differences, stats_.not_captured);
  return batches_.AddChange(PutDraft(kAuditPrefix + source_, std::move(audit)));
}

}  // namespace kembar::agent
