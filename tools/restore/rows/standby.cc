// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/standby.h"

#include <algorithm>

#include "node/connection/credentials.h"
#include "replicator/log/record.h"
#include "tools/restore/rows/kept_rows.h"
#include "tools/restore/rows/sequences.h"
#include "tools/restore/rows/unlinker.h"

namespace kembar::restore {
namespace {

// The number spells "kembar". The lock lets only one DatabaseStandby at a time work on a database.
constexpr char kLock[] = "SELECT pg_try_advisory_lock(118016253682034)";

// Returns the SQL that drops the objects of a schema, with NULL for objects of an extension. An
// object that belongs to another object is dropped together with it.
constexpr char kDropObjects[] =
    "SELECT CASE WHEN classid <> 'pg_extension'::regclass AND NOT 'e' = ANY (belongs) THEN"
    " format('DROP %s IF EXISTS %s CASCADE', type, CASE type WHEN 'aggregate'"
    " THEN replace(identity, '()', '(*)') ELSE identity END) END FROM (SELECT classid, objid,"
    " ARRAY(SELECT deptype::text FROM pg_depend o WHERE o.classid = d.classid"
    " AND o.objid = d.objid AND refobjid <> objid) AS belongs FROM pg_depend d"
    " WHERE refclassid = 'pg_namespace'::regclass AND refobjid = to_regnamespace($1)"
    " AND deptype = 'n') AS held, pg_identify_object(classid, objid, 0)"
    " WHERE NOT belongs && '{a,i}'";

Status DropSchema(postgres::Connection* connection, const std::string& schema) {
  const std::string name = postgres::QuoteIdent(schema);
  ASSIGN_OR_RETURN(const postgres::Rows objects, connection->Query(kDropObjects, {name}));
  if (std::ranges::all_of(objects, [](const auto& row) { return row[0].has_value(); })) {
    return connection->Execute("DROP SCHEMA IF EXISTS " + name + " CASCADE");
  }
  for (const auto& row : objects) {
    if (row[0]) RETURN_IF_ERROR(connection->Execute(*row[0]));
  }
  return {};
}

Result<uint64_t> StandbyIndex(postgres::Connection* connection, const std::string& source) {
  ASSIGN_OR_RETURN(const history::StandbyPosition position, ReadPosition(connection, source));
  if (position.index > 0) return position.index;
  return Status(Code::kNotFound,
                Msg("{} is not a warm standby of {}", {connection->where(), source}),
                Msg("kembar-agent must have filled it; was it promoted already?"));
}

// `held`: `newest` is an incident's last good boundary, and a standby past it must first go back.
Status WaitUntilInSync(postgres::Connection* connection, const history::TransactionBoundary& newest,
                       bool held, const PromoteOptions& options) {
  const client::Deadline deadline = client::Deadline::After(options.timeout);
  client::Backoff backoff{client::Millis(100), client::Millis(1'000)};
  uint64_t index = 0;
  do {
    ASSIGN_OR_RETURN(index, StandbyIndex(connection, newest.source));
  } while ((held ? index != newest.index : index < newest.index) && backoff.Wait(deadline));
  if (held && index > newest.index) {
    return Status(
        Code::kPrecondition,
        Msg("{} is at record {}, after the last good one, {}",
            {connection->where(), index, newest.index}),
        Msg("does its agent run? Otherwise restore into a new database with --as-of last-good"));
  }
  if (index >= newest.index || options.accept_behind) return {};
  return Status(Code::kPrecondition,
                Msg("{} is at record {}, and the log has transactions up to {}",
                    {connection->where(), index, newest.index}),
                Msg("does its agent run? --accept-behind promotes it without the missing data"));
}

// Nobody watches a standby. So its role may have even less than that of a restore: above all, not
// the rights of an application that runs on the same server.
Status CheckUnattendedRole(postgres::Connection* connection) {
  RETURN_IF_ERROR(CheckRole(connection));
  // As in CheckRole, the rule holds only if this program connects with a certificate.
  if (OwnIdentity() == nullptr) return {};
  ASSIGN_OR_RETURN(
      const postgres::Value role,
      connection->QueryValue(
          "SELECT rolname FROM pg_roles r WHERE pg_has_role(session_user, oid, 'member') AND"
          " (rolcreaterole OR rolbypassrls OR rolname <> session_user AND EXISTS (SELECT FROM"
          " pg_database WHERE datdba = r.oid AND datname <> current_database())) ORDER BY 1"));
  if (!role) return {};
  return {Code::kDenied,
          Msg("{}: functions in the log could act as the role {}, which has special rights or owns "
              "another database",
              {connection->where(), *role})};
}

// The role may have no right to look into the schema, so the catalog is asked.
Result<bool> WasFilledAsStandby(postgres::Connection* connection) {
  constexpr char kThere[] =
      "SELECT 1 FROM pg_tables WHERE schemaname = 'kembar' AND tablename = 'sink_position'";
  ASSIGN_OR_RETURN(const postgres::Value there, connection->QueryValue(kThere));
  return there.has_value();
}

}  // namespace

Status UseReplicaRole(postgres::Connection* connection) {
  const Status plain = CheckUnattendedRole(connection);
  if (plain.code() == Code::kDenied) {
    ASSIGN_OR_RETURN(const bool filled, WasFilledAsStandby(connection));
    return {Code::kDenied, Msg("the warm database waits for another role: {}", {plain.what()}),
            filled
                ? Msg("give it a role of its own, as docs/more/upgrade.md says; it keeps its rows")
                : Msg("give the warm standby a role of its own, as docs/more/warm-copies.md says")};
  }
  RETURN_IF_ERROR(plain);
  const Status role = connection->Execute("SET session_replication_role = replica");
  if (role.ok()) return {};
  return Status(Code::kUnavailable, role.what(),
                Msg("GRANT SET ON PARAMETER session_replication_role TO the warm standby's role; "
                    "this needs PostgreSQL 15"))
      .Because(role.cause());
}

Result<std::unique_ptr<postgres::Connection>> ConnectStandby(const std::string& dsn) {
  // If the server crashes, it loses changes and position together, so they are applied again.
  ASSIGN_OR_RETURN(
      auto connection,
      postgres::Connection::Open({.dsn = dsn, .application_name = "kembar-sink", .syncs = false}));
  ASSIGN_OR_RETURN(const postgres::Value locked, connection->QueryValue(kLock));
  if (locked != "t") {
    return Status(Code::kUnavailable, Msg("{}: another agent works on it", {connection->where()}));
  }
  RETURN_IF_ERROR(UseReplicaRole(connection.get()));
  return connection;
}

Result<history::StandbyPosition> ReadPosition(postgres::Connection* connection,
                                              const std::string& source) {
  ASSIGN_OR_RETURN(const bool filled, WasFilledAsStandby(connection));
  if (!filled) return history::StandbyPosition();
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query(std::string("SELECT ") + history::StandbyPosition::kColumns +
                                         " FROM kembar.sink_position WHERE source = $1",
                                     {source}));
  return rows.empty() ? history::StandbyPosition() : history::StandbyPosition::OfRow(rows[0]);
}

Status BeginAt(postgres::Connection* connection, const std::string& source,
               const history::StandbyPosition& position) {
  RETURN_IF_ERROR(connection->Execute("BEGIN"));
  const std::string index = std::to_string(position.index);
  const Result<postgres::Rows> held = connection->Query(
      "SELECT 1 FROM kembar.sink_position WHERE source = $1 AND log_index = $2 FOR UPDATE",
      {source, index});
  // These errors say that the table or its schema is not there.
  if (!held.ok() && !sql::Contains({"42P01", "3F000"}, connection->sqlstate()))
    return held.status();
  if (held.ok() && held->size() == 1) return {};
  return Status(
      Code::kPrecondition,
      Msg("{}: kembar.sink_position no longer says that the database is at index {}: it "
          "was taken away from the agent",
          {connection->where(), index}),
      Msg("stop the agent of this warm standby; a new one begins with an empty database"));
}

Status CommitAt(postgres::Connection* connection, const history::TransactionBoundary& boundary) {
  RETURN_IF_ERROR(connection->Execute(
      "INSERT INTO kembar.sink_position (source, log_index, lsn, committed, applied) VALUES"
      " ($1, $2, $3, to_timestamp($4::numeric / 1000000), clock_timestamp()) ON CONFLICT (source)"
      " DO UPDATE SET log_index = excluded.log_index, lsn = excluded.lsn,"
      " committed = excluded.committed, applied = excluded.applied",
      {boundary.source, std::to_string(boundary.index), capture::FormatLsn(boundary.marker.lsn),
       std::to_string(boundary.time_us)}));
  return connection->Execute("COMMIT").Prepend(Msg("commit"));
}

Status MakeStandbyTables(postgres::Connection* connection,
                         const std::vector<RefusedPart>& left_out) {
  RETURN_IF_ERROR(connection->Execute(
      "CREATE SCHEMA IF NOT EXISTS kembar; CREATE TABLE IF NOT EXISTS kembar.sink_position"
      " (source text PRIMARY KEY, log_index bigint NOT NULL, lsn text NOT NULL,"
      " committed timestamptz, applied timestamptz NOT NULL);"
      " CREATE TABLE IF NOT EXISTS kembar.sink_left_out (number int PRIMARY KEY,"
      " type text NOT NULL, name text NOT NULL, sql text NOT NULL, reason text NOT NULL);"
      " DELETE FROM kembar.sink_left_out"));
  for (size_t i = 0; i < left_out.size(); ++i) {
    const auto& [type, name, sql, drop] = left_out[i].object;
    RETURN_IF_ERROR(
        connection->Execute("INSERT INTO kembar.sink_left_out VALUES ($1, $2, $3, $4, $5)",
                            {std::to_string(i), type, name, sql, left_out[i].reason}));
  }
  return {};
}

Status CheckFollowsLog(postgres::Connection* connection, const std::string& log) {
  ASSIGN_OR_RETURN(
      const postgres::Value its,
      connection->QueryValue(
          "SELECT pg_catalog.obj_description('kembar.sink_position'::regclass, 'pg_class')"));
  if (!its || its == log) return {};
  return {Code::kExists, Msg("it follows {}, not {}", {*its, log}),
          Msg("a warm standby needs a database of its own that is empty: createdb")};
}

Status NoteFollowedLog(postgres::Connection* connection, const std::string& log) {
  return connection->Execute("COMMENT ON TABLE kembar.sink_position IS " +
                             postgres::QuoteLiteral(log));
}

Result<std::vector<RefusedPart>> ReadLeftOut(postgres::Connection* connection) {
  std::vector<RefusedPart> left_out;
  ASSIGN_OR_RETURN(const postgres::Value there,
                   connection->QueryValue("SELECT to_regclass('kembar.sink_left_out')"));
  if (!there) return left_out;  // a standby of log format 1 left nothing out
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query(
                       "SELECT type, name, sql, reason FROM kembar.sink_left_out ORDER BY number"));
  for (const auto& row : rows) {
    left_out.push_back({{postgres::Text(row[0]), postgres::Text(row[1]), postgres::Text(row[2])},
                        postgres::Text(row[3]),
                        ""});
  }
  return left_out;
}

Status DropCaptured(postgres::Connection* connection, const history::CapturedDatabase& before,
                    const history::CapturedDatabase& after) {
  std::set<std::string> schemas = before.Schemas();
  schemas.merge(after.Schemas());
  schemas.erase("public");
  for (const history::CapturedDatabase* captured : {&before, &after}) {
    for (const SchemaObject& object : SplitSchema(captured->pre_data).objects) {
      if (object.type == "SCHEMA") schemas.insert(object.name);
    }
  }
  // Most dumps assume that the schema public and its privileges exist.
  const bool makes_public = !schemas.insert("public").second;
  for (const std::string& schema : schemas) RETURN_IF_ERROR(DropSchema(connection, schema));
  if (!makes_public) {
    RETURN_IF_ERROR(connection->Execute(
        "CREATE SCHEMA IF NOT EXISTS public; GRANT USAGE ON SCHEMA public TO PUBLIC"));
  }
  // Large objects belong to no schema. Nobody else may write here, so all of them are ours.
  return EmptyAllLargeObjects(connection);
}

Result<std::set<std::string>> FindExtraLargeObjects(postgres::Connection* connection,
                                                    history::LogReader* log,
                                                    const history::TransactionBoundary& boundary) {
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query("SELECT oid FROM pg_largeobject_metadata"));
  std::set<std::string> extra;
  for (const auto& row : rows) extra.insert(postgres::Text(row[0]));
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = kLargeObjectPrefix,
                                 .as_of = history::AtIndex(boundary.index)};
  RETURN_IF_ERROR(log->List(query, [&extra](const history::Version& part) {
    const std::string key = ParseItem(part.item).key;  // "OID/N"
    extra.erase(key.substr(0, key.find('/')));
    return Status::Ok();
  }));
  return extra;
}

Result<PromotedStandby> PromoteStandby(history::LogReader* log, const PromoteOptions& options) {
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                   history::FindBoundary(log, options.as_of, options.source));
  const bool held = options.as_of.at_case() != v1::AsOf::AT_NOT_SET;
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  if (!options.trust_schema) RETURN_IF_ERROR(CheckRole(connection.get()));
  RETURN_IF_ERROR(WaitUntilInSync(connection.get(), newest, held, options));
  RETURN_IF_ERROR(FinishUnlinking(connection.get()));
  // The lock waits for the standby's current transaction, and keeps it from starting another.
  RETURN_IF_ERROR(connection->Execute("BEGIN; LOCK TABLE kembar.sink_position"));
  ASSIGN_OR_RETURN(const uint64_t index, StandbyIndex(connection.get(), newest.source));
  ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                   history::ReadCaptured(log, history::AtIndex(index), newest.source));
  PromotedStandby promoted{.boundary = captured.boundary};
  ASSIGN_OR_RETURN(const std::vector<RefusedPart> left_out, ReadLeftOut(connection.get()));
  // DatabaseStandby exits when it does not find its position, and never starts here again.
  RETURN_IF_ERROR(
      connection->Execute("DROP TABLE IF EXISTS kembar.sink_position, kembar.sink_left_out"));
  RETURN_IF_ERROR(MarkKeptRows(connection.get(), log, newest.source));
  RETURN_IF_ERROR(SetSearchPath(connection.get()));
  ASSIGN_OR_RETURN(promoted.sequences, ContinueSequences(connection.get(), log, captured));
  const SchemaText before = SplitSchema(captured.pre_data);
  if (!options.made_roles) {
    RETURN_IF_ERROR(MakeObjects(connection.get(), before.roles, options.on_refused));
  }
  for (const RefusedPart& part : left_out) {
    // Rows are not tried again: the log has them.
    const bool rows = part.object.type == kRowsType;
    RETURN_IF_ERROR(rows ? options.on_refused(part)
                         : MakeObjects(connection.get(), {part.object}, options.on_refused));
  }
  RETURN_IF_ERROR(RefreshMaterializedViews(connection.get(), options.on_refused));
  RETURN_IF_ERROR(MakeObjects(connection.get(), before.forced, options.on_refused));
  RETURN_IF_ERROR(
      GivePrivileges(connection.get(), captured, options.made_roles, options.on_refused));
  RETURN_IF_ERROR(connection->Execute("COMMIT").Prepend(Msg("commit")));
  RETURN_IF_ERROR(GiveLargeObjects(connection.get(), log, captured.boundary, options.made_roles,
                                   options.on_refused)
                      .Prepend(Msg("all is promoted but the owners of the large objects")));
  return promoted;
}

}  // namespace kembar::restore
