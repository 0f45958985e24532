// SPDX-License-Identifier: Apache-2.0
// churn_watch.h — raises the alarm about files that keep changing. churn.h decides.
//
// It keeps no history of its own. A thread reads the versions of a file from the log, soon after
// the capture has recorded one. At its start it reads those of the files that the log's alarm
// names. So a restart of the agent neither ends the alarm nor delays it.
#pragma once

#include "tools/agent/base/component.h"
#include "tools/agent/documents/source.h"

namespace kembar::agent {

// Returns `capture` with that thread and that alarm. It sets `source->on_recorded`.
Component WithChurnWatch(Component capture, const common::AgentConfig& config,
                         documents::DocumentsSource* source);

}  // namespace kembar::agent
