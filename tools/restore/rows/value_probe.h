// SPDX-License-Identifier: Apache-2.0
// value_probe.h — asks a server whether the new types of a migration accept the old values.
//
// A refused value stays empty where its column allows that. Otherwise the row is passed on as it
// is, so that the writer reports it with its SQL.
//
// Thread-safety: none; it uses the connection in Add and in Flush, within a transaction.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/sql/sql.h"
#include "tools/restore/rows/migration.h"

namespace kembar::restore {

struct RefusedValues {
  struct OfTable {
    std::set<std::string> columns = {};
    CountedRows rows = {};
    bool at_most = false;  // only the restored database can tell how many of them it refuses
  };
  std::map<TableName, OfTable> emptied = {}, lost = {};
};

class ValueProbe {
 public:
  // `has_tables`: the connection's database has the restored tables. Otherwise only PostgreSQL's
  // own types are tried, so nothing of the log runs. `before_use` frees the connection.
  ValueProbe(postgres::Connection* connection, bool has_tables,
             history::LogReader::EachVersion each, std::function<Status()> before_use = {})
      : connection_(connection),
        has_tables_(has_tables),
        each_(std::move(each)),
        before_use_(std::move(before_use)) {}

  // It is an EachDoubtful. `table` must live until Flush.
  Status Add(const capture::TableShape& table, history::Version row,
             const std::set<std::string>& columns);
  Status Flush();
  const RefusedValues& refused() const { return refused_; }

 private:
  Result<capture::ColumnIdentity> TypeOf(size_t column);
  Result<std::string> Try(const capture::ColumnIdentity& type,
                          const std::vector<capture::Row>& rows, const std::string& column);

  postgres::Connection* const connection_;
  const bool has_tables_;
  const history::LogReader::EachVersion each_;
  const std::function<Status()> before_use_;
  const capture::TableShape* table_ = nullptr;  // that of the waiting rows
  std::vector<history::Version> waiting_;
  std::set<std::string> columns_;
  size_t bytes_ = 0;
  RefusedValues refused_;
};

// Tries all unknown values in any database of the server, and changes nothing.
Result<RefusedValues> ProbeOldValues(postgres::Connection* connection, history::LogReader* log,
                                     const Migration& migration);

}  // namespace kembar::restore
