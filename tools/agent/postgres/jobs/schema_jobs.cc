// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/schema_jobs.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/schema/row_fit.h"
#include "tools/agent/postgres/server/publish.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

constexpr int kDumpsMax = 3;  // after this many failures, rows are captured without the schema

// A migration or a job may hold its lock for so long.
int64_t DumpPatienceMs(const common::PostgresConfig& config) {
  return 1'000 * std::clamp<int64_t>(5 * config.schema_check_every_s, 5, 60);
}

}  // namespace

Status SchemaJobs::CheckSchema() {
  constexpr int64_t kHiddenPauseMs = 200;
  ASSIGN_OR_RETURN(CatalogProbe catalog_probe, TakeCatalogProbe(database_.connection()));
  watch_.NoteCatalogProbe(std::move(catalog_probe));
  RETURN_IF_ERROR(CompareTables());
  if (watch_.AwaitsCommit()) jobs_.Postpone(SideJob::kSchema, MonoMs() + kHiddenPauseMs);
  return {};
}

// Finds new, changed and dropped tables. Updates the publication and marks them for reconciliation.
// Inside a transaction, the records become a part of it.
Status SchemaJobs::CompareTables() {
  ASSIGN_OR_RETURN(const auto stamp, database_.ReadStamp());
  ASSIGN_OR_RETURN(const postgres::Value rows,
                   database_.connection()->QueryValue(
                       "SELECT sum(greatest(reltuples, 0)::bigint) FROM pg_class WHERE relkind = "
                       "'r' AND relpersistence <> 't' AND oid >= 16384"));
  stats_.rows_estimate = postgres::Number(rows);
  ASSIGN_OR_RETURN(const SourceDatabase::Publication publication,
                   database_.ReadPublication(/*ours=*/true));
  if (publication == SourceDatabase::Publication::kMissing)
    return stream_.Fail(database_.PublicationDropped());
  if (repeats_correction_) RETURN_IF_ERROR(database_.RepeatCorrection());
  repeats_correction_ = false;
  ASSIGN_OR_RETURN(inventory_, database_.PrepareTables());
  if (!stream_.complete()) return {};  // the full copy will include all of them
  const size_t before = batches_.open.drafts.size();
  for (const TableShape& table : Changed()) {
    if (state_.MarkPending(table)) batches_.Add(TableDraft(state_.tables.at(table.name)));
  }
  if (const size_t tables = batches_.open.drafts.size() - before; tables > 0) {
    LogInfo("source={} the schema changed: {} tables are reconciled", source_, tables);
  }
  // An identity can change alone, as after SET DEFAULT. An older agent has recorded none.
  for (const auto& [name, table] : inventory_.captured) {
    const bool whole = !table.shape.storage.empty() && state_.tables.at(name) == table.shape;
    if (whole && state_.Record(table.shape)) batches_.Add(TableDraft(table.shape));
  }
  for (v1::Draft& table : MarkRefused()) batches_.Add(std::move(table));
  watch_.NoteChecked(stamp, Uncopied());
  stream_.capturer.doubts_files = false;
  AddMark(watch_.Renew());
  return batches_.in_transaction ? Status() : batches_.Flush();
}

// Returns records which say that the log may lack rows of the refused tables. A restore then warns.
std::vector<v1::Draft> SchemaJobs::MarkRefused() {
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

// Tries again and again to publish the tables that were in use at the last check of the schema.
Status SchemaJobs::PublishBusyTables() {
  if (publishing_.valid()) {
    if (!HasPublished()) return {};
    ASSIGN_OR_RETURN(const bool changed, publishing_.get());
    if (changed) jobs_.Want(SideJob::kSchema);
    return {};
  }
  std::vector<postgres::TableInfo> tables = inventory_.Unpublished();
  if (tables.empty()) return {};
  // An attempt ends at the first table that stays in use, so each begins with another one.
  const auto first = static_cast<ptrdiff_t>(publish_attempts_++ % tables.size());
  std::rotate(tables.begin(), tables.begin() + first, tables.end());
  publishing_ = BeginPublishing(database_.Options("publish"), postgres_, std::move(tables));
  return {};
}

bool SchemaJobs::HasPublished() const {
  return publishing_.valid() &&
         publishing_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

// Lists the tables in which the log differs from `inventory_`, with their recorded shape if any.
std::vector<TableShape> SchemaJobs::Changed() const {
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

void SchemaJobs::BeginDump() {
  dump_began_us_ = WallUs();
  schema_dump_ = BeginSchemaDump(postgres_, "", context_->watch.ForReader());
  schema_outdated_ = false;
}

// The SQL must not overtake the rows. It may lack a column whose values they carry to another.
bool SchemaJobs::CanTakeSchema() const {
  return IsDone(schema_dump_) &&
         (!schema_dump_.get().ok() || stream_.covered() >= schema_dump_.get()->lsn);
}

// Whether a lock or a job has spoilt a dump that the log can do without.
Result<bool> SchemaJobs::IsExcused(const Dump& dump) {
  if (dump.ok()) return !dump->left_out.empty() && dump->stamp == watch_.sql();
  const Code code = dump.status().code();
  // Another cause, such as a refused login, must be known before a migration needs the dump.
  if (code != Code::kDiverged && !postgres::HasMetLock(dump.status())) return false;
  ASSIGN_OR_RETURN(const auto stamp, database_.ReadStamp());
  if (!watch_.ExcuseDump(stamp, MonoMs() + DumpPatienceMs(postgres_))) return false;
  LogInfo("source={} the log has the schema, so this dump is not needed: {}", source_,
          dump.status().ToString());
  if (!watch_.NeedsCheck(stamp) && !jobs_.HoldsRecoveryPoint()) Confirm(dump_began_us_);
  return true;
}

// Records the finished dump. Indexes, views and functions can change without any table's shape.
Status SchemaJobs::TakeSchema() {
  const SchemaDump dump = schema_dump_;
  ASSIGN_OR_RETURN(const bool excused, IsExcused(dump.get()));
  if (excused) {
    schema_dump_ = {};
    NoteSchema(Status::Ok());
    return {};
  }
  // Mark changed tables as pending before their SQL reaches the log.
  const Dump& texts = dump.get();
  if (!schema_outdated_ && texts.ok() &&
      (watch_.NeedsCheck(texts->stamp) || texts->pre_data != pre_data_ ||
       texts->post_data != post_data_))
    RETURN_IF_ERROR(CheckSchema());
  schema_dump_ = {};
  // A changed stamp repeats the dump often, and a migration may hold its lock for a minute.
  if (texts.status().code() != Code::kUnavailable) {
    NoteSchema(texts.status());
  } else if (Clock::now() >= failure_counts_at_) {
    failure_counts_at_ = Clock::now() + std::chrono::milliseconds(DumpPatienceMs(postgres_));
    NoteSchema(texts.status());
  }
  if (schema_outdated_) return {};
  std::vector<v1::Draft> drafts = NewSchema(texts);
  AddSqlTables(texts, &drafts);
  // The parts of a very large schema come first, so that both its sections appear in one batch.
  for (const v1::Draft& draft : drafts) RETURN_IF_ERROR(batches_.AddParts(draft.payload()));
  RETURN_IF_ERROR(batches_.Flush());
  for (v1::Draft& draft : drafts) batches_.Add(std::move(draft));
  if (texts.ok()) Confirm(recorded_dump_us_ = dump_began_us_);
  return batches_.Flush();
}

// Notes the result of pg_dump. Returns false if it should run again, because the cause is
// temporary, such as a lock. The first few such failures raise no alarm.
bool SchemaJobs::NoteSchema(const Status& status) {
  constexpr int kTornDumpsMax = 30;  // then the alarm names what keeps changing
  // A migration has torn the dump. That is no fault, and rows must not be copied without their SQL.
  if (status.code() == Code::kDiverged) {
    LogInfo("source={} the dump is repeated: {}", source_, status.ToString());
    const Msg hint =
        Msg("if a job keeps replacing a table whose rows nobody needs, name it as SCHEMA.TABLE in "
            "postgres.exclude");
    if (++torn_dumps_ >= kTornDumpsMax) {
      stats_.schema_trouble = status.WithHint(hint).ToString();
      stats_.schema_cause = status.cause();
    }
    return false;
  }
  torn_dumps_ = 0;
  dump_failures_ = status.ok() ? 0 : dump_failures_ + 1;
  if (!status.ok()) LogWarning("source={} the dump failed: {}", source_, status.ToString());
  if (status.code() == Code::kUnavailable && dump_failures_ < kDumpsMax) return false;
  stats_.schema_trouble = status.ok() ? "" : status.ToString();
  stats_.schema_cause = status.cause();
  return true;
}

// Returns records for the sections of a dump that the log does not have yet.
std::vector<v1::Draft> SchemaJobs::NewSchema(const Result<postgres::SchemaTexts>& dump) {
  std::vector<v1::Draft> drafts;
  if (!dump.ok()) return drafts;
  watch_.NoteSql(dump->stamp, dump->left_out, MonoMs() + DumpPatienceMs(postgres_));
  if (!dump->left_out.empty()) {
    LogInfo("source={} the dump leaves out what is excluded and was just dropped or renamed: {}",
            source_, NamesText(std::vector(dump->left_out.begin(), dump->left_out.end())));
  }
  const auto take = [&drafts](const char* item, const std::string& now, std::string* before) {
    if (now == *before) return;
    *before = now;
    drafts.push_back(PutDraft(item, now));
  };
  take(kPreDataItem, dump->pre_data, &pre_data_);
  take(kPostDataItem, dump->post_data, &post_data_);
  return drafts;
}

// Lists in the statistics what is not in the log, with the reasons.
void SchemaJobs::ListNotCaptured() {
  const std::map<std::string, LeftOutTable> before = std::exchange(stats_.not_captured, {});
  stats_.mapping_mistake = MappingMistake();
  // If a table has several reasons, the first one is kept.
  const auto add = [&](const std::string& name, const std::string& why, bool passes,
                       Cause cause = Cause::kNone) {
    const int64_t since_us = before.contains(name) ? before.at(name).since_us : WallUs();
    stats_.not_captured.insert({name, {why, since_us, passes, cause}});
  };
  for (const auto& [table, failure] : shared_.unread) {
    add(table.Display(), failure.why.message(), failure.why.code() == Code::kUnavailable,
        failure.why.cause());
  }
  for (const postgres::TableInfo& table : inventory_.Unpublished()) {
    add(table.shape.name.Display(),
        Msg("an open transaction keeps it out of the publication").English(), true);
  }
  for (const TableName& table : state_.pending)
    add(table.Display(), Msg("it is not copied yet").English(), true);
  for (const auto& [table, why] : inventory_.refused) {
    add(table.Display(), why, AwaitsIdentity(table),
        inventory_.denied.contains(table) ? Cause::kAccessLacking : Cause::kNone);
  }
  for (const TableName& table : inventory_.unlogged) {
    add(table.Display(), Msg("it is unlogged").English(), false);
  }
  for (const auto& [sequence, table] : shared_.refused_sequences) {
    add(table.Display(), Msg("no right to read sequence {}", {sequence.Display()}).English(), false,
        Cause::kAccessLacking);
  }
  if (shared_.refused_objects.empty()) return;
  add(Msg("large objects").English(),
      Msg("no right to read {}", {sql::NamesText(shared_.refused_objects)}).English(), false,
      Cause::kAccessLacking);
}

// A mapping may name tables that this SPSE never had. But a table that is gone has left its
// packages.
std::string SchemaJobs::MappingMistake() {
  for (const auto& [name, shape] : state_.tables) {
    if (postgres_.mapping.Names(shape.root)) mapped_tables_.insert(shape.root);
  }
  std::set<TableName> missing = mapped_tables_;
  for (const auto& [name, table] : inventory_.captured) missing.erase(table.shape.root);
  for (const auto& [name, shape] : state_.tables) missing.erase(shape.root);
  for (const TableName& name : inventory_.unlogged) missing.erase(name);
  std::vector<std::string> gone;
  for (const TableName& name : missing) {
    if (common::Captures(postgres_, name) && !inventory_.Has(name)) gone.push_back(name.Display());
  }
  std::string other = inventory_.mapping_mistake.message();
  if (gone.empty()) return other;
  return Msg("these tables were dropped or renamed: {}", {sql::NamesText(gone)}).English() +
         (other.empty() ? "" : "; " + other);
}

}  // namespace kembar::agent
