// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/unprotect.h"

#include <absl/strings/str_join.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>

#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/postgres/publication_note.h"
#include "tools/common/target/uploads_mark.h"
#include "tools/office/rebuild/local_files.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/this_server.h"
#include "tools/office/takeover/leave.h"

namespace kembar::office {
namespace {

Status ReadSlotTraces(postgres::Connection* connection, KembarTraces* traces) {
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(connection));
  const postgres::OwnNames own{traces->slot};
  for (postgres::Slot slot : slots) {
    if (slot.temporary && SeemsOwn(slot, own)) continue;  // it ends with its session
    // The slot of a database that was renamed is known by its own name.
    if (traces->database.empty()) slot.here = slot.name == own.slot && IsOwn(slot, own);
    traces->slots.push_back(std::move(slot));
  }
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(connection));
  traces->other_senders = std::ranges::any_of(sessions, [&slots](const postgres::Session& one) {
    return one.is_sender && !IsOwn(one, {}) &&
           std::ranges::count(slots, one.pid, &postgres::Slot::holder) == 0;
  });
  return {};
}

// Returns what follows REPLICA IDENTITY for a value of PublicationNote::identities.
Result<std::string> ReplicaIdentityClause(postgres::Connection* connection,
                                          const std::string& table, const std::string& before) {
  if (before == "n") return std::string("NOTHING");
  uint32_t index = 0;
  if (!before.starts_with('i') || !ReadNumber(before.substr(1), &index))
    return std::string("DEFAULT");
  ASSIGN_OR_RETURN(
      const postgres::Value name,
      connection->QueryValue("SELECT relname FROM pg_index JOIN pg_class c ON c.oid = indexrelid "
                             "WHERE indexrelid = $1::oid AND indrelid = $2::oid AND indisvalid",
                             {std::to_string(index), table}));
  return name ? "USING INDEX " + postgres::QuoteIdent(*name) : "DEFAULT";
}

Status ReadTableTraces(postgres::Connection* connection, KembarTraces* traces) {
  ASSIGN_OR_RETURN(const postgres::PublicationNote note,
                   postgres::ReadPublicationNote(connection, traces->publication));
  // A publication may have a partition by way of its parent.
  ASSIGN_OR_RETURN(
      const postgres::Rows tables,
      connection->Query(
          "SELECT c.oid, c.oid::regclass, EXISTS (SELECT FROM pg_publication p JOIN "
          "pg_publication_rel ON prpubid = p.oid WHERE pubname = $1 AND prrelid = c.oid),"
          " (SELECT min(pubname::text) FROM pg_publication_tables WHERE pubname <> $1 AND "
          "(c.relispartition OR schemaname = nspname AND tablename = c.relname))"
          " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r' AND "
          "relreplident = 'f' ORDER BY nspname, relname",
          {traces->publication}));
  for (const auto& row : tables) {
    KembarTraces::FullTable table{postgres::Text(row[1]), "", row[2] == "t",
                                  postgres::Text(row[3])};
    if (const auto noted = note.identities.find(postgres::Number<uint32_t>(row[0]));
        noted != note.identities.end()) {
      ASSIGN_OR_RETURN(table.before,
                       ReplicaIdentityClause(connection, postgres::Text(row[0]), noted->second));
    }
    if (!table.before.empty() || table.published) traces->full_tables.push_back(std::move(table));
  }
  ASSIGN_OR_RETURN(
      const postgres::Rows objects,
      connection->Query(
          "SELECT EXISTS (SELECT FROM pg_publication WHERE pubname = $1), (SELECT "
          "min(pubname::text) FROM pg_publication WHERE pubname <> $1),"
          " n.oid IS NOT NULL, c.oid IS NOT NULL,"
          " EXISTS (SELECT FROM pg_depend WHERE deptype = 'n' AND (refclassid = "
          "'pg_class'::regclass AND refobjid = c.oid OR refclassid = 'pg_type'::regclass AND "
          "refobjid = c.reltype)"
          " AND objid NOT IN (SELECT oid FROM pg_constraint WHERE conrelid = c.oid)),"
          " EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_namespace'::regclass AND refobjid "
          "= n.oid AND deptype = 'n' AND objid IS DISTINCT FROM c.oid)"
          " FROM (SELECT) one LEFT JOIN pg_namespace n ON nspname = 'kembar' LEFT JOIN pg_class c "
          "ON relnamespace = n.oid AND relname = 'canary' AND relkind = 'r'",
          {traces->publication}));
  const std::vector<postgres::Value>& row = objects.at(0);
  traces->has_publication = row[0] == "t";
  traces->other_publication = postgres::Text(row[1]);
  traces->has_schema = row[2] == "t";
  traces->has_canary = row[3] == "t";
  traces->canary_in_use = row[4] == "t";
  traces->schema_in_use = row[5] == "t";
  return {};
}

// Needs the results of ReadTableTraces. The role is in use if it has members, or if anything
// depends on it beyond what the plan removes: its rights on the database, the publication, the
// canary (if $3) and the schema (if $4).
Status ReadRoleTraces(postgres::Connection* connection, KembarTraces* traces) {
  ASSIGN_OR_RETURN(
      const postgres::Rows role,
      connection->Query(
          "SELECT rolpassword IS NULL AND rolcanlogin AND rolreplication AND NOT (rolsuper OR "
          "rolcreaterole OR rolcreatedb OR rolbypassrls)"
          " AND NOT EXISTS (SELECT FROM pg_db_role_setting WHERE setrole = r.oid),"
          " EXISTS (SELECT FROM pg_auth_members WHERE roleid = r.oid) OR EXISTS (SELECT FROM "
          "pg_shdepend"
          " WHERE refclassid = 'pg_authid'::regclass AND refobjid = r.oid AND (dbid = 0 AND "
          "classid = 'pg_database'::regclass AND objid = d.oid AND deptype = 'a'"
          " OR dbid = d.oid AND (classid = 'pg_publication'::regclass AND objid = (SELECT oid FROM "
          "pg_publication WHERE pubname = $2)"
          " OR $3 AND classid = 'pg_class'::regclass AND objid = to_regclass('kembar.canary')"
          " OR $4 AND classid = 'pg_namespace'::regclass AND objid = to_regnamespace('kembar'))) "
          "IS NOT TRUE)"
          " FROM pg_authid r LEFT JOIN pg_database d ON datname = $1 WHERE rolname = 'kembar'",
          {traces->database, traces->publication, traces->canary_in_use ? "f" : "t",
           traces->canary_in_use || traces->schema_in_use ? "f" : "t"}));
  if (role.empty()) return {};
  traces->role = {.plain = role[0][0] == "t", .in_use = role[0][1] == "t"};
  ASSIGN_OR_RETURN(traces->note, ReadProtectNote(connection));
  ASSIGN_OR_RETURN(const postgres::Rows groups,
                   connection->Query("SELECT rolname FROM pg_auth_members JOIN pg_roles g ON g.oid "
                                     "= roleid WHERE member = to_regrole('kembar')"));
  std::erase_if(traces->note.memberships, [&groups](const std::string& name) {
    return std::ranges::none_of(groups, [&name](const auto& row) { return row[0] == name; });
  });
  return {};
}

// The agent's connection to its server, and what was found there.
struct TracedServer {
  std::unique_ptr<postgres::Connection> connection;
  KembarTraces traces;
  std::string hba_file;  // empty: it is not on this machine
};

Status ReadSettingTraces(bool local, TracedServer* server) {
  KembarTraces& traces = server->traces;
  ASSIGN_OR_RETURN(traces.altered, ReadAlteredSettings(server->connection.get()));
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   server->connection->Query(
                       "SELECT current_setting('hba_file'), current_setting('archive_mode') <> "
                       "'off', (SELECT lower(setting) FROM pg_file_settings"
                       " WHERE lower(name) = 'wal_level' AND sourcefile !~ "
                       "'/postgresql[.]auto[.]conf$' ORDER BY seqno DESC LIMIT 1)"));
  traces.archives = rows.at(0)[1] == "t";
  const auto noted = traces.note.settings.find("wal_level");
  const bool had_own = noted != traces.note.settings.end() && noted->second.before;
  traces.minimal_otherwise = (had_own ? noted->second.before : rows[0][2]) == "minimal";
  if (!local) return {};
  server->hba_file = postgres::Text(rows[0][0]);
  ASSIGN_OR_RETURN(traces.hba_lines, AddedHbaLines(server->hba_file));
  return {};
}

Result<TracedServer> TraceServer(const common::PostgresConfig& config) {
  TracedServer server{nullptr,
                      {.database = postgres::KeywordsOf(config.dsn)["dbname"],
                       .slot = config.slot,
                       .publication = config.publication},
                      ""};
  KembarTraces& traces = server.traces;
  const bool local = !traces.database.empty() && LocalPortOf(config.dsn).has_value();
  if (local) {
    // The database may have been dropped or renamed.
    ASSIGN_OR_RETURN(server.connection, ConnectToAgentsServer(config.dsn, "postgres"));
    ASSIGN_OR_RETURN(const postgres::Value there,
                     server.connection->QueryValue(
                         "SELECT datname FROM pg_database WHERE datname = $1", {traces.database}));
    traces.database = postgres::Text(there);
  }
  if (!local || !traces.database.empty()) {
    ASSIGN_OR_RETURN(server.connection, local ? ConnectToAgentsServer(config.dsn, traces.database)
                                              : postgres::OpenForOperator(config.dsn));
    ASSIGN_OR_RETURN(const postgres::Value name,
                     server.connection->QueryValue("SELECT current_database()"));
    traces.database = postgres::Text(name);
    RETURN_IF_ERROR(ReadTableTraces(server.connection.get(), &traces));
  }
  postgres::Connection* const connection = server.connection.get();
  RETURN_IF_ERROR(CheckNoCommitWaits(connection, config));
  RETURN_IF_ERROR(ReadSlotTraces(connection, &traces));
  ASSIGN_OR_RETURN(const auto superuser, postgres::ShowSetting(connection, "is_superuser"));
  traces.superuser = superuser == "on";
  if (!traces.superuser) return server;
  RETURN_IF_ERROR(ReadRoleTraces(connection, &traces));
  RETURN_IF_ERROR(ReadSettingTraces(local, &server));
  return server;
}

// A statement that waits for a lock blocks the application, so each attempt is short.
Status ChangeBetweenLocks(postgres::Connection* connection, const std::string& statements,
                          const client::Deadline& deadline) {
  for (client::Backoff backoff(client::Millis(200), client::Millis(2'000));;) {
    const Status changed = connection->Execute(statements);
    // 55P03 is lock_not_available: the lock_timeout has passed.
    if (changed.ok() || connection->sqlstate() != "55P03" || !backoff.Wait(deadline))
      return changed.Prepend(Msg::Plain(statements));
  }
}

Status FollowUnprotectPlan(const client::LogHandle& handle, const TracedServer& server,
                           const UnprotectPlan& plan) {
  postgres::Connection* const connection = server.connection.get();
  RETURN_IF_ERROR(connection->Execute("SET lock_timeout = 200"));
  for (const std::string& statements : plan.objects)
    RETURN_IF_ERROR(ChangeBetweenLocks(connection, statements, handle.deadline()));
  for (const std::string& line : plan.hba_lines)
    RETURN_IF_ERROR(RemoveHbaLine(server.hba_file, line));
  for (const std::string& statement : plan.settings)
    RETURN_IF_ERROR(connection->Execute(statement));
  if (!plan.hba_lines.empty() || !plan.settings.empty())
    RETURN_IF_ERROR(connection->Execute("SELECT pg_reload_conf()"));
  return ChangeBetweenLocks(connection, absl::StrJoin(plan.rights, "; "), handle.deadline());
}

Status AgreeOnUnprotect(const UnprotectResult& what, bool has_agent, client::Audience* audience) {
  if (!has_agent && what.plan.empty()) return {};
  Msg text;
  if (has_agent) {
    text = Msg("The agent of this server is switched off. From then on, no change of {} reaches "
               "the other site. The log keeps what it has.",
               {absl::StrJoin(what.sources, ", ")}) +
           "\n";
  }
  if (!what.plan.empty()) text += Msg("Kembar takes this back in PostgreSQL:") + "\n";
  for (const Msg& change : ChangesOf(what.plan)) text += "  " + change + "\n";
  if (!what.plan.kept.empty()) text += Msg("This stays:") + "\n";
  for (const UnprotectPlan::Kept& kept : what.plan.kept)
    text += "  " + Msg("{}: {}", {kept.what, kept.why}) + "\n";
  audience->Note(text);
  return audience->Confirm(Msg("Type {} to continue:", {"unprotect"}), "unprotect");
}

Result<common::AgentFile> ReadFileToUnprotect(const std::string& config_dir, bool has_agent) {
  const std::string path = config_dir + "/" + (has_agent ? "agent.toml" : kRetiredAgentFile);
  if (std::error_code error; !std::filesystem::exists(path, error)) {
    return Status(Code::kNotFound,
                  Msg("this server records nothing: {} has no agent.toml", {config_dir}),
                  Msg("type the command on the server of SPSE"));
  }
  if (::access(config_dir.c_str(), W_OK) != 0) {
    return Status(Code::kDenied, Msg("no file can be written in {}", {config_dir}),
                  Msg("type the command with sudo"));
  }
  ASSIGN_OR_RETURN(common::AgentFile file, common::ReadAgentFile(path));
  if (has_agent && (file.config.sink || file.config.documents_sink)) {
    return Status(Code::kPrecondition,
                  Msg("the agent of this server is still needed for {}",
                      {file.config.sink ? "[sink]" : "[documents_sink]"}),
                  Msg("take that section out of {} first", {path}));
  }
  return file;
}

}  // namespace

Result<UnprotectResult> Unprotect(const client::LogHandle& handle, const std::string& config_dir) {
  const std::string path = config_dir + "/agent.toml";
  std::error_code error;
  const bool has_agent = std::filesystem::exists(path, error);
  ASSIGN_OR_RETURN(const common::AgentFile file, ReadFileToUnprotect(config_dir, has_agent));
  UnprotectResult done;
  TracedServer server;
  if (const auto& source = file.config.postgres) {
    done.sources.push_back(source->Source());
    ASSIGN_OR_RETURN(server, TraceServer(*source));
    const auto is_read = [&source](const postgres::Slot& slot) {
      return slot.here && slot.active() && slot.name == source->slot;
    };
    if (std::ranges::any_of(server.traces.slots, is_read) && !DaemonRuns("kembar-agent", path)) {
      return Status(Code::kPrecondition, Msg("another agent reads slot {}", {source->slot}),
                    Msg("type the command on the server of that agent"));
    }
    done.database = server.traces.database;
    done.plan = PlanUnprotect(server.traces);
  }
  if (file.config.documents)
    done.sources.push_back(std::string(kDocumentsSources) + file.config.documents->options.name);
  RETURN_IF_ERROR(AgreeOnUnprotect(done, has_agent, handle.audience()));
  if (server.connection)
    RETURN_IF_ERROR(CheckNoCommitWaits(server.connection.get(), *file.config.postgres));
  if (has_agent) RETURN_IF_ERROR(StopOwnAgent(config_dir, handle.deadline()));
  const Msg again = Msg("type the command again");
  if (server.connection) {
    // The agent has worked on while the person was reading.
    ASSIGN_OR_RETURN(server, TraceServer(*file.config.postgres));
    done.plan = PlanUnprotect(server.traces);
  }
  for (const std::string& slot : done.plan.slots) {
    RETURN_IF_ERROR(postgres::DropSlot(server.connection.get(), slot, {server.traces.slot},
                                       {.wait = handle.timeout()})
                        .status()
                        .WithHint(again));
  }
  if (has_agent) RETURN_IF_ERROR(RetireAgentFile(config_dir, handle.audience()));
  if (Status gone = common::UnmarkUploads(file.documents); !gone.ok())
    handle.audience()->Warn(gone);
  if (server.connection)
    RETURN_IF_ERROR(FollowUnprotectPlan(handle, server, done.plan).WithHint(again));
  return done;
}

}  // namespace kembar::office
