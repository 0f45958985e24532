// SPDX-License-Identifier: Apache-2.0
// row_writer.h — writes rows from a log into tables, with COPY, on the connections of a pool.
//
// A log returns rows package by package, so the tables are mixed. The writer collects rows for each
// table, and sends them as one COPY when they reach 4 MiB.
//
// The rows are fitted already (migration.h), so columns are matched by name. A column that the
// table lacks is left out and counted. A column that a payload lacks gets the table's default. Rows
// that the server refuses are reported one by one, with the COPY that would write them. So are the
// rows of a table that could not be created.
//
// The next rows are decoded while a COPY runs. So only the writer may use the pool's connections
// between the first Add and the end of Flush.
//
// Thread-safety: used by one thread. `on_refused` is called on others, but never on two at once.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/history/captured.h"
#include "tools/common/postgres/catalog.h"
#include "tools/restore/rows/connection_pool.h"
#include "tools/restore/rows/schema_objects.h"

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
  RowWriter(ConnectionPool* pool, const std::vector<postgres::TableInfo>& tables,
            const history::CapturedDatabase& captured, OnRefused on_refused);
  // A COPY runs here only if the caller has met an error, which it reports.
  ~RowWriter() { pool_->Wait().IgnoreError(); }

  Status Add(const TableName& table, std::string_view payload);
  Status Flush();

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
  Status Write(postgres::Connection* connection, const TableName& name, const std::string& copy,
               std::string_view rows);

  ConnectionPool* const pool_;
  const OnRefused on_refused_;
  std::map<TableName, Table> tables_;
  RowCounts counts_;
  size_t buffered_ = 0;  // the bytes of all collected rows
  Mutex mutex_;          // for on_refused_, and for the numbers in counts_.tables
};

}  // namespace kembar::restore
