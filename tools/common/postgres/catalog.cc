// SPDX-License-Identifier: Apache-2.0
// catalog.cc — see catalog.h. The queries run on PostgreSQL 10 and later. pg_catalog is always
// searched first. Only unnest is qualified, because a user's function could match it better.
#include "tools/common/postgres/catalog.h"

#include <algorithm>

#include "replicator/base/digest.h"
#include "tools/common/postgres/storage_text.h"

namespace kembar::postgres {
namespace {

// Selects the users' relations `c` with their namespaces `n`. It leaves out those of the system,
// and those of extensions, which CREATE EXTENSION creates again.
std::string FromOurRelations() {
  return " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
         " WHERE c.relpersistence <> 't' AND n.nspname !~ '^pg_' AND n.nspname <> "
         "'information_schema'"
         " AND NOT EXISTS (SELECT FROM pg_depend e"
         " WHERE e.classid = 'pg_class'::regclass AND e.objid = c.oid AND e.deptype = 'e') AND " +
         OutsideRepack("n.oid");
}

// The text of a row can change without an update when a name changes. These queries list such
// names: enum labels, columns of composite types, and what a regclass or similar value can show.
constexpr char kEnumLabels[] = "SELECT oid, enumlabel FROM pg_enum ORDER BY oid";
std::string CompositeColumns() {
  return "SELECT a.attrelid, a.attnum, a.attname, a.atttypid, a.atttypmod"
         " FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid"
         " WHERE a.attnum > 0 AND NOT a.attisdropped AND c.oid >= 16384 AND c.reltype <> 0"
         " AND (c.relkind = 'c' OR c.reltype IN (SELECT pg_catalog.unnest(ARRAY[t.oid, t.typelem])"
         " FROM pg_attribute u JOIN pg_type t ON t.oid = u.atttypid JOIN pg_class h ON h.oid = "
         "u.attrelid WHERE " +
         OutsideRepack("h.relnamespace") + ")) AND " + OutsideRepack("c.relnamespace") +
         " ORDER BY a.attrelid, a.attnum";
}
constexpr char kNamedObjects[] =
    "SELECT 'c', oid, relname, relnamespace FROM pg_class"
    " WHERE oid >= 16384 AND relpersistence <> 't' AND relkind <> 't'"
    " UNION ALL SELECT 'p', oid, proname, pronamespace FROM pg_proc WHERE oid >= 16384"
    " UNION ALL SELECT 't', oid, typname, typnamespace FROM pg_type"
    " WHERE oid >= 16384 AND typrelid = 0"
    " UNION ALL SELECT 'o', oid, oprname, oprnamespace FROM pg_operator WHERE oid >= 16384"
    " UNION ALL SELECT 'f', oid, cfgname, cfgnamespace FROM pg_ts_config"
    " UNION ALL SELECT 'd', oid, dictname, dictnamespace FROM pg_ts_dict"
    " UNION ALL SELECT 'r', oid, rolname, 0 FROM pg_roles"
    " UNION ALL SELECT 'n', oid, nspname, 0 FROM pg_namespace"
    " WHERE nspname !~ '^pg_(toast_)?temp_' ORDER BY 1, 2";

constexpr size_t kSequencesPerQuery = 100;

struct ListedTable {
  TableInfo info;
  std::string parent;              // if the table is a partition: the OID of its parent table
  std::vector<std::string> above;  // the OIDs of the tables that it names in INHERITS
  bool own_types = false;          // some column's type is not the system's
  bool points_to_names = false;    // regclass, regprocedure and the like
  std::vector<size_t> labelled;    // the columns of these two kinds
  bool has_primary_key = false;
};
using ListedTables = std::map<std::string, ListedTable>;  // by OID

Status ReadTables(Connection* connection, ListedTables* tables) {
  const std::string select =
      "SELECT c.oid, nspname, relname, relkind, relpersistence, relreplident, relfilenode,"
      " (SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid AND relispartition),"
      " (SELECT system_identifier::text || '/' || d.oid::text"
      " FROM pg_control_system(), pg_database d"
      " WHERE datname = current_database()),"
      " (SELECT string_agg(r.oid::text || '-' || p.xmin::text, ',' ORDER BY r.oid)"
      " FROM pg_publication_rel r"
      " JOIN pg_publication p ON p.oid = prpubid WHERE prrelid = c.oid)";
  ASSIGN_OR_RETURN(const Rows rows,
                   connection->Query(select + FromOurRelations() + " AND relkind IN ('r', 'p')"));
  for (const auto& row : rows) {
    ListedTable& table = (*tables)[Text(row[0])];
    table.info.oid = Number<uint32_t>(row[0]);
    table.info.shape.name = {Text(row[1]), Text(row[2])};
    table.info.has_rows = row[3] == "r";
    table.info.unlogged = row[4] == "u";
    table.info.replica_identity = Text(row[5])[0];
    table.parent = Text(row[7]);
    table.info.shape.identity = {.database = Text(row[8]),
                                 .table = table.info.oid,
                                 .file = Number<uint32_t>(row[6]),
                                 .published = Text(row[9])};
  }
  ASSIGN_OR_RETURN(
      const Rows heirs,
      connection->Query("SELECT inhrelid, inhparent FROM pg_inherits ORDER BY inhseqno"));
  for (const auto& row : heirs) {
    const auto heir = tables->find(Text(row[0]));
    if (heir == tables->end() || !heir->second.parent.empty()) continue;
    if (tables->contains(Text(row[1]))) heir->second.above.push_back(Text(row[1]));
  }
  return {};
}

Status ReadColumns(Connection* connection, ListedTables* tables) {
  const std::string generated = connection->server_version() >= 120000 ? "attgenerated" : "''";
  const std::string fill =
      connection->server_version() >= 110000
          ? "CASE WHEN atthasmissing THEN pg_catalog.array_to_string(attmissingval, '') END"
          : "NULL";
  const std::string sql =
      "SELECT attrelid, attname, format_type(atttypid, atttypmod), " + generated +
      " <> '', attnum, typnamespace <> 'pg_catalog'::regnamespace, typname ~ '^_?reg',"
      " relfilenode, relnatts, atttypid, atttypmod, pg_attribute.xmin, attnotnull, " +
      fill +
      ", d.oid, (attrelid, attnum) IN (SELECT conrelid, conkey[1] FROM pg_constraint"
      " WHERE contype = 'n' AND NOT convalidated)"
      " FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_class c ON c.oid = attrelid"
      " LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum"
      " WHERE attnum > 0 AND NOT attisdropped AND relkind IN ('r', 'p') AND c.oid >= 16384"
      " ORDER BY attrelid, attnum";
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql));
  for (const auto& row : rows) {
    if (!tables->contains(Text(row[0]))) continue;
    ListedTable& table = tables->at(Text(row[0]));
    table.info.shape.columns.push_back({Text(row[1]), Text(row[2]), row[3] == "t"});
    if (row[5] == "t") table.own_types = true;
    if (row[6] == "t") table.points_to_names = true;
    if (row[5] == "t" || row[6] == "t")
      table.labelled.push_back(table.info.shape.columns.size() - 1);
    // The file comes from this query, so that it belongs to the same state as the columns.
    capture::TableIdentity& identity = table.info.shape.identity;
    identity.file = Number<uint32_t>(row[7]);
    identity.width = Number<uint32_t>(row[8]);
    // Column 15 is true for a NOT NULL constraint that is NOT VALID, which older rows may violate.
    identity.columns.push_back({.number = Number<uint32_t>(row[4]),
                                .type = Number<uint32_t>(row[9]),
                                .modifier = Number<int32_t>(row[10]),
                                .altered_by = Number<uint32_t>(row[11]),
                                .required = row[12] == "t" && row[15] != "t",
                                .fill = row[13],
                                .default_id = Number<uint32_t>(row[14]),
                                .required_if_new = row[15] == "t"});
  }
  return {};
}

// Reads the primary key, or else the index of REPLICA IDENTITY USING INDEX. A deferrable key does
// not count: two rows may share it during a statement, and the server does not identify rows by it.
Status ReadKeys(Connection* connection, ListedTables* tables) {
  // Columns of INCLUDE do not belong to the key.
  const std::string size = connection->server_version() >= 110000 ? "indnkeyatts" : "indnatts";
  const std::string sql =
      "SELECT indrelid, indisprimary, attname, indisreplident FROM pg_index"
      " CROSS JOIN LATERAL pg_catalog.unnest(indkey::int2[]) WITH ORDINALITY AS k(number, place)"
      " JOIN pg_attribute ON attrelid = indrelid AND attnum = k.number"
      " WHERE (indisprimary OR indisreplident) AND indimmediate AND indisvalid AND place <= " +
      size + " ORDER BY indrelid, indisprimary DESC, place";
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql));
  for (const auto& row : rows) {
    if (!tables->contains(Text(row[0]))) continue;
    ListedTable& table = tables->at(Text(row[0]));
    const bool primary = row[1] == "t";
    char& identity = table.info.replica_identity;
    if (primary && identity == 'i' && row[3] != "t") identity = 'n';
    if (primary) table.has_primary_key = true;
    if (primary || !table.has_primary_key) table.info.shape.key.push_back(Text(row[2]));
  }
  return {};
}

// Returns a digest of the answers to these queries. It becomes a part of TableShape::storage.
Result<std::string> Fingerprint(Connection* connection, const std::vector<std::string>& queries) {
  std::string text;
  for (const std::string& sql : queries) {
    ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql).Prepend(Msg("list names")));
    for (const auto& row : rows) {
      for (const Value& value : row) text += Text(value) + "=";
      text += "\n";
    }
  }
  return "/" + ToHex(Sha256({text}));
}

}  // namespace

std::string OutsideRepack(const std::string& schema) {
  return schema +
         " IS DISTINCT FROM (SELECT s.oid FROM pg_catalog.pg_namespace s, pg_catalog.pg_extension "
         "x WHERE s.nspname = 'repack' AND x.extname = 'pg_repack')";
}

Result<std::vector<TableInfo>> ListTables(Connection* connection) {
  ListedTables found;
  RETURN_IF_ERROR(ReadTables(connection, &found).Prepend(Msg("list tables")));
  RETURN_IF_ERROR(ReadColumns(connection, &found).Prepend(Msg("list columns")));
  RETURN_IF_ERROR(ReadKeys(connection, &found).Prepend(Msg("list keys")));
  // We do not check which names a table really uses, for example inside domains, arrays or ranges.
  ASSIGN_OR_RETURN(const auto types, Fingerprint(connection, {kEnumLabels, CompositeColumns()}));
  std::string objects;  // read only if a table needs them
  std::vector<TableInfo> tables;
  for (const auto& [oid, table] : found) {
    if (table.points_to_names && objects.empty()) {
      ASSIGN_OR_RETURN(objects, Fingerprint(connection, {kNamedObjects}));
    }
    capture::TableShape& shape = tables.emplace_back(table.info).shape;
    shape.storage = StorageText(shape.identity);
    if (table.own_types) shape.storage += types;
    if (table.points_to_names) shape.storage += objects;
    for (const size_t column : table.labelled) {
      shape.identity.columns[column].labels = table.points_to_names ? types + objects : types;
    }
    const ListedTable* root = &table;
    while (found.contains(root->parent)) root = &found.at(root->parent);
    shape.root = root->info.shape.name;
    std::vector<std::string> above = table.above;
    for (size_t i = 0; i < above.size(); ++i) {
      const ListedTable& one = found.at(above[i]);
      shape.inherits.push_back(one.info.shape.name);
      above.insert(above.end(), one.above.begin(), one.above.end());
    }
  }
  std::sort(tables.begin(), tables.end(),
            [](const TableInfo& a, const TableInfo& b) { return a.shape.name < b.shape.name; });
  return tables;
}

Result<Sequences> ListSequences(Connection* connection,
                                const std::function<bool(const TableName&)>& wanted) {
  const std::string select =
      "SELECT n.nspname, c.relname, has_schema_privilege(n.oid, 'USAGE')"
      " AND has_sequence_privilege(c.oid, 'SELECT'), coalesce((SELECT t.relname FROM pg_depend d"
      " JOIN pg_class t ON t.oid = d.refobjid WHERE d.classid = 'pg_class'::regclass"
      " AND d.objid = c.oid AND d.refclassid = d.classid AND d.deptype IN ('a', 'i') LIMIT 1),"
      " c.relname), c.oid, (SELECT seqincrement < 0 FROM pg_sequence WHERE seqrelid = c.oid)";
  ASSIGN_OR_RETURN(const Rows rows,
                   connection->Query(select + FromOurRelations() + " AND c.relkind = 'S'"));
  Sequences sequences;
  std::vector<std::string> queries;
  size_t readable = 0;
  for (const auto& row : rows) {
    const TableName name{Text(row[0]), Text(row[1])};
    if (!wanted(name)) continue;
    sequences.oids[name] = Number<uint32_t>(row[4]);
    if (row[5] == "t") sequences.descending.insert(name);
    if (row[2] != "t") {
      sequences.refused[name] = {name.schema, Text(row[3])};
      continue;
    }
    // Only the sequence itself has last_value and is_called.
    if (readable++ % kSequencesPerQuery == 0) queries.emplace_back();
    queries.back() += (queries.back().empty() ? "SELECT " : " UNION ALL SELECT ") +
                      QuoteLiteral(name.schema) + ", " + QuoteLiteral(name.table) +
                      ", last_value, is_called FROM " + QuoteTable(name);
  }
  for (const std::string& sql : queries) {
    ASSIGN_OR_RETURN(const Rows states, connection->Query(sql));
    for (const auto& row : states) {
      sequences.readable[{Text(row[0]), Text(row[1])}] = {Text(row[2]), row[3] == "t"};
    }
  }
  return sequences;
}

Result<std::set<uint32_t>> ListRewritten(Connection* connection) {
  // The function returns the current file node; the catalog shows the one in the snapshot.
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query("SELECT oid FROM pg_class WHERE relkind = 'r' AND relfilenode <> 0"
                        " AND relfilenode IS DISTINCT FROM pg_relation_filenode(oid)"));
  std::set<uint32_t> rewritten;
  for (const auto& row : rows) rewritten.insert(Number<uint32_t>(row[0]));
  return rewritten;
}

Result<bool> HasOtherNames(Connection* connection, const TableInfo& table) {
  // The function returns the current names; the catalog shows those in the snapshot.
  ASSIGN_OR_RETURN(
      const Value other,
      connection->QueryValue(
          "SELECT 1 FROM pg_attribute WHERE attrelid = $1::oid AND attnum > 0 AND NOT attisdropped"
          " AND (pg_identify_object_as_address('pg_class'::regclass, attrelid, "
          "attnum)).object_names"
          " IS DISTINCT FROM ARRAY[$2, $3, attname::text] LIMIT 1",
          {std::to_string(table.oid), table.shape.name.schema, table.shape.name.table}));
  return other.has_value();
}

}  // namespace kembar::postgres
