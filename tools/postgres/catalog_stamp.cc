// SPDX-License-Identifier: Apache-2.0
// catalog_stamp.cc — ReadCatalogStamp of catalog.h.
#include <fmt/core.h>

#include "tools/postgres/catalog.h"

namespace kembar::postgres {
namespace {

// A catalog that a dump or the capture depends on. Its row counts unless `owner`, an OID in it, is
// that of a temporary schema or relation.
struct StampedCatalog {
  const char* name;
  const char* owner = "0";
  const char* only = "true";  // OIDs below 16384 belong to the system
};
constexpr StampedCatalog kStampedCatalogs[] = {
    {"class", "oid", "oid >= 16384"},
    {"attribute", "attrelid", "attrelid >= 16384 AND attnum > 0"},
    {"attrdef", "adrelid"},
    {"constraint", "connamespace"},
    {"index", "indrelid"},
    {"inherits", "inhrelid"},
    {"partitioned_table", "partrelid"},
    {"sequence", "seqrelid"},
    {"trigger", "tgrelid"},
    {"rewrite", "ev_class"},
    {"policy", "polrelid"},
    {"statistic_ext", "stxrelid"},
    {"namespace", "oid"},
    {"type", "typnamespace", "oid >= 16384"},
    {"proc", "pronamespace", "oid >= 16384"},
    {"operator", "oprnamespace", "oid >= 16384"},
    {"collation", "collnamespace", "oid >= 16384"},
    {"description", "objoid", "objoid >= 16384"},
    {"depend", "objid", "classid = 'pg_class'::regclass AND objid >= 16384"},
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

std::string StampQuery() {
  std::string sql =
      "WITH schemas AS (SELECT oid FROM pg_namespace n WHERE nspname ~ '^pg_(toast_)?temp_' OR "
      "NOT " +
      OutsideRepack("n.oid") +
      "), passing AS (TABLE schemas UNION ALL SELECT oid FROM pg_class WHERE relnamespace IN "
      "(TABLE schemas))"
      " SELECT (" +
      kTableFilesQuery +
      "), md5(concat_ws(' ',"
      " (SELECT sum(hashtext(concat(oid, rolname, rolcanlogin))) FROM pg_roles)";
  for (const StampedCatalog& catalog : kStampedCatalogs) {
    sql += fmt::format(
        ", (SELECT concat(count(*), '/', sum(xmin::text::bigint)) FROM pg_{} WHERE {} AND {}::oid "
        "NOT IN (TABLE passing))",
        catalog.name, catalog.only, catalog.owner);
  }
  return sql + "))";
}

}  // namespace

Result<CatalogStamp> ReadCatalogStamp(Connection* connection) {
  static const std::string sql = StampQuery();
  ASSIGN_OR_RETURN(const Rows rows, connection->QueryOften(sql));
  return CatalogStamp{Text(rows.at(0).at(0)), Text(rows.at(0).at(1))};
}

}  // namespace kembar::postgres
