// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/local_postgres.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <iterator>
#include <memory>
#include <set>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "replicator/base/cause.h"
#include "replicator/base/check.h"
#include "tools/common/client/deadline.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/connection.h"
#include "tools/office/site/site_files.h"

namespace kembar::admin {
namespace {

using AdminConnection = std::unique_ptr<postgres::Connection>;

constexpr std::string_view kSocketName = ".s.PGSQL.";
constexpr std::string_view kHbaMark = "  # added by Kembar";

// The tables, sequences and views of the application. `c` is one of them, `n` its schema and `o`
// its owner.
constexpr char kOfficeRelations[] =
    " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
    "JOIN pg_roles o ON o.oid = c.relowner WHERE n.nspname !~ '^pg_' "
    "AND n.nspname NOT IN ('information_schema', 'kembar') AND NOT EXISTS (SELECT 1 FROM pg_depend "
    "WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')";

Status AsPostgresUser(const std::function<Status()>& work) {
  const std::optional<SystemUser> user = FindUser("postgres");
  return user ? AsUser(*user, work)
              : Status(Code::kNotFound, Msg("this server has no user postgres"));
}

Result<std::vector<std::string>> FirstColumn(postgres::Connection* connection,
                                             const std::string& sql) {
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->Query(sql));
  std::vector<std::string> values;
  values.reserve(rows.size());
  for (const auto& row : rows) values.push_back(postgres::Text(row[0]));
  return values;
}

// Returns the service whose main process is the server. A server that a script has started is in
// the service of that script, such as cron, and a restart of that would not restart it.
std::string ServiceOfServer(const std::string& data_dir) {
  const std::string pid = FirstLineOf(data_dir + "/postmaster.pid");
  const std::string service = ServiceInCgroups(ContentOrNothing("/proc/" + pid + "/cgroup"));
  if (service.empty()) return {};
  const Result<std::string> main =
      OutputOf({.words = {"systemctl", "show", "-p", "MainPID", service}});
  return main.ok() && *main == "MainPID=" + pid + "\n" ? service : "";
}

// Every role may read these.
Status ReadServerFacts(postgres::Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query(
          "SELECT pg_is_in_recovery(), current_setting('wal_level'), "
          "current_setting('max_slot_wal_keep_size', true), current_database(), "
          "current_setting('max_replication_slots'), (SELECT count(*) FROM pg_replication_slots "
          "WHERE slot_name !~ '^kembar_'), current_setting('max_wal_senders'), (SELECT count(*) "
          "FROM pg_stat_replication WHERE usename <> 'kembar'), current_setting('is_superuser')"));
  const std::vector<postgres::Value>& row = rows.at(0);
  facts->version = connection->server_version();
  facts->standby = row[0] == "t";
  facts->wal_level = postgres::Text(row[1]);
  facts->wal_unlimited = row[2] == "-1";
  facts->slots_max = postgres::Number(row[4]);
  facts->slots_of_others = postgres::Number(row[5]);
  facts->senders_max = postgres::Number(row[6]);
  facts->senders_of_others = postgres::Number(row[7]);
  facts->database = postgres::Text(row[3]);
  facts->files_read = row[8] == "on";
  return {};
}

Status ReadConfigurationFacts(postgres::Connection* connection, PostgresFacts* facts) {
  // This sets pending_restart also for settings that nobody has reloaded yet.
  RETURN_IF_ERROR(connection->Execute("SELECT count(*) FROM pg_file_settings"));
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query(
          "SELECT current_setting('hba_file'), "
          // A setting that only waits for a restart is listed as an error, too.
          "coalesce((SELECT min(sourcefile || ':' || sourceline::text) FROM pg_file_settings f "
          "WHERE error IS NOT NULL AND NOT EXISTS (SELECT 1 FROM pg_settings s "
          "WHERE lower(s.name) = lower(f.name) AND s.pending_restart)), "
          "(SELECT current_setting('hba_file') || ':' || min(line_number)::text "
          "FROM pg_hba_file_rules WHERE type IS NULL))"));
  facts->hba_file = postgres::Text(rows.at(0)[0]);
  facts->broken_file = postgres::Text(rows.at(0)[1]);
  ASSIGN_OR_RETURN(const postgres::Rows next,
                   connection->Query(
                       "SELECT s.name, lower(coalesce((SELECT f.setting FROM pg_file_settings f "
                       "WHERE lower(f.name) = s.name ORDER BY seqno DESC LIMIT 1), boot_val))"
                       " FROM pg_settings s WHERE s.name IN ('wal_level', 'max_replication_slots', "
                       "'max_wal_senders') AND source <> 'command line'"));
  for (const auto& one : next)
    facts->at_next_start[postgres::Text(one[0])] = postgres::Text(one[1]);
  return {};
}

Status ReadMachineFacts(postgres::Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(const postgres::Value setting, connection->QueryValue("SHOW data_directory"));
  const std::string& data_dir = postgres::Text(setting);
  facts->machine_read = true;
  facts->service = ServiceOfServer(data_dir);
  std::error_code error;
  facts->wal_dir = data_dir + "/pg_wal";
  facts->free_bytes = std::filesystem::space(facts->wal_dir, error).available;
  return error ? Status(Code::kIo, Msg("{}/pg_wal: {}", {data_dir, ErrnoMsg(error.value())}))
               : Status();
}

// The condition under which the plan makes the agent a member of the role `r`. A member of a
// superuser could become one, so the agent is never made one.
std::string IsRoleForAgent() {
  return std::string(
             "(r.rolname IN ('pg_read_all_settings', 'pg_read_all_stats') OR r.rolname !~ '^pg_' "
             "AND r.oid IN (SELECT c.relowner") +
         kOfficeRelations +
         " UNION SELECT lomowner FROM pg_largeobject_metadata UNION SELECT datdba "
         "FROM pg_database WHERE datname = current_database())) AND NOT r.rolsuper";
}

// `held` are the roles whose rights the agent will have. Only an owner can publish a table.
Status ReadClosedObjects(postgres::Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query(
          "WITH agent AS (SELECT r.oid FROM pg_roles r WHERE r.rolname = 'kembar' OR " +
          IsRoleForAgent() +
          "), held AS (SELECT h.oid FROM pg_roles h, agent a"
          " WHERE pg_has_role(a.oid, h.oid, 'USAGE')),"
          " office AS (SELECT c.oid, relkind, relnamespace, nspname, relname,"
          " relowner NOT IN (TABLE held) AS alien" +
          kOfficeRelations + " AND relkind IN ('r', 'p', 'S') AND " +
          postgres::OutsideRepack("n.oid") +
          ") SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END,"
          " format('%I.%I', nspname, relname), alien, quote_ident(nspname)"
          " FROM office c WHERE alien AND relkind <> 'S'"
          " OR NOT EXISTS (SELECT FROM agent a WHERE has_table_privilege(a.oid, c.oid, 'SELECT'))"
          " UNION SELECT 'SCHEMA', format('%I', nspname), false, '' FROM office WHERE NOT EXISTS"
          " (SELECT FROM agent a WHERE has_schema_privilege(a.oid, relnamespace, 'USAGE'))"
          " UNION SELECT 'LARGE OBJECT', oid::text, lomowner NOT IN (TABLE held), ''"
          " FROM pg_largeobject_metadata WHERE current_setting('lo_compat_privileges') = 'off'"
          " AND CASE WHEN lomacl IS NULL THEN lomowner NOT IN (TABLE held) ELSE NOT EXISTS"
          " (SELECT FROM aclexplode(nullif(lomacl, '{}')) WHERE privilege_type = 'SELECT'"
          " AND (grantee = 0 OR grantee IN (TABLE held))) END ORDER BY 1 DESC, 2"));
  for (const auto& row : rows)
    facts->closed.push_back(
        {postgres::Text(row[0]), postgres::Text(row[1]), row[2] == "t", postgres::Text(row[3])});
  ASSIGN_OR_RETURN(
      const postgres::Value owner,
      connection->QueryValue(
          "SELECT r.rolname FROM pg_roles r WHERE r.rolname !~ '^(pg_|kembar$)' AND (r.rolname = "
          "$1 OR " +
              IsRoleForAgent() +
              ") ORDER BY (SELECT count(*) FROM pg_class WHERE relowner = r.oid) DESC, 1 LIMIT 1",
          {kAdvisedOwner}));
  facts->plain_owner = postgres::Text(owner);
  return {};
}

Status ReadTableFacts(postgres::Connection* connection, PostgresFacts* facts) {
  const std::string tables = std::string(kOfficeRelations) +
                             " AND c.relkind = 'r' AND c.relpersistence = 'p' AND " +
                             postgres::OutsideRepack("n.oid");
  ASSIGN_OR_RETURN(
      facts->keyless_tables,
      FirstColumn(connection, "SELECT format('%I.%I', n.nspname, c.relname)" + tables +
                                  " AND c.relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index "
                                  "WHERE indrelid = c.oid AND (indisreplident OR indisprimary AND "
                                  "indimmediate AND c.relreplident = 'd')) ORDER BY 1"));
  // The sizes are those of the statistics, because the exact ones need a lock on each table.
  ASSIGN_OR_RETURN(const postgres::Rows sums,
                   connection->Query(
                       "SELECT sum(greatest(c.reltuples::bigint, pg_stat_get_live_tuples(c.oid))), "
                       "sum(c.relpages::bigint) * current_setting('block_size')::int" +
                       tables));
  facts->rows = postgres::Number(sums.at(0)[0]);
  facts->bytes = postgres::Number(sums.at(0)[1]);
  return {};
}

// The file keeps its mode. It is written as its user, who may have made it a link to any file.
Status ChangeHbaFile(const std::string& file,
                     const std::function<std::string(const std::string&)>& change) {
  return AsPostgresUser([&]() -> Status {
    std::error_code error;
    const std::string path = std::filesystem::canonical(file, error);
    if (error) return {Code::kIo, Msg("cannot find {}", {file})};
    ASSIGN_OR_RETURN(const NewFile before, LikeFile(path));
    ASSIGN_OR_RETURN(const std::string text, ReadConfigFile(path));
    const std::string changed = change(text);
    return changed == text ? Status() : WriteFile(path, changed, {.mode = before.mode});
  });
}

// A pooler has such a socket too, but only PostgreSQL has a lock file beside it. Everybody can make
// files in /tmp, so there it must belong to postgres.
bool HasPostgresSocket(const std::string& dir, const std::string& port) {
  const std::string socket = dir + "/" + std::string(kSocketName) + port;
  struct stat found {};
  if (::stat((socket + ".lock").c_str(), &found) != 0) return false;
  if (::stat(socket.c_str(), &found) != 0 || !S_ISSOCK(found.st_mode)) return false;
  const std::optional<SystemUser> user = FindUser("postgres");
  return dir != kTmpSocketDir || (user && found.st_uid == user->user);
}

// Returns the statement that adds what the plan changes to the note. Empty: there is nothing new.
Result<std::string> NoteOfPlan(postgres::Connection* connection, const PostgresFacts& facts,
                               const PostgresPlan& plan) {
  ASSIGN_OR_RETURN(const ProtectNote before, ReadProtectNote(connection));
  ProtectNote note = before;
  ASSIGN_OR_RETURN(const postgres::Rows role,
                   connection->Query("SELECT rolcanlogin, rolreplication, EXISTS (SELECT FROM "
                                     "pg_replication_slots WHERE slot_name ~ '^kembar_')"
                                     " OR to_regnamespace('kembar') IS NOT NULL OR EXISTS (SELECT "
                                     "FROM pg_publication WHERE pubname = 'kembar')"
                                     " FROM pg_roles WHERE rolname = 'kembar'"));
  if (role.empty()) {
    note.role = ProtectNote::Role::kMade;
  } else if (role[0][2] == "f" && note == ProtectNote{.own_comment = note.own_comment}) {
    note.role = ProtectNote::Role::kFound;
  }
  if (!role.empty() && !facts.role_replicates) {
    if (role[0][0] == "f") note.attributes.insert("LOGIN");
    if (role[0][1] == "f") note.attributes.insert("REPLICATION");
  }
  note.memberships.insert(facts.roles_lacking.begin(), facts.roles_lacking.end());
  if (!facts.role_creates) {
    ASSIGN_OR_RETURN(
        const std::vector<std::string> lacking,
        FirstColumn(connection,
                    "VALUES ('CONNECT'), ('CREATE') EXCEPT SELECT privilege_type FROM pg_database, "
                    "aclexplode(datacl)"
                    " WHERE datname = current_database() AND grantee = to_regrole('kembar')"));
    note.privileges[facts.database].insert(lacking.begin(), lacking.end());
  }
  ASSIGN_OR_RETURN(const auto altered, ReadAlteredSettings(connection));
  for (const auto& [name, value] : plan.values) {
    const std::optional<std::string> now =
        altered.contains(name) ? std::optional(altered.at(name)) : std::nullopt;
    const auto [noted, is_new] = note.settings.try_emplace(name);
    if (is_new || noted->second.value != now) noted->second.before = now;
    noted->second.value = value;
  }
  if (note == before) return std::string();
  return "COMMENT ON ROLE kembar IS " + postgres::QuoteLiteral(ProtectNoteText(note));
}

Status RestartPostgres(const FoundDatabase& database, const std::string& service,
                       Audience* audience) {
  if (service.empty()) {
    return {Code::kPrecondition, Msg("the new settings of PostgreSQL count only after a restart"),
            Msg("restart it as you usually do, then type kembarctl protect")};
  }
  audience->Note(Msg("Restarting PostgreSQL."));
  const Msg look = Msg("SPSE may be down; see systemctl status {}", {service});
  RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", service}).WithHint(look));
  const auto deadline = client::Deadline::After(std::chrono::minutes(5));
  client::Backoff backoff;
  Result<PostgresFacts> facts = ReadPostgresFacts(database);
  while (!facts.ok() && backoff.Wait(deadline)) facts = ReadPostgresFacts(database);
  RETURN_IF_ERROR(facts.status().WithHint(look));
  audience->Note(Msg("PostgreSQL runs again."));
  ASSIGN_OR_RETURN(const PostgresPlan rest, PlanPostgres(*facts));
  if (!rest.restart) return {};
  return {Code::kPrecondition, Msg("PostgreSQL has ignored {}", {rest.settings.front()}),
          Msg("its command line may have this setting; see systemctl cat {}", {service})};
}

}  // namespace

std::string LocalDsn(const FoundDatabase& database) {
  std::string dsn = "user=postgres " + SocketKeywords(SocketDirOf(database.port));
  postgres::AppendOption("port", database.port, &dsn);
  postgres::AppendOption("dbname", database.name, &dsn);
  return dsn;
}

Result<AdminConnection> ConnectToLocal(const FoundDatabase& database) {
  const std::string dsn = LocalDsn(database);
  AdminConnection connection;
  const Status opened = AsPostgresUser([&]() -> Status {
    ASSIGN_OR_RETURN(connection,
                     postgres::Connection::Open(
                         {.dsn = dsn, .application_name = "kembarctl", .lock_wait_ms = 1'000}));
    return {};
  });
  if (opened.cause() == Cause::kPasswordWanted) {
    return opened.WithHint(
        Msg("give the password of the role postgres: read -s PGPASSWORD; export PGPASSWORD; "
            "kembarctl protect"));
  }
  RETURN_IF_ERROR(opened);
  return connection;
}

Status ReadAgentRights(postgres::Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(
      const postgres::Rows role,
      connection->Query("SELECT rolcanlogin AND (rolreplication OR rolsuper), "
                        "has_database_privilege(oid, current_database(), 'CREATE') AND "
                        "has_database_privilege(oid, current_database(), 'CONNECT') "
                        "FROM pg_roles WHERE rolname = 'kembar'"));
  facts->role_exists = !role.empty();
  facts->role_replicates = facts->role_exists && role[0][0] == "t";
  facts->role_creates = facts->role_exists && role[0][1] == "t";
  ASSIGN_OR_RETURN(
      facts->roles_lacking,
      FirstColumn(
          connection,
          "SELECT r.rolname FROM pg_roles r LEFT JOIN pg_roles k ON k.rolname = 'kembar' WHERE " +
              IsRoleForAgent() + " AND pg_has_role(k.oid, r.oid, 'USAGE') IS NOT TRUE ORDER BY 1"));
  if (!facts->files_read) return {};
  // The first rule that may apply decides. It admits the role only if it certainly applies.
  ASSIGN_OR_RETURN(
      const postgres::Value admits,
      connection->QueryValue(
          "SELECT auth_method IN ('peer', 'trust') AND options IS NULL AND user_name && "
          "'{all,kembar}' AND database && ARRAY['all', current_database()::text] "
          "FROM pg_hba_file_rules WHERE type = 'local' AND (user_name && '{all,kembar}' OR "
          "user_name::text ~ '[+/]') AND (database && ARRAY['all', 'samerole', 'samegroup', "
          "current_database()::text] OR database::text ~ '/') ORDER BY line_number LIMIT 1"));
  facts->hba_admits = admits == "t";
  return {};
}

Status AddHbaLine(const std::string& file, const std::string& line) {
  return ChangeHbaFile(file, [&line](const std::string& text) {
    return line + std::string(kHbaMark) + "\n" + text;
  });
}

Result<std::vector<std::string>> AddedHbaLines(const std::string& file) {
  std::vector<std::string> added;
  RETURN_IF_ERROR(ChangeHbaFile(file, [&added](const std::string& text) {
    const std::vector<std::string> lines = absl::StrSplit(text, '\n');
    for (const std::string& line : lines) {
      if (line.ends_with(kHbaMark) && !line.starts_with('#'))
        added.push_back(line.substr(0, line.size() - kHbaMark.size()));
    }
    return text;
  }));
  return added;
}

Status RemoveHbaLine(const std::string& file, const std::string& line) {
  return ChangeHbaFile(file, [&line](const std::string& text) {
    std::vector<std::string> lines = absl::StrSplit(text, '\n');
    std::erase(lines, line + std::string(kHbaMark));
    return absl::StrJoin(lines, "\n");
  });
}

Result<ProtectNote> ReadProtectNote(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(
      const postgres::Value comment,
      connection->QueryValue("SELECT shobj_description(to_regrole('kembar'), 'pg_authid')"));
  return ParseProtectNote(postgres::Text(comment));
}

Result<std::map<std::string, std::string>> ReadAlteredSettings(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query("SELECT lower(name), setting FROM pg_file_settings WHERE "
                                     "sourcefile ~ '/postgresql[.]auto[.]conf$' ORDER BY seqno"));
  std::map<std::string, std::string> settings;
  for (const auto& row : rows) settings[postgres::Text(row[0])] = postgres::Text(row[1]);
  return settings;
}

std::string SocketDirOf(const std::string& port) {
  return !HasPostgresSocket(kSocketDir, port) && HasPostgresSocket(kTmpSocketDir, port)
             ? kTmpSocketDir
             : kSocketDir;
}

std::vector<std::string> LocalPostgresPorts() {
  std::set<std::string> ports;
  for (const char* dir : {kSocketDir, kTmpSocketDir}) {
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
      const std::string name = entry.path().filename();
      if (!name.starts_with(kSocketName)) continue;
      const std::string port = name.substr(kSocketName.size());
      if (HasPostgresSocket(dir, port)) ports.insert(port);
    }
  }
  return {ports.begin(), ports.end()};
}

Result<std::vector<FoundDatabase>> ListDatabases(const std::vector<std::string>& ports) {
  std::vector<FoundDatabase> found;
  for (const std::string& port : ports) {
    ASSIGN_OR_RETURN(const AdminConnection connection, ConnectToLocal({"postgres", port}));
    ASSIGN_OR_RETURN(const std::vector<std::string> names,
                     FirstColumn(connection.get(),
                                 "SELECT datname FROM pg_database WHERE datallowconn AND NOT "
                                 "datistemplate AND datname <> 'postgres' ORDER BY 1"));
    for (const std::string& name : names) found.push_back({name, port});
  }
  return found;
}

Result<PostgresFacts> ReadPostgresFacts(const FoundDatabase& database) {
  ASSIGN_OR_RETURN(const AdminConnection connection, ConnectToLocal(database));
  ASSIGN_OR_RETURN(PostgresFacts facts, ReadPostgresFactsAt(connection.get()));
  RETURN_IF_ERROR(ReadMachineFacts(connection.get(), &facts));
  return facts;
}

Result<PostgresFacts> ReadPostgresFactsAt(postgres::Connection* connection) {
  PostgresFacts facts;
  facts.machine_read = false;
  RETURN_IF_ERROR(ReadServerFacts(connection, &facts));
  if (facts.files_read) RETURN_IF_ERROR(ReadConfigurationFacts(connection, &facts));
  RETURN_IF_ERROR(ReadAgentRights(connection, &facts));
  RETURN_IF_ERROR(ReadTableFacts(connection, &facts));
  RETURN_IF_ERROR(ReadClosedObjects(connection, &facts));
  return facts;
}

Status FollowPlan(const FoundDatabase& database, const PostgresFacts& facts,
                  const PostgresPlan& plan, Audience* audience) {
  ASSIGN_OR_RETURN(const AdminConnection connection, ConnectToLocal(database));
  ASSIGN_OR_RETURN(const std::string note, NoteOfPlan(connection.get(), facts, plan));
  // The statements of one text are one transaction. So the note is there before any change.
  RETURN_IF_ERROR(connection->Execute(absl::StrJoin(plan.rights, "; ") + "; " + note));
  if (plan.empty()) return {};
  if (!plan.hba_line.empty()) RETURN_IF_ERROR(AddHbaLine(facts.hba_file, plan.hba_line));
  for (const std::string& setting : plan.settings) RETURN_IF_ERROR(connection->Execute(setting));
  RETURN_IF_ERROR(connection->Execute("SELECT pg_reload_conf()"));
  if (!plan.restart) return {};
  // What the server writes now, it need not write while the application waits.
  RETURN_IF_ERROR(connection->Execute("CHECKPOINT"));
  return RestartPostgres(database, facts.service, audience);
}

}  // namespace kembar::admin
