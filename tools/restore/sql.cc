// SPDX-License-Identifier: Apache-2.0
// sql.cc — see sql.h.
#include "tools/restore/sql.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/base/decimal.h"
#include "replicator/schema/limits.h"
#include "tools/capture/parts.h"

namespace kembar::restore {
namespace {

constexpr size_t kKeysPerQuery = 500;
constexpr size_t kNamesMax = 20;

// Whether the error ends the whole transaction, because the statement did not cause it: a lost
// connection, a conflict with another transaction, resources, an operator, the server's disk.
bool EndsAll(std::string_view sqlstate) {
  constexpr std::array<std::string_view, 5> kClasses = {"08", "40", "53", "57", "58030"};
  return sqlstate.empty() || std::any_of(kClasses.begin(), kClasses.end(),
                                         [&](auto prefix) { return sqlstate.starts_with(prefix); });
}

}  // namespace

Status RolledBack(const Status& why) {
  return Status(why.code(), why.message() + "; nothing was written to the database",
                why.hint().empty() ? "the same restore can be run again" : why.hint());
}

Result<std::optional<Refusal>> Try(postgres::Connection* connection,
                                   const std::function<Status()>& work) {
  RETURN_IF_ERROR(connection->Execute("SAVEPOINT kembar"));
  const Status done = work();
  if (!done.ok() && EndsAll(connection->sqlstate())) return done;
  std::optional<Refusal> refusal;
  if (!done.ok()) refusal = {connection->sqlstate(), done.message()};
  const std::string undo = refusal ? "ROLLBACK TO SAVEPOINT kembar; " : "";
  RETURN_IF_ERROR(connection->Execute(undo + "RELEASE SAVEPOINT kembar"));
  return refusal;
}

std::string NamesText(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size() && i < kNamesMax; ++i) {
    text += (i == 0 ? "" : ", ") + names[i];
  }
  if (names.size() > kNamesMax) {
    text += " and " + std::to_string(names.size() - kNamesMax) + " more";
  }
  return text;
}

std::string QuoteColumns(std::span<const std::string> columns) {
  std::string sql;
  for (const std::string& column : columns) sql += (sql.empty() ? "" : ", ") + QuoteIdent(column);
  return sql;
}

std::string QuoteTexts(std::span<const std::string> texts) {
  std::string sql;
  for (const std::string& text : texts) sql += (sql.empty() ? "(" : ", ") + QuoteLiteral(text);
  return texts.empty() ? "(NULL)" : sql + ")";
}

std::string InKeys(const TableName& table, std::span<const std::string> columns,
                   std::span<const std::vector<std::string>> keys) {
  std::string sql;
  for (const auto& key : keys) {
    sql += sql.empty() ? "(" : ", (";
    for (size_t i = 0; i < key.size(); ++i) {
      std::string value = QuoteLiteral(key[i]);
      // A value of a composite type. PostgreSQL must be told which type it is.
      if (key[i].starts_with('(')) {
        value = "coalesce(" + value + ", (NULL::" + QuoteTable(table) + ")." +
                QuoteIdent(columns[i]) + ")";
      }
      sql += (i == 0 ? "" : ", ") + value;
    }
    sql += ")";
  }
  return "(" + QuoteColumns(columns) + ") IN (" + sql + ")";
}

Status ForKeys(const TableName& table, std::span<const std::string> columns,
               std::span<const std::vector<std::string>> keys,
               const std::function<Status(const std::string& condition)>& each) {
  for (; !keys.empty(); keys = keys.subspan(std::min(kKeysPerQuery, keys.size()))) {
    RETURN_IF_ERROR(each(InKeys(table, columns, keys.first(std::min(kKeysPerQuery, keys.size())))));
  }
  return {};
}

Status ReadRows(postgres::Connection* connection, const capture::TableShape& table,
                const std::vector<std::string>& columns, const std::string& condition,
                const std::function<Status(FoundRow)>& each) {
  std::vector<size_t> key;
  for (const std::string& column : table.key) {
    const auto at = std::find(columns.begin(), columns.end(), column);
    CHECK_MSG(at != columns.end(), "rows are read with their key");
    key.push_back(static_cast<size_t>(at - columns.begin()));
  }
  const std::string name = QuoteTable(table.name);
  const std::string list = QuoteColumns(columns);
  // Do not read a whole table with SELECT: to plan it, the server opens the functions of the
  // table's indexes, and these may need the application's search path. Without columns, COPY takes
  // no list.
  const std::string what =
      condition.empty() ? name + (list.empty() ? "" : " (" + list + ")")
                        : "(SELECT " + list + " FROM ONLY " + name + " WHERE " + condition + ")";
  std::vector<std::string_view> key_values;
  return connection->CopyOut(
      "COPY " + what + " TO STDOUT", [&](std::span<const capture::ValueView> values) -> Status {
        if (values.size() != columns.size()) {
          return {Code::kCorrupt, "a row has " + std::to_string(values.size()) + " values"};
        }
        FoundRow row{.item = {}, .payload = capture::EncodeRow(columns, values), .values = values};
        row.sha256 = capture::StoredDigest(row.payload);
        key_values.clear();
        for (const size_t i : key) key_values.push_back(values[i].value_or(""));
        row.item = key.empty() ? KeylessRowItem(table.name, row.sha256, 1)
                               : RowItem(table.name, key_values);
        return each(std::move(row));
      });
}

std::vector<std::string> PayloadColumns(const capture::TableShape& table) {
  std::vector<std::string> columns;
  for (const capture::Column& column : table.columns) {
    if (!column.generated) columns.push_back(column.name);
  }
  return columns;
}

Result<std::vector<std::string>> KeyOf(const capture::Row& row,
                                       const std::vector<std::string>& columns) {
  std::vector<std::string> values;
  for (const std::string& column : columns) {
    const capture::Value* value = row.Find(column);
    if (value == nullptr || !*value) {
      return Status(Code::kCorrupt, "the row has no value in its key column " + column);
    }
    values.push_back(**value);
  }
  return values;
}

Status WriteLargeObject(postgres::Connection* connection, const std::string& key,
                        const std::string* bytes) {
  const size_t slash = key.find('/');
  uint64_t part = 0;
  if (slash == key.npos || !ReadNumber(std::string_view(key).substr(slash + 1), &part)) {
    return Status(Code::kCorrupt, "no such part of a large object: " + key);
  }
  const std::string oid = key.substr(0, slash);
  if (bytes == nullptr && part == 0) {
    return connection->Execute(
        "SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid = $1::oid", {oid});
  }
  uint64_t size = part * kPartBytes;
  if (bytes != nullptr) {
    RETURN_IF_ERROR(
        connection->Execute("SELECT lo_create($1::oid) WHERE NOT EXISTS"
                            " (SELECT 1 FROM pg_largeobject_metadata WHERE oid = $1::oid)",
                            {oid}));
    RETURN_IF_ERROR(connection->Execute("SELECT lo_put($1::oid, $2::bigint, $3::bytea)",
                                        {oid, std::to_string(size), "\\x" + ToHex(*bytes)}));
    size += bytes->size();
    // Only the last part is not full.
    if (bytes->size() == kPartBytes) return {};
  }
  return connection->Execute(
      // Only shorten the object: it may already have been cut before this part.
      "SELECT lo_close(fd) FROM (SELECT fd, CASE WHEN lo_lseek64(fd, 0, 2) > $2::bigint"
      " THEN lo_truncate64(fd, $2::bigint) END FROM (SELECT lo_open(oid, 131072) AS fd"
      " FROM pg_largeobject_metadata WHERE oid = $1::oid OFFSET 0) AS opened OFFSET 0) AS cut",
      {oid, std::to_string(size)});
}

}  // namespace kembar::restore
