// SPDX-License-Identifier: Apache-2.0
// catalog.cc — see catalog.h. The queries run on PostgreSQL 10 and later.
#include "tools/postgres/catalog.h"

#include <algorithm>
#include <set>
#include <unordered_map>
#include <utility>

#include "replicator/base/digest.h"

namespace kembar::postgres {
namespace {

// Relations `c` in namespaces `n` that belong to the database's users: neither the system's nor an
// extension's, which CREATE EXTENSION brings back.
constexpr char kOurs[] =
    "c.relpersistence <> 't' AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' "
    "AND NOT EXISTS (SELECT 1 FROM pg_catalog.pg_depend e "
    "WHERE e.classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND e.objid = c.oid "
    "AND e.deptype = 'e') ";

// Lists the names that values of regclass, regprocedure, regtype, regrole and the like can show.
constexpr char kNamedObjects[] =
    "SELECT 'c', oid, relname, relnamespace FROM pg_catalog.pg_class "
    "WHERE oid >= 16384 AND relpersistence <> 't' AND relkind <> 't' "
    "UNION ALL SELECT 'p', oid, proname, pronamespace FROM pg_catalog.pg_proc WHERE oid >= 16384 "
    "UNION ALL SELECT 't', oid, typname, typnamespace FROM pg_catalog.pg_type WHERE oid >= 16384 "
    "AND typrelid = 0 "
    "UNION ALL SELECT 'o', oid, oprname, oprnamespace FROM pg_catalog.pg_operator "
    "WHERE oid >= 16384 "
    "UNION ALL SELECT 'f', oid, cfgname, cfgnamespace FROM pg_catalog.pg_ts_config "
    "UNION ALL SELECT 'd', oid, dictname, dictnamespace FROM pg_catalog.pg_ts_dict "
    "UNION ALL SELECT 'r', oid, rolname, 0 FROM pg_catalog.pg_roles "
    "UNION ALL SELECT 'n', oid, nspname, 0 FROM pg_catalog.pg_namespace "
    "WHERE nspname !~ '^pg_(toast_)?temp_' ORDER BY 1, 2";

constexpr size_t kSequencesPerQuery = 100;

bool IsTrue(const Value& value) { return Text(value) == "t"; }

// A table, with its parent if it is a partition. Its topmost parent is the root.
struct Found {
  TableInfo info;
  uint32_t parent = 0;
  bool own_types = false;        // some column's type is not the system's
  bool points_to_names = false;  // regclass, regprocedure and the like
};
using Tables = std::unordered_map<uint32_t, Found>;

Status ReadTables(Connection* connection, Tables* tables) {
  const std::string sql =
      std::string(
          "SELECT c.oid, n.nspname, c.relname, c.relkind, c.relpersistence, c.relreplident, "
          "(SELECT i.inhparent FROM pg_catalog.pg_inherits i WHERE i.inhrelid = c.oid "
          "AND c.relispartition), c.relfilenode "
          "FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
          "WHERE c.relkind IN ('r', 'p') AND ") +
      kOurs;
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql));
  for (const auto& row : rows) {
    Found found;
    found.info.oid = Number<uint32_t>(row[0]);
    found.info.shape.name = {Text(row[1]), Text(row[2])};
    found.info.has_rows = Text(row[3]) == "r";
    found.info.unlogged = Text(row[4]) == "u";
    found.info.replica_identity = Text(row[5]).empty() ? 'd' : Text(row[5]).front();
    found.parent = Number<uint32_t>(row[6]);
    found.info.shape.storage = Text(row[0]) + "/" + Text(row[7]) + "/";
    tables->emplace(found.info.oid, std::move(found));
  }
  return Status::Ok();
}

Status ReadColumns(Connection* connection, Tables* tables) {
  const bool generated = connection->server_version() >= 120000;
  const std::string sql =
      std::string(
          "SELECT a.attrelid, a.attname, "
          "pg_catalog.format_type(a.atttypid, a.atttypmod), ") +
      (generated ? "a.attgenerated <> ''" : "false") +
      ", a.attnum, t.typnamespace <> 'pg_catalog'::pg_catalog.regnamespace, "
      "t.typname ~ '^_?reg' FROM pg_catalog.pg_attribute a "
      "JOIN pg_catalog.pg_type t ON t.oid = a.atttypid "
      "JOIN pg_catalog.pg_class c ON c.oid = a.attrelid "
      "WHERE a.attnum > 0 AND NOT a.attisdropped AND c.relkind IN ('r', 'p') AND c.oid >= 16384 "
      "ORDER BY a.attrelid, a.attnum";
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql));
  for (const auto& row : rows) {
    const auto table = tables->find(Number<uint32_t>(row[0]));
    if (table == tables->end()) continue;
    table->second.info.shape.columns.push_back({Text(row[1]), Text(row[2]), IsTrue(row[3])});
    table->second.info.shape.storage += Text(row[4]) + ",";
    table->second.own_types = table->second.own_types || IsTrue(row[5]);
    table->second.points_to_names = table->second.points_to_names || IsTrue(row[6]);
  }
  return Status::Ok();
}

// All cells of the rows as one text.
std::string Joined(const Rows& rows) {
  std::string text;
  for (const auto& row : rows) {
    for (const Value& value : row) text += Text(value) + "=";
    text += "\n";
  }
  return text;
}

// The text of a row can change without an update when a name changes: an enum label, a column of a
// composite type, or the target of a regclass or similar value. We do not check which of these
// names a table really uses, for example inside domains, arrays or ranges.
Status ReadNames(Connection* connection, Tables* tables) {
  ASSIGN_OR_RETURN(const Rows labels, connection->Query("SELECT oid, enumlabel FROM "
                                                        "pg_catalog.pg_enum ORDER BY oid"));
  ASSIGN_OR_RETURN(
      const Rows attributes,
      connection->Query(
          "SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.atttypmod "
          "FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_class c ON c.oid = a.attrelid "
          "WHERE a.attnum > 0 AND NOT a.attisdropped AND c.oid >= 16384 AND c.reltype <> 0 "
          "AND (c.relkind = 'c' OR c.reltype IN (SELECT pg_catalog.unnest(ARRAY[t.oid, t.typelem]) "
          "FROM pg_catalog.pg_attribute u JOIN pg_catalog.pg_type t ON t.oid = u.atttypid)) "
          "ORDER BY a.attrelid, a.attnum"));
  const std::string types = ToHex(Sha256({Joined(labels) + Joined(attributes)}));
  std::string objects;  // read only if a table needs them
  for (auto& [oid, table] : *tables) {
    if (table.own_types) table.info.shape.storage += "/" + types;
    if (!table.points_to_names) continue;
    if (objects.empty()) {
      ASSIGN_OR_RETURN(const Rows names, connection->Query(kNamedObjects));
      objects = ToHex(Sha256({Joined(names)}));
    }
    table.info.shape.storage += "/" + objects;
  }
  return Status::Ok();
}

// Reads the primary key, or else the index of REPLICA IDENTITY USING INDEX. A deferrable key does
// not count: two rows may share it during a statement, and the server does not identify rows by it.
Status ReadKeys(Connection* connection, Tables* tables) {
  const bool includes = connection->server_version() >= 110000;  // INCLUDE columns are not key
  const std::string sql = std::string(
                              "SELECT i.indrelid, i.indisprimary, a.attname, i.indisreplident "
                              "FROM pg_catalog.pg_index i "
                              "CROSS JOIN LATERAL pg_catalog.unnest(i.indkey::pg_catalog.int2[]) "
                              "WITH ORDINALITY AS k(attnum, place) "
                              "JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid "
                              "AND a.attnum = k.attnum "
                              "WHERE (i.indisprimary OR i.indisreplident) AND i.indimmediate "
                              "AND i.indisvalid ") +
                          (includes ? "AND k.place <= i.indnkeyatts " : "") +
                          "ORDER BY i.indrelid, i.indisprimary DESC, k.place";
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql));
  std::set<uint32_t> with_primary;
  for (const auto& row : rows) {
    const auto table = tables->find(Number<uint32_t>(row[0]));
    if (table == tables->end()) continue;
    const bool primary = IsTrue(row[1]);
    char& identity = table->second.info.replica_identity;
    if (primary && identity == 'i' && !IsTrue(row[3])) identity = 'n';
    if (primary) with_primary.insert(table->first);
    if (primary || !with_primary.contains(table->first)) {
      table->second.info.shape.key.push_back(Text(row[2]));
    }
  }
  return Status::Ok();
}

TableName RootOf(const Tables& tables, const Found& found) {
  const Found* at = &found;
  for (auto up = tables.find(at->parent); up != tables.end(); up = tables.find(at->parent)) {
    at = &up->second;
  }
  return at->info.shape.name;
}

}  // namespace

Result<std::vector<TableInfo>> ListTables(Connection* connection) {
  Tables found;
  RETURN_IF_ERROR(ReadTables(connection, &found).Prepend("list tables"));
  RETURN_IF_ERROR(ReadColumns(connection, &found).Prepend("list columns"));
  RETURN_IF_ERROR(ReadKeys(connection, &found).Prepend("list keys"));
  RETURN_IF_ERROR(ReadNames(connection, &found).Prepend("list names"));
  std::vector<TableInfo> tables;
  tables.reserve(found.size());
  for (auto& [oid, table] : found) table.info.shape.root = RootOf(found, table);
  for (auto& [oid, table] : found) tables.push_back(std::move(table.info));
  std::sort(tables.begin(), tables.end(),
            [](const TableInfo& a, const TableInfo& b) { return a.shape.name < b.shape.name; });
  return tables;
}

Result<Sequences> ListSequences(Connection* connection,
                                const std::function<bool(const TableName&)>& wanted) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          std::string(
              "SELECT n.nspname, c.relname, pg_catalog.has_schema_privilege(n.oid, 'USAGE') "
              "AND pg_catalog.has_sequence_privilege(c.oid, 'SELECT'), coalesce((SELECT t.relname "
              "FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_class t ON t.oid = d.refobjid "
              "WHERE d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass AND d.objid = c.oid "
              "AND d.refclassid = d.classid AND d.deptype IN ('a', 'i') LIMIT 1), c.relname) "
              "FROM pg_catalog.pg_class c "
              "JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace "
              "WHERE c.relkind = 'S' AND ") +
          kOurs));
  Sequences sequences;
  std::vector<TableName> names;
  for (const std::vector<Value>& row : rows) {
    const TableName name{Text(row[0]), Text(row[1])};
    if (!wanted(name)) continue;
    if (IsTrue(row[2])) {
      names.push_back(name);
    } else {
      sequences.refused[name] = {name.schema, Text(row[3])};
    }
  }
  // Only the sequence itself has last_value and is_called.
  for (size_t from = 0; from < names.size(); from += kSequencesPerQuery) {
    std::string sql;
    for (size_t i = from; i < std::min(from + kSequencesPerQuery, names.size()); ++i) {
      const TableName& name = names[i];
      sql += (sql.empty() ? "SELECT " : " UNION ALL SELECT ") + QuoteLiteral(name.schema) + ", " +
             QuoteLiteral(name.table) + ", last_value, is_called FROM " + QuoteTable(name);
    }
    ASSIGN_OR_RETURN(const Rows states, connection->Query(sql));
    for (const std::vector<Value>& row : states) {
      sequences.readable[{Text(row[0]), Text(row[1])}] = {Text(row[2]), IsTrue(row[3])};
    }
  }
  return sequences;
}

Result<std::set<uint32_t>> ListRewritten(Connection* connection) {
  // The function returns the current file node; the catalog shows the one in the snapshot.
  ASSIGN_OR_RETURN(const Rows rows,
                   connection->Query("SELECT oid FROM pg_catalog.pg_class WHERE relkind = 'r' AND "
                                     "relfilenode <> 0 AND relfilenode IS DISTINCT FROM "
                                     "pg_catalog.pg_relation_filenode(oid)"));
  std::set<uint32_t> rewritten;
  for (const auto& row : rows) rewritten.insert(Number<uint32_t>(row[0]));
  return rewritten;
}

Result<std::vector<ForeignKey>> ListForeignKeys(Connection* connection) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          "SELECT f.oid, cn.nspname, c.relname, pn.nspname, p.relname, ca.attname, pa.attname "
          "FROM pg_catalog.pg_constraint f "
          "JOIN pg_catalog.pg_class c ON c.oid = f.conrelid "
          "JOIN pg_catalog.pg_namespace cn ON cn.oid = c.relnamespace "
          "JOIN pg_catalog.pg_class p ON p.oid = f.confrelid "
          "JOIN pg_catalog.pg_namespace pn ON pn.oid = p.relnamespace "
          // Not qualified: with two arrays it is syntax, not a function.
          "CROSS JOIN LATERAL unnest(f.conkey, f.confkey) "
          "WITH ORDINALITY AS k(child, parent, place) "
          "JOIN pg_catalog.pg_attribute ca ON ca.attrelid = c.oid AND ca.attnum = k.child "
          "JOIN pg_catalog.pg_attribute pa ON pa.attrelid = p.oid AND pa.attnum = k.parent "
          "WHERE f.contype = 'f' "
          "ORDER BY cn.nspname, c.relname, f.conname, f.oid, k.place"));
  std::vector<ForeignKey> keys;
  uint32_t last = 0;
  for (const auto& row : rows) {
    if (keys.empty() || Number<uint32_t>(row[0]) != last) {
      keys.push_back({{Text(row[1]), Text(row[2])}, {Text(row[3]), Text(row[4])}, {}, {}});
    }
    last = Number<uint32_t>(row[0]);
    keys.back().child_columns.push_back(Text(row[5]));
    keys.back().parent_columns.push_back(Text(row[6]));
  }
  return keys;
}

}  // namespace kembar::postgres
