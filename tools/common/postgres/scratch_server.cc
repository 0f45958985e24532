// SPDX-License-Identifier: Apache-2.0
#include "tools/common/postgres/scratch_server.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "node/service/program.h"
#include "tools/common/postgres/connection.h"

namespace kembar::postgres {
namespace {

namespace fs = std::filesystem;

// $1: the directory, $2: the server's programs or nothing, $3: the superuser, $4: the user whom
// root gives the server to. The script prints "ready" or an error. At the first line of its input
// it stops the server, and at the end of its input it deletes the directory. By then, its output
// may be closed.
constexpr char kShell[] = R"sh(
trap '' HUP INT TERM PIPE
cd "$1" || exit
as=
if [ "$(id -u)" = 0 ] && [ -n "$2" ]; then as="runuser -u $4 --"; chown "$4" .; fi
create() { $as "$2/initdb" -D server -U "$3" --auth=trust --encoding=UTF8 --locale="$5" --no-sync; }
start() (
  # If the log's SQL takes all memory, the kernel ends this server, and not the node.
  echo 1000 >/proc/self/oom_score_adj
  # Old systems have no C.UTF-8. C sorts in the same order.
  { create "$@" C.UTF-8 >/dev/null 2>&1 || create "$@" C; } &&
  $as "$2/pg_ctl" -D server -w -t 300 start -o "-c listen_addresses= -c port=5432 -k '$1' \
-c fsync=off -c full_page_writes=off -c wal_level=minimal -c max_wal_senders=0 \
-c max_wal_size=128MB"
)
if [ -z "$2" ] || start "$@" >log 2>&1 </dev/null; then
  echo ready
else
  grep -m 1 -E 'FATAL|error:|not found' log || tail -n 1 log
fi
read -r _
[ -z "$2" ] || $as "$2/pg_ctl" -D server -w -m immediate stop >/dev/null 2>&1 </dev/null
cat >/dev/null
cd / && rm -rf "$1"
)sh";

}  // namespace

Result<std::string> FindServerPrograms() {
  const HostSystem host;
  std::string found = host.PostgresFolder("initdb");
  if (!found.empty()) return found;
  return Status(Code::kNotFound, Msg("PostgreSQL's server is not installed here"),
                Msg("{}, at least as new as the source's", {host.InstallPostgresServer()}));
}

Result<std::unique_ptr<ScratchServer>> ScratchServer::Make(const std::string& parent,
                                                           const std::string& programs) {
  std::error_code error;
  if (!programs.empty() && !fs::exists(programs + "/initdb", error)) {
    return Status(Code::kNotFound, Msg("there is no PostgreSQL server in {}", {programs}));
  }
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return SystemError(Msg("socketpair"));
  }
  Fd ours(ends[0]), theirs(ends[1]);
  std::string directory = parent + "/kembar-drill-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr)
    return SystemError(Msg("create a directory in {}", {parent}));
  const Result<pid_t> shell =
      StartProgram({.argv = {"/bin/sh", "-c", kShell, "sh", directory, programs, kSuperuser,
                             FindUser(kDrillUserName) ? kDrillUserName : "postgres"},
                    .input = theirs.get(),
                    .output = theirs.get(),
                    .own_session = true});
  theirs = Fd();  // otherwise we would not notice the end of the shell
  if (!shell.ok()) {
    fs::remove(directory, error);
    return shell.status();
  }
  std::unique_ptr<ScratchServer> scratch(
      new ScratchServer(std::move(directory), std::move(ours), *shell));
  std::string shell_output;
  for (char c = 0; read(ends[0], &c, 1) == 1 && c != '\n';) shell_output += c;
  if (shell_output == "ready") return scratch;
  return Status(Code::kUnavailable, Msg("PostgreSQL does not start: {}", {shell_output}));
}

ScratchServer::~ScratchServer() {
  shell_fd_ = Fd();
  WaitForProgram(shell_);
}

// If the shell has ended, so has the server.
void ScratchServer::StopServer() const { ::send(shell_fd_.get(), "\n", 1, MSG_NOSIGNAL); }

std::string ScratchServer::Dsn(const std::string& role, const std::string& database) const {
  std::string dsn = "port=5432";
  AppendOption("host", directory_, &dsn);
  AppendOption("user", role, &dsn);
  AppendOption("dbname", database, &dsn);
  return dsn;
}

}  // namespace kembar::postgres
