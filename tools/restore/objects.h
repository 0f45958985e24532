// SPDX-License-Identifier: Apache-2.0
// objects.h — the SQL of a schema, object by object: what the server refuses does not stop the
// rest.
//
// A log is data, never code. What a log says to be a schema may come from another institution, and
// here it is SQL that would run on this one's database server. So only kinds of statements run of
// which a schema consists. None of them reads or writes files, runs programs, connects to other
// servers, or gives a role more rights than its name. Functions may be written in SQL and PL/pgSQL.
// Their bodies can still do whatever the role may that restores. So where connections have
// certificates, that role must not be a superuser, unless a person trusts the schema.
//
// Everything here runs inside the caller's transaction.
//
// Thread-safety: as the connection.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/postgres/connection.h"
#include "tools/restore/sql.h"

namespace kembar::restore {

// Why this must not run; OK: it is a part of a schema.
Status CheckSchemaSql(const std::string& sql);

// kDenied: the connection's role is a superuser, or can reach the server's programs or files.
Status CheckRole(postgres::Connection* connection);

struct SchemaObject {
  std::string type;  // as pg_dump calls it, such as "FK CONSTRAINT"; empty: a setting
  std::string name;  // "public.paket paket_pkey"
  std::string sql;
  std::string drop = {};  // the SQL that takes an index away again
};
// A text by pg_dump, in its order. Settings of the search path are left out.
struct SchemaText {
  std::vector<SchemaObject> roles;
  std::vector<SchemaObject> objects;
  // FORCE ROW LEVEL SECURITY: from then on policies hold for whoever fills the tables, too.
  std::vector<SchemaObject> forced;
  std::vector<SchemaObject> privileges;  // owners and grants: to be made last
};
SchemaText SplitSchema(std::string_view dump);

// The type of a Refused that stands for rows of a table.
inline constexpr std::string_view kRowsType = "ROWS";

struct Refused {
  SchemaObject object;
  std::string reason;
  std::string sqlstate;
  bool not_valid = false;  // a constraint that was made nevertheless, as NOT VALID
};
// An error that it returns ends the work.
using OnRefused = std::function<Status(const Refused&)>;

// Makes each object by itself. A constraint that the rows violate becomes NOT VALID.
Status MakeObjects(postgres::Connection* connection, const std::vector<SchemaObject>& objects,
                   const OnRefused& on_refused);

// Drops the checks that call functions, and gives the objects that make them again. Such a check
// may read tables that are still empty, or rows may violate it since its function was changed.
Result<std::vector<SchemaObject>> TakeChecksOff(postgres::Connection* connection);

// From now on names without a schema are found, as the application's sessions find them. Functions
// in indexes, checks and generated columns need that.
Status FindNames(postgres::Connection* connection);

// Fills the materialized views.
Status FillViews(postgres::Connection* connection, const OnRefused& on_refused);

}  // namespace kembar::restore
