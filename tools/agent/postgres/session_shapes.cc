// SPDX-License-Identifier: Apache-2.0
// session_shapes.cc — see session.h: records what a reader needs to fit rows to the log's SQL.

#include <set>
#include <utility>

#include "tools/agent/postgres/session.h"

namespace kembar::agent {

Result<bool> Session::MayDiffer(const capture::TableIdentity& table) {
  ASSIGN_OR_RETURN(
      const postgres::Value same,
      database_.connection()->QueryValue(
          "SELECT 1 FROM pg_class WHERE oid = $1::oid AND relfilenode = $2::oid AND relnatts = "
          "$3::int",
          {std::to_string(table.table), std::to_string(table.file), std::to_string(table.width)}));
  return !same;
}

// Returns the record that tells the identities of the dump's tables, unless the log has it.
std::optional<v1::Draft> Session::NewSqlTables(const Result<postgres::SchemaTexts>& dump) {
  if (!dump.ok()) return std::nullopt;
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
  std::string payload = capture::EncodeSqlTables(sql);
  if (std::exchange(sql_tables_, payload) == payload) return std::nullopt;
  return PutDraft(capture::kSqlTablesItem, std::move(payload));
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
  std::optional<v1::Draft> tables = NewSqlTables(snapshot_->dump.get());
  return tables ? batches_.AddChange(*std::move(tables)) : Status::Ok();
}

}  // namespace kembar::agent
