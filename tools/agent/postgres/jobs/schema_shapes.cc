// SPDX-License-Identifier: Apache-2.0
// schema_shapes.cc — see schema_jobs.h: records what a reader needs to fit rows to the log's SQL.

#include <algorithm>
#include <set>
#include <utility>

#include "tools/agent/postgres/jobs/schema_jobs.h"

namespace kembar::agent {
namespace {

void AddSequenceDrafts(const SequenceRecords::Changes& changes, std::vector<v1::Draft>* drafts) {
  for (const auto& [name, state] : changes) {
    drafts->push_back(state ? PutDraft(SequenceItem(name), capture::EncodeSequence(*state))
                            : DeleteDraft(SequenceItem(name)));
  }
}

}  // namespace

Status SchemaJobs::LoadShapes(const history::CapturedDatabase& recorded) {
  pre_data_ = recorded.pre_data;
  post_data_ = recorded.post_data;
  ASSIGN_OR_RETURN(const auto payload, log_.Get(kNoPackage, capture::kSqlTablesItem));
  sql_tables_ = payload.value_or("");
  ASSIGN_OR_RETURN(const auto mark, log_.Get(kNoPackage, capture::UncopiedItem(source_)));
  if (mark) {  // one that cannot be read is open, so that the next check replaces it
    const Result<std::set<TableName>> tables = capture::DecodeUncopied(*mark);
    watch_.LoadMark(tables.ok() ? *tables : std::set{TableName()});
  }
  ASSIGN_OR_RETURN(
      const postgres::Value database,
      database_.connection()->QueryValue(
          "SELECT system_identifier::text || '/' || d.oid::text"
          " FROM pg_control_system(), pg_database d WHERE datname = current_database()"));
  // Without a valid record of this database, sequences have their own names until the next dump.
  const Result<capture::SqlTables> sql = capture::DecodeSqlTables(sql_tables_);
  const bool valid =
      sql.ok() && sql->database == database && sql->sql == ToHex(Sha256({pre_data_}));
  sequence_records_ = {recorded.sequences, valid ? sql->sequences : SequenceRecords::Names()};
  // The link may break while a table is locked, and then no new dump is possible.
  if (valid && context_->last_dump.records == Sha256({pre_data_, post_data_, sql_tables_}))
    watch_.NoteSql(context_->last_dump.stamp);
  // Only a marked table needs its history.
  ASSIGN_OR_RETURN(const capture::SchemaHistory history, recorded.incomplete.empty()
                                                             ? capture::SchemaHistory()
                                                             : log_.ReadSchemaHistory());
  for (const auto& [name, shape] : state_.tables) state_.NoteName(shape);
  for (const TableName& name : recorded.incomplete) {
    for (const capture::TableRecord& record : history.Current(name)) {
      // Another table has had this name, or this one has moved on to a new name. So the rows under
      // it cannot supply the unchanged values of an update (CapturedState::mixed).
      if (record.shape->identity.table != history.ShapeAt(name)->identity.table ||
          history.NewName(name))
        state_.mixed.insert(name);
      for (const capture::TableRecord* own : history.RecordsOf(IdOf(*record.shape)))
        state_.NoteName(*own->shape);
    }
  }
  return log_.List({.package = kNoPackage, .item_prefix = kTablePrefix, .deleted = true},
                   [this](const history::Version& table) {
                     const TableName name = ParseItem(table.item).table;
                     if (postgres_.mapping.Names(name)) mapped_tables_.insert(name);
                     return Status::Ok();
                   });
}

Status SchemaJobs::Sequences() {
  std::vector<v1::Draft> drafts;
  RETURN_IF_ERROR(AddSequences(/*repeat=*/false, &drafts));
  for (v1::Draft& draft : drafts) batches_.Add(std::move(draft));
  return batches_.Flush();
}

Status SchemaJobs::AddSequences(bool repeat, std::vector<v1::Draft>* drafts) {
  if (postgres_.sequences_every_s == 0) return {};
  postgres::Connection* const connection = database_.connection();
  auto listed = postgres::ListSequences(
      connection, [this](const TableName& name) { return common::Captures(postgres_, name); });
  RETURN_IF_ERROR(listed.status());
  shared_.refused_sequences = listed->refused;
  std::erase_if(shared_.refused_sequences,
                [this](const auto& entry) { return !common::Captures(postgres_, entry.second); });
  ASSIGN_OR_RETURN(const postgres::Value end,
                   connection->QueryValue("SELECT pg_current_wal_flush_lsn()"));
  ASSIGN_OR_RETURN(const Lsn written, capture::ParseLsn(postgres::Text(end)));
  AddSequenceDrafts(
      sequence_records_.Take({*std::move(listed), written, stream_.covered()}, repeat), drafts);
  return {};
}

// A sequence may be locked. That must not undo the work before it, so their own job takes over.
void SchemaJobs::AddSequencesOrWait(bool repeat, std::vector<v1::Draft>* drafts) {
  if (!AddSequences(repeat, drafts).ok()) jobs_.Want(SideJob::kSequences);
}

// Adds the record that tells the identities of the dump's tables, unless the log has it. The
// sequences follow it under their names in that dump.
void SchemaJobs::AddSqlTables(const Result<postgres::SchemaTexts>& dump,
                              std::vector<v1::Draft>* drafts) {
  if (!dump.ok()) return;
  std::set<uint32_t> recorded;
  for (const auto& [name, shape] : state_.tables) recorded.insert(shape.identity.table);
  capture::SqlTables sql{.sql = ToHex(Sha256({dump->pre_data}))};
  for (const postgres::TableInfo& table : dump->tables) {
    const TableShape& shape = table.shape;
    const auto known = state_.tables.find(shape.name);
    if (known == state_.tables.end() && !recorded.contains(table.oid)) continue;
    sql.database = shape.identity.database;
    sql.tables.push_back(table.oid);
    const bool as_recorded = known != state_.tables.end() && !known->second.storage.empty() &&
                             known->second.HasFormOf(shape) &&
                             known->second.identity == shape.identity;
    if (!as_recorded) sql.changed.emplace_back(shape).storage.clear();
  }
  for (const auto& [oid, name] : dump->sequences) {
    if (common::Captures(postgres_, name)) sql.sequences[oid] = name;
  }
  std::string payload = capture::EncodeSqlTables(sql);
  context_->last_dump = {watch_.sql(), Sha256({pre_data_, post_data_, payload})};
  if (std::exchange(sql_tables_, payload) == payload) return;
  drafts->push_back(PutDraft(capture::kSqlTablesItem, std::move(payload)));
  AddSequenceDrafts(sequence_records_.TakeSql(std::move(sql.sequences)), drafts);
  AddSequencesOrWait(/*repeat=*/true, drafts);
}

Status SchemaJobs::BeginReconciling(const Dump& dump) {
  for (const TableShape& table : stream_.complete() ? Changed() : std::vector<TableShape>()) {
    if (state_.MarkPending(table))
      RETURN_IF_ERROR(batches_.AddChange(TableDraft(state_.tables.at(table.name))));
  }
  RETURN_IF_ERROR(MarkNewTables());
  std::vector<v1::Draft> sql = NewSchema(dump);
  if (stream_.complete()) AddSqlTables(dump, &sql);
  for (v1::Draft& text : sql) RETURN_IF_ERROR(batches_.AddChange(std::move(text)));
  schema_outdated_ = true;
  return {};
}

// Begins a reconciliation. It may drop a column whose values are now in a table that it cannot copy
// yet. So the log must first know that this table is awaited.
Status SchemaJobs::MarkNewTables() {
  const auto is_whole = [](const auto& table) { return !table.second.storage.empty(); };
  if (!stream_.complete() && std::ranges::none_of(state_.tables, is_whole))
    return {};  // the initial sync
  for (const auto& [name, table] : inventory_.captured) {
    if (state_.tables.contains(name) || !state_.MarkPending(table.shape)) continue;
    RETURN_IF_ERROR(batches_.AddChange(TableDraft(state_.tables.at(name))));
  }
  return {};
}

// A restore fits only unread tables to an older SQL. So while the dump fails, the tables that this
// SQL describes wrongly must stay unread. Otherwise a renamed column would come back empty.
std::map<TableName, Status> SchemaJobs::TablesWithoutSql(
    const Dump& dump, const capture::SchemaHistory& history) const {
  std::map<TableName, Status> withheld;
  const Status why = dump.status();
  if (why.ok() || pre_data_.empty()) return withheld;
  std::map<TableName, TableShape> in_sql;
  if (const Result<capture::SqlTables> sql = capture::DecodeSqlTables(sql_tables_); sql.ok()) {
    for (const TableShape& shape : sql->changed) in_sql[shape.name] = shape;
  }
  for (const auto& [name, table] : inventory_.captured) {
    // Any other table is in the SQL as it was last copied.
    if (const capture::TableRecord* const copy = history.LastCopy(name))
      in_sql.try_emplace(name, *copy->shape);
    if (!table.shape.HasFormOf(in_sql[name])) withheld[name] = why;
  }
  for (const auto& [name, shape] : state_.tables) {
    if (!inventory_.captured.contains(name)) withheld[name] = why;
  }
  return withheld;
}

// Ends a reconciliation. The log gets the snapshot's SQL also for tables that could not be read.
Status SchemaJobs::EndReconciling(const Dump& dump,
                                  const std::vector<TableDifference>& differences) {
  for (v1::Draft& table : MarkRefused()) RETURN_IF_ERROR(batches_.AddChange(std::move(table)));
  for (const TableDifference& difference : differences) {
    // The stream had a gap before this copy, or damage has ended it in the middle of the table.
    const bool harmless = difference.records == 0 || state_.interrupted.contains(difference.table);
    if (difference.failure.ok() || (stream_.complete() && harmless)) continue;
    TableShape shape = state_.tables.at(difference.table);
    shape.identity.missed = true;
    if (state_.Record(shape)) RETURN_IF_ERROR(batches_.AddChange(TableDraft(shape)));
  }
  watch_.NoteCopied(dump.ok() ? dump->stamp : postgres::CatalogStamp(), Uncopied());
  const auto harms = [](const TableDifference& one) {
    return one.extra + one.differing > 0 && one.table != common::kCanaryTable;
  };
  AddMark(std::ranges::any_of(differences, harms) ? watch_.NoteHarm(0) : watch_.Renew());
  jobs_.Want(SideJob::kSchema);
  std::vector<v1::Draft> drafts;
  AddSqlTables(dump, &drafts);
  if (drafts.empty()) AddSequencesOrWait(/*repeat=*/false, &drafts);
  for (v1::Draft& draft : drafts) RETURN_IF_ERROR(batches_.AddChange(std::move(draft)));
  return {};
}

}  // namespace kembar::agent
