// SPDX-License-Identifier: Apache-2.0
// archive_run.h — `archive run`, and what it shares with the other commands of the archive.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/copies/archive/round.h"
#include "tools/kembarctl/base/commands.h"
#include "tools/office/site/this_server.h"

namespace kembar::ctl {

inline constexpr char kArchiveFile[] = "/archive.toml";

struct ArchiveOptions {
  std::string config = std::string(common::kConfigDir) + kArchiveFile;
  std::string to;
  std::string history;
  std::string name;
  archive::StartOrders orders;
  bool past_damage = false;
};

// Keeps the first error for the end of the command, and prints the others at once.
void AddErrorOfLog(const std::string& log, const Status& status, Status* first);

struct ArchiveRunOutcome {
  struct Log {
    std::string name;
    archive::ArchiveRoundResult round;  // its counts cover all turns, and `written.end` is set
    std::optional<std::string> disk = {};
  };
  std::string name;
  std::vector<Log> logs = {};
  Status error = {};

  common::Json Json() const;
  std::string Text() const;
  Status Error() const { return error; }
};
Result<ArchiveRunOutcome> RunArchiveRun(Context* context, const ArchiveOptions& options);

}  // namespace kembar::ctl
