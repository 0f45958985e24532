// SPDX-License-Identifier: Apache-2.0
// row_writer.h — writes rows from a log into empty tables, with COPY.
//
// A log returns rows package by package, so the tables are mixed. The writer collects rows for each
// table, and sends them as one COPY when they reach 1 MiB.
//
// Columns are matched by name. A column that the table lacks is left out and counted. A column that
// a payload lacks gets the table's default. Rows that the server refuses are reported one by one,
// with the COPY that would write them. So are the rows of a table that could not be created.
//
// The next rows are decoded while a COPY runs. So only the writer may use the connection between
// the first Add and the end of Flush.
//
// Thread-safety: none; used by one thread.
#pragma once

#include <future>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/postgres/catalog.h"
#include "tools/postgres/connection.h"
#include "tools/restore/captured.h"
#include "tools/restore/objects.h"
#include "tools/restore/sql.h"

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
  // Use the writer inside a transaction of the caller.
  RowWriter(postgres::Connection* connection, const std::vector<postgres::TableInfo>& tables,
            const Captured& captured, OnRefused on_refused);

  Status Add(const TableName& table, std::string_view payload);
  Status Flush();

  // Complete after Flush.
  const RowCounts& counts() const { return counts_; }

 private:
  struct Buffer {
    std::vector<std::string> columns;  // as the payloads have them
    std::vector<size_t> taken;         // which of them go into the table
    std::vector<size_t> left_out;      // and which do not
    std::vector<std::string> keys;     // the columns as JSON, see AppendPayload
    std::string copy;                  // the statement
    std::string data;
  };

  Status AddDecoded(const TableName& table, const capture::Row& row, Buffer* buffer);
  void Prepare(const TableName& table, const std::vector<std::string>& columns,
               Buffer* buffer) const;
  Status FlushOne(const TableName& table, Buffer* buffer);
  Status Wait();
  Status Write(const TableName& table, const std::string& copy, std::string_view rows);
  Status Refuse(const TableName& table, const std::string& copy, std::string_view rows,
                const Refusal& why) const;

  postgres::Connection* const connection_;
  const OnRefused on_refused_;
  std::map<TableName, std::vector<std::string>> columns_;
  std::map<TableName, Buffer> buffers_;
  std::set<TableName> not_made_;  // the schema has these tables, but the database does not
  RowCounts counts_;
  size_t buffered_ = 0;
  std::future<Status> writing_;  // the running COPY; only it uses connection_ and counts_.tables
};

}  // namespace kembar::restore
