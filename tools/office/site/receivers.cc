// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/receivers.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <string_view>

#include "node/service/config_file.h"
#include "replicator/base/config_text.h"
#include "replicator/base/join.h"

namespace kembar::office {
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

std::string AddressesKey(std::vector<std::string> addresses) {
  for (std::string& address : addresses) address = Quoted(address);
  return "to = [" + Join(addresses, ", ") + "]\n";
}

}  // namespace

std::optional<std::string> WrongMailAddress(const MailReceivers& mail) {
  for (const std::string& address : SingleReceivers(mail)) {
    const size_t at = address.find('@');
    if (at == address.npos || !IsMailWord(address.substr(0, at), ".-_+='&#%") ||
        !IsMailWord(address.substr(at + 1), ".-"))
      return address;
  }
  return std::nullopt;
}

bool IsMailServer(const std::string& host_port) {
  const Result<HostPort> server = ParseHostPort(host_port);
  return server.ok() && server->port != 0 && IsMailWord(server->host, ".-_:");
}

Status CheckMailReceivers(const MailReceivers& mail) {
  if (const std::optional<std::string> address = WrongMailAddress(mail))
    return {Code::kInvalid, Msg("--mail-to has {}, which is no mail address", {Quoted(*address)})};
  if (IsMailServer(mail.server)) return {};
  return {Code::kInvalid,
          Msg("--mail-server has {}, which is not HOST:PORT", {Quoted(mail.server)})};
}

std::string MailReceiverKeys(const MailReceivers& mail) {
  return AddressesKey(SingleReceivers(mail)) + "server = " + Quoted(mail.server) + "\n";
}

// Unlike false, "auto" stays safe when somebody enters another server or a password.
std::string MailVerifyKey(const MailReceivers& mail) {
  const Result<HostPort> server = ParseHostPort(mail.server);
  return server.ok() && IsLoopback(server->host)
             ? "verify = \"auto\"  # as true, except on this machine without a password\n"
             : "verify = true  # check the server's certificate; send no password in clear\n";
}

Result<std::string> WithReceiversOfLog(const std::string& text, const MailReceivers& mail,
                                       const std::string& log, const std::string& institution) {
  ASSIGN_OR_RETURN(const ConfigFile file,
                   ConfigFile::Parse(text, "notify.toml", {kTopOfFile, "[[mail]]"}));
  std::vector<std::string> addresses = SingleReceivers(mail);
  bool has_server = false;
  for (const ConfigSection& section : file.All("mail")) {
    has_server = has_server || section.Json("logs").empty();
    if (section.Json("logs").find(Quoted(log)) == std::string::npos) continue;
    std::erase_if(addresses, [to = section.Json("to")](const std::string& address) {
      return to.find(Quoted(address)) != to.npos;
    });
  }
  if (addresses.empty()) return text;
  const std::string server = "from = " + Quoted("kembar@" + institution) +
                             "\nserver = " + Quoted(mail.server) + "\n" + MailVerifyKey(mail);
  return text + "\n[[mail]]\nlogs = [" + Quoted(log) + "]\n" + AddressesKey(addresses) +
         (has_server ? "" : server);
}

}  // namespace kembar::office
