// SPDX-License-Identifier: Apache-2.0
// row_writer.cc — see row_writer.h.
#include "tools/restore/row_writer.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "replicator/schema/json_text.h"
#include "tools/capture/row.h"
#include "tools/postgres/copy_text.h"

namespace kembar::restore {
namespace {

constexpr size_t kTableBytes = size_t{4} << 20;
// The limit for all tables together, because a database may have a thousand partitions.
constexpr size_t kAllBytes = size_t{64} << 20;

}  // namespace

RowWriter::RowWriter(postgres::Connection* connection,
                     const std::vector<postgres::TableInfo>& tables, const Captured& captured,
                     OnRefused on_refused)
    : connection_(connection), on_refused_(std::move(on_refused)) {
  for (const postgres::TableInfo& table : tables) {
    if (!table.has_rows) continue;
    columns_.emplace(table.shape.name, PayloadColumns(table.shape));
    counts_.tables.emplace(table.shape.name, 0);
  }
  for (const auto& [name, shape] : captured.tables) {
    if (columns_.emplace(name, PayloadColumns(shape)).second) not_made_.insert(name);
  }
}

Status RowWriter::Add(const TableName& table, std::string_view payload) {
  if (!columns_.contains(table)) {
    ++counts_.left_out_tables[table];
    return {};
  }
  Buffer& buffer = buffers_[table];
  const size_t before = buffer.data.size();
  const bool whole = !buffer.copy.empty() && buffer.left_out.empty();
  if (whole && postgres::AppendPayload(payload, buffer.keys, &buffer.data)) {
    buffered_ += buffer.data.size() - before;
  } else {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
    RETURN_IF_ERROR(AddDecoded(table, row, &buffer));
  }
  if (buffer.data.size() >= kTableBytes) return FlushOne(table, &buffer);
  return buffered_ >= kAllBytes ? Flush() : Status::Ok();
}

Status RowWriter::AddDecoded(const TableName& table, const capture::Row& row, Buffer* buffer) {
  if (buffer->copy.empty() || buffer->columns != row.columns) {
    RETURN_IF_ERROR(FlushOne(table, buffer));
    Prepare(table, row.columns, buffer);
  }
  std::vector<capture::ValueView> values;
  values.reserve(buffer->taken.size());
  for (const size_t i : buffer->taken) values.emplace_back(row.values[i]);
  for (const size_t i : buffer->left_out) {
    if (row.values[i]) ++counts_.left_out_columns[{table, row.columns[i]}];
  }
  const size_t before = buffer->data.size();
  postgres::AppendCopyRow(values, &buffer->data);
  buffered_ += buffer->data.size() - before;
  return {};
}

Status RowWriter::Flush() {
  for (auto& [table, buffer] : buffers_) RETURN_IF_ERROR(FlushOne(table, &buffer));
  return Wait();
}

Status RowWriter::Wait() { return writing_.valid() ? writing_.get() : Status::Ok(); }

void RowWriter::Prepare(const TableName& table, const std::vector<std::string>& columns,
                        Buffer* buffer) const {
  const std::vector<std::string>& known = columns_.at(table);
  buffer->columns = columns;
  buffer->taken.clear();
  buffer->left_out.clear();
  buffer->keys.clear();
  std::vector<std::string> names;
  for (size_t i = 0; i < columns.size(); ++i) {
    const bool there = std::find(known.begin(), known.end(), columns[i]) != known.end();
    (there ? buffer->taken : buffer->left_out).push_back(i);
    if (there) names.push_back(columns[i]);
    AppendJsonText(columns[i], &buffer->keys.emplace_back());
    buffer->keys.back() += ':';
  }
  // A table without columns has rows nonetheless; COPY then takes no list.
  buffer->copy = "COPY " + QuoteTable(table) +
                 (names.empty() ? std::string() : " (" + QuoteColumns(names) + ")") + " FROM STDIN";
}

Status RowWriter::FlushOne(const TableName& table, Buffer* buffer) {
  if (buffer->data.empty()) return {};
  buffered_ -= buffer->data.size();
  RETURN_IF_ERROR(Wait());
  writing_ = std::async(std::launch::async, [this, table = table, copy = buffer->copy,
                                             rows = std::exchange(buffer->data, {})] {
    return Write(table, copy, rows);
  });
  return {};
}

// If the server refuses the rows, tries each half separately, until it finds the wrong row.
Status RowWriter::Write(const TableName& table, const std::string& copy, std::string_view rows) {
  if (not_made_.contains(table))
    return Refuse(table, copy, rows, {"", "the table could not be created"});
  uint64_t written = 0;
  ASSIGN_OR_RETURN(const std::optional<Refusal> refusal, Try(connection_, [&]() -> Status {
                     ASSIGN_OR_RETURN(written, connection_->CopyIn(copy, rows));
                     return {};
                   }));
  if (!refusal) {
    counts_.tables[table] += written;
    return {};
  }
  // A line end inside of a value is escaped, so each one ends a row.
  const size_t middle = rows.find('\n', rows.size() / 2 - 1) + 1;
  const size_t half = middle < rows.size() ? middle : rows.find('\n') + 1;
  if (half == rows.size()) return Refuse(table, copy, rows, *refusal);
  RETURN_IF_ERROR(Write(table, copy, rows.substr(0, half)));
  return Write(table, copy, rows.substr(half));
}

Status RowWriter::Refuse(const TableName& table, const std::string& copy, std::string_view rows,
                         const Refusal& why) const {
  return on_refused_(
      {{std::string(kRowsType), table.Display(), copy + ";\n" + std::string(rows) + "\\.\n"},
       why.reason,
       why.sqlstate});
}

}  // namespace kembar::restore
