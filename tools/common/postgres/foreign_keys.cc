// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/foreign_keys.h"

namespace kembar::postgres {
namespace {

// Lists each column of each foreign key.
constexpr char kForeignKeyColumns[] =
    "SELECT k.place, cn.nspname, c.relname, pn.nspname, p.relname, ca.attname, pa.attname,"
    " f.confdeltype FROM pg_constraint f"
    " JOIN pg_class c ON c.oid = f.conrelid JOIN pg_namespace cn ON cn.oid = c.relnamespace"
    " JOIN pg_class p ON p.oid = f.confrelid JOIN pg_namespace pn ON pn.oid = p.relnamespace"
    " CROSS JOIN LATERAL unnest(f.conkey, f.confkey) WITH ORDINALITY AS k(child, parent, place)"
    " JOIN pg_attribute ca ON ca.attrelid = c.oid AND ca.attnum = k.child"
    " JOIN pg_attribute pa ON pa.attrelid = p.oid AND pa.attnum = k.parent WHERE f.contype = 'f'"
    " ORDER BY f.oid, k.place";

}  // namespace

Result<std::vector<ForeignKey>> ListForeignKeys(Connection* connection) {
  ASSIGN_OR_RETURN(const Rows columns, connection->Query(kForeignKeyColumns));
  std::vector<ForeignKey> keys;
  for (const auto& row : columns) {
    ForeignKey& key = row[0] == "1" ? keys.emplace_back() : keys.back();
    key.child = {Text(row[1]), Text(row[2])};
    key.parent = {Text(row[3]), Text(row[4])};
    key.child_columns.push_back(Text(row[5]));
    key.parent_columns.push_back(Text(row[6]));
    key.cascades = row[7] == "c";
  }
  return keys;
}

}  // namespace kembar::postgres
