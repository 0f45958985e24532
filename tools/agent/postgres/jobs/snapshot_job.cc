// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/snapshot_job.h"

#include <unistd.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <nlohmann/json.hpp>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/json.h"
#include "replicator/base/time.h"
#include "tools/common/postgres/ownership.h"

namespace kembar::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kAfterFailure{5};
constexpr seconds kPauseLongest{600};
constexpr seconds kReportWaitEvery{10};
constexpr char kBeingReplaced[] = "\n# This mapping is being replaced.\n";
constexpr int kComparisonsMax = 3;  // after this many failures, an audit holds the stream

// docs/internals/formats.md has the format. An uncaptured table is unequal, unless the cause is
// temporary.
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
  return JsonLine(audit);
}

// The server goes on creating a slot for a connection that has ended, for as long as it waits for
// open transactions. That would take the name of the next snapshot, or the last free slot.
Status EndFormerSnapshots(SourceDatabase* database, const common::PostgresConfig& config) {
  postgres::Connection* const connection = database->connection();
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(connection));
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(connection));
  const postgres::OwnNames own = postgres::NamesOfSelf(config.application_name, sessions);
  for (const postgres::Slot& slot : slots) {
    const auto holder = std::ranges::find(sessions, slot.holder, &postgres::Session::pid);
    if (slot.temporary && slot.here && holder != sessions.end() && IsOwn(*holder, own))
      RETURN_IF_ERROR(DropSlot(connection, slot, {config.slot}, {.end = true}).status());
  }
  return {};
}

}  // namespace

SnapshotJob::~SnapshotJob() {
  if (comparing_ || compared_ || (snapshot_ && snapshot_->purpose == Purpose::kCompare))
    context_->audit_wanted = true;
}

void SnapshotJob::Load(std::string mapping, capture::Continuity continuity) {
  logged_mapping_ = std::move(mapping);
  // The same rules may have been stored in another form.
  const auto logged = mapping::Mapping::Parse(logged_mapping_, "mapping");
  rewrite_packages_ = logged_mapping_.ends_with(kBeingReplaced) || !logged.ok() ||
                      logged->stored() != postgres_.mapping.stored();
  continuity_ = continuity;
}

std::optional<SnapshotJob::Purpose> SnapshotJob::NextPurpose() const {
  if (!stream_.complete() || rewrite_packages_ || !DueTables().empty()) return Purpose::kCopy;
  if (compared_) return Purpose::kEndAudit;
  const bool due = postgres_.audit_every_s > 0 &&
                   Clock::now() - audit_began_ >= seconds(postgres_.audit_every_s);
  if (!comparing_ && (context_->audit_wanted || due)) return Purpose::kCompare;
  return std::nullopt;
}

bool SnapshotJob::HasWork() const {
  return !snapshot_ && ((comparing_ && comparing_->done()) || NextPurpose());
}

Status SnapshotJob::Step() {
  if (!snapshot_ && comparing_ && comparing_->done()) {
    EndComparing();
    return {};
  }
  const std::optional<Purpose> purpose = snapshot_ ? snapshot_->purpose : NextPurpose();
  if (!purpose) return {};
  Status status = snapshot_ ? AdvanceSnapshot() : BeginSnapshot(*purpose);
  if (status.ok()) return {};
  if (purpose == Purpose::kCompare) context_->audit_wanted = true;
  // The guard has ended the read, because the application may wait for its lock. That is no error.
  const bool gave_way = snapshot_ && WasCancelled() && !batches_.in_transaction;
  Drop();
  if (!gave_way) return status;
  LogInfo("source={} the snapshot is dropped: {}", source_, status.ToString());
  return stream_.failure();
}

void SnapshotJob::Drop() {
  stream_.capturer.NoteTouches(nullptr);
  stream_.on_copy = nullptr;
  stats_.waits_for.clear();
  snapshot_.reset();
}

Status SnapshotJob::BeginSnapshot(Purpose purpose) {
  // A table that is published only after the snapshot would need another one.
  if (purpose == Purpose::kCopy && stream_.complete())
    RETURN_IF_ERROR(schema_.CheckIfFilesDiffer());
  auto snapshot = std::make_unique<Snapshot>();
  snapshot->began_us = WallUs();
  snapshot->purpose = purpose;
  snapshot->cancelled_reads = context_->watch.cancelled_reads();
  // A new session, or a copy that has let go, continues the copy before it.
  const bool continues = interruptions_ > 0 || stats_.server_seen_us < context_->began_us;
  snapshot->explains_lag = continues || AgeSeconds(stats_.caught_up_us, WallUs()) <
                                            static_cast<double>(postgres_.lag_critical_s);
  snapshot->follows_correction = database_.must_repeat_correction();
  if (purpose == Purpose::kCompare) {
    context_->audit_wanted = false;
    audit_began_ = Clock::now();
  }
  RETURN_IF_ERROR(EndFormerSnapshots(&database_, postgres_));
  ASSIGN_OR_RETURN(snapshot->connection,
                   postgres::ReplicationStream::Open(database_.Options("snapshot")));
  const std::string name = postgres::SnapshotSlot(postgres_.slot, ::getpid());
  report_at_ = Clock::now() + seconds(2);
  RETURN_IF_ERROR(snapshot->connection->BeginCreateSlot(name, true));
  snapshot_ = std::move(snapshot);
  stream_.capturer.NoteTouches(&snapshot_->touches);
  stream_.on_copy = [this] { NoteCopyMoved(); };
  return {};
}

// A full copy includes all earlier changes, so the stream waits for it from the start. If the log
// is complete, the stream continues until it has reached the snapshot's LSN. The end of an audit
// comes every day, so there it also continues while pg_dump runs.
bool SnapshotJob::HoldsStream() const {
  if (!stream_.complete()) return true;
  return snapshot_ && snapshot_->slot && stream_.covered() >= snapshot_->slot->consistent_point &&
         (snapshot_->purpose != Purpose::kEndAudit || snapshot_->dumped);
}

Status SnapshotJob::CreateSlot() {
  LogInfo("source={} creating slot {}", source_, postgres_.slot);
  report_at_ = Clock::now() + std::chrono::seconds(2);
  RETURN_IF_ERROR(stream_.connection->BeginCreateSlot(postgres_.slot, false));
  while (!stop_.stop_requested()) {
    ASSIGN_OR_RETURN(const auto slot, PollSlot(stream_.connection.get(), 200));
    if (slot) return {};
  }
  return {Code::kCancelled, Msg("stopping")};
}

// Returns nullopt until the server has created the slot. The server waits for all open transactions
// that have written something, so the agent's log and its status name them.
Result<std::optional<postgres::CreatedSlot>> SnapshotJob::PollSlot(
    postgres::ReplicationStream* stream, int timeout_ms) {
  ASSIGN_OR_RETURN(std::optional<postgres::CreatedSlot> slot, stream->PollCreatedSlot(timeout_ms));
  std::string open;
  if (!slot) {
    if (Clock::now() < report_at_) return slot;
    report_at_ = Clock::now() + kReportWaitEvery;
    ASSIGN_OR_RETURN(open, database_.OpenTransactions());
    if (!open.empty()) LogWarning("source={} waits for open transactions: {}", source_, open);
  }
  stats_.waits_for = open;
  context_->Publish();
  return slot;
}

Status SnapshotJob::AdvanceSnapshot() {
  Snapshot& snapshot = *snapshot_;
  if (!snapshot.slot) {
    ASSIGN_OR_RETURN(snapshot.slot, PollSlot(snapshot.connection.get(), 0));
    if (!snapshot.slot) return {};
    LogDebug("source={} snapshot at {}", source_,
             capture::FormatLsn(snapshot.slot->consistent_point));
    if (snapshot.purpose != Purpose::kCompare) {
      snapshot.dump =
          BeginSchemaDump(postgres_, snapshot.slot->snapshot, context_->watch.ForReader());
    }
  }
  snapshot.dumped = IsDone(snapshot.dump);
  if (!HoldsStream()) return stream_.AskServer();
  if (snapshot.purpose == Purpose::kCompare) {
    RETURN_IF_ERROR(BeginComparing());
  } else if (!snapshot.dumped) {
    return {};
  } else if (schema_.NoteSchema(snapshot.dump.get().status())) {
    RETURN_IF_ERROR(UseSnapshot());
  } else {
    // Nothing was appended yet; the stream goes on.
    LogWarning("source={} the snapshot is dropped; a new one follows soon", source_);
    Pause(kAfterFailure);
  }
  // A check of the schema may have seen something newer than this snapshot.
  if (snapshot.purpose == Purpose::kEndAudit || snapshot.follows_correction)
    jobs_.Want(SideJob::kSchema);
  if (snapshot.follows_correction) schema_.RepeatCorrectionAtNextCheck();
  Drop();
  return {};
}

// A table that could not be read stays as it is in the log, and is tried again.
void SnapshotJob::LeaveOut(const TableName& table, const Status& why) {
  const bool passes = why.code() == Code::kUnavailable;
  UnreadTable& failure = shared_.unread[table];
  failure.why = why;
  failure.pause = passes ? seconds(1) : std::clamp(2 * failure.pause, kAfterFailure, kPauseLongest);
  failure.retry_at = Clock::now() + failure.pause;
  LogWarning("source={} {} could not be read and is tried again in {} s: {}", source_,
             table.Display(), failure.pause.count(), why.ToString());
}

// Returns the tables that must be reconciled, except those that have just failed. A table that is
// not published yet waits, too, because its copy would be outdated at once.
std::set<TableName> SnapshotJob::DueTables() const {
  std::set<TableName> due = state_.pending;
  std::erase_if(due, [this](const TableName& table) {
    const auto found = inventory_.captured.find(table);
    if (found != inventory_.captured.end() && found->second.shape.storage.empty()) return true;
    const auto failure = shared_.unread.find(table);
    return failure != shared_.unread.end() && Clock::now() < failure->second.retry_at;
  });
  return due;
}

// Returns a connection whose transaction uses the snapshot, and reads the tables that it shows. The
// log has then committed all that the stream has brought.
Result<std::unique_ptr<postgres::Connection>> SnapshotJob::OpenSnapshot(TableInventory* inventory) {
  RETURN_IF_ERROR(stream_.Fail(stream_.capturer.VerifyResent()));
  RETURN_IF_ERROR(stream_.WaitIdle());
  ASSIGN_OR_RETURN(auto connection,
                   database_.OpenReader(snapshot_->slot->snapshot, context_->watch.ForReader()));
  ASSIGN_OR_RETURN(*inventory, ReadInventory(connection.get(), postgres_));
  // A table that the server does not publish is also left out of the snapshot.
  for (const auto& [table, why] : inventory_.refused) inventory->Refuse(table, why);
  inventory->denied = inventory_.denied;
  // The transaction has the snapshot now. Drop the temporary slot, because it keeps WAL.
  snapshot_->connection.reset();
  return connection;
}

// The stream is paused now. So the log's last index and the touches belong together.
Status SnapshotJob::BeginComparing() {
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

void SnapshotJob::EndComparing() {
  const std::unique_ptr<TableAudit> audit = std::move(comparing_);
  TableAudit::Differences differences = audit->Take();
  if (!differences.ok()) {
    LogWarning("source={} the audit is repeated: {}", source_, differences.status().ToString());
    if (++compare_failures_ < kComparisonsMax) {
      context_->audit_wanted = true;
      Pause(kAfterFailure);
      return;
    }
    differences = std::vector<TableDifference>();
  }
  compare_failures_ = 0;
  // Keeps the tables that are settled. The second step reads the others again with the stream held,
  // where it can repair them and tell damage from work.
  std::erase_if(*differences, [this](const TableDifference& table) {
    return !table.failure.ok() || (table.records > 0 && postgres_.audit_repair) ||
           table.extra > 0 || table.differing > 0 ||
           vanished_.keeping().contains(table.table.Display());
  });
  compared_ = Compared{audit->lsn(), *std::move(differences)};
}

Status SnapshotJob::UseSnapshot() {
  TableInventory inventory;
  ASSIGN_OR_RETURN(const auto connection, OpenSnapshot(&inventory));
  inventory_ = std::move(inventory);
  const bool copies_all = rewrite_packages_ || !stream_.complete();
  if (!copies_all) {
    // The log gets the snapshot's SQL, so it also needs the rows of every table that has changed.
    for (const TableShape& table : schema_.Changed()) state_.pending.insert(table.name);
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
Status SnapshotJob::CopyTick() {
  ++copy_steps_;
  if (copy_steps_ % 4'096 == 0 && copy_steps_ > stats_.copy_steps) {
    stats_.copy_steps = copy_steps_;
    stats_.NoteProgress(WallUs());
    NoteCopyMoved();
  }
  return copy_steps_ % 256 == 0 ? stream_.Tick() : Status::Ok();
}

void SnapshotJob::NoteCopyMoved() {
  if (snapshot_->explains_lag) stats_.copy_moved_us = WallUs();
  context_->Publish();
}

// Returns the mapping by which the log's rows were placed, if it is being replaced and is known.
// The log gets a note first. If this change is interrupted and the old mapping comes back, the note
// makes it differ from that of the log, so the rows are assigned again all the same.
Result<std::optional<mapping::Mapping>> SnapshotJob::BeginNewMapping() {
  std::optional<mapping::Mapping> before;
  const std::string& logged = logged_mapping_;
  if (!rewrite_packages_ || state_.tables.empty() || logged.ends_with(kBeingReplaced))
    return before;
  RETURN_IF_ERROR(batches_.AddChange(PutDraft(kMappingPrefix + source_, logged + kBeingReplaced)));
  // A later release may have written rules that this one does not know.
  if (auto parsed = mapping::Mapping::Parse(logged, "mapping"); parsed.ok()) before = *parsed;
  return before;
}

// Opens the transaction of a reconciliation, and records the snapshot's SQL. From then on, the log
// describes its tables rightly after each batch. So the stream can go on after an interruption.
Status SnapshotJob::BeginWriting() {
  batches_.in_transaction = true;
  // The log may be past the snapshot; its boundary never goes back.
  batches_.open.marker = {.lsn = std::max(snapshot_->slot->consistent_point, batches_.ended.lsn),
                          .committed_us = WallUs()};
  if (!stream_.complete()) batches_.open.marker.stream = continuity_;
  RETURN_IF_ERROR(schema_.BeginReconciling(snapshot_->dump.get()));
  if (stream_.complete()) batches_.open.marker.stream = capture::Continuity::kUnbroken;
  return {};
}

// A copy that has let go of its snapshot leaves its other tables for the next one. A copy of
// everything restarts instead, so that the log's first boundary has all rows. It does so only a few
// times, because one table must not hold up the stream for ever.
Result<bool> SnapshotJob::MustRestart(const postgres::Connection& connection) {
  constexpr int kBeginningsMax = 3, kDoublingsMax = 6;
  if (!connection.is_lost()) {
    interruptions_ = 0;
    return false;
  }
  if (!WasCancelled()) return CopyInterrupted();
  Pause(seconds(1 << std::min(interruptions_, kDoublingsMax)));
  if (++interruptions_ > kBeginningsMax || stream_.complete()) return false;
  RETURN_IF_ERROR(batches_.Flush());
  batches_.in_transaction = false;
  copy_steps_ = 0;
  return true;
}

// A new mapping holds when its rows are assigned. A table that was interrupted lacks that, unless
// the log has never had another mapping.
Status SnapshotJob::RecordMapping() {
  const auto is_mapped = [this](const TableName& name) {
    return inventory_.captured.contains(name) &&
           postgres_.mapping.Rank(postgres_.mapping.RuleTable(state_.tables.at(name))) !=
               mapping::Mapping::kUnmapped;
  };
  if (!rewrite_packages_ ||
      (context_->earlier_rows != 0 && std::ranges::any_of(state_.interrupted, is_mapped)))
    return {};
  rewrite_packages_ = false;
  return batches_.AddChange(PutDraft(kMappingPrefix + source_, postgres_.mapping.stored()));
}

DamageWatch SnapshotJob::WatchDamage(const capture::SchemaHistory& history) {
  const capture::Continuity stream = batches_.open.marker.stream;
  TableHeirs::Present present;
  for (const auto& [name, table] : inventory_.captured) present[name] = &table.shape;
  DamageWatch damage{
      .stream = stream,
      .streams_truncate = database_.StreamsTruncate(),
      .marks_in_time = !stats_.slot.synchronous,
      .heirs = {history, std::move(present), stream == capture::Continuity::kDoubted},
      .index = log_.as_of(),
      .record = std::bind_front(&VanishedRowsJob::RecordVanished, &vanished_),
      .note_suspect = std::bind_front(&UnseenDeletionsJob::RecordSuspect, &unseen_)};
  damage.Assign(vanished_.keeping());
  return damage;
}

// Writes one transaction that makes the schema and these tables equal to the snapshot. Those that
// are also in `unrepaired` are only compared.
Status SnapshotJob::WriteSnapshot(postgres::Connection* connection,
                                  const std::set<TableName>& tables,
                                  const std::set<TableName>& unrepaired) {
  const auto begun = Clock::now();
  const std::set<TableName> awaited = state_.pending;
  if (!stream_.complete() || !awaited.empty()) stats_.copied_us = WallUs();
  RETURN_IF_ERROR(BeginWriting());
  ASSIGN_OR_RETURN(const std::optional<mapping::Mapping> before, BeginNewMapping());
  ASSIGN_OR_RETURN(const capture::SchemaHistory history,
                   tables.empty() ? capture::SchemaHistory() : log_.ReadSchemaHistory());
  DamageWatch damage = WatchDamage(history);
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
      .withheld = schema_.TablesWithoutSql(snapshot_->dump.get(), history)};
  ASSIGN_OR_RETURN(const std::vector<TableDifference> differences, Reconcile(job, tables));
  ASSIGN_OR_RETURN(const bool restart, MustRestart(*connection));
  if (restart) return {};
  std::erase_if(shared_.unread,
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
  RETURN_IF_ERROR(schema_.EndReconciling(snapshot_->dump.get(), differences));
  RETURN_IF_ERROR(RecordMapping());
  if (snapshot_->purpose == Purpose::kEndAudit)
    RETURN_IF_ERROR(PutAudit(differences, awaited, unrepaired));
  RETURN_IF_ERROR(EndSnapshot(damage));
  stream_.capturer.Recheck();
  stream_.NoteComplete();
  if (snapshot_->dump.get().ok()) schema_.Confirm(snapshot_->began_us);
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
Status SnapshotJob::EndSnapshot(const DamageWatch& damage) {
  // A person has given these rows up, so their deletion must not open another incident.
  if (damage.approved) {
    RETURN_IF_ERROR(
        batches_.AddChange(PutDraft(kIncidentAcceptPrefix + source_, EncodeAcceptance({}))));
  }
  // The incident comes first. After the end, nothing would lead the next session to this table.
  RETURN_IF_ERROR(vanished_.RecordVanished(damage.found));
  return batches_.End(true);
}

// An audit is a reconciliation that also records its result. If it has corrected the log, a second
// audit follows, so that the newest record shows the corrected state. The second audit does not end
// the alarm about replaced rows. The `awaited` tables were known to need a copy, as after a
// migration, so only their damage counts.
Status SnapshotJob::PutAudit(std::vector<TableDifference> differences,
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
  context_->audit_began = audit_began_;
  stats_.audit_differences = found;
  stats_.audit_repaired += repaired;
  schema_.ListNotCaptured();
  std::string audit = EncodeAudit(compared.lsn, stats_.audit_us, differences, stats_.not_captured);
  return batches_.AddChange(PutDraft(kAuditPrefix + source_, std::move(audit)));
}

}  // namespace kembar::agent
