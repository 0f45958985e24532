// SPDX-License-Identifier: Apache-2.0
// sql.h — database helpers that capture, restore, repair, compare and the standby share: pieces of
// SQL, rows in the log's encoding, large objects.
//
// Thread-safety: a function with a connection must run on the thread that owns the connection.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "replicator/schema/database_items.h"
#include "replicator/schema/row.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/postgres/connection.h"

namespace kembar::sql {

using postgres::QuoteIdent, postgres::QuoteLiteral, postgres::QuoteTable, postgres::Text;

// Adds to the error of a restore that nothing was written, and what to do next.
Status RolledBack(const Status& why);

inline bool Contains(const std::vector<std::string>& names, const std::string& name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}
// Joins the texts of the values with commas. No text may be empty.
template <class Values, class TextOf>
std::string CommaList(const Values& values, const TextOf& text_of) {
  std::string list;
  for (const auto& value : values) list += (list.empty() ? "" : ", ") + text_of(value);
  return list;
}
// Joins names for a message, such as "a, b and 3 more".
std::string NamesText(const std::vector<std::string>& names);
// Quotes the columns and joins them: "a", "b".
std::string QuoteColumns(std::span<const std::string> columns);
// Names a table and its columns for COPY.
std::string CopyTarget(const TableName& table, std::span<const std::string> columns);

// The values of a row in the columns of a key.
using RowKey = std::vector<std::string>;
// Returns the row's values in these columns. kCorrupt: one of them is missing or NULL.
Result<RowKey> KeyOf(const capture::Row& row, const std::vector<std::string>& columns);
// Splits any number of keys into groups, and calls `each` with the condition that selects the rows
// of each group: ("a", "b") IN (('1', 'x'), ('2', 'y')).
Status ForKeys(const TableName& table, std::span<const std::string> columns,
               std::span<const RowKey> keys,
               const std::function<Status(const std::string& condition)>& each);
Status DeleteRows(postgres::Connection* connection, const capture::TableShape& table,
                  std::span<const RowKey> keys);

// A row of a database, named and encoded as a log has it.
struct FoundRow {
  std::string item;  // without a key, every row gets the number 1
  std::string payload;
  std::span<const capture::ValueView> values;  // valid only during the callback

  // An initial sync never asks for it, unless the table has no key.
  const Digest& Sha256() const {
    if (!sha256) sha256 = capture::StoredDigest(payload);
    return *sha256;
  }
  mutable std::optional<Digest> sha256 = {};  // only for the function above
};
// Reads the rows for which `condition` holds (empty: all). `columns` must include the key.
Status ReadRows(postgres::Connection* connection, const capture::TableShape& table,
                const std::vector<std::string>& columns, const std::string& condition,
                const std::function<Status(FoundRow)>& each);

// Lists the columns that a row's payload has: all that are not generated.
std::vector<std::string> PayloadColumns(const capture::TableShape& table);

// Writes one part of a large object, inside the caller's transaction. If the part is deleted, the
// object ends before it.
Status WriteLargeObject(postgres::Connection* connection, const history::Version& part);
// Writes the large objects of the log as of `index`, and returns their number. `only` is "OID/" for
// one of them, or empty for all.
Result<uint64_t> WriteLargeObjects(postgres::Connection* connection, history::LogReader* log,
                                   uint64_t index, const std::string& only);

}  // namespace kembar::sql
