// SPDX-License-Identifier: Apache-2.0
// standby_applier.h — applies the changes of a source transaction, inside the caller's transaction.
//
// The applier collects changes and keeps only the last one of each row. It deletes all changed
// rows, and then writes those that still exist with COPY. So rows may exchange unique values.
//
// Rows are written with session_replication_role = replica. Triggers and foreign keys have already
// run at the source, and the log holds their effects as separate rows.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tools/common/sql/sql.h"
#include "tools/restore/rows/migration.h"
#include "tools/restore/rows/row_writer.h"
#include "tools/restore/warm/database_standby.h"

namespace kembar::restore {

// The SQLSTATE no_data_found. Here it says that the database lacks a row that the log deletes.
inline constexpr char kRowNotFound[] = "P0002";

class DatabaseStandby::Applier {
 public:
  // `captured` is what the database was filled from. Records are compared with its schema.
  Applier(postgres::Connection* connection, history::LogReader* log,
          history::CapturedDatabase captured, Migration migration,
          const std::vector<postgres::TableInfo>& tables);

  // True: the schema has changed, and the database must be filled again at the next boundary. Added
  // and dropped indexes are applied directly. The server's error for a record may be returned by a
  // later Apply, or by Flush.
  Result<bool> Apply(const history::Version& record, const ItemName& name);

  // Writes the collected changes. Call it before the transaction is committed.
  Status Flush();

  // The large objects that the transaction deletes. They are empty by now.
  std::set<std::string> TakeUnlinked() { return std::exchange(unlinked_, {}); }

  const history::CapturedDatabase& captured() const { return captured_; }
  // The SQLSTATE of the last error.
  const std::string& sqlstate() const {
    return refused_.empty() ? connection_->sqlstate() : refused_;
  }

 private:
  // The collected change of one row. In a table without a key, it covers all equal rows.
  struct RowChange {
    sql::RowKey key;  // the row with this key is deleted first
    std::string payload;
    int64_t copies = 0;  // how many copies to write; negative: how many to delete
  };

  Status AddRows();
  Status ChangeLargeObject(const history::Version& part, const ItemName& name);
  // Returns true if the table is new, or if its columns or its key have changed.
  bool ChangeTable(const TableName& name, const std::string& payload);
  // True: something other than indexes was dropped or changed, or the server refuses a new object.
  Result<bool> ChangeIndexes(const std::string& post_data);
  Status Gather(const history::Version& record, const ItemName& name);
  Result<sql::RowKey> KeyIn(const TableName& table, const std::string& payload) const;
  Status DeleteEqualRows(const TableName& table, const std::string& payload, int64_t count);

  postgres::Connection* const connection_;
  history::LogReader* const log_;
  history::CapturedDatabase captured_;
  const Migration migration_;                      // at the boundary of captured_
  std::map<TableName, capture::TableShape> made_;  // the tables that the database has
  std::string refused_;                            // SQLSTATE of the rows that the server refused
  ConnectionPool pool_;                            // only connection_
  RowWriter writer_;
  std::map<TableName, std::map<std::string, RowChange>> rows_;  // by key, or else by digest
  size_t gathered_ = 0;                                         // bytes
  std::set<std::string> unlinked_;
};

}  // namespace kembar::restore
