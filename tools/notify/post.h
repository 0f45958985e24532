// SPDX-License-Identifier: Apache-2.0
// post.h — hands a message to a mail server or to a webhook, by libcurl. It counts as delivered
// only if the other end has said that it takes it. No error contains a password or a webhook's
// path or headers, which may be secret.
//
// Thread-safety: any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/notify/config.h"

namespace kembar::notify {

// Why a message was not delivered.
struct Refusal {
  std::string reason;
  bool for_now = false;    // the server is busy, and has asked to try again later
  bool unreached = false;  // the connection has failed: for now, or because the address is wrong
};

struct MailResult {
  std::map<std::string, Refusal> failed;  // by address
  bool login_refused = false;  // the server has got the login, and has said no
};
// Sends the password at most once.
MailResult PostMail(const MailConfig& mail, const std::vector<std::string>& to,
                    const std::string& message);

// Posts the text and the webhook's fields as a JSON object. A redirect is not followed, but
// refused. Nothing: it was delivered.
std::optional<Refusal> PostWebhook(const WebhookConfig& hook, const std::string& text);
// The reason in the body of a webhook's refusal, without its secrets. Empty: it has none. Pure.
std::string WebhookReason(const std::string& body, const WebhookConfig& hook);

}  // namespace kembar::notify
