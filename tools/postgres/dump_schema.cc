// SPDX-License-Identifier: Apache-2.0
// dump_schema.cc — DumpSchema of catalog.h: runs pg_dump as a child process.
#include <fcntl.h>
#include <libpq-fe.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <string_view>
#include <utility>

#include "node/service/fd.h"
#include "replicator/base/utf8.h"
#include "tools/postgres/catalog.h"
#include "tools/postgres/statements.h"

extern char** environ;  // NOLINT(readability-redundant-declaration): not in every unistd.h

namespace kembar::postgres {
namespace {

constexpr off_t kOutputBytesMax = off_t{256} << 20;
constexpr char kPasswordVariable[] = "PGPASSWORD=";

// A DSN without its password, because everybody can read a command line; and the password.
struct SafeDsn {
  std::string dsn;
  std::string password;
};

Result<SafeDsn> TakePasswordOut(const std::string& dsn) {
  char* error = nullptr;
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options(
      PQconninfoParse(dsn.c_str(), &error), PQconninfoFree);
  PQfreemem(error);  // it may quote the password
  if (options == nullptr) return Status(Code::kInvalid, "the DSN is not well-formed");
  SafeDsn safe{.dsn = "connect_timeout=10", .password = {}};  // later options override this
  for (const PQconninfoOption* o = options.get(); o->keyword != nullptr; ++o) {
    if (o->val == nullptr) continue;
    const std::string_view keyword = o->keyword;
    if (keyword == "sslpassword") {
      return Status(Code::kInvalid, "sslpassword in the DSN would be visible to others of the host",
                    "use a key file without a password that only the agent may read");
    }
    if (keyword == "password") {
      safe.password = o->val;
    } else if (keyword != "replication") {
      AppendOption(keyword, o->val, &safe.dsn);
    }
  }
  return safe;
}

// Creates an anonymous file in memory for the output of a child process.
Fd MakeOutput() { return Fd(memfd_create("pg_dump", MFD_CLOEXEC)); }

Result<std::string> ReadOutput(const Fd& output) {
  struct stat file {};
  if (fstat(output.get(), &file) != 0 || file.st_size > kOutputBytesMax) {
    return Status(Code::kIo, "the output of pg_dump is not readable, or above 256 MiB");
  }
  std::string text(static_cast<size_t>(file.st_size), '\0');
  if (pread(output.get(), text.data(), text.size(), 0) == file.st_size) return text;
  return Status(Code::kIo, std::string("read the output of pg_dump: ") + std::strerror(errno));
}

std::vector<char*> Pointers(std::vector<std::string>* texts) {
  std::vector<char*> pointers;
  for (std::string& text : *texts) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

// Starts `arguments` with the password in its environment, an empty stdin, and its outputs in
// these files. Signals are as at the start of a program, whatever this thread has blocked.
Result<pid_t> Spawn(std::vector<std::string> arguments, const std::string& password, int out,
                    int err) {
  std::vector<std::string> environment;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text = *variable;
    const bool replaced =
        (text.starts_with(kPasswordVariable) && !password.empty()) || text.starts_with("LC_ALL=");
    if (!replaced) environment.emplace_back(text);
  }
  if (!password.empty()) environment.push_back(kPasswordVariable + password);
  environment.emplace_back("LC_ALL=C");  // we match its English messages
  std::vector<char*> argv = Pointers(&arguments);
  std::vector<char*> envp = Pointers(&environment);

  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&actions, out, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, err, STDERR_FILENO);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int error =
      posix_spawnp(&child, arguments[0].c_str(), &actions, &attributes, argv.data(), envp.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) {
    return Status(error == ENOENT ? Code::kNotFound : Code::kIo,
                  "cannot start pg_dump: " + std::string(std::strerror(error)),
                  "install PostgreSQL's client programs, at least as new as the server");
  }
  return child;
}

// Removes the text before the first and after the last statement, which differs from run to run.
// Also removes statements that must not be in a log.
std::string Tidy(std::string dump) {
  // A line for psql, which newer versions write above the first statement.
  if (const size_t line = dump.find("\n\\restrict "); line < dump.find(';')) {
    dump.erase(line, dump.find('\n', line + 1) - line);
  }
  std::string schema;
  for (const Statement& statement : SplitStatements(dump)) {
    const auto& words = statement.words;
    const bool has_password = words.size() > 2 && words[1] == "USER" && words[2] == "MAPPING";
    // Behind the last statement, newer versions write another line for psql.
    if (has_password || !statement.sql.ends_with(';')) continue;
    const auto comments = static_cast<size_t>(statement.sql.data() - statement.text.data());
    if (!schema.empty()) schema.append(statement.text.substr(0, comments));
    schema.append(statement.sql);
  }
  return schema + "\n";
}

Status Failed(const std::string& section, int wait_status, std::string_view errors) {
  std::string why = OneLine(ReadableText(errors.substr(0, 500)));
  if (why.empty()) {
    why = WIFSIGNALED(wait_status) ? "killed by signal " + std::to_string(WTERMSIG(wait_status))
                                   : "exit status " + std::to_string(WEXITSTATUS(wait_status));
  }
  const auto says = [&why](std::string_view words) { return why.find(words) != std::string::npos; };
  constexpr std::string_view kServerVersion = "server version: ";
  if (const size_t at = why.find(kServerVersion); at != std::string::npos) {
    const size_t from = at + kServerVersion.size();
    const std::string major = why.substr(from, why.find_first_of(".; ", from) - from);
    return {Code::kInvalid, "the installed pg_dump is too old: " + why.substr(at),
            "install the package postgresql-client-" + major + " beside the agent"};
  }
  std::string hint;
  if (says("permission denied")) hint = "the agent's role must be able to read every table";
  const bool away = says("connection to server") || says("canceling statement due to lock");
  return {away ? Code::kUnavailable : Code::kInvalid, "pg_dump of " + section + ": " + why, hint};
}

// Dumps what pg_dump leaves out, in the format of pg_dump: the roles that own objects or have
// rights in the database, with their groups and members but without passwords; and the settings
// that applications need.
Result<std::string> DumpRolesAndSettings(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, Connection::Open({.dsn = dsn}));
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
          " UNION SELECT g.rolname || ' TO ' || m.rolname, format('GRANT %I TO %I', g.rolname,"
          " m.rolname), 'ROLE', 2 FROM pg_auth_members JOIN ours g ON g.oid = roleid"
          " JOIN ours m ON m.oid = member"
          " UNION SELECT concat_ws(' ', rolname, pair[1]), format('ALTER %s SET %s TO %s',"
          " coalesce('ROLE ' || quote_ident(rolname), 'DATABASE current'), pair[1],"
          " CASE pair[1] WHEN 'search_path' THEN pair[2] ELSE quote_literal(pair[2]) END),"
          " CASE setrole WHEN 0 THEN 'DATABASE' ELSE 'ROLE' END, 3"
          " FROM pg_db_role_setting LEFT JOIN ours ON oid = setrole,"
          " unnest(setconfig) AS setting, regexp_match(setting, '^([^=]+)=(.*)$') AS pair"
          " WHERE strpos($1, ' ' || upper(pair[1]) || ' ') > 0 AND CASE setrole WHEN 0 THEN"
          " setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())"
          " ELSE setdatabase = 0 AND oid IS NOT NULL END ORDER BY place, 1",
          {std::string(kCapturedSettings)}));
  std::string text;
  for (const auto& row : rows) {
    text += "--\n-- Name: " + Text(row[0]) + "; Type: " + Text(row[2]) +
            "; Schema: -; Owner: -\n--\n\n" + Text(row[1]) + ";\n\n";
  }
  return text;
}

}  // namespace

Result<std::string> DumpSchema(const std::string& dsn, const std::string& section,
                               const std::string& snapshot,
                               const std::vector<std::string>& without) {
  ASSIGN_OR_RETURN(const SafeDsn safe, TakePasswordOut(dsn));
  std::vector<std::string> arguments = {"pg_dump",
                                        "--schema-only",
                                        "--section=" + section,
                                        "--no-publications",
                                        "--no-subscriptions",
                                        "--no-tablespaces",
                                        "--encoding=UTF8",
                                        "--no-password",
                                        "--lock-wait-timeout=1000",
                                        "--snapshot=" + snapshot,
                                        "--dbname=" + safe.dsn};
  for (const std::string& table : without) arguments.push_back("--exclude-table=" + table);
  const Fd out = MakeOutput();
  const Fd err = MakeOutput();
  ASSIGN_OR_RETURN(const pid_t child,
                   Spawn(std::move(arguments), safe.password, out.get(), err.get()));
  int wait_status = 0;
  while (waitpid(child, &wait_status, 0) < 0) {
    if (errno != EINTR) return Status(Code::kIo, std::string("waitpid: ") + std::strerror(errno));
  }
  if (!WIFEXITED(wait_status) || WEXITSTATUS(wait_status) != 0) {
    ASSIGN_OR_RETURN(const std::string errors, ReadOutput(err));
    return Failed(section, wait_status, errors);
  }
  ASSIGN_OR_RETURN(const std::string output, ReadOutput(out));
  if (section != "pre-data") return Tidy(output);
  ASSIGN_OR_RETURN(const std::string before, DumpRolesAndSettings(dsn));
  return before + Tidy(output);
}

}  // namespace kembar::postgres
