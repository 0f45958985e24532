// SPDX-License-Identifier: Apache-2.0
// session_shapes.cc — see session.h: records what a reader needs to fit rows to the log's SQL.

#include <algorithm>
#include <set>
#include <utility>

#include "tools/agent/postgres/session.h"
#include "tools/restore/sql.h"

namespace kembar::agent {
namespace {

void AddSequenceDrafts(const SequenceRecords::Changes& changes, std::vector<v1::Draft>* drafts) {
  for (const auto& [name, state] : changes) {
    drafts->push_back(state ? PutDraft(SequenceItem(name), capture::EncodeSequence(*state))
                            : DeleteDraft(SequenceItem(name)));
  }
}

}  // namespace

Status Session::LoadShapes() {
  ASSIGN_OR_RETURN(const auto payload, log_.Get(kNoPackage, capture::kSqlTablesItem));
  sql_tables_ = payload.value_or("");
  ASSIGN_OR_RETURN(
      const postgres::Value database,
      database_.connection()->QueryValue(
          "SELECT system_identifier::text || '/' || d.oid::text"
          " FROM pg_control_system(), pg_database d WHERE datname = current_database()"));
  // Without a valid record of this database, sequences have their own names until the next dump.
  const Result<capture::SqlTables> sql = capture::DecodeSqlTables(sql_tables_);
  const bool valid =
      sql.ok() && sql->database == database && sql->sql == ToHex(Sha256({recorded_.pre_data}));
  sequence_records_ = {recorded_.sequences, valid ? sql->sequences : SequenceRecords::Names()};
  return log_.List({.package = kNoPackage, .item_prefix = kTablePrefix, .deleted = true},
                   [this](const restore::Version& table) {
                     const TableName name = ParseItem(table.item).table;
                     if (postgres_.mapping.Names(name)) mapped_tables_.insert(name);
                     return Status::Ok();
                   });
}

// A mapping may name tables that this SPSE never had. But a table that is gone has left its
// packages.
std::string Session::MappingMistake() {
  for (const auto& [name, shape] : state_.tables) {
    if (postgres_.mapping.Names(shape.root)) mapped_tables_.insert(shape.root);
  }
  std::set<TableName> missing = mapped_tables_;
  for (const auto& [name, table] : inventory_.captured) missing.erase(table.shape.root);
  for (const auto& [name, shape] : state_.tables) missing.erase(shape.root);
  for (const TableName& name : inventory_.unlogged) missing.erase(name);
  std::vector<std::string> gone;
  for (const TableName& name : missing) {
    if (Captures(postgres_, name) && !inventory_.Has(name)) gone.push_back(name.Display());
  }
  std::string other = inventory_.mapping_mistake.message();
  if (gone.empty()) return other;
  return Msg("these tables were dropped or renamed: {}", {restore::NamesText(gone)}).English() +
         (other.empty() ? "" : "; " + other);
}

Status Session::Sequences() {
  std::vector<v1::Draft> drafts;
  RETURN_IF_ERROR(AddSequences(/*repeat=*/false, &drafts));
  for (v1::Draft& draft : drafts) batches_.Add(std::move(draft));
  return batches_.Flush();
}

Status Session::AddSequences(bool repeat, std::vector<v1::Draft>* drafts) {
  if (postgres_.sequences_every_s == 0) return {};
  postgres::Connection* const connection = database_.connection();
  auto listed = postgres::ListSequences(
      connection, [this](const TableName& name) { return Captures(postgres_, name); });
  // A sequence is locked, was dropped, or has a new owner. The next period tries again.
  const std::string& sqlstate = connection->sqlstate();
  const bool passes = sqlstate == "55P03" || sqlstate == "42P01" || sqlstate == "42501";
  if (!listed.ok() && passes) return {};
  RETURN_IF_ERROR(listed.status());
  refused_sequences_ = listed->refused;
  std::erase_if(refused_sequences_,
                [this](const auto& entry) { return !Captures(postgres_, entry.second); });
  ASSIGN_OR_RETURN(const postgres::Value end,
                   connection->QueryValue("SELECT pg_current_wal_flush_lsn()"));
  ASSIGN_OR_RETURN(const Lsn written, capture::ParseLsn(postgres::Text(end)));
  AddSequenceDrafts(sequence_records_.Take({*std::move(listed), written, covered_}, repeat),
                    drafts);
  return {};
}

Result<bool> Session::IsHeldBy(uint32_t oid, uint32_t xid) {
  ASSIGN_OR_RETURN(const postgres::Value held,
                   database_.connection()->QueryValue(
                       "SELECT 1 FROM pg_locks WHERE granted GROUP BY virtualtransaction"
                       " HAVING bool_or(relation = $1::oid AND mode = 'AccessExclusiveLock')"
                       " AND bool_or(transactionid::text = $2)",
                       {std::to_string(oid), std::to_string(xid)}));
  return held.has_value();
}

Result<bool> Session::MayDiffer(const capture::TableIdentity& table) {
  ASSIGN_OR_RETURN(
      const postgres::Value same,
      database_.connection()->QueryValue(
          "SELECT 1 FROM pg_class WHERE oid = $1::oid AND relfilenode = $2::oid AND relnatts = "
          "$3::int",
          {std::to_string(table.table), std::to_string(table.file), std::to_string(table.width)}));
  return !same;
}

// Adds the record that tells the identities of the dump's tables, unless the log has it. The
// sequences follow it under their names in that dump.
Status Session::AddSqlTables(const Result<postgres::SchemaTexts>& dump,
                             std::vector<v1::Draft>* drafts) {
  if (!dump.ok()) return {};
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
    if (Captures(postgres_, name)) sql.sequences[oid] = name;
  }
  std::string payload = capture::EncodeSqlTables(sql);
  if (std::exchange(sql_tables_, payload) == payload) return {};
  drafts->push_back(PutDraft(capture::kSqlTablesItem, std::move(payload)));
  AddSequenceDrafts(sequence_records_.TakeSql(std::move(sql.sequences)), drafts);
  return AddSequences(/*repeat=*/true, drafts);
}

// Begins a reconciliation. It may drop a column whose values are now in a table that it cannot copy
// yet. So the log must first know that this table is awaited.
Status Session::MarkNewTables() {
  const auto is_whole = [](const auto& table) { return !table.second.storage.empty(); };
  if (!complete_ && std::ranges::none_of(state_.tables, is_whole)) return {};  // the first copy
  for (const auto& [name, table] : inventory_.captured) {
    if (state_.tables.contains(name) || !state_.MarkPending(table.shape)) continue;
    RETURN_IF_ERROR(batches_.AddChange(TableDraft(state_.tables.at(name))));
  }
  return {};
}

// A restore fits only unread tables to an older SQL. So while the dump fails, the tables that this
// SQL describes wrongly must stay unread. Otherwise a renamed column would come back empty.
Result<std::map<TableName, Status>> Session::TablesWithoutSql(const std::set<TableName>& tables) {
  std::map<TableName, Status> withheld;
  const Status why = snapshot_->dump.get().status();
  if (why.ok() || recorded_.pre_data.empty()) return withheld;
  std::map<TableName, TableShape> in_sql;
  if (const Result<capture::SqlTables> sql = capture::DecodeSqlTables(sql_tables_); sql.ok()) {
    for (const TableShape& shape : sql->changed) in_sql[shape.name] = shape;
  }
  // Any other table is in the SQL as it was last copied.
  const restore::ListQuery newest_first{.package = kNoPackage,
                                        .item_prefix = kTablePrefix,
                                        .versions_max = restore::kAllVersions,
                                        .with_payload = true,
                                        .deleted = true};
  RETURN_IF_ERROR(log_.List(newest_first, [&in_sql](const restore::Version& version) {
    const Result<TableShape> shape = capture::DecodeTable(version.payload);  // a deletion has none
    if (!shape.ok() || !shape->storage.empty())
      in_sql.try_emplace(ParseItem(version.item).table, shape.ok() ? *shape : TableShape());
    return Status::Ok();
  }));
  for (const TableName& name : tables) {
    const auto now = inventory_.captured.find(name);
    const bool differs = now == inventory_.captured.end()
                             ? state_.tables.contains(name)
                             : !now->second.shape.HasFormOf(in_sql[name]);
    if (differs) withheld[name] = why;
  }
  return withheld;
}

// Ends a reconciliation. The log gets the snapshot's SQL also for tables that could not be read.
Status Session::RecordUnread(const std::vector<TableDifference>& differences) {
  for (const TableDifference& difference : differences) {
    // The stream had a gap before this copy, or damage has ended it in the middle of the table.
    const bool harmless = difference.records == 0 || state_.interrupted.contains(difference.table);
    if (difference.failure.ok() || (complete_ && harmless)) continue;
    TableShape shape = state_.tables.at(difference.table);
    shape.identity.missed = true;
    if (state_.Record(shape)) RETURN_IF_ERROR(batches_.AddChange(TableDraft(shape)));
  }
  // The last check may have seen a newer schema than this snapshot. So it proves no moment now.
  moment_.NoteSchemaCheck({});
  context_->schema_wanted = true;
  std::vector<v1::Draft> drafts;
  RETURN_IF_ERROR(AddSqlTables(snapshot_->dump.get(), &drafts));
  if (drafts.empty()) RETURN_IF_ERROR(AddSequences(/*repeat=*/false, &drafts));
  for (v1::Draft& draft : drafts) RETURN_IF_ERROR(batches_.AddChange(std::move(draft)));
  return {};
}

}  // namespace kembar::agent
