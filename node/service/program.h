// SPDX-License-Identifier: Apache-2.0
// program.h — starts other programs, without a shell. A program inherits neither the open files nor
// the blocked signals of this process.
//
// Thread-safety: any thread.
#pragma once

#include <unistd.h>

#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar {

struct Program {
  std::vector<std::string> words;             // its name or path, and its arguments
  std::vector<std::string> environment = {};  // "NAME=value"; it inherits the other variables
  int input = -1;                             // -1: it reads nothing
  int output = STDERR_FILENO;
  int errors = STDERR_FILENO;
  bool own_session = false;  // Ctrl-C does not reach it
};

// The caller must call WaitForProgram. kNotFound: the program is not installed.
Result<pid_t> StartProgram(Program program);
// Returns how the program has failed, such as "exit status 3"; empty: it has succeeded.
std::string WaitForProgram(pid_t child);

struct ProgramEnd {
  std::string failure;  // see WaitForProgram
  std::string output, errors;
};
// Runs a program to its end, and returns what it has written.
Result<ProgramEnd> RunProgram(Program program);

}  // namespace kembar
