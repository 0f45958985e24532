// SPDX-License-Identifier: Apache-2.0
#include "tools/common/settings/application.h"

#include <filesystem>

#include "tools/common/settings/agent_file.h"

namespace kembar::common {
namespace {

bool HasInstalledAgent() {
  std::error_code error;
  return std::filesystem::exists(AgentFilePath(), error);
}

}  // namespace

Result<Application> CompleteApplication(Application given) {
  if ((!given.dsn.empty() && !given.dir.empty()) || !HasInstalledAgent()) return given;
  ASSIGN_OR_RETURN(const AgentFile file, ReadAgentFile(AgentFilePath()));
  if (given.dsn.empty()) given.dsn = file.dsn;
  if (given.dir.empty()) given.dir = file.documents;
  return given;
}

std::string ApplicationCommand(const std::string& words) {
  if (HasInstalledAgent()) return "sudo kembarctl " + words;
  return "kembarctl " + words + " --dsn DSN --dir DIR";
}

}  // namespace kembar::common
