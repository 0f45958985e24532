// SPDX-License-Identifier: Apache-2.0
// catalog_stamp.cc — ReadCatalogStamp of catalog.h.
#include <fmt/core.h>

#include "tools/common/postgres/catalog.h"

namespace kembar::postgres {
namespace {

// A catalog that a dump or the capture depends on. Its row counts unless `owner`, an OID in it, is
// that of a temporary schema or relation. If that is a part of a table, the row counts for the
// table.
struct StampedCatalog {
  const char* name;
  const char* owner = "0";
  // OIDs below 16384 belong to the system. Of such objects, a dump has only the rights.
  const char* only = "true";
  const char* version = "xmin";  // it changes with the row
};
constexpr StampedCatalog kStampedCatalogs[] = {
    {"class", "oid", "oid >= 16384"},
    {"attribute", "attrelid", "attrelid >= 16384 AND attnum > 0 OR attacl IS NOT NULL"},
    {"attrdef", "adrelid"},
    {"constraint", "coalesce(nullif(conrelid, 0), connamespace)"},
    // An older server makes an index valid without a transaction.
    {"index", "indrelid", "true", "concat(xmin, indisvalid)"},
    {"inherits", "inhrelid"},
    {"partitioned_table", "partrelid"},
    {"sequence", "seqrelid"},
    {"trigger", "tgrelid"},
    {"rewrite", "ev_class"},
    {"policy", "polrelid"},
    {"statistic_ext", "stxrelid"},
    {"namespace", "oid"},
    // An array type changes only with its element.
    {"type", "coalesce(nullif(typrelid, 0), typnamespace)",
     "oid >= 16384 AND typinput <> 'array_in'::regproc OR typacl IS NOT NULL"},
    {"proc", "pronamespace", "oid >= 16384 OR proacl IS NOT NULL"},
    {"operator", "oprnamespace", "oid >= 16384"},
    {"collation", "collnamespace", "oid >= 16384"},
    {"description", "objoid", "objoid >= 16384"},
    {"depend", "objid", "classid = 'pg_class'::regclass AND objid >= 16384"},
    {"depend", "0", "refclassid = 'pg_extension'::regclass"},
    {"class", "0", "oid < 16384 AND relacl IS NOT NULL", "concat(oid, relacl)"},
    {"description", "0", "objoid = 2200"},  // the schema "public"
    // These two decide what the agent's role may read.
    {"roles", "0", "true", "concat(oid, rolname, rolcanlogin, rolsuper, rolinherit)"},
    {"database", "0", "datname = current_database()", "datdba"},
    {"am"},
    {"amop", "0", "oid >= 16384"},
    {"amproc", "0", "oid >= 16384"},
    {"transform"},
    {"ts_parser"},
    {"ts_template"},
    {"enum"},
    {"cast"},
    {"opclass"},
    {"opfamily"},
    {"conversion"},
    {"language"},
    {"extension"},
    {"event_trigger"},
    {"default_acl"},
    {"seclabel"},
    {"ts_config"},
    {"ts_config_map"},
    {"ts_dict"},
    {"foreign_data_wrapper"},
    {"foreign_server"},
    {"foreign_table"},
    {"auth_members"},
    {"db_role_setting"},
    {"publication"},
    {"publication_rel"}};

// The TOAST table, the indexes and the sequences of each ordinary table, and that table itself.
constexpr char kPartsOfTables[] =
    "heaps AS (SELECT pg_catalog.unnest(ARRAY[oid, reltoastrelid]) AS part, oid AS whole"
    " FROM pg_class WHERE relkind = 'r' AND oid >= 16384),"
    " parts AS (SELECT part, whole FROM heaps WHERE part <> 0"
    " UNION ALL SELECT objid, whole FROM heaps JOIN (SELECT indexrelid, indrelid FROM pg_index"
    " UNION ALL SELECT objid, refobjid FROM pg_depend JOIN pg_sequence ON seqrelid = objid"
    " WHERE classid = 'pg_class'::regclass"
    " AND refclassid = classid) AS d (objid, heap) ON heap = part)";

// Begins a query with `counted`: the owner and the hash of each row that counts.
std::string WithCountedRows() {
  std::string rows;
  for (const StampedCatalog& catalog : kStampedCatalogs) {
    rows += fmt::format("{}SELECT {}::oid, hashtext({}::text) FROM pg_{} WHERE {}",
                        rows.empty() ? "" : " UNION ALL ", catalog.owner, catalog.version,
                        catalog.name, catalog.only);
  }
  return fmt::format(
      "WITH schemas AS (SELECT oid FROM pg_namespace n"
      " WHERE nspname ~ '^pg_(toast_)?temp_' OR NOT {}), passing AS (TABLE schemas"
      " UNION ALL SELECT oid FROM pg_class WHERE relnamespace IN (TABLE schemas)),"
      " counted AS (SELECT * FROM ({} OFFSET 0) AS r (owner, hash)"
      " WHERE owner NOT IN (TABLE passing))",
      OutsideRepack("n.oid"), rows);
}

// Gives one row for each table, and one without a name for all the rest. A full join never becomes
// a nested loop, however wrong the statistics of the catalog are.
std::string StampQuery() {
  return fmt::format(
      "{}, {}, sums AS (SELECT whole, sum(hash) AS hash FROM counted"
      " FULL JOIN parts ON part = owner GROUP BY 1)"
      " SELECT ({}), nspname, relname, hash FROM sums LEFT JOIN pg_class c ON c.oid = whole"
      " LEFT JOIN pg_namespace n ON n.oid = relnamespace WHERE hash IS NOT NULL ORDER BY whole",
      WithCountedRows(), kPartsOfTables, kTableFilesQuery);
}

}  // namespace

Status RenewCatalogStamp(Connection* connection, const IsCaptured& is_captured,
                         CatalogStamp* stamp) {
  static const std::string sql =
      WithCountedRows() + " SELECT (" + kTableFilesQuery + "), sum(hash) FROM counted";
  ASSIGN_OR_RETURN(const Rows rows, connection->QueryDefinitions(sql));
  if (rows.at(0).at(0) == stamp->files && Number<int64_t>(rows[0].at(1)) == stamp->sum) return {};
  ASSIGN_OR_RETURN(*stamp, ReadCatalogStamp(connection, is_captured));
  return {};
}

Result<CatalogStamp> ReadCatalogStamp(Connection* connection, const IsCaptured& is_captured) {
  static const std::string sql = StampQuery();
  ASSIGN_OR_RETURN(const Rows rows, connection->QueryDefinitions(sql));
  CatalogStamp stamp{Text(rows.at(0).at(0)), ""};
  for (const std::vector<Value>& row : rows) {
    stamp.sum += Number<int64_t>(row[3]);
    const TableName table{Text(row[1]), Text(row[2])};
    (!row[2] || is_captured(table) ? stamp.all : stamp.excluded[table]) += Text(row[3]) + " ";
  }
  return stamp;
}

}  // namespace kembar::postgres
