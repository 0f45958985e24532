// SPDX-License-Identifier: Apache-2.0
#include "tools/common/sql/sql.h"

#include <set>

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"
#include "replicator/log/record.h"
#include "replicator/schema/limits.h"

namespace kembar::sql {

Status RolledBack(const Status& why) {
  return Status(why.code(), Msg("{}; nothing was written to the database", {why.what()}),
                why.hint().empty() ? Msg("the same restore can be run again") : why.advice());
}

std::string NamesText(const std::vector<std::string>& names) {
  constexpr size_t kNamesMax = 20;
  if (names.size() <= kNamesMax) return CommaList(names, std::identity());
  return CommaList(std::span(names).first(kNamesMax), std::identity()) + " and " +
         std::to_string(names.size() - kNamesMax) + " more";
}

std::string QuoteColumns(std::span<const std::string> columns) {
  return CommaList(columns, QuoteIdent);
}

std::string CopyTarget(const TableName& table, std::span<const std::string> columns) {
  // A table without columns can still have rows. COPY does not accept an empty list.
  return QuoteTable(table) + (columns.empty() ? "" : " (" + QuoteColumns(columns) + ")");
}

Status ForKeys(const TableName& table, std::span<const std::string> columns,
               std::span<const RowKey> keys,
               const std::function<Status(const std::string& condition)>& each) {
  constexpr size_t kKeysPerQuery = 500;
  const auto quote_key = [&](const RowKey& key) {
    std::string sql;
    for (size_t i = 0; i < key.size(); ++i) {
      std::string value = QuoteLiteral(key[i]);
      // This may be a value of a composite type. PostgreSQL must be told which type it is.
      if (key[i].starts_with('(') && i < columns.size()) {
        value = "coalesce(" + value + ", (NULL::" + QuoteTable(table) + ")." +
                QuoteIdent(columns[i]) + ")";
      }
      sql += (i == 0 ? "" : ", ") + value;
    }
    return "(" + sql + ")";
  };
  for (size_t from = 0; from < keys.size(); from += kKeysPerQuery) {
    const auto group = keys.subspan(from, std::min(kKeysPerQuery, keys.size() - from));
    RETURN_IF_ERROR(
        each("(" + QuoteColumns(columns) + ") IN (" + CommaList(group, quote_key) + ")"));
  }
  return {};
}

Status DeleteRows(postgres::Connection* connection, const capture::TableShape& table,
                  std::span<const RowKey> keys) {
  return ForKeys(table.name, table.key, keys, [&](const std::string& condition) {
    return connection->Execute("DELETE FROM ONLY " + QuoteTable(table.name) + " WHERE " +
                               condition);
  });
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
  // Do not read a whole table with SELECT: to plan it, the server opens the functions of the
  // table's indexes, and these may need the application's search path.
  const std::string what = condition.empty()
                               ? CopyTarget(table.name, columns)
                               : "(SELECT " + QuoteColumns(columns) + " FROM ONLY " +
                                     QuoteTable(table.name) + " WHERE " + condition + ")";
  std::vector<std::string_view> key_values;
  return connection->CopyOut(
      "COPY " + what + " TO STDOUT", [&](std::span<const capture::ValueView> values) -> Status {
        if (values.size() != columns.size()) {
          return {Code::kCorrupt, Msg("a row has {} {value|values}", {values.size()})};
        }
        FoundRow row{.item = {}, .payload = capture::EncodeRow(columns, values), .values = values};
        key_values.clear();
        for (const size_t i : key) key_values.push_back(values[i].value_or(""));
        row.item = key.empty() ? KeylessRowItem(table.name, row.Sha256(), 1)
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

Result<RowKey> KeyOf(const capture::Row& row, const std::vector<std::string>& columns) {
  RowKey values;
  for (const std::string& column : columns) {
    const capture::ValueView value = row.Text(column);
    if (!value)
      return Status(Code::kCorrupt, Msg("the row has no value in its key column {}", {column}));
    values.emplace_back(*value);
  }
  return values;
}

Status WriteLargeObject(postgres::Connection* connection, const history::Version& part) {
  const std::string key = ParseItem(part.item).key;  // "OID/N"
  const std::string oid = key.substr(0, key.find('/'));
  uint64_t number = 0;
  if (!ReadNumber(key.substr(key.find('/') + 1), &number)) {
    return Status(Code::kCorrupt, Msg("no such part of a large object: {}", {part.item}));
  }
  if (part.deleted && number == 0) {
    return connection->Execute(
        "SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid = $1::oid", {oid});
  }
  uint64_t size = number * kPartBytes;
  if (!part.deleted) {
    RETURN_IF_ERROR(
        connection->Execute("SELECT lo_create($1::oid) WHERE NOT EXISTS"
                            " (SELECT 1 FROM pg_largeobject_metadata WHERE oid = $1::oid)",
                            {oid}));
    RETURN_IF_ERROR(connection->Execute("SELECT lo_put($1::oid, $2::bigint, $3::bytea)",
                                        {oid, std::to_string(size), "\\x" + ToHex(part.payload)}));
    size += part.payload.size();
    // Only the last part is not full.
    if (part.payload.size() == kPartBytes) return {};
  }
  return connection->Execute(
      // Only shorten the object: it may already have been cut before this part. 131072 is
      // INV_WRITE, and OFFSET 0 keeps the server from merging the subqueries, so the calls run in
      // this order.
      "SELECT lo_close(fd) FROM (SELECT fd, CASE WHEN lo_lseek64(fd, 0, 2) > $2::bigint"
      " THEN lo_truncate64(fd, $2::bigint) END FROM (SELECT lo_open(oid, 131072) AS fd"
      " FROM pg_largeobject_metadata WHERE oid = $1::oid OFFSET 0) AS opened OFFSET 0) AS cut",
      {oid, std::to_string(size)});
}

Result<uint64_t> WriteLargeObjects(postgres::Connection* connection, history::LogReader* log,
                                   uint64_t index, const std::string& only) {
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = kLargeObjectPrefix + only,
                                 .as_of = history::AtIndex(index),
                                 .with_payload = true};
  std::set<std::string> made;
  RETURN_IF_ERROR(log->List(query, [&](const history::Version& part) -> Status {
    if (ParseItem(part.item).kind != ItemKind::kLargeObject) return {};
    made.insert(part.item.substr(0, part.item.rfind('/')));
    return WriteLargeObject(connection, part).Prepend(Msg::Plain(part.item));
  }));
  return made.size();
}

}  // namespace kembar::sql
