// SPDX-License-Identifier: Apache-2.0
// watch.h — finds the alarms of the watched logs: the same that `kembarctl status` shows for each.
// All nodes are asked once and at the same time, however many logs there are.
#pragma once

#include "tools/common/status/log_view.h"
#include "tools/notify/config.h"
#include "tools/notify/state.h"

namespace kembar::notify {

// A log whose state cannot be asked for has a critical alarm that says so. This function sets the
// program's certificate, so it is called once. It polls again for up to kRestartS while `state`
// wants that.
Observation WatchLogs(const NotifierConfig& config, const NotifyState& state);

// The key by which the state knows an alarm. It has no text, so no new wording repeats a mail.
std::string KeyOfRow(const std::string& log, const common::AlarmRow& row);

}  // namespace kembar::notify
