// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/value_probe.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

constexpr size_t kTriedRows = 2'000;
constexpr size_t kTriedBytes = size_t{4} << 20;
constexpr uint32_t kFirstUnstableType = 10'000;  // lower OIDs are the same in every database

// array_in reads each value as COPY does: with the type's own function, and without any cast.
constexpr char kTryValues[] =
    "DO $$ DECLARE one pg_catalog.text; marks pg_catalog.text := ''; BEGIN"
    " FOREACH one IN ARRAY pg_catalog.current_setting('kembar.tried')::pg_catalog.text[] LOOP BEGIN"
    " PERFORM pg_catalog.array_in(pg_catalog.array_out(ARRAY[one]),"
    " pg_catalog.current_setting('kembar.type')::pg_catalog.oid,"
    " pg_catalog.current_setting('kembar.modifier')::int) IS NULL WHERE one IS NOT NULL;"
    " marks := pg_catalog.concat(marks, '+');"
    " EXCEPTION WHEN data_exception OR integrity_constraint_violation"
    " OR syntax_error_or_access_rule_violation OR raise_exception"
    " THEN marks := pg_catalog.concat(marks, '-'); END; END LOOP;"
    " PERFORM pg_catalog.set_config('kembar.tried', marks, true); END $$";

std::string ArrayOfColumn(const std::vector<capture::Row>& rows, const std::string& column) {
  std::string array;
  for (const capture::Row& row : rows) {
    const capture::ValueView value = row.Text(column);
    array += array.empty() ? '{' : ',';
    if (!value) {
      array += "NULL";
      continue;
    }
    array += '"';
    for (const char c : *value) array.append(c == '"' || c == '\\' ? 1 : 0, '\\').push_back(c);
    array += '"';
  }
  return array + '}';
}

}  // namespace

Status ValueProbe::Add(const capture::TableShape& table, history::Version row,
                       const std::set<std::string>& columns) {
  if (table_ != &table) RETURN_IF_ERROR(Flush());
  table_ = &table;
  columns_.insert(columns.begin(), columns.end());
  bytes_ += row.payload.size();
  waiting_.push_back(std::move(row));
  return waiting_.size() < kTriedRows && bytes_ < kTriedBytes ? Status() : Flush();
}

// The type is 0 if this database does not have it.
Result<capture::ColumnIdentity> ValueProbe::TypeOf(size_t column) {
  capture::ColumnIdentity type = table_->identity.columns[column];
  if (type.type >= kFirstUnstableType) type.type = 0;
  if (!has_tables_) return type;
  ASSIGN_OR_RETURN(
      const postgres::Rows found,
      connection_->Query(
          "SELECT atttypid, atttypmod, attnotnull OR typnotnull, atthasdef OR attidentity <> '' OR"
          " typdefault IS NOT NULL FROM pg_catalog.pg_attribute JOIN pg_catalog.pg_type t ON t.oid "
          "="
          " atttypid WHERE attrelid = pg_catalog.to_regclass($1)::oid AND attname = $2",
          {postgres::QuoteTable(table_->name), table_->columns[column].name}));
  if (found.empty()) return capture::ColumnIdentity();
  return capture::ColumnIdentity{.type = postgres::Number<uint32_t>(found[0][0]),
                                 .modifier = postgres::Number<int32_t>(found[0][1]),
                                 .required = found[0][2] == "t",
                                 .default_id = found[0][3] == "t" ? 1U : 0U};
}

// Returns a mark for each row: '+' if it is accepted, '-' if it is refused, '?' if that is not
// known.
Result<std::string> ValueProbe::Try(const capture::ColumnIdentity& type,
                                    const std::vector<capture::Row>& rows,
                                    const std::string& column) {
  std::string marks;
  const auto ask = [&]() -> Status {
    RETURN_IF_ERROR(connection_->Execute(
        "SELECT pg_catalog.set_config('kembar.tried', $1, true) IS NULL,"
        " pg_catalog.set_config('kembar.type', $2, true), pg_catalog.set_config('kembar.modifier', "
        "$3, true)",
        {ArrayOfColumn(rows, column), std::to_string(type.type), std::to_string(type.modifier)}));
    RETURN_IF_ERROR(connection_->Execute(kTryValues));
    ASSIGN_OR_RETURN(const postgres::Value answer,
                     connection_->QueryValue("SELECT pg_catalog.current_setting('kembar.tried')"));
    marks = postgres::Text(answer);
    return {};
  };
  if (type.type != 0) RETURN_IF_ERROR(restore::TryInSavepoint(connection_, ask).status());
  // If the server refuses the trial itself, the writer reports each row that it refuses too.
  marks.resize(rows.size(), has_tables_ ? '+' : '?');
  // A log does not know every default.
  const char of_none = !type.required || type.default_id != 0 ? '+' : has_tables_ ? '-' : '?';
  for (size_t at = 0; at < rows.size(); ++at) {
    if (!rows[at].Text(column)) marks[at] = of_none;
  }
  return marks;
}

Status ValueProbe::Flush() {
  if (waiting_.empty()) return {};
  if (before_use_) RETURN_IF_ERROR(before_use_());
  std::vector<capture::Row> rows;
  for (const history::Version& one : waiting_) {
    ASSIGN_OR_RETURN(rows.emplace_back(), capture::DecodeRow(one.payload).Prepend(one.Which()));
  }
  std::vector<std::set<std::string>> emptied(rows.size()), lost(rows.size());
  std::vector<bool> unsure(rows.size());
  for (size_t i = 0; i < table_->identity.columns.size(); ++i) {
    const std::string& column = table_->columns[i].name;
    if (!columns_.contains(column) || table_->columns[i].generated) continue;
    ASSIGN_OR_RETURN(const capture::ColumnIdentity type, TypeOf(i));
    ASSIGN_OR_RETURN(const std::string marks, Try(type, rows, column));
    for (size_t at = 0; at < rows.size(); ++at) {
      if (marks[at] != '+') (type.required ? lost : emptied)[at].insert(column);
      if (marks[at] == '?') unsure[at] = true;
    }
  }
  columns_.clear();
  for (size_t at = 0; at < rows.size(); ++at) {
    const bool is_lost = !lost[at].empty();
    if (!is_lost && emptied[at].empty()) continue;
    RefusedValues::OfTable& of_table = (is_lost ? refused_.lost : refused_.emptied)[table_->name];
    of_table.at_most = of_table.at_most || unsure[at];
    of_table.rows.Add(waiting_[at]);
    std::vector<capture::ValueView> values(rows[at].values.begin(), rows[at].values.end());
    for (size_t i = 0; i < values.size() && !is_lost; ++i) {
      if (emptied[at].contains(rows[at].columns[i])) values[i].reset();
    }
    waiting_[at].payload = capture::EncodeRow(rows[at].columns, values);
    of_table.columns.merge((is_lost ? lost : emptied)[at]);
  }
  bytes_ = 0;
  for (history::Version& row : std::exchange(waiting_, {})) RETURN_IF_ERROR(each_(std::move(row)));
  return {};
}

Result<RefusedValues> ProbeOldValues(postgres::Connection* connection, history::LogReader* log,
                                     const Migration& migration) {
  const auto skip = [](const history::Version&) { return Status(); };
  ValueProbe trial(connection, /*has_tables=*/false, skip);
  RETURN_IF_ERROR(connection->Execute("BEGIN READ ONLY"));
  Status tried =
      FitChangingTables(log, migration, skip, std::bind_front(&ValueProbe::Add, &trial)).status();
  if (tried.ok()) tried = trial.Flush();
  const Status ended = connection->Execute("ROLLBACK");
  RETURN_IF_ERROR(tried.ok() ? ended : tried);
  return trial.refused();
}

}  // namespace kembar::restore
