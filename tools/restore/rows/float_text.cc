// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/float_text.h"

#include <algorithm>
#include <optional>

#include "replicator/schema/row.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

// `parts` says which type is made of which other one.
constexpr char kColumnsWithFloats[] =
    "WITH RECURSIVE parts (whole, part) AS (SELECT oid, typelem FROM pg_type"
    " UNION ALL SELECT oid, typbasetype FROM pg_type"
    " UNION ALL SELECT rngtypid, rngsubtype FROM pg_range"
    " UNION ALL SELECT reltype, atttypid FROM pg_class c JOIN pg_attribute ON attrelid = c.oid"
    " WHERE attnum > 0 AND reltype <> 0),"  // an index has the type 0, which means "none" above
    " floats (id) AS (SELECT oid FROM pg_type WHERE typtype = 'b' AND typname IN"
    " ('float4', 'float8', 'point', 'line', 'lseg', 'box', 'path', 'polygon', 'circle', 'cube')"
    " UNION SELECT whole FROM parts JOIN floats ON part = id)"
    " SELECT nspname, relname, attname, format_type(atttypid, atttypmod) FROM pg_attribute"
    " JOIN pg_class c ON c.oid = attrelid JOIN pg_namespace n ON n.oid = relnamespace"
    " WHERE relkind = 'r' AND attnum > 0 AND atttypid IN (SELECT id FROM floats)";

}  // namespace

// coalesce gives the literal the type of the column, so no name of a type comes from the log.
std::string TextInColumn(const TableName& table, const std::string& column,
                         const std::string& value) {
  return "format('%s', coalesce(" + postgres::QuoteLiteral(value) +
         ", (NULL::" + postgres::QuoteTable(table) + ")." + postgres::QuoteIdent(column) + "))";
}

// format('%s') gives the text form, also of types that know no equality. This server must write
// the text of both sides, because the source's version may write a number in another way.
Result<int64_t> DeleteRowsLike(postgres::Connection* connection, const TableName& table,
                               const std::string& payload, int64_t count) {
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
  std::string where = "true";
  for (size_t i = 0; i < row.columns.size(); ++i) {
    const std::string column = postgres::QuoteIdent(row.columns[i]);
    const capture::Value& value = row.values[i];
    // "IS NULL" would also take a composite value whose fields are all NULL.
    where += " AND num_nulls(" + column + (value ? ") = 0" : ") = 1");
    if (!value) continue;
    where += " AND format('%s', " + column + ") = (SELECT " +
             TextInColumn(table, row.columns[i], *value) + ")";
  }
  const std::string from = " FROM ONLY " + postgres::QuoteTable(table) + " WHERE ";
  ASSIGN_OR_RETURN(const postgres::Rows deleted,
                   connection->Query("DELETE" + from + "ctid = ANY (ARRAY(SELECT ctid" + from +
                                     where + " LIMIT " + std::to_string(count) + ")) RETURNING 1"));
  return std::ssize(deleted);
}

Result<FloatText> FloatText::Find(postgres::Connection* connection,
                                  const history::CapturedDatabase& captured) {
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->Query(kColumnsWithFloats));
  FloatText found(connection, &captured);
  for (const auto& row : rows) {
    const auto table =
        captured.tables.find(TableName{postgres::Text(row[0]), postgres::Text(row[1])});
    // Another type could round two different numbers to the same one.
    const capture::Column column{.name = postgres::Text(row[2]), .type = postgres::Text(row[3])};
    if (table != captured.tables.end() && std::ranges::count(table->second.columns, column) != 0) {
      found.columns_[table->first].push_back(column.name);
    }
  }
  return found;
}

Status FloatText::Rewrite(std::span<history::Version> rows) const {
  std::vector<capture::Row> decoded(rows.size());
  std::vector<capture::Value*> values;
  std::string sql;
  for (size_t i = 0; i < rows.size(); ++i) {
    const auto table = columns_.find(ParseItem(rows[i].item).table);
    if (table == columns_.end()) continue;
    capture::Row& row = decoded[i];
    ASSIGN_OR_RETURN(row, capture::DecodeRow(rows[i].payload).Prepend(rows[i].Which()));
    for (size_t at = 0; at < row.columns.size(); ++at) {
      capture::Value& value = row.values[at];
      if (!value || !sql::Contains(table->second, row.columns[at])) continue;
      sql += values.empty() ? "VALUES (" : ", (";
      sql += TextInColumn(table->first, row.columns[at], *value) + ")";
      values.push_back(&value);
    }
  }
  if (values.empty()) return {};
  postgres::Rows texts;
  const auto ask = [&]() -> Status {
    ASSIGN_OR_RETURN(texts, connection_->Query(sql));
    return {};
  };
  ASSIGN_OR_RETURN(const std::optional<RefusedPart> refused, TryInSavepoint(connection_, ask));
  // One bad value fails the whole query. Bisect until only its row is left out.
  if (refused) {
    if (rows.size() == 1) return {};
    RETURN_IF_ERROR(Rewrite(rows.first(rows.size() / 2)));
    return Rewrite(rows.subspan(rows.size() / 2));
  }
  for (size_t i = 0; i < values.size(); ++i) *values[i] = texts.at(i).at(0);
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!decoded[i].columns.empty()) Replace(decoded[i], &rows[i]);
  }
  return {};
}

void FloatText::Replace(const capture::Row& row, history::Version* version) const {
  const std::vector<capture::ValueView> values(row.values.begin(), row.values.end());
  version->payload = capture::EncodeRow(row.columns, values);
  version->sha256 = capture::StoredDigest(version->payload);
  const ItemName name = ParseItem(version->item);
  if (const std::optional<KeylessKey> keyless = ParseKeylessKey(name.key)) {
    version->item = KeylessRowItem(name.table, version->sha256, keyless->n);
  } else if (const Result<sql::RowKey> key = sql::KeyOf(row, captured_->tables.at(name.table).key);
             key.ok() && !key->empty()) {
    version->item = RowItem(name.table, std::vector<std::string_view>(key->begin(), key->end()));
  }
}

}  // namespace kembar::restore
