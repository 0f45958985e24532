// SPDX-License-Identifier: Apache-2.0
// last_known.h — the log's last facts about a server that may be down.
#pragma once

#include <cstdint>
#include <string>

#include "tools/common/settings/agent_config.h"

namespace kembar::agent {

struct LastKnown {
  std::string standby_names;   // synchronous_standby_names
  int64_t transaction_us = 0;  // when the log has got its last whole transaction; 0: it has none
};
Result<LastKnown> ReadLastKnown(const common::AgentConfig& config);

}  // namespace kembar::agent
