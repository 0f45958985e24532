// SPDX-License-Identifier: Apache-2.0
// archive_run.h — `archive run`, and what it shares with the other commands of the archive.
#pragma once

#include <string>

#include "tools/copies/archive/start.h"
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
void AddTroubleOfLog(const std::string& log, const Status& status, Answer* answer);

Result<Answer> RunArchiveRun(Context* context, const ArchiveOptions& options);

}  // namespace kembar::ctl
