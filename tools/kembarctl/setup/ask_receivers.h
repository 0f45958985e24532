// SPDX-License-Identifier: Apache-2.0
// ask_receivers.h — asks who gets the alarms of a new server, and sends them a test message.
//
// Thread-safety: none.
#pragma once

#include "tools/kembarctl/terminal/terminal.h"
#include "tools/office/site/site_files.h"

namespace kembar::ctl {

// It asks only at a terminal, and only if the server has no notify.toml. It writes that file before
// the test, so a failed test loses no answer. The server is set up in any case, so each failure is
// only shown.
void AskForReceivers(const Terminal& terminal, const office::NewSite& given, const v1::Site& other);

}  // namespace kembar::ctl
