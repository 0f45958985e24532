// SPDX-License-Identifier: Apache-2.0
// receivers.h — who gets alarms by mail, as a person tells `init` and `invite`.
//
// Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::office {

struct MailReceivers {
  std::vector<std::string> to = {};  // each has one address, or several with commas between them
  std::string server = "localhost:25";
};

// The first receiver that is no mail address.
std::optional<std::string> WrongMailAddress(const MailReceivers& mail);
bool IsMailServer(const std::string& host_port);
// kInvalid: an address or the server cannot be right.
Status CheckMailReceivers(const MailReceivers& mail);
// The keys `to` and `server` of notify.toml.
std::string MailReceiverKeys(const MailReceivers& mail);
std::string MailVerifyKey(const MailReceivers& mail);

// notify.toml with a section for those of `mail` who do not hear of this log yet. It shares the
// mail server of the site's own receivers. If these get no mail, it has that of `mail`.
Result<std::string> WithReceiversOfLog(const std::string& text, const MailReceivers& mail,
                                       const std::string& log, const std::string& institution);

}  // namespace kembar::office
