// SPDX-License-Identifier: Apache-2.0
// application.h — where the application's database and uploads are. On a server that is set up,
// agent.toml says it, so a command needs no options.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::common {

struct Application {
  std::string dsn, dir;
};
// Fills what `given` leaves empty from this server's agent.toml, if it exists.
Result<Application> CompleteApplication(Application given);

// Returns the line that runs a command with --dsn and --dir on this server.
std::string ApplicationCommand(const std::string& words);

}  // namespace kembar::common
