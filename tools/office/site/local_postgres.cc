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
#include <set>

#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/passwd_entry.h"
#include "replicator/base/cause.h"
#include "replicator/base/check.h"
#include "tools/common/client/deadline.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/dsn.h"
#include "tools/common/postgres/ownership.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {
namespace {

using postgres::IsRoleForAgent, postgres::kOfficeRelations;
using AdminConnection = std::unique_ptr<postgres::Connection>;

constexpr std::string_view kSocketName = ".s.PGSQL.";
constexpr std::string_view kHbaMark = "  # added by Kembar";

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
      OutputOf({.argv = {"systemctl", "show", "-p", "MainPID", service}});
  return main.ok() && *main == "MainPID=" + pid + "\n" ? service : "";
}

Status ReadMachineFacts(postgres::Connection* connection, PostgresFacts* facts) {
  ASSIGN_OR_RETURN(const std::string data_dir, postgres::ShowSetting(connection, "data_directory"));
  facts->machine_read = true;
  facts->service = ServiceOfServer(data_dir);
  std::error_code error;
  facts->wal_dir = data_dir + "/pg_wal";
  facts->free_bytes = std::filesystem::space(facts->wal_dir, error).available;
  return error ? Status(Code::kIo, Msg("{}/pg_wal: {}", {data_dir, ErrnoMsg(error.value())}))
               : Status();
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
  ASSIGN_OR_RETURN(const auto role, postgres::FindRole(connection, kServiceUserName));
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(connection));
  ASSIGN_OR_RETURN(
      const postgres::Value objects,
      connection->QueryValue("SELECT 1 WHERE to_regnamespace('kembar') IS NOT NULL OR "
                             "EXISTS (SELECT FROM pg_publication WHERE pubname = 'kembar')"));
  const bool had_agent =
      objects || std::ranges::any_of(slots, [](const auto& one) { return IsOwn(one, {}); });
  // A role that exists counts as found (the office's own) only if nothing shows an earlier run of
  // Kembar: no note, slot, schema or publication. `unprotect` never drops a found role.
  if (!role) {
    note.role = ProtectNote::Role::kMade;
  } else if (!had_agent && note == ProtectNote{.own_comment = note.own_comment}) {
    note.role = ProtectNote::Role::kFound;
  }
  if (role && !facts.role_replicates) {
    if (!role->logs_in) note.attributes.insert("LOGIN");
    if (!role->replicates) note.attributes.insert("REPLICATION");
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
    // `before` stays the value from before Kembar's first change, unless somebody has changed the
    // setting since.
    if (is_new || noted->second.value != now) noted->second.before = now;
    noted->second.value = value;
  }
  if (note == before) return std::string();
  return "COMMENT ON ROLE kembar IS " + postgres::QuoteLiteral(ProtectNoteText(note));
}

Status RestartPostgres(const FoundDatabase& database, const std::string& service,
                       client::Audience* audience) {
  if (service.empty()) {
    return {Code::kPrecondition, Msg("the new settings of PostgreSQL count only after a restart"),
            Msg("restart it as you usually do, then type kembarctl protect")};
  }
  if (audience != nullptr) audience->Note(Msg("Restarting PostgreSQL."));
  const Msg status_hint = Msg("SPSE may be down; see systemctl status {}", {service});
  RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", service}).WithHint(status_hint));
  const auto deadline = client::Deadline::After(std::chrono::minutes(5));
  client::Backoff backoff;
  Result<PostgresFacts> facts = ReadPostgresFacts(database);
  while (!facts.ok() && backoff.Wait(deadline)) facts = ReadPostgresFacts(database);
  RETURN_IF_ERROR(facts.status().WithHint(status_hint));
  if (audience != nullptr) audience->Note(Msg("PostgreSQL runs again."));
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

std::optional<std::string> LocalPortOf(const std::string& dsn) {
  std::map<std::string, std::string> keywords = postgres::KeywordsOf(dsn);
  keywords.emplace("port", kUsualPostgresPort);
  const std::string& host = keywords["host"];
  const std::string& port = keywords["port"];
  std::error_code error;
  if (::geteuid() != 0 || keywords.contains("hostaddr") || keywords.contains("service") ||
      std::ranges::count(LocalPostgresPorts(), port) == 0) {
    return std::nullopt;
  }
  if (host.empty() || std::filesystem::equivalent(host, SocketDirOf(port), error)) return port;
  // An office that has chosen TCP may have closed the socket for postgres.
  const bool loopback = host == "localhost" || host == "127.0.0.1";
  return loopback && ConnectToLocal({"postgres", port}).ok() ? std::optional(port) : std::nullopt;
}

Result<std::unique_ptr<postgres::Connection>> LogInAsService(const std::string& dsn) {
  const std::optional<SystemUser> user = ServiceUser();
  const std::optional<PasswdEntry> service = FindPasswdEntry(kServiceUserName);
  if (!user || !service)
    return Status(Code::kNotFound, Msg("this server has no user {}", {kServiceUserName}));
  std::map<std::string, std::string> keywords = postgres::KeywordsOf(dsn);
  keywords.emplace("user", kServiceUserName);
  // libpq would look for these in root's home, which the service cannot read.
  for (const auto& [keyword, file] : {std::pair("passfile", "/.pgpass"),
                                      {"sslcert", "/.postgresql/postgresql.crt"},
                                      {"sslkey", "/.postgresql/postgresql.key"},
                                      {"sslrootcert", "/.postgresql/root.crt"},
                                      {"sslcrl", "/.postgresql/root.crl"}})
    keywords.emplace(keyword, service->home + file);
  const std::string own =
      "password='' " + postgres::DsnOfService(postgres::DsnOfKeywords(keywords));
  std::unique_ptr<postgres::Connection> connection;
  RETURN_IF_ERROR(AsUser(*user, [&]() -> Status {
    ASSIGN_OR_RETURN(connection, postgres::Connection::Open({own, "kembarctl"}));
    return {};
  }));
  return connection;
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
  RETURN_IF_ERROR(postgres::ReadAccessFacts(connection, &facts));
  RETURN_IF_ERROR(ReadTableFacts(connection, &facts));
  RETURN_IF_ERROR(ReadClosedObjects(connection, &facts));
  return facts;
}

Status ApplyPostgresPlan(const FoundDatabase& database, const PostgresFacts& facts,
                         const PostgresPlan& plan, client::Audience* audience) {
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

}  // namespace kembar::office
