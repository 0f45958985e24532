// SPDX-License-Identifier: Apache-2.0
// agent_wait.h — checks that the agent of this server works after a move or a confirmation. Each
// wait fails if the agent has exited.
//
// Thread-safety: none.
#pragma once

#include "tools/office/move/plan.h"

namespace kembar::office {

// Waits until a new process of the agent has become the writer of the source.
Status AwaitNewClaim(const client::LogHandle& handle, const PlannedSource& source);
// Asks the agent to catch up, and waits until it shows that it captures the source. It does not
// wait for the end of a backlog, which can take hours on a slow link.
Status AwaitCapturing(const MovePlan& plan, const PlannedSource& source);

}  // namespace kembar::office
