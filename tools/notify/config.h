// SPDX-License-Identifier: Apache-2.0
// config.h — notify.toml: which logs are watched, and who is told (docs/reference/files.md).
//
// Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/config_text.h"
#include "replicator/base/status.h"
#include "replicator/text/texts.h"

namespace kembar::notify {

// One section [[mail]].
struct MailConfig {
  std::string from;             // an address alone, such as "kembar@tebo.go.id"
  std::string from_name;        // what stands before it; may be empty
  std::vector<std::string> to;  // addresses alone
  std::string server = "localhost";
  std::string user;
  std::string password;
  bool verify = true;       // check the server's certificate, and send no password in clear
  std::string authorities;  // those that sign that certificate; empty: the system's
  Language language = Language::kEnglish;
  std::vector<std::string> logs =
      {};  // it hears only of these (receiver_scope.h); empty: the key is absent

  HostPort Address() const;
  // The server is on this machine and gets no password, so nothing needs encryption.
  bool IsLocalWithoutLogin() const;
};

// One section [[webhook]].
struct WebhookConfig {
  std::string name;
  std::string url;
  std::string fields = "{}";  // a JSON object, which is posted with the text
  std::string text_key = "text";
  std::map<std::string, std::string> headers = {};  // as secret as the URL
  Language language = Language::kEnglish;
  std::vector<std::string> logs =
      {};  // it hears only of these (receiver_scope.h); empty: the key is absent
};

struct NotifierConfig {
  std::string site;
  std::vector<std::string> nodes;
  std::vector<std::string> logs;  // empty: all that the nodes hold
  std::string certificate;
  std::string authorities;
  std::vector<MailConfig> mails;
  std::vector<WebhookConfig> webhooks;
  // Where the file cannot mean what it says, although the rest of it can be used.
  std::vector<Status> faults;
  // What works, but is not safe.
  std::vector<Status> warnings;
};

// `defaults` gives site, nodes, certificate and authorities where the file does not. `language` is
// that of receivers for whom the file names none. kInvalid: nothing can be done with this file.
Result<NotifierConfig> ParseConfig(std::string_view text, const std::string& file,
                                   NotifierConfig defaults, Language language);

// Splits "a:1, b:2" into its addresses.
std::vector<std::string> NodeAddresses(const std::string& text);

}  // namespace kembar::notify
