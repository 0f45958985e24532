// SPDX-License-Identifier: Apache-2.0
// row_writer.h — writes rows from a log into tables, with COPY, inside the caller's transaction.
//
// A log returns rows package by package, so the tables are mixed. The writer collects rows for each
// table, and sends them as one COPY when they reach 4 MiB.
//
// The rows are fitted already (migration.h), so columns are matched by name. A column that the
// table lacks is left out and counted. A column that a payload lacks gets the table's default. Rows
// that the server refuses are reported one by one, with the COPY that would write them. So are the
// rows of a table that could not be created.
//
// The next rows are decoded while a COPY runs. So only the writer may use the connection between
// the first Add and the end of Flush.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <future>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/past/captured.h"
#include "tools/common/postgres/catalog.h"
#include "tools/restore/rows/objects.h"

namespace kembar::restore {

struct RowCounts {
  std::map<TableName, uint64_t> tables;  // rows written, for each table that exists
  // The number of rows that have a column or a table which the schema lacks. For a column, only
  // values other than NULL count.
  std::map<std::pair<TableName, std::string>, uint64_t> left_out_columns;
  std::map<TableName, uint64_t> left_out_tables;
};

class RowWriter {
 public:
  RowWriter(postgres::Connection* connection, const std::vector<postgres::TableInfo>& tables,
            const Captured& captured, OnRefused on_refused);

  Status Add(const TableName& table, std::string_view payload);
  Status Flush();
  // Afterwards the connection is free until the next Add.
  Status Wait() { return writing_.valid() ? writing_.get() : Status::Ok(); }

  // The counts are complete only after Flush.
  const RowCounts& counts() const { return counts_; }

 private:
  struct Table {
    std::vector<std::string> known;    // the columns that the table has
    std::vector<std::string> columns;  // the columns of the collected rows
    std::vector<std::string> keys;     // these columns as JSON keys, for AppendCopyLine
    std::string data;                  // the collected rows
    uint64_t rows = 0;                 // how many rows were collected
  };

  Result<std::string> KeepKnown(const TableName& name, std::string_view payload, Table* table);
  Status StartCopy(const TableName& name, Table* table);
  Status Write(const TableName& name, const std::string& copy, std::string_view rows);

  postgres::Connection* const connection_;
  const OnRefused on_refused_;
  std::map<TableName, Table> tables_;
  RowCounts counts_;
  size_t buffered_ = 0;          // the bytes of all collected rows
  std::future<Status> writing_;  // the running COPY; only it uses connection_ and counts_.tables
};

}  // namespace kembar::restore
