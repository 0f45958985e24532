// SPDX-License-Identifier: Apache-2.0
// schema_objects.h — runs the SQL of a schema, object by object. If the server refuses one object,
// the others are still created.
//
// A log is data, never code. Its schema may come from another institution, and this SQL would run
// on our database server. So only the kinds of statements that a schema needs are allowed. None of
// them reads or writes files, runs programs, connects to other servers, or gives a role special
// rights. Functions may be written in SQL and PL/pgSQL. Their bodies can still do everything that
// the restoring role may do. So if connections use certificates, that role must not be a superuser,
// unless a person trusts the schema.
//
// All functions run inside the caller's transaction.
//
// Thread-safety: call these functions only on the thread that owns the connection.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/sql/sql.h"

namespace kembar::restore {

// Checks that this SQL is allowed in a schema. The error says why it must not run.
Status CheckSchemaSql(const std::string& sql);

// A condition in SQL: the role of this session is one that CheckRole refuses.
extern const char kSessionHasSpecialRights[];
// If connections use certificates, refuses (kDenied) a role that is a superuser, that can
// replicate, or that can reach the server's programs, files or other data.
Status CheckRole(postgres::Connection* connection);

struct SchemaObject {
  std::string type;  // as pg_dump calls it, such as "FK CONSTRAINT"; empty: a setting
  std::string name;  // "public.paket paket_pkey"
  std::string sql;
  std::string drop = {};  // the SQL that drops an index
  bool operator==(const SchemaObject&) const = default;

  // The name of a cast begins with its type.
  std::string What() const { return name.starts_with(type + " ") ? name : type + " " + name; }
};
// Whether a log may have this object, and PostgreSQL lets only a superuser create it.
bool NeedsSuperuser(const SchemaObject& object);

// The objects of a dump, in the order of pg_dump. Settings of the search path are left out.
struct SchemaText {
  std::vector<SchemaObject> roles;
  std::vector<SchemaObject> objects;
  // FORCE ROW LEVEL SECURITY. After it, policies also apply to the role that fills the tables.
  std::vector<SchemaObject> forced;
  std::vector<SchemaObject> privileges;  // owners, grants and settings of roles; they come last
};
SchemaText SplitSchema(std::string_view dump);

// The type of a RefusedPart that stands for rows of a table.
inline constexpr char kRowsType[] = "ROWS";

struct RefusedPart {
  SchemaObject object;
  std::string reason;
  std::string sqlstate;
  bool not_valid = false;  // the constraint was created anyway, as NOT VALID

  std::string What() const { return object.What(); }
  bool LacksRights() const { return sqlstate == "42501"; }
};
// An error from this callback ends the work.
using OnRefused = std::function<Status(const RefusedPart&)>;

// Runs `work`. When the server refuses what it does, only that is undone, and the refusal is
// returned without an object. An error is returned when the transaction cannot go on: a full disk,
// a server that stops, a lost connection.
Result<std::optional<RefusedPart>> TryInSavepoint(postgres::Connection* connection,
                                                  const std::function<Status()>& work);

// Creates each object separately. A constraint that the rows violate becomes NOT VALID.
Status MakeObjects(postgres::Connection* connection, const std::vector<SchemaObject>& objects,
                   const OnRefused& on_refused);

// Drops the check constraints that call functions, and returns the objects that create them again.
// Such a check may read tables that are still empty, or reject rows after its function changed.
Result<std::vector<SchemaObject>> DropFunctionChecks(postgres::Connection* connection);

// Sets the search path, so that names without a schema are found as in the application's sessions.
// Functions in indexes, checks and generated columns need that.
Status SetSearchPath(postgres::Connection* connection);

// Fills the materialized views.
Status RefreshMaterializedViews(postgres::Connection* connection, const OnRefused& on_refused);

}  // namespace kembar::restore
