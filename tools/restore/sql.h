// SPDX-License-Identifier: Apache-2.0
// sql.h — database helpers that capture, restore, repair, compare and the sink share: transactions,
// savepoints, pieces of SQL, rows in the log's encoding, large objects.
//
// Thread-safety: as the connection.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/capture/facts.h"
#include "tools/postgres/connection.h"

namespace kembar::restore {

class Transaction {
 public:
  explicit Transaction(postgres::Connection* connection) : connection_(connection) {}
  // A failed rollback leaves a broken connection, and the server rolls back by itself.
  ~Transaction() {
    if (open_) (void)connection_->Execute("ROLLBACK");
  }
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  // `how`: "" or "ISOLATION LEVEL REPEATABLE READ READ ONLY".
  Status Begin(const std::string& how = "") {
    RETURN_IF_ERROR(connection_->Execute("BEGIN " + how));
    open_ = true;
    return {};
  }
  Status Commit() {
    open_ = false;
    return connection_->Execute("COMMIT").Prepend("commit");
  }

 private:
  postgres::Connection* const connection_;
  bool open_ = false;
};

// Adds to the error of a restore that nothing was written, and what to do next.
Status RolledBack(const Status& why);

struct Refusal {
  std::string sqlstate;
  std::string reason;
};
// Runs `work` inside the caller's transaction. When the server refuses what it does, only that is
// undone, and the refusal is returned. An error is returned when the transaction cannot go on: a
// full disk, a server that stops, a lost connection.
Result<std::optional<Refusal>> Try(postgres::Connection* connection,
                                   const std::function<Status()>& work);

using postgres::QuoteIdent;
using postgres::QuoteLiteral;
using postgres::QuoteTable;
using postgres::Text;
// "a, b and 3 more": for messages.
std::string NamesText(const std::vector<std::string>& names);
// "a", "b".
std::string QuoteColumns(std::span<const std::string> columns);
// Returns ('a', 'b') for IN. For an empty list, it returns a list that matches nothing.
std::string QuoteTexts(std::span<const std::string> texts);
// ("a", "b") IN (('1', 'x'), ('2', 'y')): selects the rows of a table with these keys. There must
// be at least one key.
std::string InKeys(const TableName& table, std::span<const std::string> columns,
                   std::span<const std::vector<std::string>> keys);
// Splits any number of keys into groups, and calls `each` with the InKeys of each group.
Status ForKeys(const TableName& table, std::span<const std::string> columns,
               std::span<const std::vector<std::string>> keys,
               const std::function<Status(const std::string& condition)>& each);

// A row of a database, named and encoded as a log has it.
struct FoundRow {
  std::string item;  // without a key, every row gets the number 1
  std::string payload;
  Digest sha256{};
  std::span<const capture::ValueView> values;  // of the columns that were asked for
};
// All rows of one table, or those for which `condition` holds. `columns` include the key.
Status ReadRows(postgres::Connection* connection, const capture::TableShape& table,
                const std::vector<std::string>& columns, const std::string& condition,
                const std::function<Status(FoundRow)>& each);

// The columns of a row's payload.
std::vector<std::string> PayloadColumns(const capture::TableShape& table);
// Values of these columns. kCorrupt when the row lacks one, or (a key) it is NULL.
Result<std::vector<std::string>> KeyOf(const capture::Row& row,
                                       const std::vector<std::string>& columns);

// Writes one part of a large object, inside the caller's transaction. `key` is "OID/N", as in the
// item's name. If `bytes` is null, the object ends before this part.
Status WriteLargeObject(postgres::Connection* connection, const std::string& key,
                        const std::string* bytes);

}  // namespace kembar::restore
