// SPDX-License-Identifier: Apache-2.0
// session_start.h — the task of the agent's section [postgres], which must exist.
#pragma once

#include "tools/agent/base/component.h"

namespace kembar::agent {

// [postgres] captures a database. When a session fails, the next one starts after a growing pause.
// A wrong setup raises a critical alarm, unless `first` lets it end the component.
Component MakePostgres(const common::AgentConfig& config, FirstStart first);

}  // namespace kembar::agent
