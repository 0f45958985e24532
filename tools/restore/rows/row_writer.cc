// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/row_writer.h"

#include <utility>

#include "replicator/base/check.h"
#include "replicator/schema/json_text.h"

namespace kembar::restore {
namespace {

constexpr size_t kTableBytes = size_t{4} << 20;
// The limit for all tables together, because a database may have a thousand partitions.
constexpr size_t kAllBytes = size_t{64} << 20;

}  // namespace

RowWriter::RowWriter(ConnectionPool* pool, const std::vector<postgres::TableInfo>& tables,
                     const history::CapturedDatabase& captured, OnRefused on_refused)
    : pool_(pool), on_refused_(std::move(on_refused)) {
  for (const auto& [name, shape] : captured.tables)
    tables_[name].known = sql::PayloadColumns(shape);
  for (const postgres::TableInfo& table : tables) {
    if (!table.has_rows) continue;
    tables_[table.shape.name].known = sql::PayloadColumns(table.shape);
    counts_.tables[table.shape.name] = 0;
  }
}

Status RowWriter::Add(const TableName& name, std::string_view payload) {
  const auto found = tables_.find(name);
  if (found == tables_.end()) {
    ++counts_.left_out_tables[name];
    return {};
  }
  Table& table = found->second;
  size_t before = table.data.size();
  if (!capture::AppendCopyLine(payload, table.keys, &table.data)) {
    ASSIGN_OR_RETURN(const std::string fitting, KeepKnown(name, payload, &table));
    before = table.data.size();
    CHECK(capture::AppendCopyLine(fitting, table.keys, &table.data));
  }
  buffered_ += table.data.size() - before;
  ++table.rows;
  if (table.data.size() >= kTableBytes) return StartCopy(name, &table);
  return buffered_ >= kAllBytes ? Flush() : Status::Ok();
}

// Returns the payload without the columns that the table lacks, and prepares `table` for the
// others.
Result<std::string> RowWriter::KeepKnown(const TableName& name, std::string_view payload,
                                         Table* table) {
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
  std::vector<std::string> columns;
  std::vector<capture::ValueView> values;
  for (size_t i = 0; i < row.columns.size(); ++i) {
    if (sql::Contains(table->known, row.columns[i])) {
      columns.push_back(row.columns[i]);
      values.emplace_back(row.values[i]);
    } else if (row.values[i]) {
      ++counts_.left_out_columns[{name, row.columns[i]}];
    }
  }
  if (columns != table->columns) {
    RETURN_IF_ERROR(StartCopy(name, table));
    table->columns = columns;
    table->keys.clear();
    for (const std::string& column : columns) {
      AppendJsonText(column, &table->keys.emplace_back());
      table->keys.back() += ':';
    }
  }
  return capture::EncodeRow(columns, values);
}

Status RowWriter::Flush() {
  for (auto& [name, table] : tables_) RETURN_IF_ERROR(StartCopy(name, &table));
  return pool_->Wait();
}

Status RowWriter::StartCopy(const TableName& name, Table* table) {
  if (table->data.empty()) return {};
  buffered_ -= table->data.size();
  if (counts_.tables.contains(name)) {
    const MutexLock lock(&mutex_);
    counts_.tables.at(name) += std::exchange(table->rows, 0);
  }
  return pool_->Start([this, name,
                       copy = "COPY " + sql::CopyTarget(name, table->columns) + " FROM STDIN",
                       rows = std::exchange(table->data, {})](postgres::Connection* connection) {
    return Write(connection, name, copy, rows);
  });
}

// If the server refuses the rows, tries each half separately, until it finds the wrong row.
Status RowWriter::Write(postgres::Connection* connection, const TableName& name,
                        const std::string& copy, std::string_view rows) {
  std::optional<RefusedPart> refused =
      RefusedPart{.reason = Msg("the table could not be created").English()};
  if (counts_.tables.contains(name)) {
    ASSIGN_OR_RETURN(refused,
                     TryInSavepoint(connection, [&] { return connection->CopyIn(copy, rows); }));
    if (!refused) return {};
    // A newline inside a value is escaped, so every newline here ends a row.
    const size_t middle = rows.find('\n', rows.size() / 2 - 1) + 1;
    const size_t half = middle > 0 && middle < rows.size() ? middle : rows.find('\n') + 1;
    if (half < rows.size()) {
      RETURN_IF_ERROR(Write(connection, name, copy, rows.substr(0, half)));
      return Write(connection, name, copy, rows.substr(half));
    }
  }
  const MutexLock lock(&mutex_);
  if (counts_.tables.contains(name)) --counts_.tables.at(name);
  refused->object = {kRowsType, name.Display(), copy + ";\n" + std::string(rows) + "\\.\n"};
  return on_refused_(*refused);
}

}  // namespace kembar::restore
