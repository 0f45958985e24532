// SPDX-License-Identifier: Apache-2.0
// hub_status.h — `hub status`, `log list` and `check --all`: every log of the nodes that --node
// names, and of those in their mirror.hub_nodes.
//
// Only these nodes are asked, and what they say of their logs is shown. So a hub with 1,000 logs
// answers at once, also when many of the other sites are silent.
#pragma once

#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {

Result<Answer> RunLogList(Context* context);
// `status` gives the same answer if there are several logs and none is named.
Result<Answer> RunHubStatus(Context* context);
Result<Answer> CheckHub(Context* context);

}  // namespace kembar::ctl
