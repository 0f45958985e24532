// SPDX-License-Identifier: Apache-2.0
#include "tools/notify/keys.h"

#include <array>

namespace kembar::notify {

std::span<const NotifierKey> NotifierKeys() {
  using enum NotifierSection;
  constexpr std::string_view kRequired = "must be given", kSaved = "from `kembarctl.toml`";
  constexpr std::string_view kText = "text", kList = "text, or a list", kFile = "a PEM file";
  constexpr std::string_view kLanguages = R"(`"en"` or `"id"`)";
  constexpr std::string_view kTopLanguage = "the `language` at the top of the file";
  constexpr std::string_view kOnlyLogs =
      "send only the alarms of [these offices](../more/notify.md#a-receiver-for-one-office)";
  static constexpr auto kKeys = std::to_array<NotifierKey>({
      {kTop, "site", kSaved, kText, "this site's name, which appears in every message"},
      {kTop, "nodes", kSaved, R"(`"HOST:PORT,HOST:PORT"`, or a list)",
       "the nodes whose status `kembar-notify` reads. On a hub's node, it reports [another "
       "node](../more/hub.md#watch-all-nodes) that is silent, and leaves that node's offices to "
       "it"},
      {kTop, "logs", "all that the nodes hold", kList,
       "the offices to watch, by the names of their logs. An office that a `[[mail]]` or "
       "`[[webhook]]` section names is watched even if it is not listed here"},
      {kTop, "certificate", "the drill's, from `kembarctl.toml`", kFile,
       "the certificate with which `kembar-notify` logs in to the nodes"},
      {kTop, "authorities", kSaved, kFile, "the CAs that it trusts"},
      {kTop, "language", "from `KEMBAR_LANG` or the locale", kLanguages,
       "the language of the messages"},
      {kMail, "from", kRequired, kText, "the sender"},
      {kMail, "to", kRequired, kList, "the receivers"},
      {kMail, "server", R"(`"localhost:25"`)", "HOST[:PORT]",
       "the mail server. Port 465 uses TLS from the start. Any other port uses STARTTLS if the "
       "server offers it"},
      {kMail, "user", "none", kText, "the login"},
      {kMail, "password", "none", kText, "its password"},
      {kMail, "verify", R"(`"auto"`)", R"(`true`, `"auto"` or `false`)",
       "whether to check the mail server's TLS certificate, as in the next table"},
      {kMail, "authorities", "the system's CAs", kFile,
       "the CA that issued the mail server's certificate, or the certificate itself. Not used with "
       "`verify = false`"},
      {kMail, "language", kTopLanguage, kLanguages,
       "the language for these receivers. An office's section that [borrows the mail "
       "server](../more/notify.md#a-receiver-for-one-office) of another section defaults to that "
       "section's language"},
      {kMail, "logs", "all", kList, kOnlyLogs},
      {kWebhook, "name", kRequired, kText,
       "its name in alarms. The URL is never shown, because it may be secret"},
      {kWebhook, "url", kRequired, kText,
       "where to post. With `https`, the certificate is always checked"},
      {kWebhook, "fields", "none", "a table",
       "keys to add to the posted JSON object, [such as "
       "`chat_id`](../more/notify.md#messages-to-a-chat)"},
      {kWebhook, "text_key", R"(`"text"`)", kText, "the key of the message in that object"},
      {kWebhook, "headers", "none", "a table of texts",
       "HTTP headers to send, [such as a token](../more/notify.md#messages-to-a-chat). Like the "
       "URL, they are never shown"},
      {kWebhook, "language", kTopLanguage, kLanguages, "the language for this chat"},
      {kWebhook, "logs", "all", kList, kOnlyLogs},
  });
  return kKeys;
}

}  // namespace kembar::notify
