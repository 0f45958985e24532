// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/schema_objects.h"

#include <algorithm>

#include "node/connection/credentials.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/statements.h"

namespace kembar::restore {
namespace {

using postgres::Statement;

// The allowed statements, as pg_dump and a restore write them: the first word, and the words that
// may follow it. An empty list allows any word. "CREATE OR REPLACE" counts as "CREATE".
constexpr std::pair<std::string_view, std::string_view> kKinds[] = {
    {"ALTER",
     " AGGREGATE COLLATION CONVERSION DEFAULT DOMAIN EVENT FUNCTION INDEX MATERIALIZED OPERATOR"
     " POLICY PROCEDURE SCHEMA SEQUENCE STATISTICS TABLE TEXT TYPE VIEW DATABASE ROLE "},
    {"ANALYZE", ""},
    {"COMMENT", " ON "},
    {"CREATE",
     " AGGREGATE CAST COLLATION CONSTRAINT CONVERSION DOMAIN EVENT EXTENSION FUNCTION INDEX"
     " MATERIALIZED OPERATOR POLICY PROCEDURE RECURSIVE ROLE RULE SCHEMA SEQUENCE STATISTICS TABLE"
     " TEXT TRANSFORM TRIGGER TYPE UNIQUE UNLOGGED VIEW "},
    {"GRANT", ""},
    {"REFRESH", " MATERIALIZED "},
    {"REVOKE", ""},
    {"SECURITY", " LABEL "},
    {"SET",
     " CHECK_FUNCTION_BODIES CLIENT_MIN_MESSAGES DEFAULT_TABLE_ACCESS_METHOD"
     " DEFAULT_TABLESPACE DEFAULT_WITH_OIDS IDLE_IN_TRANSACTION_SESSION_TIMEOUT LOCK_TIMEOUT"
     " ROW_SECURITY STANDARD_CONFORMING_STRINGS STATEMENT_TIMEOUT TRANSACTION_TIMEOUT XMLOPTION "}};
// DumpSchema writes this name. The restored database has another one.
constexpr std::string_view kAlterDatabase = "ALTER DATABASE current ";
constexpr std::string_view kAlterRole = "ALTER ROLE ", kInThisDatabase = " IN DATABASE current ";

// Whether the statement gives a role a setting that holds only in the captured database.
bool SetsRoleInDatabase(const Statement& statement) {
  const std::vector<std::string>& words = statement.words;
  return statement.sql.starts_with(kAlterRole) && words.size() > 5 && words[3] == "IN" &&
         words[5] == "CURRENT" && statement.sql.find(kInThisDatabase) != std::string_view::npos;
}

std::string KindOf(const std::vector<std::string>& words) {
  const bool replaces = words.size() > 3 && words[1] == "OR" && words[2] == "REPLACE";
  const size_t second = replaces ? 3 : 1;
  return words.size() > second ? words[0] + " " + words[second] : words[0];
}

bool IsKnown(const std::string& kind) {
  for (const auto& [first, others] : kKinds) {
    if (kind.substr(0, kind.find(' ')) != first) continue;
    const std::string second = kind.substr(first.size());  // with the space before it
    return others.empty() || (!second.empty() && others.find(second + " ") != others.npos);
  }
  return false;
}

Status Check(const Statement& statement) {
  const std::vector<std::string>& words = statement.words;
  const std::string kind = KindOf(words);
  if (!IsKnown(kind))
    return {Code::kDenied, Msg("{} is not allowed in a schema from a log", {kind})};
  // OFF would change how the server reads what follows.
  if (kind == "SET STANDARD_CONFORMING_STRINGS" && words.back() != "ON") {
    return {Code::kDenied, Msg("{} has a value that pg_dump never writes", {kind})};
  }
  if (kind == "ALTER DATABASE" || kind == "ALTER ROLE") {
    // The position of SET in ALTER ROLE r IN DATABASE current SET, or in ALTER ROLE r SET.
    const size_t set = SetsRoleInDatabase(statement) ? 6 : 3;
    const bool sets = words.size() > set + 1 && words[set] == "SET" &&
                      (kind == "ALTER ROLE" || statement.sql.starts_with(kAlterDatabase)) &&
                      postgres::kCapturedSettings.contains(" " + words[set + 1] + " ");
    if (!sets) return {Code::kDenied, Msg("{} may only change settings that are captured", {kind})};
  }
  if (kind == "CREATE ROLE" && (words.size() > 4 || (words.size() == 4 && words[3] != "LOGIN"))) {
    return {Code::kDenied, Msg("a role of a log gets no rights but LOGIN")};
  }
  if (kind.starts_with("GRANT PG_")) {
    return {Code::kDenied, Msg("a log may not grant the server's own roles")};
  }
  if (kind != "CREATE FUNCTION" && kind != "CREATE PROCEDURE") return {};
  // A parameter may be called language, too.
  const std::vector<std::string>& outer = statement.outer_words;
  for (size_t i = 0; i + 1 < outer.size(); ++i) {
    if (outer[i] == "LANGUAGE" && !sql::Contains({"SQL", "PLPGSQL", "INTERNAL"}, outer[i + 1])) {
      return {Code::kDenied, Msg("functions of a log may be written in SQL and PL/pgSQL only")};
    }
  }
  return {};
}

constexpr std::string_view kHeader = "-- Name: ";

// Parses "-- Name: paket; Type: TABLE; Schema: public; Owner: -". A name may contain anything, so
// the line is read from its end.
SchemaObject FromHeader(std::string_view line) {
  line.remove_prefix(kHeader.size());
  const auto take = [&line](std::string_view key) {
    const size_t at = line.rfind(key);
    if (at == line.npos) return std::string();
    std::string value(line.substr(at + key.size()));
    line = line.substr(0, at);
    return value;
  };
  take("; Owner: ");
  const std::string schema = take("; Schema: ");
  const std::string type = take("; Type: ");
  const std::string qualifier = schema.empty() || schema == "-" ? "" : schema + ".";
  SchemaObject object{type, qualifier + std::string(line), ""};
  if (type == "INDEX")
    object.drop = "DROP INDEX " + postgres::QuoteTable({schema, std::string(line)});
  return object;
}

// An office returns to its older server with the schema of a newer one. Both words mean the same.
constexpr int kVersionExecuteFunction = 110'000;
void WriteTriggerAsBefore(std::string* sql) {
  constexpr std::string_view kNewer = " EXECUTE FUNCTION ";
  const bool is_trigger = sql->starts_with("CREATE TRIGGER ") ||
                          sql->starts_with("CREATE CONSTRAINT TRIGGER ") ||
                          sql->starts_with("CREATE EVENT TRIGGER ");
  const size_t at = sql->find(kNewer);
  if (is_trigger && at != std::string::npos) sql->replace(at, kNewer.size(), " EXECUTE PROCEDURE ");
}

// A plain role may change only its own settings. So the session takes that role, if it may.
Status SetRoleInDatabase(postgres::Connection* connection, std::string sql) {
  const size_t end = sql.find(kInThisDatabase);
  const std::string role = sql.substr(kAlterRole.size(), end - kAlterRole.size());
  ASSIGN_OR_RETURN(const postgres::Rows before,
                   connection->Query("SELECT current_database(), current_setting('role')"));
  RETURN_IF_ERROR(connection->Execute(
      "SELECT pg_catalog.set_config('role', rolname::text, true) FROM pg_catalog.pg_roles"
      " WHERE oid = $1::regrole AND pg_catalog.pg_has_role(oid, 'usage')",
      {role}));
  sql.replace(end, kInThisDatabase.size(),
              " IN DATABASE " + postgres::QuoteIdent(postgres::Text(before.at(0)[0])) + " ");
  RETURN_IF_ERROR(connection->ExecuteOne(sql));
  return connection->Execute("SELECT pg_catalog.set_config('role', $1, true)",
                             {postgres::Text(before.at(0)[1])});
}

// Runs the SQL with TryInSavepoint. Forbidden SQL is reported like a refusal by the server.
Result<std::optional<RefusedPart>> TrySchemaSql(postgres::Connection* connection,
                                                const std::string& sql) {
  if (const Status allowed = CheckSchemaSql(sql); !allowed.ok()) {
    return std::optional(RefusedPart{.reason = allowed.message()});
  }
  return TryInSavepoint(connection, [&]() -> Status {
    for (const Statement& statement : postgres::SplitStatements(sql)) {
      std::string text(statement.sql);
      if (statement.sql.starts_with(kAlterDatabase)) {
        ASSIGN_OR_RETURN(const auto name, connection->QueryValue("SELECT current_database()"));
        text.replace(0, kAlterDatabase.size(),
                     "ALTER DATABASE " + postgres::QuoteIdent(postgres::Text(name)) + " ");
      }
      if (connection->server_version() < kVersionExecuteFunction) WriteTriggerAsBefore(&text);
      RETURN_IF_ERROR(SetsRoleInDatabase(statement) ? SetRoleInDatabase(connection, text)
                                                    : connection->ExecuteOne(text));
    }
    return {};
  });
}

}  // namespace

Status CheckSchemaSql(const std::string& sql) {
  for (const Statement& statement : postgres::SplitStatements(sql)) {
    RETURN_IF_ERROR(Check(statement));
  }
  return {};
}

bool NeedsSuperuser(const SchemaObject& object) {
  if (sql::Contains({"EVENT TRIGGER", "OPERATOR CLASS", "OPERATOR FAMILY", "TEXT SEARCH PARSER",
                     "TEXT SEARCH TEMPLATE", "SHELL TYPE"},
                    object.type))
    return true;
  // The owner of one of its types may create a cast. Only PostgreSQL's own types have no schema.
  if (object.type == "CAST")
    return !object.name.contains('.') || object.sql.contains(" WITHOUT FUNCTION");
  return object.type == "FUNCTION" && CheckSchemaSql(object.sql).ok() &&
         std::ranges::any_of(postgres::SplitStatements(object.sql), [](const Statement& one) {
           const auto is_internal = [](const std::string& a, const std::string& b) {
             return a == "LANGUAGE" && b == "INTERNAL";
           };
           return sql::Contains(one.outer_words, "LEAKPROOF") ||
                  std::ranges::adjacent_find(one.outer_words, is_internal) != one.outer_words.end();
         });
}

// A function can take every role of which the user who logged in is a member. Before PostgreSQL 16,
// a role with CREATEROLE can grant itself the server's own roles.
const char kSessionHasSpecialRights[] =
    "EXISTS (SELECT FROM pg_catalog.pg_roles WHERE (rolsuper OR rolreplication OR rolname ~ '^pg_'"
    " AND rolname !~ '^pg_(database_owner|monitor|read_all_s.*|stat_scan_tables)$'"
    " OR rolcreaterole AND pg_catalog.current_setting('server_version_num')::int < 160000)"
    " AND pg_catalog.pg_has_role(session_user, oid, 'member'))";

Status CheckRole(postgres::Connection* connection) {
  if (OwnIdentity() == nullptr) return {};
  ASSIGN_OR_RETURN(const postgres::Value may,
                   connection->QueryValue(std::string("SELECT ") + kSessionHasSpecialRights));
  if (may == "f") return {};
  return {Code::kDenied,
          Msg("{}: the role is a superuser, has REPLICATION, or can reach the server's programs, "
              "files or other data; functions in the log could do the same",
              {connection->where()}),
          Msg("use a plain role that owns the database; kembarctl also has --trust-schema")};
}

SchemaText SplitSchema(std::string_view dump) {
  SchemaText text;
  std::vector<SchemaObject> objects;
  for (const Statement& statement : postgres::SplitStatements(dump)) {
    const std::vector<std::string>& words = statement.words;
    const std::string_view comments = statement.comments;
    if (const size_t header = comments.rfind(kHeader); header != comments.npos) {
      objects.push_back(FromHeader(comments.substr(header, comments.find('\n', header) - header)));
    }
    const std::string sql = std::string(statement.sql) + "\n";
    if (sql.starts_with("SELECT pg_catalog.set_config('search_path'")) continue;
    // pg_dump puts this around grants that a non-owner gave. Here, the owner gives all grants.
    if (words.size() > 2 && words[1] == "SESSION" && words[2] == "AUTHORIZATION") continue;
    if (KindOf(words) == "SET CLIENT_ENCODING") continue;  // the connection sets its own encoding
    if (objects.empty() || words[0] == "SET") objects.push_back({});
    // A column or a table may be called owner, too. TO is a reserved word.
    const bool owner = words[0] == "ALTER" && words.size() > 3 && words.end()[-3] == "OWNER" &&
                       words.end()[-2] == "TO";
    if (owner) {
      text.privileges.push_back({"OWNER", objects.back().name, sql});
    } else if (SetsRoleInDatabase(statement)) {
      text.privileges.push_back({"SETTING", objects.back().name, sql});
    } else if (statement.sql.ends_with(" FORCE ROW LEVEL SECURITY;")) {
      text.forced.push_back({"ROW SECURITY", objects.back().name, sql});
    } else {
      objects.back().sql += sql;
    }
  }
  for (SchemaObject& object : objects) {
    // The extension itself has its comment, which only the extension's owner may change.
    if (object.sql.empty() || object.sql.starts_with("COMMENT ON EXTENSION")) continue;
    auto& others = object.type.ends_with("ACL") ? text.privileges : text.objects;
    (object.type == "ROLE" ? text.roles : others).push_back(std::move(object));
  }
  return text;
}

Result<std::optional<RefusedPart>> TryInSavepoint(postgres::Connection* connection,
                                                  const std::function<Status()>& work) {
  RETURN_IF_ERROR(connection->Execute("SAVEPOINT kembar"));
  std::optional<RefusedPart> refused;
  if (const Status done = work(); !done.ok()) {
    refused = RefusedPart{.reason = done.message(), .sqlstate = connection->sqlstate()};
    // These errors are not the statement's fault: the connection was lost, another transaction
    // conflicts, resources are exhausted, an operator intervened, or the server's disk failed.
    const bool ends_all =
        sql::Contains({"", "08", "40", "53", "57"}, refused->sqlstate.substr(0, 2));
    if (ends_all || refused->sqlstate == "58030") return done;
  }
  const std::string undo = refused ? "ROLLBACK TO SAVEPOINT kembar; " : "";
  RETURN_IF_ERROR(connection->Execute(undo + "RELEASE SAVEPOINT kembar"));
  return refused;
}

Status MakeObjects(postgres::Connection* connection, const std::vector<SchemaObject>& objects,
                   const OnRefused& on_refused) {
  constexpr std::string_view kSchemaExists = "42P06";
  constexpr std::string_view kRoleExists = "42710";
  constexpr std::string_view kNotSupported = "0A000";
  for (const SchemaObject& object : objects) {
    ASSIGN_OR_RETURN(std::optional<RefusedPart> refused, TrySchemaSql(connection, object.sql));
    // A newer pg_dump writes settings that an older server neither knows nor needs.
    if (!refused || object.type.empty() || refused->sqlstate == kSchemaExists) continue;
    if (object.type == "ROLE" && refused->sqlstate == kRoleExists) continue;
    // The server cannot check a domain for violations if the domain is used in an array.
    const bool unseen = refused->sqlstate == kNotSupported;
    const bool violated = refused->sqlstate.starts_with("23");
    if ((unseen || violated) && object.type.ends_with("CONSTRAINT")) {
      const std::string not_valid = object.sql.substr(0, object.sql.rfind(';')) + " NOT VALID;";
      ASSIGN_OR_RETURN(const auto refused_again, TrySchemaSql(connection, not_valid));
      refused->not_valid = !refused_again;
    }
    refused->object = object;
    if (!unseen || !refused->not_valid) RETURN_IF_ERROR(on_refused(*refused));
  }
  return {};
}

Result<std::vector<SchemaObject>> DropFunctionChecks(postgres::Connection* connection) {
  constexpr char kChecks[] =
      "SELECT CASE conrelid WHEN 0 THEN 'DOMAIN ' ELSE 'TABLE ' END,"
      " CASE conrelid WHEN 0 THEN contypid::regtype::text ELSE conrelid::regclass::text END,"
      " quote_ident(conname), pg_get_constraintdef(c.oid),"
      " quote_literal(obj_description(c.oid, 'pg_constraint')) FROM pg_constraint c"
      " WHERE contype = 'c' AND coninhcount = 0 AND EXISTS (SELECT FROM pg_depend"
      " WHERE classid = 'pg_constraint'::regclass AND objid = c.oid"
      " AND refclassid = 'pg_proc'::regclass) AND NOT EXISTS (SELECT FROM pg_depend"
      " WHERE objid IN (conrelid, contypid) AND deptype = 'e') ORDER BY 1, 2, 3";
  std::vector<SchemaObject> checks;
  while (true) {
    ASSIGN_OR_RETURN(const postgres::Rows found, connection->Query(kChecks));
    if (found.empty()) return checks;
    std::vector<SchemaObject> these;
    for (const auto& row : found) {
      const std::string &kind = postgres::Text(row[0]), &of = postgres::Text(row[1]),
                        &name = postgres::Text(row[2]);
      RETURN_IF_ERROR(connection->Execute("ALTER " + kind + of + " DROP CONSTRAINT " + name));
      these.push_back({"CHECK CONSTRAINT", of + " " + name,
                       "ALTER " + kind + of + " ADD CONSTRAINT " + name + " " +
                           postgres::Text(row[3]) + ";\n"});
      if (!row[4]) continue;
      const std::string on = kind == "TABLE " ? of : kind + of;
      these.push_back({"COMMENT", of + " " + name,
                       "COMMENT ON CONSTRAINT " + name + " ON " + on + " IS " + *row[4] + ";\n"});
    }
    // A child's own check is visible only after its parent's is dropped, and is created before it.
    checks.insert(checks.begin(), these.begin(), these.end());
  }
}

Status SetSearchPath(postgres::Connection* connection) {
  return connection->Execute(
      "SELECT set_config('search_path', string_agg(quote_ident(nspname), ', '"
      " ORDER BY nspname <> 'public', nspname), false) FROM pg_namespace"
      " WHERE nspname !~ '^pg_' AND nspname <> 'information_schema'");
}

Status RefreshMaterializedViews(postgres::Connection* connection, const OnRefused& on_refused) {
  // A view that reads another view was created after it, so it has a higher OID.
  ASSIGN_OR_RETURN(const postgres::Rows views,
                   connection->Query("SELECT oid::regclass FROM pg_class"
                                     " WHERE relkind = 'm' ORDER BY oid"));
  std::vector<SchemaObject> refresh;
  for (const auto& view : views) {
    const std::string name = postgres::Text(view[0]);
    refresh.push_back(
        {"MATERIALIZED VIEW DATA", name, "REFRESH MATERIALIZED VIEW " + name + ";\n"});
  }
  return MakeObjects(connection, refresh, on_refused);
}

}  // namespace kembar::restore
