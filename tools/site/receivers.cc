// SPDX-License-Identifier: Apache-2.0
#include "tools/site/receivers.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <string_view>

#include "replicator/base/config_text.h"
#include "replicator/base/join.h"

namespace kembar::admin {
namespace {

std::vector<std::string> SingleReceivers(const MailReceivers& mail) {
  if (mail.to.empty()) return {};
  const std::string all = Join(mail.to, ",");
  std::vector<std::string> addresses = absl::StrSplit(all, ',');
  for (std::string& address : addresses) absl::StripAsciiWhitespace(&address);
  return addresses;
}

bool IsMailWord(std::string_view text, std::string_view signs) {
  return !text.empty() && std::ranges::all_of(text, [signs](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || signs.find(c) != signs.npos;
  });
}

}  // namespace

Status CheckMailReceivers(const MailReceivers& mail) {
  for (const std::string& address : SingleReceivers(mail)) {
    const size_t at = address.find('@');
    if (at != address.npos && IsMailWord(address.substr(0, at), ".-_+='&#%") &&
        IsMailWord(address.substr(at + 1), ".-"))
      continue;
    return {Code::kInvalid, Msg("--mail-to has {}, which is no mail address", {Quoted(address)})};
  }
  const Result<HostPort> server = ParseHostPort(mail.server);
  if (server.ok() && server->port != 0 && IsMailWord(server->host, ".-_:")) return {};
  return {Code::kInvalid,
          Msg("--mail-server has {}, which is not HOST:PORT", {Quoted(mail.server)})};
}

std::string MailReceiverKeys(const MailReceivers& mail) {
  std::vector<std::string> addresses = SingleReceivers(mail);
  for (std::string& address : addresses) address = Quoted(address);
  return "to = [" + Join(addresses, ", ") + "]\nserver = " + Quoted(mail.server) + "\n";
}

}  // namespace kembar::admin
