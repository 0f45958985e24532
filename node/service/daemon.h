// SPDX-License-Identifier: Apache-2.0
// daemon.h — the parts that all daemons share: command line, configuration, logging, signals, and
// messages to the service manager (sd_notify).
//
// Exit status: 0, the program was stopped; 1, it could not start, or had to end; 2, wrong usage.
// With status 1 and 2 the last line on standard error says why.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/service/check_run.h"
#include "node/service/config_file.h"
#include "replicator/base/status.h"

namespace kembar {

// `doctor` sets this variable to the milliseconds that --check may take. Then --check also writes a
// line {"awaited": NAME, "kind": NUMBER} to standard error whenever it waits for something else.
inline constexpr char kCheckLimitVariable[] = "KEMBAR_CHECK_MS";

// The part that each daemon implements. RunDaemon never calls two methods at once.
class Daemon {
 public:
  virtual ~Daemon() = default;

  // Reads and checks the configuration. Nothing is written.
  virtual Status Load(const std::string& file) = 0;
  // Returns the configuration that was read, for --print-config and for the log.
  virtual std::vector<ConfigTable> Tables() = 0;
  // Adds the tests of everything that the program will need. They change nothing.
  virtual void AddChecks(CheckRun* run) = 0;
  virtual std::string LogLevel() const = 0;

  // Begins all work. `options` are those of DaemonInfo that were given. The result is printed when
  // the program is ready. It says who and where the program is: "node=tebo grpc=127.0.0.1:7401".
  virtual Result<std::string> Start(const std::set<std::string>& options) = 0;
  // SIGHUP was received. Reads the configuration again and applies the changes. After an
  // error everything is as before. Returns the changed keys that need a restart: "node.listen".
  virtual Result<std::vector<std::string>> Reload(const std::string& file) = 0;
  // SIGUSR1 was received.
  virtual void OnUserSignal() {}
  // Returns when every part of the program has answered. If one never does, the watchdog of the
  // service manager restarts the program.
  virtual void WaitForParts() {}
  // Ends all work. An error says why the program had to end.
  virtual Status Stop() = 0;
};

// An option that makes the program do one job and end, instead of starting its work.
struct DaemonJob {
  std::string option;  // such as "--migrate"
  std::string help;
  // The configuration is loaded before. `value` is that of the option.
  std::function<Status(const std::string& file, const std::string& value)> run;
  std::string value_name = {};  // such as "DIR"; empty: the option takes no value
};

struct DaemonInfo {
  std::string name;  // the program's name, such as "kembard"
  std::string about;
  bool reads_all_files = false;  // its service has CAP_DAC_READ_SEARCH, so --check keeps that
  // Options without a value, with their help. They are added to those that every daemon has.
  std::vector<std::pair<std::string, std::string>> options;
  std::vector<DaemonJob> jobs = {};
};

// Runs the program from its command line to its end, and returns the exit status.
int RunDaemon(int argc, char** argv, const DaemonInfo& info, Daemon* daemon);

// Asks for the end of the program as SIGTERM does. Any thread may call it.
void EndDaemon();

}  // namespace kembar
