// SPDX-License-Identifier: Apache-2.0
// session_periodic.cc — see session.h: the periodic tasks, which run between transactions.
#include <spdlog/spdlog.h>

#include <algorithm>

#include "node/service/clock.h"
#include "replicator/base/bytes.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "replicator/schema/limits.h"
#include "tools/agent/postgres/session.h"

namespace kembar::agent {

using postgres::Text;

Status Session::Periodic() {
  const auto when_due = [this](Period* period, Status (Session::*work)()) -> Status {
    if (!period->Due()) return Status::Ok();
    RETURN_IF_ERROR((this->*work)());
    period->Done();
    return Status::Ok();
  };
  RETURN_IF_ERROR(when_due(&poll_, &Session::PollServer));
  if (!complete_) return Status::Ok();
  RETURN_IF_ERROR(when_due(&canary_, &Session::Canary));
  // Do not wait for an idle moment: under load, none comes. Wait only for room in the writer.
  if (!writer_->HasRoom()) return Status::Ok();
  RETURN_IF_ERROR(when_due(&sequences_due_, &Session::Sequences));
  if (IsDone(schema_dump_)) RETURN_IF_ERROR(TakeSchema());
  if (schema_due_.Due() && !schema_dump_.valid()) {
    schema_due_.Done();
    RETURN_IF_ERROR(CheckSchema());
    if (!snapshot_) schema_dump_ = BeginSchemaDump(postgres_.dsn, "");
    schema_outdated_ = false;
  }
  RETURN_IF_ERROR(when_due(&large_objects_due_, &Session::LargeObjects));
  if (audit_due_.Due() || wakeup_->TakeAudit()) audit_asked_ = true;
  const bool free = !snapshot_ && !rewrite_packages_ && DueTables().empty();
  if (!audit_asked_ || !free || Clock::now() < snapshot_after_) return Status::Ok();
  audit_asked_ = false;
  audit_due_.Done();
  return BeginSnapshot(true);
}

Status Session::PollServer() {
  ASSIGN_OR_RETURN(const ServerState server, database_->ReadServer());
  synchronous_ = server.synchronous;
  const std::string lost = server.slot ? server.slot->why_lost : "it is gone";
  if (!lost.empty()) {
    return Status(Code::kUnavailable, "slot " + postgres_.slot + " is lost: " + lost);
  }
  // When no batch is in flight, everything before `covered_` is in the log.
  const bool idle = writer_->Idle() && complete_ && !capturer_->in_transaction();
  const Lsn safe = idle ? std::max(covered_, confirmed_) : confirmed_;
  const int64_t now = WallUs();
  // Under load, the server is always ahead. So measure when we pass an earlier position of it.
  const bool level = complete_ && safe >= server.wal;
  const bool passed = complete_ && target_us_ != 0 && safe >= target_wal_;
  const int64_t caught_up_us = level ? now : target_us_;
  if (level || passed || target_us_ == 0) {
    target_wal_ = server.wal;
    target_us_ = now;
  }
  // The server reports how far it has decoded only when we ask.
  if (!level) RETURN_IF_ERROR(Feedback(true));
  board_->Update([&](SourceStats* stats) {
    stats->server_seen_us = now;
    stats->retained_wal_bytes = server.slot->retained_bytes;
    stats->wal_disk_free_bytes = server.disk_free_bytes;
    stats->lag_bytes = server.wal > safe ? server.wal - safe : 0;
    stats->synchronous = server.synchronous;
    if (level || passed) stats->caught_up_us = caught_up_us;
    if (level || passed || safe > stats->reached_lsn) stats->NoteProgress(now);
    stats->reached_lsn = std::max(stats->reached_lsn, safe);
  });
  ReportProgress();
  return Status::Ok();
}

void Session::ReportProgress() {
  const LogWriter::Acknowledged acknowledged = writer_->acknowledged();
  const Capturer::Counts counts = capturer_->TakeCounts();
  board_->Update([&](SourceStats* stats) {
    stats->rows += counts.rows;
    stats->transactions += counts.transactions;
    stats->incomplete += counts.incomplete;
    stats->batches += acknowledged.batches - reported_acknowledged_.batches;
    for (const auto& [table, rows] : counts.unmapped) stats->unmapped[table.Display()] += rows;
    if (acknowledged.committed_us != 0) stats->committed_us = acknowledged.committed_us;
    if (acknowledged.canaries != reported_acknowledged_.canaries) stats->canary_us = WallUs();
  });
  ReportTables();
  reported_acknowledged_ = acknowledged;
}

// Lists what is not in the log, with the reasons.
std::map<std::string, LeftOutTable> Session::NotCaptured() const {
  std::map<std::string, LeftOutTable> tables;
  for (const auto& [table, why] : inventory_.refused) tables[table.Display()] = {.why = why};
  for (const TableName& table : state_.pending) {
    const auto failure = failures_.find(table);
    tables[table.Display()] = failure == failures_.end()
                                  ? LeftOutTable{.why = "it is not copied yet", .passes = true}
                                  : failure->second.told;
  }
  for (const auto& [sequence, table] : refused_sequences_) {
    tables.try_emplace(table.Display(),
                       LeftOutTable{.why = "no right to read sequence " + sequence.Display()});
  }
  if (!refused_objects_.empty()) {
    tables["large objects"] = {.why = "no right to read " + NamesText(refused_objects_)};
  }
  return tables;
}

void Session::ReportTables() {
  std::map<std::string, LeftOutTable> tables = NotCaptured();
  const int64_t now_us = WallUs();
  board_->Update([&](SourceStats* stats) {
    for (auto& [name, table] : tables) {
      const auto known = stats->not_captured.find(name);
      table.since_us = known == stats->not_captured.end() ? now_us : known->second.since_us;
    }
    stats->not_captured = std::move(tables);
  });
}

Status Session::Canary() {
  if (!canary_on_) return Status::Ok();
  Status status = database_->WriteCanary();
  const std::string& sqlstate = database_->connection()->sqlstate();
  board_->Update([](SourceStats* stats) {
    if (stats->canary_us == 0) stats->canary_us = WallUs();
  });
  // The table is locked, or somebody dropped it: that must not stop the capture.
  if (status.ok() || sqlstate == "55P03") return Status::Ok();
  if (sqlstate != "42P01" && sqlstate != "3F000" && sqlstate != "42501") return status;
  spdlog::warn("source={} no canary any more: {}", source_, status.ToString());
  canary_on_ = false;
  board_->Update([&](SourceStats* stats) {
    stats->canary_on = false;
    stats->canary_why_off = status.message();
  });
  return Status::Ok();
}

Status Session::Sequences() {
  auto listed = postgres::ListSequences(
      database_->connection(), [this](const TableName& name) { return Captures(postgres_, name); });
  // A sequence is locked, was dropped, or has a new owner. The next period tries again.
  const std::string& sqlstate = database_->connection()->sqlstate();
  const bool passes = sqlstate == "55P03" || sqlstate == "42P01" || sqlstate == "42501";
  if (!listed.ok() && passes) return Status::Ok();
  RETURN_IF_ERROR(listed.status());
  std::map<TableName, capture::SequenceState> now = std::move(listed->readable);
  std::map<TableName, capture::SequenceState>& before = recorded_.sequences;
  // The log keeps the last known values of sequences that cannot be read.
  for (const auto& [name, table] : listed->refused) {
    if (const auto known = before.find(name); known != before.end()) now.insert(*known);
  }
  refused_sequences_ = std::move(listed->refused);
  std::erase_if(refused_sequences_,
                [this](const auto& entry) { return !Captures(postgres_, entry.second); });
  std::vector<v1::Draft> drafts;
  for (const auto& [name, state] : now) {
    const auto known = before.find(name);
    if (known != before.end() && known->second == state) continue;
    drafts.push_back(PutDraft(SequenceItem(name), capture::EncodeSequence(state)));
  }
  for (const auto& [name, state] : before) {
    if (now.contains(name)) continue;
    drafts.push_back(MakeDraft(v1::RECORD_KIND_DELETE, kNoPackage, SequenceItem(name), {}));
  }
  before = std::move(now);
  return drafts.empty() ? Status::Ok() : EmitAside(std::move(drafts));
}

// Finds new, changed and dropped tables. Updates the publication and marks them for reconciliation.
Status Session::CheckSchema() {
  RETURN_IF_ERROR(ReadTables());
  RETURN_IF_ERROR(database_->PreparePublication(&inventory_, true));
  if (!complete_) return Status::Ok();  // the full copy will include all of them
  std::vector<v1::Draft> drafts;
  for (TableShape& table : Changed()) {
    state_.pending.insert(table.name);
    table.storage.clear();
    if (!state_.Record(table)) continue;
    drafts.push_back(PutDraft(TableItem(table.name), capture::EncodeTable(table)));
  }
  if (drafts.empty()) return Status::Ok();
  spdlog::info("source={} the schema changed: {} tables are reconciled", source_, drafts.size());
  return EmitAside(std::move(drafts));
}

// Lists the tables in which the log differs from `inventory_`, with their recorded shape if any.
std::vector<TableShape> Session::Changed() const {
  std::vector<TableShape> changed;
  for (const postgres::TableInfo& table : inventory_.captured) {
    const auto recorded = state_.tables.find(table.shape.name);
    if (recorded == state_.tables.end()) {
      changed.push_back(table.shape);
    } else if (recorded->second != table.shape || table.shape.storage.empty()) {
      changed.push_back(recorded->second);
    }
  }
  for (const auto& [name, shape] : state_.tables) {
    if (!inventory_.Has(name)) changed.push_back(shape);
  }
  return changed;
}

// Records the finished dump. Indexes, views and functions can change without any table's shape.
Status Session::TakeSchema() {
  const SchemaDump dump = std::exchange(schema_dump_, {});
  NoteSchema(dump.get().status());
  if (schema_outdated_) return Status::Ok();
  std::vector<v1::Draft> drafts = NewSchema(dump.get());
  if (drafts.empty()) return Status::Ok();
  // Mark changed tables as pending before their SQL reaches the log.
  RETURN_IF_ERROR(CheckSchema());
  return EmitAside(std::move(drafts));
}

// Returns records for the parts of a dump that the log does not have yet.
std::vector<v1::Draft> Session::NewSchema(const Result<SchemaTexts>& dump) {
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
  std::map<std::string, Digest> known;
  RETURN_IF_ERROR(log_.List({.package = kNoPackage, .item_prefix = kLargeObjectPrefix},
                            [&](const restore::Version& version) {
                              known[version.item] = version.sha256;
                              return Tick();
                            }));
  ASSIGN_OR_RETURN(const postgres::Rows objects,
                   database_->connection()->Query(
                       "SELECT oid FROM pg_catalog.pg_largeobject_metadata ORDER BY oid"));
  refused_objects_.clear();
  if (objects.empty() && known.empty()) return Status::Ok();
  // Each batch repeats the boundary: these records belong to no transaction.
  PartWriter writer(capturer_->NewBatch(), {}, [this](Batch batch) {
    batch.drafts.pop_back();
    return batch.drafts.empty() ? Status::Ok() : EmitAside(std::move(batch.drafts));
  });
  for (const std::vector<postgres::Value>& row : objects) {
    RETURN_IF_ERROR(OneLargeObject(Text(row[0]), &known, &writer));
  }
  for (const auto& [item, digest] : known) RETURN_IF_ERROR(writer.Delete(kNoPackage, item));
  return writer.Finish().status();
}

// Removes the object's parts from `known`. Parts that remain in the end were deleted.
Status Session::OneLargeObject(const std::string& oid, std::map<std::string, Digest>* known,
                               PartWriter* writer) {
  const auto number = postgres::Number<uint32_t>(oid);
  for (uint64_t part = 0;; ++part) {
    RETURN_IF_ERROR(Tick());
    const auto rows = database_->connection()->Query(
        "SELECT pg_catalog.encode(pg_catalog.lo_get($1::oid, $2::bigint, $3::int), 'hex')",
        {oid, std::to_string(part * kPartBytes), std::to_string(kPartBytes)});
    if (!rows.ok() && database_->connection()->sqlstate() == "42704") break;  // gone meanwhile
    if (!rows.ok() && database_->connection()->sqlstate() == "42501") {
      refused_objects_.push_back(oid);
      // The log keeps the parts that it already has.
      while (known->erase(LargeObjectItem(number, part)) > 0) ++part;
      break;
    }
    RETURN_IF_ERROR(rows.status());
    if (rows->empty()) break;
    std::optional<std::string> bytes = FromHex(Text((*rows)[0][0]));
    if (!bytes) return Status(Code::kCorrupt, "bytea is not in hex form");
    if (bytes->empty() && part > 0) break;
    const bool end = bytes->size() < kPartBytes;
    const std::string item = LargeObjectItem(number, part);
    const auto before = known->extract(item);
    const bool equal = !before.empty() && before.mapped() == Sha256({*bytes});
    if (!equal) RETURN_IF_ERROR(writer->Put(item, *std::move(bytes)));
    if (end) break;
  }
  return Status::Ok();
}

}  // namespace kembar::agent
