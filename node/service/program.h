// SPDX-License-Identifier: Apache-2.0
// program.h — reports on this process, and starts other programs without a shell. These inherit
// neither the open files nor the blocked signals of this process.
//
// Thread-safety: any thread.
#pragma once

#include <unistd.h>

#include <cstdint>
#include <stop_token>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

// What this process uses now. gRPC 1.51 limits both, but does not say how much of a limit is used.
struct ProcessUse {
  uint64_t threads = 0;
  uint64_t resident_bytes = 0;
  bool no_descriptors = false;  // no file can be opened, so both numbers are 0
};
ProcessUse ReadProcessUse();
// The name of this process's user, such as "kembar".
std::string UserName();

struct Program {
  std::vector<std::string> argv;              // the program's name or path, and its arguments
  std::vector<std::string> environment = {};  // "NAME=value"; it inherits the other variables
  int input = -1;  // the descriptor of its standard input; -1: it reads nothing
  int output = STDERR_FILENO;
  int errors = STDERR_FILENO;
  bool own_session = false;    // Ctrl-C does not reach it
  std::string directory = {};  // where it works; empty: where this process does
};

// Starts a program. The caller must call WaitForProgram. kNotFound: the program is not installed.
Result<pid_t> StartProgram(Program program);
// Returns how the program has failed, such as "exit status 3"; empty: it has succeeded.
std::string WaitForProgram(pid_t child);

struct ProgramEnd {
  std::string failure;  // how it has failed, such as "exit status 3"; empty: it has succeeded
  std::string output, errors;
};
// Runs a program to its end, and returns what it has written. `stop` kills it.
Result<ProgramEnd> RunProgram(Program program, const std::stop_token& stop = {});

}  // namespace kembar
