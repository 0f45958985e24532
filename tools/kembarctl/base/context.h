// SPDX-License-Identifier: Apache-2.0
// context.h — what a command gets: the options that all share, the connection to the log, and the
// terminal. The libraries never see it.
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/connection/credentials.h"
#include "node/service/clock.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/kembarctl/terminal/terminal.h"
#include "tools/restore/plan/document_snapshot.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::ctl {

// Exit codes of all commands but `check`.
inline constexpr int kExitOk = 0;
inline constexpr int kExitFailed = 1;
inline constexpr int kExitUsage = 2;

struct GlobalOptions {
  std::string node;    // HOST:PORT[,HOST:PORT…]
  std::string here;    // the node of this server; empty: not known
  std::string log;     // empty: the nodes' only log
  std::string output;  // "table", "json", or empty: the command's default
  bool yes = false;
  double timeout_s = 30;
  bool has_timeout = false;  // the command line gives it
  TlsFiles tls;
};

// Fills what the command line leaves open.
void UseSavedSites(const common::SavedSites& saved, bool unattended, GlobalOptions* globals);

// The options that several commands share; see CommandLine::Shared.
struct SharedOptions {
  std::string at;                     // the node to read from; empty: the primary
  std::string as_of;                  // as typed; commands read Context::restore_target
  std::string source;                 // a captured database or directory; empty: the only one
  std::vector<std::string> packages;  // empty: all
  std::string reason;                 // why the operator makes a change; it is recorded in the log
};

class Context {
 public:
  Context(GlobalOptions given, SharedOptions chosen);
  Context(const Context&) = delete;  // the handle points to the terminal
  Context& operator=(const Context&) = delete;

  // Returns the text of --reason, or else `usual`.
  std::string ReasonOr(const std::string& usual) const {
    return selected.reason.empty() ? usual : selected.reason;
  }
  // What --as-of and --package mean in this log. Each is looked up once, so that a second call
  // agrees.
  Result<v1::AsOf> AsOf();
  Result<std::vector<std::string>> Packages();

  const GlobalOptions globals;
  const SharedOptions selected;
  const restore::RestoreTarget restore_target;
  Terminal terminal;
  client::LogHandle handle;  // it reads where --at says

 private:
  std::optional<v1::AsOf> as_of_;
  std::optional<std::vector<std::string>> packages_;
};

// Reads "90", "90s", "30m", "30 min", "2h" or "1d". Nothing: the text has another form.
std::optional<int64_t> ParseSeconds(std::string text);

// Reads the command line, runs the command and prints its error. Returns the exit code.
int Main(int argc, char** argv);

}  // namespace kembar::ctl
