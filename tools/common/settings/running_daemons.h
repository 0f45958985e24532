// SPDX-License-Identifier: Apache-2.0
// running_daemons.h — with which configuration files the daemons of this machine run.
//
// Thread-safety: any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace kembar::common {

// Whether the words of a process's command line start `program` as a daemon. If so, returns the
// value of --config. Pure.
std::optional<std::string> ConfigOfDaemon(const std::vector<std::string>& words,
                                          const std::string& program);

struct RunningDaemon {
  int process = 0;
  std::string config;  // the file may be gone

  // The path that leads to what this daemon has under `path`. In a container, that is another file.
  std::string Sees(const std::string& path) const {
    return path.starts_with("/proc/") ? path : "/proc/" + std::to_string(process) + "/root" + path;
  }
};
std::vector<RunningDaemon> RunningDaemons(const std::string& program);

}  // namespace kembar::common
