// SPDX-License-Identifier: Apache-2.0
// status_recovery.h — what `status` reports on recovery while the primary site is lost, and after
// the takeover. The functions give up after a few seconds.
//
// Thread-safety: none.
#pragma once

#include <optional>

#include "tools/common/client/log_handle.h"
#include "tools/kembarctl/status/status_text.h"
#include "tools/kembarctl/terminal/lines.h"

namespace kembar::ctl {

// Sets `view->takeover`, if that is still news, and may explain what the view shows.
void AddLastTakeover(const client::LogHandle& handle, common::LogView* view);

// That of a takeover is given for 30 days, while its site is alone or packages are incomplete.
std::optional<StatusRecovery> ReadStatusRecovery(const client::LogHandle& handle,
                                                 const common::LogView& view);

// It asks once for the same packages. Its time begins now, and is a little longer than that of
// the functions above. After it, packages have only their keys.
LabelSource::Source LabelsInTime(const client::LogHandle& handle);

}  // namespace kembar::ctl
