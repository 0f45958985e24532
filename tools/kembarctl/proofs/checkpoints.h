// SPDX-License-Identifier: Apache-2.0
// checkpoints.h — what other commands need of signed checkpoints
// (docs/internals/operating-rules.md).
#pragma once

#include <string>

#include "tools/kembarctl/base/context.h"

namespace kembar::ctl {

// Ends an alarm whose key begins with kSignedAlarmKeys, at the node with this address.
Status AcknowledgeAtNode(Context* context, const std::string& address, const std::string& key);

}  // namespace kembar::ctl
