// SPDX-License-Identifier: Apache-2.0
// session_periodic.cc — see session.h: the periodic tasks, which run between transactions.

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/bytes.h"
#include "replicator/base/msg.h"
#include "replicator/schema/fit.h"
#include "replicator/schema/limits.h"
#include "tools/agent/postgres/publish.h"
#include "tools/agent/postgres/session.h"
#include "tools/restore/sql.h"

namespace kembar::agent {

using postgres::Text;

Status Session::Periodic() {
  const auto when_due = [this](Period* period, Status (Session::*work)()) -> Status {
    if (!period->Due()) return {};
    RETURN_IF_ERROR((this->*work)());
    period->done = Clock::now();
    return {};
  };
  RETURN_IF_ERROR(EndSetBack());
  RETURN_IF_ERROR(when_due(&poll_, &Session::PollServer));
  RETURN_IF_ERROR(when_due(&canary_, &Session::Canary));
  if (ends_set_back_) return {};  // this server may still turn out to be an old copy
  // Do not wait for an idle moment: under load, none comes. Wait only for room in the writer.
  if (!writer_->progress().HasRoom()) return {};
  RETURN_IF_ERROR(when_due(&closing_, &Session::PollVanished));
  RETURN_IF_ERROR(when_due(&sequences_, &Session::Sequences));
  if (IsDone(schema_dump_)) RETURN_IF_ERROR(TakeSchema());
  RETURN_IF_ERROR(Flush());
  RETURN_IF_ERROR(PublishBusyTables());
  if (context_->schema_wanted.exchange(false)) RETURN_IF_ERROR(CheckSchema());
  if (schema_.Due() && !schema_dump_.valid()) {
    schema_.done = Clock::now();
    RETURN_IF_ERROR(RecordOffice());
    RETURN_IF_ERROR(CheckSchema());
    // A snapshot brings its own dump, but an open transaction may keep it waiting for hours.
    if (!snapshot_ || !snapshot_->slot) schema_dump_ = BeginSchemaDump(postgres_.dsn, "");
    schema_outdated_ = false;
  } else if (schema_.Due() && schema_.done && IsDone(schema_dump_)) {
    // The dump waits for a stream that is far behind. New tables must be published all the same.
    schema_.done = Clock::now();
    RETURN_IF_ERROR(CheckSchema());
  }
  return when_due(&large_objects_, &Session::LargeObjects);
}

// Takes what the log has acknowledged into the statistics, and returns it.
LogWriter::Progress Session::CountAcknowledged() {
  LogWriter::Progress log = writer_->progress();
  if (std::exchange(logged_canary_us_, log.canary_us) != log.canary_us) {
    stats_.canary_us = log.canary_us;
  }
  if (log.committed_us != 0) stats_.committed_us = log.committed_us;
  stats_.batches = earlier_batches_ + log.batches;
  return log;
}

// Measures how far the log is behind the server, and publishes all statistics.
Status Session::PollServer() {
  const int64_t now_us = WallUs();
  ASSIGN_OR_RETURN(const std::optional<SlotState> slot, database_.ReadSlot());
  const std::string lost = slot ? slot->why_lost : Msg("it is gone").English();
  if (!lost.empty())
    return {Code::kUnavailable, Msg("slot {} is lost: {}", {postgres_.slot, lost})};
  stats_.slot = *slot;
  stats_.server_seen_us = now_us;
  const LogWriter::Progress log = CountAcknowledged();

  // When no batch is in flight, everything before `covered_` is in the log.
  const Lsn safe = log.waiting == 0 ? std::max(covered_, confirmed_) : confirmed_;
  const bool in_sync = safe >= slot->written;
  stats_.lag_bytes = in_sync ? 0 : slot->written - safe;
  // Under load, the server is always ahead. So measure when we pass an earlier position of it.
  const bool caught_up = in_sync || (target_us_ != 0 && safe >= target_wal_);
  if (caught_up) stats_.caught_up_us = in_sync ? now_us : target_us_;
  const bool on_trial =
      !stats_.trouble.empty() && std::abs(now_us - context_->began_us) <= kSessionWorksAfterUs;
  if ((caught_up || safe > stats_.reached_lsn) && !on_trial) stats_.NoteProgress(now_us);
  stats_.reached_lsn = std::max(stats_.reached_lsn, safe);
  if (caught_up || target_us_ == 0) {
    target_wal_ = slot->written;
    target_us_ = now_us;
  }
  RETURN_IF_ERROR(NoticeTruncate(std::nullopt));
  ListNotCaptured();
  RETURN_IF_ERROR(AdvanceMoment({.time_us = now_us, .written = slot->written, .covered = safe}));
  context_->Publish();
  // The server reports how far it has decoded only when we ask.
  return in_sync ? Status::Ok() : Feedback(true);
}

Status Session::AdvanceMoment(CaptureMoment::Look look) {
  ASSIGN_OR_RETURN(look.outline, ReadTableOutline(database_.connection()));
  if (postgres_.large_objects_every_s == 0) look.outline.has_large_objects = false;
  stats_.has_large_objects = look.outline.has_large_objects;
  look.tables_whole = complete_ && stats_.schema_trouble.empty();
  for (const auto& [name, table] : stats_.not_captured) {
    const Alarm one{.condition = Condition::kTablesNotCaptured,
                    .subjects = {SubjectOf(name, table)}};
    const MutexLock lock(&context_->mutex);
    if (!IsNote(context_->accepted_tables.Split(one).front())) look.tables_whole = false;
  }
  const LogWriter::Progress log = writer_->progress();
  look.batches_acknowledged = log.batches;
  look.batches_sent = log.batches + log.waiting;
  // An earlier process may have copied a table just before it ended. A clock may be set back.
  stats_.copied_us =
      std::min(stats_.copied_us != 0 ? stats_.copied_us : stats_.started_us, look.time_us);
  stats_.captured_us = moment_.Advance(look).value_or(stats_.captured_us);
  return {};
}

// Lists in the statistics what is not in the log, with the reasons.
void Session::ListNotCaptured() {
  const std::map<std::string, LeftOutTable> before = std::exchange(stats_.not_captured, {});
  stats_.mapping_mistake = MappingMistake();
  // If a table has several reasons, the first one is kept.
  const auto add = [&](const std::string& name, const std::string& why, bool passes) {
    const int64_t since_us = before.contains(name) ? before.at(name).since_us : WallUs();
    stats_.not_captured.insert({name, {why, since_us, passes}});
  };
  for (const auto& [table, failure] : failures_) {
    add(table.Display(), failure.why.message(), failure.why.code() == Code::kUnavailable);
  }
  for (const postgres::TableInfo& table : inventory_.Unpublished()) {
    add(table.shape.name.Display(),
        Msg("an open transaction keeps it out of the publication").English(), true);
  }
  for (const TableName& table : state_.pending)
    add(table.Display(), Msg("it is not copied yet").English(), true);
  for (const auto& [table, why] : inventory_.refused) add(table.Display(), why, false);
  for (const TableName& table : inventory_.unlogged) {
    add(table.Display(), Msg("it is unlogged").English(), false);
  }
  for (const auto& [sequence, table] : refused_sequences_) {
    add(table.Display(), Msg("no right to read sequence {}", {sequence.Display()}).English(),
        false);
  }
  if (refused_objects_.empty()) return;
  add(Msg("large objects").English(),
      Msg("no right to read {}", {restore::NamesText(refused_objects_)}).English(), false);
}

// Switches the canary on, or off because of the error.
void Session::SetCanary(const Status& status) {
  stats_.canary_on = status.ok();
  stats_.canary_why_off = status.message();
  if (!status.ok()) LogWarning("source={} no canary: {}", source_, status.ToString());
}

// If it does not, a canary must try to get there, so that this agent raises its own alarms.
bool Session::LogTakesRecords() {
  const Result<v1::StatusResponse> primary = log_.PrimaryStatus();
  if (!primary.ok()) return false;
  const v1::LogStatus& log = primary->logs(0);
  return log.trouble().empty() &&
         (log.state() == v1::LOG_STATE_PROTECTED || log.state() == v1::LOG_STATE_SOLO);
}

Status Session::Canary() {
  if (!stats_.canary_on) return {};
  if (stats_.canary_us == 0) stats_.canary_us = WallUs();
  const LogWriter::Progress log = writer_->progress();
  const uint64_t batches = log.batches + log.waiting;
  const bool echo = !stats_.slot.synchronous && log.waiting == 0 &&
                    canary_pace_.EchoIsEnough(MonoMs(), batches) && LogTakesRecords();
  Status status = database_.WriteCanary(echo);
  if (status.ok() && !echo) canary_pace_.NoteRenewed(MonoMs(), batches);
  if (status.ok()) advanced_at_ = Clock::now();  // the canaries let the slot advance
  // The table is locked, or somebody dropped or changed it: that must not stop the capture.
  if (status.ok() || status.code() == Code::kTimeout) return {};
  if (status.code() != Code::kDenied) return status;
  SetCanary(status);
  return {};
}

// Finds new, changed and dropped tables. Updates the publication and marks them for reconciliation.
Status Session::CheckSchema() {
  ASSIGN_OR_RETURN(const TableOutline outline, ReadTableOutline(database_.connection()));
  moment_.NoteSchemaCheck(outline);
  stats_.rows_estimate = outline.rows;
  ASSIGN_OR_RETURN(inventory_, database_.PrepareTables());
  if (!complete_) return {};  // the full copy will include all of them
  for (const TableShape& table : Changed()) {
    if (state_.MarkPending(table)) batches_.Add(TableDraft(state_.tables.at(table.name)));
  }
  if (const size_t tables = batches_.open.drafts.size(); tables > 0) {
    LogInfo("source={} the schema changed: {} tables are reconciled", source_, tables);
  }
  // An identity can change alone, as after SET DEFAULT. An older agent has recorded none.
  for (const auto& [name, table] : inventory_.captured) {
    const bool whole = !table.shape.storage.empty() && state_.tables.at(name) == table.shape;
    if (whole && state_.Record(table.shape)) batches_.Add(TableDraft(table.shape));
  }
  for (v1::Draft& table : MarkRefused()) batches_.Add(std::move(table));
  return batches_.Flush();
}

// Returns records which say that the log may lack rows of the refused tables. A restore then warns.
std::vector<v1::Draft> Session::MarkRefused() {
  std::vector<v1::Draft> drafts;
  for (const auto& [name, why] : inventory_.refused) {
    const auto& shapes = state_.tables.contains(name) ? state_.tables : inventory_.unidentified;
    if (!shapes.contains(name)) continue;
    TableShape shape = shapes.at(name);
    shape.storage.clear();
    if (!state_.tables.contains(name)) shape.identity = {};  // no copy of it is awaited
    if (state_.Record(shape)) drafts.push_back(TableDraft(shape));
  }
  return drafts;
}

// PostgreSQL 10 does not send TRUNCATE, but the table gets a new file. So the agent looks at the
// catalog before it records transaction `xid`, and marks such a table first. One look serves all
// transactions that have committed by then.
Status Session::NoticeTruncate(std::optional<uint32_t> xid) {
  constexpr std::chrono::milliseconds kLookPause{50};
  // The server may send a transaction a moment before others can see it.
  constexpr int kLooksMax = 5;
  if (database_.StreamsTruncate() || (xid && files_.Includes(*xid))) return {};
  const std::string before = files_.fingerprint;
  for (int looks = 0; looks < kLooksMax; ++looks) {
    if (!client::WaitUnlessStopped(stop_, files_at_ + kLookPause)) return Tick();
    ASSIGN_OR_RETURN(files_, database_.ReadTableFiles());
    files_at_ = Clock::now();
    if (!xid || files_.Includes(*xid)) break;
  }
  return files_.fingerprint == before ? Status::Ok() : CheckSchema();
}

// Tries again and again to publish the tables that were in use at the last check of the schema.
Status Session::PublishBusyTables() {
  if (publishing_.valid()) {
    if (publishing_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return {};
    const Result<bool> changed = publishing_.get();
    publish_.done = Clock::now();
    if (!changed.ok()) LogWarning("source={} {}", source_, changed.status().ToString());
    return changed.ok() && *changed ? CheckSchema() : Status::Ok();
  }
  if (!publish_.Due()) return {};
  publish_.done = Clock::now();
  std::vector<postgres::TableInfo> tables = inventory_.Unpublished();
  if (tables.empty()) return {};
  // An attempt ends at the first table that stays in use, so each begins with another one.
  const auto first = static_cast<ptrdiff_t>(publish_attempts_++ % tables.size());
  std::rotate(tables.begin(), tables.begin() + first, tables.end());
  publishing_ = BeginPublishing(database_.Options("publish"), postgres_, std::move(tables));
  return {};
}

// Lists the tables in which the log differs from `inventory_`, with their recorded shape if any.
std::vector<TableShape> Session::Changed() const {
  std::vector<TableShape> changed;
  for (const auto& [name, table] : inventory_.captured) {
    const auto recorded = state_.tables.find(name);
    if (recorded == state_.tables.end()) {
      changed.push_back(table.shape);
    } else if (recorded->second != table.shape || table.shape.storage.empty()) {
      changed.push_back(capture::WithOutdated(recorded->second, table.shape));
    }
  }
  for (const auto& [name, shape] : state_.tables) {
    if (!inventory_.Has(name)) changed.push_back(shape);
  }
  return changed;
}

// Records the finished dump. Indexes, views and functions can change without any table's shape.
Status Session::TakeSchema() {
  // The SQL must not overtake the rows. It may lack a column whose values they carry to another.
  if (schema_dump_.get().ok() && covered_ < schema_dump_.get()->lsn) return {};
  const SchemaDump dump = std::exchange(schema_dump_, {});
  NoteSchema(dump.get().status());
  if (schema_outdated_) return {};
  std::vector<v1::Draft> drafts = NewSchema(dump.get());
  // Mark changed tables as pending before their SQL reaches the log.
  if (!drafts.empty()) RETURN_IF_ERROR(CheckSchema());
  RETURN_IF_ERROR(AddSqlTables(dump.get(), &drafts));
  // The parts of a very large schema come first, so that both its sections appear in one batch.
  for (const v1::Draft& draft : drafts) RETURN_IF_ERROR(batches_.AddParts(draft.payload()));
  RETURN_IF_ERROR(batches_.Flush());
  for (v1::Draft& draft : drafts) batches_.Add(std::move(draft));
  return batches_.Flush();
}

// Returns records for the sections of a dump that the log does not have yet.
std::vector<v1::Draft> Session::NewSchema(const Result<postgres::SchemaTexts>& dump) {
  std::vector<v1::Draft> drafts;
  if (!dump.ok()) return drafts;
  const auto take = [&drafts](const char* item, const std::string& now, std::string* before) {
    if (now == *before) return;
    *before = now;
    drafts.push_back(PutDraft(item, now));
  };
  take(kPreDataItem, dump->pre_data, &recorded_.pre_data);
  take(kPostDataItem, dump->post_data, &recorded_.post_data);
  return drafts;
}

// Large objects are not in the stream. So read them all, and write those that changed.
Status Session::LargeObjects() {
  const int64_t began_us = WallUs();
  std::map<std::string, Digest> known;
  const auto note = [&](const restore::Version& version) {
    known[version.item] = version.sha256;
    return Tick();
  };
  log_.ReadAsOf(writer_->progress().index);  // to see what the last period has written
  RETURN_IF_ERROR(log_.List({.package = kNoPackage, .item_prefix = kLargeObjectPrefix}, note));
  ASSIGN_OR_RETURN(const postgres::Rows objects,
                   database_.connection()->Query(
                       "SELECT oid FROM pg_catalog.pg_largeobject_metadata ORDER BY oid"));
  RETURN_IF_ERROR(AddObjectOwners());
  refused_objects_.clear();
  for (const auto& row : objects) RETURN_IF_ERROR(OneLargeObject(Text(row[0]), &known));
  for (const auto& [item, digest] : known) RETURN_IF_ERROR(batches_.AddChange(DeleteDraft(item)));
  moment_.NoteLargeObjects(began_us);
  return batches_.Flush();
}

// Removes the object's parts from `known`. Parts that remain in the end were deleted.
Status Session::OneLargeObject(const std::string& oid, std::map<std::string, Digest>* known) {
  const auto number = postgres::Number<uint32_t>(oid);
  for (uint64_t part = 0;; ++part) {
    RETURN_IF_ERROR(Tick());
    const Result<postgres::Value> hex = database_.connection()->QueryValue(
        "SELECT pg_catalog.encode(pg_catalog.lo_get($1::oid, $2::bigint, $3::int), 'hex')",
        {oid, std::to_string(part * kPartBytes), std::to_string(kPartBytes)});
    const std::string& sqlstate = database_.connection()->sqlstate();
    if (!hex.ok() && sqlstate == "42704") return {};  // it was deleted meanwhile
    if (!hex.ok() && sqlstate == "42501") {
      refused_objects_.push_back(oid);
      // The log keeps the parts that it already has.
      while (known->erase(LargeObjectItem(number, part)) > 0) ++part;
      return {};
    }
    RETURN_IF_ERROR(hex.status());
    const std::optional<std::string> bytes = FromHex(Text(*hex));
    if (!bytes) return {Code::kCorrupt, Msg("bytea is not in hex form")};
    if (bytes->empty() && part > 0) return {};
    const std::string item = LargeObjectItem(number, part);
    const auto before = known->extract(item);
    const bool changed = !before || before.mapped() != Sha256({*bytes});
    if (changed) RETURN_IF_ERROR(batches_.AddChange(PutDraft(item, *bytes)));
    if (bytes->size() < kPartBytes) return {};
  }
}

}  // namespace kembar::agent
