// SPDX-License-Identifier: Apache-2.0
// status_recovery.h — what `status` reports on recovery while the primary site is lost, and after
// the takeover. Both functions give up after a few seconds, and then name the command that goes on.
//
// Thread-safety: none.
#pragma once

#include <optional>

#include "tools/common/client/log_handle.h"
#include "tools/kembarctl/status_text.h"

namespace kembar::ctl {

// Sets `view->takeover`, if that is still news, and may explain what the view shows.
void AddLastTakeover(const client::LogHandle& handle, common::LogView* view);

// That of a takeover is given for 30 days, while its site is alone or packages are incomplete.
std::optional<StatusRecovery> ReadStatusRecovery(const client::LogHandle& handle,
                                                 const common::LogView& view);

}  // namespace kembar::ctl
