// SPDX-License-Identifier: Apache-2.0
#include "node/service/expendable_process.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstdlib>

namespace kembar {
namespace {

// The child writes its exit status here, if it may be unable to end. The kernel closes it when all
// threads of the child are gone.
int pipe_to_parent = -1;

[[noreturn]] void ExitAsChildDoes(pid_t child, int from_child) {
  constexpr int kEndMs = 200;  // a child that does end should not be left as a zombie
  uint8_t told = 0;
  const bool has_told = TEMP_FAILURE_RETRY(::read(from_child, &told, 1)) == 1;
  pollfd closed{.fd = from_child, .events = POLLIN, .revents = 0};
  if (has_told && ::poll(&closed, 1, kEndMs) != 1) ::_exit(told);
  int status = 0;
  if (TEMP_FAILURE_RETRY(::waitpid(child, &status, 0)) != child) ::_exit(EXIT_FAILURE);
  if (WIFEXITED(status)) ::_exit(WEXITSTATUS(status));
  std::signal(WTERMSIG(status), SIG_DFL);
  std::raise(WTERMSIG(status));
  ::_exit(EXIT_FAILURE);
}

}  // namespace

void ContinueInExpendableProcess() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return;
  std::signal(SIGCHLD, SIG_DFL);  // if the caller ignores it, no exit status is kept
  const pid_t parent = ::getpid();
  const pid_t child = ::fork();
  if (child != 0) ::close(ends[1]);
  if (child > 0) ExitAsChildDoes(child, ends[0]);
  ::close(ends[0]);
  if (child < 0) return;
  pipe_to_parent = ends[1];
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(EXIT_FAILURE);
}

void ExitDespiteThreads(int exit_status) {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    ::close(stream);
  }
  const auto told = static_cast<uint8_t>(exit_status);
  // If nobody reads this, the exit status itself is all that is left.
  [[maybe_unused]] const ssize_t written = ::write(pipe_to_parent, &told, 1);
  ::_exit(exit_status);
}

}  // namespace kembar
