// SPDX-License-Identifier: Apache-2.0
// receivers.h — who gets the alarms of a new site by mail, as the options of `init` say.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::admin {

struct MailReceivers {
  std::vector<std::string> to = {};  // each has one address, or several with commas between them
  std::string server = "localhost:25";
};

// kInvalid: an address or the server cannot be right.
Status CheckMailReceivers(const MailReceivers& mail);
// The keys `to` and `server` of notify.toml.
std::string MailReceiverKeys(const MailReceivers& mail);

}  // namespace kembar::admin
