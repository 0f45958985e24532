// SPDX-License-Identifier: Apache-2.0
// failover.h — the failover of cmd_failover.cc, for a command that asks the operator itself.
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <string>
#include <vector>

#include "replicator/failover/plan.h"
#include "tools/kembarctl/context.h"

namespace kembar::ctl {

// Changes nothing. Returns what is known, or the error with which the failover would be refused.
Result<std::vector<std::string>> PreviewFailover(Context* context, failover::Request request);
// Fails over without a question, and waits for no agent.
Status FailOverAsAgreed(Context* context, failover::Request request);

}  // namespace kembar::ctl
