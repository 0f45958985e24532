// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/catalog_watch.h"

#include <iterator>
#include <ranges>
#include <utility>

namespace kembar::agent {
namespace {

constexpr char kUnknownName[] = "?";

constexpr char kAnyExclusiveLock[] =
    "SELECT pg_current_wal_flush_lsn(), EXISTS (SELECT FROM pg_locks"
    " WHERE mode = 'AccessExclusiveLock' AND locktype = 'relation')";

// Who creates a table locks it and its schema. The catalog shows neither a new table nor a new
// schema.
constexpr char kHiddenCommits[] =
    "WITH l AS (SELECT * FROM pg_locks WHERE granted), own AS (SELECT virtualtransaction,"
    " bool_or(relation NOT IN (SELECT oid FROM pg_class)) AS creates FROM l"
    " WHERE locktype = 'relation' AND mode = 'AccessExclusiveLock' GROUP BY 1)"
    " SELECT x.transactionid, creates AND s.objid IS NOT NULL, nspname"
    " FROM own JOIN l x USING (virtualtransaction) LEFT JOIN l s"
    " ON s.virtualtransaction = x.virtualtransaction AND s.classid = 'pg_namespace'::regclass"
    " LEFT JOIN pg_namespace n ON n.oid = s.objid"
    " WHERE x.locktype = 'transactionid' AND x.mode = 'ExclusiveLock'";

}  // namespace

// A commit becomes visible before it frees its locks. So the locks are read before the catalog.
Result<CatalogProbe> TakeCatalogProbe(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Rows first,
                   connection->QueryInTurn({kAnyExclusiveLock, postgres::kTableFilesQuery}));
  CatalogProbe catalog_probe{.files = postgres::Text(first.at(1).at(0))};
  ASSIGN_OR_RETURN(catalog_probe.lsn, capture::ParseLsn(postgres::Text(first.at(0).at(0))));
  if (first.at(0).at(1) != "t") return catalog_probe;
  // The holder may end before its locks are read again. Then only the later files show its work.
  ASSIGN_OR_RETURN(postgres::Rows rows,
                   connection->QueryInTurn({kHiddenCommits, postgres::kTableFilesQuery}));
  catalog_probe.files = postgres::Text(rows.back().at(0));
  rows.pop_back();
  for (const std::vector<postgres::Value>& row : rows) {
    std::set<TableName>& created = catalog_probe.hidden[postgres::Number<uint32_t>(row[0])];
    const std::string schema = row[2].value_or(kUnknownName);
    if (row[1] == "t" && !schema.starts_with("pg_")) created.insert({schema, kUnknownName});
  }
  return catalog_probe;
}

void CatalogWatch::NoteChecked(const postgres::CatalogStamp& stamp, std::set<TableName> uncopied) {
  checked_ = stamp;
  uncopied_ = std::move(uncopied);
  blind_ = owes_check_ = false;
  std::erase_if(hidden_,
                [this](const auto& commit) { return !probe_.hidden.contains(commit.first); });
}

void CatalogWatch::NoteSql(const postgres::CatalogStamp& stamp, const std::set<TableName>& left_out,
                           int64_t rest_until_ms) {
  sql_ = stamp;
  for (const TableName& table : left_out) sql_.excluded.erase(table);
  resting_ = left_out;
  rest_until_ms_ = rest_until_ms;
}

bool CatalogWatch::ExcuseDump(const postgres::CatalogStamp& now, int64_t rest_until_ms) {
  if (now.all != sql_.all) return false;
  resting_ = ChangedExcluded(now);
  rest_until_ms_ = rest_until_ms;
  return true;
}

bool CatalogWatch::NeedsDump(const postgres::CatalogStamp& now, int64_t now_ms) const {
  const auto rests = [&](const TableName& table) {
    return now_ms < rest_until_ms_ && resting_.contains(table);
  };
  return now.all != sql_.all || !std::ranges::all_of(ChangedExcluded(now), rests);
}

std::set<TableName> CatalogWatch::ChangedExcluded(const postgres::CatalogStamp& now) const {
  std::map<TableName, std::string> differing;
  std::ranges::set_symmetric_difference(now.excluded, sql_.excluded,
                                        std::inserter(differing, differing.end()));
  return {std::from_range, std::views::keys(differing)};
}

void CatalogWatch::NoteCopied(const postgres::CatalogStamp& stamp, std::set<TableName> uncopied) {
  // Otherwise the last check may have seen tables that the snapshot lacks.
  if (stamp.files == checked_.files) uncopied_.clear();
  uncopied_.merge(uncopied);
  checked_ = {};
  probe_ = {};
}

bool CatalogWatch::NoteCatalogProbe(CatalogProbe catalog_probe) {
  probe_ = std::move(catalog_probe);
  owes_check_ = probe_.files != checked_.files;
  return owes_check_;
}

std::optional<std::set<TableName>> CatalogWatch::NoteHarm(uint32_t xid) {
  const auto own = probe_.hidden.find(xid);
  if (own != probe_.hidden.end() && !own->second.empty()) hidden_.insert(*own);
  std::set<TableName> tables = uncopied_;
  for (const auto& [commit, created] : hidden_) tables.insert(created.begin(), created.end());
  if (blind_) tables.insert({kUnknownName, kUnknownName});
  return std::exchange(mark_, tables) == tables ? std::nullopt : std::optional(std::move(tables));
}

std::optional<std::set<TableName>> CatalogWatch::Renew() {
  return mark_.empty() ? std::nullopt : NoteHarm(0);
}

}  // namespace kembar::agent
