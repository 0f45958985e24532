// SPDX-License-Identifier: Apache-2.0
#include "node/service/program.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <sstream>

#include "node/service/awaiting.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/passwd_entry.h"
#include "replicator/base/msg.h"

namespace kembar {
namespace {

Result<std::string> ReadProgramOutput(const Fd& file, const std::string& name) {
  constexpr off_t kBytesMax = off_t{256} << 20;
  if (const off_t size = lseek(file.get(), 0, SEEK_END); size >= 0 && size <= kBytesMax) {
    std::string text(static_cast<size_t>(size), '\0');
    if (pread(file.get(), text.data(), text.size(), 0) == size) return text;
  }
  return Status(Code::kIo, Msg("the output of {} is not readable, or above 256 MiB", {name}));
}

}  // namespace

ProcessUse ReadProcessUse() {
  ProcessUse use{.no_descriptors = !MakeSignal().ok()};
  std::istringstream status(ContentOrNothing("/proc/self/status"));
  for (std::string word; status >> word;) {
    if (word == "Threads:") status >> use.threads;
    if (word == "VmRSS:" && status >> use.resident_bytes) use.resident_bytes <<= 10U;
  }
  return use;
}

std::string UserName() { return NameOfUser(::geteuid()).value_or(std::to_string(::geteuid())); }

Result<pid_t> StartProgram(Program program) {
  std::vector<char*> argv, variables;
  for (std::string& word : program.argv) argv.push_back(word.data());
  argv.push_back(nullptr);
  for (std::string& variable : program.environment) variables.push_back(variable.data());
  for (char** inherited = environ; *inherited != nullptr; ++inherited) {
    const std::string_view name(*inherited, std::strcspn(*inherited, "=") + 1);
    const auto replaces = [name](const std::string& own) { return own.starts_with(name); };
    if (std::ranges::none_of(program.environment, replaces)) variables.push_back(*inherited);
  }
  variables.push_back(nullptr);

  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  if (program.input < 0) {
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  } else {
    posix_spawn_file_actions_adddup2(&files, program.input, STDIN_FILENO);
  }
  posix_spawn_file_actions_adddup2(&files, program.output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, program.errors, STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  if (!program.directory.empty())
    posix_spawn_file_actions_addchdir_np(&files, program.directory.c_str());
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  // A child would inherit the signals that the calling thread has blocked.
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  const int flags = POSIX_SPAWN_SETSIGMASK | (program.own_session ? POSIX_SPAWN_SETSID : 0);
  posix_spawnattr_setflags(&attributes, static_cast<short>(flags));
  pid_t child = 0;
  const int error =
      posix_spawnp(&child, argv[0], &files, &attributes, argv.data(), variables.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error == 0) return child;
  return Status(error == ENOENT ? Code::kNotFound : Code::kIo,
                Msg("cannot start {}: {}", {program.argv[0], ErrnoMsg(error)}));
}

std::string WaitForProgram(pid_t child) {
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return std::string("waitpid: ") + std::strerror(errno);
  }
  if (WIFSIGNALED(status)) return Msg("killed by signal {}", {WTERMSIG(status)}).English();
  return status == 0 ? "" : Msg("exit status {}", {WEXITSTATUS(status)}).English();
}

Result<ProgramEnd> RunProgram(Program program, const std::stop_token& stop) {
  const Awaiting awaiting(Awaited::kProgram, program.argv[0]);
  const std::stop_token end_it = stop.stop_possible() ? stop : StopOfCheck();
  // Files, because a program would wait when a pipe is full.
  const Fd output(memfd_create("output", MFD_CLOEXEC)), errors(memfd_create("errors", MFD_CLOEXEC));
  if (!output.ok() || !errors.ok())
    return Status(Code::kIo, Msg("cannot create {}: {}", {"memfd", ErrnoMsg(errno)}));
  program.output = output.get();
  program.errors = errors.get();
  ASSIGN_OR_RETURN(const pid_t child, StartProgram(program));
  if (end_it.stop_possible()) {
    const std::stop_callback kill(end_it, [child] { ::kill(child, SIGKILL); });
    siginfo_t ended{};  // with WNOWAIT, no other process can get its number meanwhile
    while (::waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT) < 0) {
      if (errno != EINTR) break;
    }
  }
  ProgramEnd end;
  end.failure = WaitForProgram(child);
  ASSIGN_OR_RETURN(end.output, ReadProgramOutput(output, program.argv[0]));
  ASSIGN_OR_RETURN(end.errors, ReadProgramOutput(errors, program.argv[0]));
  return end;
}

}  // namespace kembar
