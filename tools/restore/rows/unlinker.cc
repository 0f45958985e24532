// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/unlinker.h"

#include <functional>

#include "tools/common/sql/sql.h"

namespace kembar::restore {
namespace {

// A server with the default settings can hold 6,400 locks, for all of its sessions together.
constexpr size_t kUnlinksAtOnce = 200;

// 131072 opens an object for writing. OFFSET 0 keeps the steps in their order.
constexpr char kEmptyBegins[] =
    "SELECT count(lo_close(fd)) FROM (SELECT fd, lo_truncate64(fd, 0) FROM"
    " (SELECT lo_open(oid, 131072) AS fd FROM pg_largeobject_metadata";
constexpr char kEmptyEnds[] = " OFFSET 0) AS opened OFFSET 0) AS cut";

// Deletes the next few objects of the list. True: more are left.
Result<bool> UnlinkSome(postgres::Connection* connection) {
  RETURN_IF_ERROR(connection->Execute(
      "WITH due AS (DELETE FROM kembar.sink_to_unlink WHERE object = ANY (ARRAY(SELECT object FROM"
      " kembar.sink_to_unlink ORDER BY object LIMIT " +
      std::to_string(kUnlinksAtOnce) +
      ")) RETURNING object) SELECT (SELECT lo_unlink(oid) FROM pg_largeobject_metadata"
      " WHERE oid = object) FROM due"));
  ASSIGN_OR_RETURN(const postgres::Value left,
                   connection->QueryValue("SELECT max(object) FROM kembar.sink_to_unlink"));
  return left.has_value();
}

}  // namespace

Status EmptyLargeObject(postgres::Connection* connection, const std::string& oid) {
  return connection->Execute(std::string(kEmptyBegins) + " WHERE oid = $1::oid" + kEmptyEnds,
                             {oid});
}

Status EmptyAllLargeObjects(postgres::Connection* connection) {
  RETURN_IF_ERROR(connection->Execute("DROP TABLE IF EXISTS kembar.sink_to_unlink"));
  return connection->Execute(std::string(kEmptyBegins) + kEmptyEnds);
}

Result<bool> BeginUnlinking(postgres::Connection* connection, const std::set<std::string>& oids) {
  if (oids.empty()) return false;
  const std::string list = "{" + sql::CommaList(oids, std::identity()) + "}";
  if (oids.size() <= kUnlinksAtOnce) {
    RETURN_IF_ERROR(connection->Execute(
        "SELECT lo_unlink(oid) FROM pg_largeobject_metadata WHERE oid = ANY ($1::oid[])", {list}));
    return false;
  }
  RETURN_IF_ERROR(connection->Execute(
      "CREATE TABLE IF NOT EXISTS kembar.sink_to_unlink (object oid PRIMARY KEY)"));
  RETURN_IF_ERROR(connection->Execute(
      "INSERT INTO kembar.sink_to_unlink SELECT unnest($1::oid[]) ON CONFLICT DO NOTHING", {list}));
  return true;
}

Status FinishUnlinking(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Value listed,
                   connection->QueryValue("SELECT to_regclass('kembar.sink_to_unlink')"));
  if (!listed) return {};
  Result<bool> more = true;
  while (more.ok() && *more) more = UnlinkSome(connection);
  // The standby and a promotion may do this at the same time. Then the faster one drops the table.
  if (!more.ok() && connection->sqlstate() != "42P01") return more.status();
  return connection->Execute("DROP TABLE IF EXISTS kembar.sink_to_unlink");
}

}  // namespace kembar::restore
