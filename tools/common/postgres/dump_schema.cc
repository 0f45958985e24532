// SPDX-License-Identifier: Apache-2.0
// dump_schema.cc — DumpSchema of catalog.h: runs pg_dump as a child process.
#include <libpq-fe.h>

#include <algorithm>
#include <map>
#include <utility>

#include "node/service/host.h"
#include "node/service/program.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/utf8.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/statements.h"

namespace kembar::postgres {
namespace {

// Adds the DSN to the arguments of pg_dump. The password goes into the environment, because
// everybody can read a command line.
Status AddDsn(const std::string& dsn, Program* program) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(
      PQconninfoParse(dsn.c_str(), /*errmsg=*/nullptr), PQconninfoFree);
  if (options == nullptr) return Status(Code::kInvalid, Msg("the DSN is not well-formed"));
  std::string safe = "--dbname=connect_timeout=10";  // later options override this
  for (const PQconninfoOption* o = options.get(); o->keyword != nullptr; ++o) {
    if (o->val == nullptr) continue;
    const std::string_view keyword = o->keyword;
    if (keyword == "sslpassword") {
      return Status(Code::kInvalid,
                    Msg("sslpassword in the DSN would be visible to others of the host"),
                    Msg("use a key file without a password that only the agent may read"));
    }
    if (keyword == "password") {
      if (*o->val != '\0') program->environment.push_back(std::string("PGPASSWORD=") + o->val);
    } else if (keyword != "replication") {
      AppendOption(keyword, o->val, &safe);
    }
  }
  program->argv.push_back(safe);
  return {};
}

// pg_repack puts this trigger on a table while it works.
bool IsRepackTrigger(const Statement& statement) {
  const std::string_view sql = statement.sql;
  if (sql.starts_with("ALTER TABLE "))
    return sql.ends_with(" ENABLE ALWAYS TRIGGER repack_trigger;");
  return sql.starts_with("CREATE TRIGGER repack_trigger ") &&
         sql.find(" repack.repack_trigger(") != sql.npos;
}

// Removes the text before the first and after the last statement, which differs from run to run.
// Also removes statements that must not be in a log.
std::string Tidy(std::string dump) {
  // Newer versions write a command for psql before the first statement.
  if (const size_t line = dump.find("\n\\restrict "); line < dump.find(';')) {
    dump.erase(line, dump.find('\n', line + 1) - line);
  }
  std::string schema;
  for (const Statement& statement : SplitStatements(dump)) {
    const auto& words = statement.words;
    const bool has_password = words.size() > 2 && words[1] == "USER" && words[2] == "MAPPING";
    // Only the pg_dump of version 10 writes it. It names the database, and may be a takeover's
    // mark.
    if (statement.sql.starts_with("COMMENT ON DATABASE ")) continue;
    // Newer versions write another command for psql after the last statement.
    if (has_password || IsRepackTrigger(statement) || !statement.sql.ends_with(';')) continue;
    if (!schema.empty()) schema.append(statement.comments);
    schema.append(statement.sql);
  }
  return schema + "\n";
}

// pg_dump limits its wait for a lock with statement_timeout. The server may say so in any
// language, but pg_dump adds the statement in English.
bool GaveUpWaiting(const std::string& errors) {
  return errors.contains("canceling statement") ||
         (errors.contains("uery was: LOCK TABLE") && !errors.contains("permission denied"));
}

Status DumpFailure(const std::string& section, const ProgramEnd& end) {
  std::string why = OneLine(ReadableText(end.errors.substr(0, 500)));
  if (why.empty()) why = end.failure;
  const auto mentions = [&why](std::string_view words) { return why.contains(words); };
  Msg hint;
  if (mentions("permission denied"))
    hint = Msg("the agent's role must be able to read every table");
  const bool away = mentions("connection to server") || GaveUpWaiting(why) ||
                    mentions("terminating connection") ||
                    mentions("server closed the connection") || mentions("snapshot") ||
                    mentions("cache lookup failed") || mentions("could not open relation");
  return Status(away ? Code::kUnavailable : Code::kInvalid,
                Msg("pg_dump of {}: {}", {section, why}), hint)
      .Because(mentions("permission denied") ? Cause::kAccessLacking : Cause::kNone);
}

// Dumps what pg_dump leaves out, in the format of pg_dump: the roles that own objects or have
// rights in the database, with their groups and members but without passwords; and the settings
// that applications need.
Result<std::string> DumpRolesAndSettings(Connection* connection) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          "WITH RECURSIVE used (role) AS (SELECT refobjid FROM pg_shdepend"
          " WHERE refclassid = 'pg_authid'::regclass AND dbid ="
          " (SELECT oid FROM pg_database WHERE datname = current_database())"
          " UNION SELECT CASE role WHEN roleid THEN member ELSE roleid END"
          " FROM used JOIN pg_auth_members ON role IN (roleid, member) AND roleid >= 16384),"
          " ours AS (SELECT r.* FROM pg_roles r JOIN used ON oid = role"
          " WHERE rolname !~ '^pg_' AND oid >= 16384)"
          " SELECT rolname::text, format('CREATE ROLE %I%s', rolname, CASE WHEN rolcanlogin"
          " THEN ' LOGIN' END), 'ROLE', 1 AS place FROM ours"
          " UNION SELECT concat(g.rolname, ' TO ', m.rolname), format('GRANT %I TO %I', g.rolname,"
          " m.rolname), 'ROLE', 2 FROM pg_auth_members JOIN ours g ON g.oid = roleid"
          " JOIN ours m ON m.oid = member"
          " UNION SELECT concat_ws(' ', rolname, pair[1]), format('ALTER %s SET %s TO %s',"
          " concat_ws(' IN ', 'ROLE ' || quote_ident(rolname),"
          " CASE WHEN setdatabase <> 0 THEN 'DATABASE current' END), pair[1],"
          " CASE pair[1] WHEN 'search_path' THEN pair[2] ELSE quote_literal(pair[2]) END),"
          " CASE setrole WHEN 0 THEN 'DATABASE' ELSE 'ROLE' END, 3"
          " FROM pg_db_role_setting LEFT JOIN ours ON oid = setrole,"
          " unnest(setconfig) AS setting, regexp_match(setting, '^([^=]+)=(.*)$') AS pair"
          " WHERE strpos($1, ' ' || upper(pair[1]) || ' ') > 0 AND CASE setdatabase WHEN 0"
          " THEN oid IS NOT NULL ELSE (setrole = 0 OR oid IS NOT NULL) AND setdatabase ="
          " (SELECT oid FROM pg_database WHERE datname = current_database()) END"
          " ORDER BY place, 1, 2",
          {std::string(kCapturedSettings)}));
  std::string text;
  for (const auto& row : rows) {
    text += "--\n" + SqlComment("Name: " + Text(row[0])) + "; Type: " + Text(row[2]) +
            "; Schema: -; Owner: -\n--\n\n" + Text(row[1]) + ";\n\n";
  }
  return text;
}

Result<std::string> DumpSection(Program dump, const std::string& section,
                                const std::stop_token& cancel) {
  dump.argv.push_back("--section=" + section);
  const Result<ProgramEnd> end = RunProgram(dump, cancel);
  RETURN_IF_ERROR(end.status());
  if (!end->failure.empty()) return DumpFailure(section, *end);
  return Tidy(end->output);
}

using RelationNames = std::map<uint32_t, TableName>;  // by OID

// Those of the tables $1 that have lost their name since the snapshot. A cast shows the name of
// now. A DROP that is not committed yet has locked the table's type.
constexpr char kGoneTables[] =
    "SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
    " WHERE c.oid = ANY ($1::oid[])"
    " AND (c.oid::regclass::text <> format('%I.%I', nspname, relname) OR reltype IN (SELECT objid"
    " FROM pg_locks JOIN pg_database d ON d.oid = database WHERE datname = current_database()"
    " AND classid = 'pg_type'::regclass AND mode = 'AccessExclusiveLock'))";
// Those tables with their sequences. It gives nothing if the SQL of another object needs one of
// them.
constexpr char kUnlessNeeded[] =
    " part (class, id) AS (SELECT 'pg_class'::regclass::oid, oid FROM gone"
    " UNION SELECT classid, objid FROM pg_depend JOIN part ON (refclassid, refobjid) = (class, id)"
    " WHERE deptype IN ('a', 'i') AND classid <> 'pg_statistic_ext'::regclass"
    " AND NOT EXISTS (SELECT FROM pg_class WHERE oid = objid AND relkind IN ('r', 'p', 'f')))"
    " SELECT c.oid, nspname, relname FROM part"
    " JOIN pg_class c ON (c.tableoid, c.oid) = (class, id)"
    " JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p', 'S')"
    " AND NOT EXISTS (SELECT FROM pg_depend JOIN part ON (refclassid, refobjid) = (class, id)"
    " WHERE (classid, objid) NOT IN (TABLE part))";

// Takes the `excluded` tables that are gone out of the dump. Returns whether it has found a new
// one.
Result<bool> LeaveOutGone(Connection* connection, const std::string& excluded, Program* dump,
                          RelationNames* left_out) {
  if (excluded.empty()) return false;
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(std::string("WITH RECURSIVE gone AS (") +
                                                          kGoneTables + ")," + kUnlessNeeded,
                                                      {"{" + excluded + "}"}));
  const size_t before = left_out->size();
  for (const auto& row : rows) {
    const TableName name{Text(row[1]), Text(row[2])};
    if (left_out->emplace(Number<uint32_t>(row[0]), name).second)
      dump->argv.push_back("--exclude-table=" + QuoteTable(name));
  }
  return left_out->size() > before;
}

// Each further attempt has the same snapshot and fewer tables, so no job can spoil them all.
Result<SchemaTexts> DumpSections(Connection* connection, Program dump, const std::string& excluded,
                                 const std::stop_token& cancel, RelationNames* left_out) {
  RETURN_IF_ERROR(LeaveOutGone(connection, excluded, &dump, left_out).status());
  while (true) {
    const Result<std::string> pre_data = DumpSection(dump, "pre-data", cancel);
    const Result<std::string> post_data =
        pre_data.ok() ? DumpSection(dump, "post-data", cancel) : pre_data;
    ASSIGN_OR_RETURN(const bool again, LeaveOutGone(connection, excluded, &dump, left_out));
    if (again) continue;
    RETURN_IF_ERROR(post_data.status());
    return SchemaTexts{*pre_data, *post_data};
  }
}

std::string OidsOfExcluded(const std::vector<TableInfo>& tables, const IsCaptured& is_captured) {
  std::string oids;
  for (const TableInfo& table : tables) {
    if (!is_captured(table.shape.name))
      oids += (oids.empty() ? "" : ",") + std::to_string(table.oid);
  }
  return oids;
}

// The identity, the name, the schema and the relation of each object that a default, an index or a
// view may name.
constexpr char kNamesInDump[] =
    "WITH r AS (SELECT oid, relname, relnamespace FROM pg_class WHERE oid >= 16384"
    " AND relpersistence <> 't' AND relkind IN ('r', 'p', 'S', 'v', 'm'))"
    " SELECT concat('r', oid), relname, relnamespace, oid FROM r"
    " UNION ALL SELECT concat(attrelid, '.', attnum), attname, 0, attrelid FROM pg_attribute"
    " JOIN r ON r.oid = attrelid WHERE attnum > 0"
    " UNION ALL SELECT concat('t', oid), typname, typnamespace, 0 FROM pg_type WHERE oid >= 16384"
    " AND typtype IN ('d', 'e')"
    " UNION ALL SELECT concat('p', oid), proname, pronamespace, 0 FROM pg_proc WHERE oid >= 16384"
    " UNION ALL SELECT concat('n', oid), nspname, 0, 0 FROM pg_namespace";

// pg_dump takes the names of objects from its snapshot, but the server writes expressions with the
// names of now. After a rename or a drop in between, the two do not fit together (kDiverged).
Status CheckNamesStayed(Connection* connection, const Rows& before, const RelationNames& left_out) {
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(kNamesInDump));
  std::map<Value, std::vector<Value>> now;
  for (const auto& row : rows) now[row[0]] = row;
  for (const auto& row : before) {
    if (left_out.contains(Number<uint32_t>(row[3]))) continue;
    const auto found = now.find(row[0]);
    if (found != now.end() && found->second == row) continue;
    return Status(Code::kDiverged, Msg("it was changed after the snapshot"))
        .Prepend(Msg::Plain(Text(row[1])));
  }
  return {};
}

}  // namespace

bool HasMetLock(const Status& failure) {
  return failure.code() == Code::kUnavailable && GaveUpWaiting(failure.message());
}

// Debian's pg_dump in PATH is a wrapper, which takes the version of the machine's default server.
// Red Hat's is often older than the server that was installed beside it.
Result<std::string> FindPgDump(int server_version) {
  const int major = server_version / 10'000;
  const HostSystem host;
  std::string found = "none is installed";
  std::vector<std::string> programs = {host.PostgresProgram("pg_dump")};
  if (const std::string newest = host.PostgresFolder("pg_dump"); !newest.empty()) {
    programs.push_back(newest + "/pg_dump");
  }
  programs.emplace_back("/usr/local/pgsql/bin/pg_dump");  // of a server that was built from source
  for (const std::string& program : programs) {
    const Result<ProgramEnd> end = RunProgram({.argv = {program, "--version"}});
    if (end.status().code() == Code::kNotFound) continue;
    RETURN_IF_ERROR(end.status());
    const std::string& version_text = end->output;  // "pg_dump (PostgreSQL) 15.4"
    const size_t at = std::min(version_text.find_first_of("0123456789"), version_text.size());
    if (Number<int>(version_text.substr(
            at, version_text.find_first_not_of("0123456789", at) - at)) >= major) {
      return program;
    }
    found = "the newest says " + OneLine(ReadableText((version_text + end->errors).substr(0, 200)));
  }
  return Status(Code::kInvalid,
                Msg("there is no pg_dump for a server of version {}: {}", {major, found}),
                Msg("beside the agent: {}", {host.InstallPostgresClient(major)}));
}

// Both sections come from one snapshot. Otherwise one could have a constraint on a table that the
// other lacks, and a restore would fail.
Result<SchemaTexts> DumpSchema(const std::string& dsn, std::string snapshot,
                               const IsCaptured& is_captured, const std::stop_token& cancel) {
  ASSIGN_OR_RETURN(const auto connection, Connection::Open({.dsn = dsn,
                                                            .application_name = kSchemaReader,
                                                            .lock_wait_ms = kBelowDeadlockMs,
                                                            .cancel = cancel}));
  RETURN_IF_ERROR(connection->BeginReading(snapshot));
  if (snapshot.empty()) {
    ASSIGN_OR_RETURN(snapshot, connection->ExportSnapshot());
  }
  ASSIGN_OR_RETURN(std::vector<TableInfo> tables, ListTables(connection.get()));
  ASSIGN_OR_RETURN(CatalogStamp stamp, ReadCatalogStamp(connection.get(), is_captured));
  ASSIGN_OR_RETURN(const Rows names, connection->Query(kNamesInDump));
  ASSIGN_OR_RETURN(
      const Rows sequences,
      connection->Query("SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n"
                        " ON n.oid = relnamespace WHERE relkind = 'S' AND relpersistence <> 't'"));
  ASSIGN_OR_RETURN(const std::string pg_dump, FindPgDump(connection->server_version()));
  Program dump{
      .argv = {pg_dump, "--schema-only", "--no-publications", "--no-subscriptions",
               "--no-tablespaces", "--encoding=UTF8", "--no-password",
               "--lock-wait-timeout=" + std::to_string(kBelowDeadlockMs), "--snapshot=" + snapshot},
      .environment = {"LC_ALL=C"}};  // we match its English messages
  dump.environment.push_back(std::string("PGAPPNAME=") + kSchemaReader);
  RETURN_IF_ERROR(AddDsn(dsn, &dump));
  // pg_dump gives up at the first table that it may not lock.
  ASSIGN_OR_RETURN(
      const Rows closed,
      connection->Query(
          "SELECT nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
          " WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND NOT"
          " (has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))"));
  for (const auto& row : closed) {
    dump.argv.push_back("--exclude-table=" + QuoteTable({Text(row[0]), Text(row[1])}));
  }
  ASSIGN_OR_RETURN(
      const Value repacks,
      connection->QueryValue("SELECT 1 FROM pg_namespace n WHERE NOT " + OutsideRepack("n.oid")));
  if (repacks) dump.argv.emplace_back("--exclude-schema=repack");
  ASSIGN_OR_RETURN(const std::string roles, DumpRolesAndSettings(connection.get()));
  RelationNames left_out;
  Result<SchemaTexts> texts = DumpSections(connection.get(), std::move(dump),
                                           OidsOfExcluded(tables, is_captured), cancel, &left_out);
  // The snapshot must end first, so that the check sees the present names. The check comes before
  // the error of pg_dump, because a rename or a drop may be the cause of that error.
  RETURN_IF_ERROR(connection->Execute("COMMIT"));
  RETURN_IF_ERROR(CheckNamesStayed(connection.get(), names, left_out));
  RETURN_IF_ERROR(texts.status());
  ASSIGN_OR_RETURN(const Value end, connection->QueryValue("SELECT pg_current_wal_flush_lsn()"));
  ASSIGN_OR_RETURN(texts->lsn, capture::ParseLsn(Text(end)));
  texts->pre_data.insert(0, roles);
  texts->stamp = std::move(stamp);
  std::erase_if(tables, [&](const TableInfo& table) { return left_out.contains(table.oid); });
  texts->tables = std::move(tables);
  for (const auto& row : sequences)
    texts->sequences[Number<uint32_t>(row[0])] = {Text(row[1]), Text(row[2])};
  for (const auto& [oid, name] : left_out) {
    texts->sequences.erase(oid);
    texts->left_out.insert(name);
  }
  return texts;
}

}  // namespace kembar::postgres
