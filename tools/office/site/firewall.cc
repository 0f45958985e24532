// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/firewall.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "replicator/base/config_text.h"
#include "replicator/base/decimal.h"
#include "tools/office/site/this_server.h"

namespace kembar::office {
namespace {

std::vector<std::string> FirewallWords(const std::string& text) {
  return absl::StrSplit(text, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
}

// `list` has words such as "7401/tcp" and "7400-7500/tcp".
bool HasTcpPort(const std::string& list, uint16_t port) {
  return std::ranges::any_of(FirewallWords(list), [port](const std::string& word) {
    if (!word.ends_with("/tcp")) return false;
    const std::string range = word.substr(0, word.find('/'));
    int first = 0, last = 0;
    return ReadNumber(range.substr(0, range.find('-')), &first) &&
           ReadNumber(range.substr(range.find('-') + 1), &last) && first <= port && port <= last;
  });
}

// The text in the quotes that follow `key`. Empty: the rule has no such key.
std::string ValueInRule(const std::string& rule, const std::string& key) {
  const size_t at = rule.find(" " + key + "=\"");
  if (at == rule.npos) return {};
  const size_t begin = at + key.size() + 3;
  return rule.substr(begin, rule.find('"', begin) - begin);
}

struct FirewallZone {
  std::map<std::string, std::string> keys;
  std::vector<std::string> rules;
};

std::map<std::string, FirewallZone> ReadFirewallZones(const std::string& text) {
  std::map<std::string, FirewallZone> zones;
  std::string name;
  for (const std::string& line : std::vector<std::string>(absl::StrSplit(text, '\n'))) {
    const std::vector<std::string> words = FirewallWords(line);
    if (words.empty()) continue;
    if (line.starts_with(words.front())) {
      name = words.front();
    } else if (words.front() == "rule") {
      zones[name].rules.push_back(line + " ");
    } else {
      zones[name].keys[words.front()] =
          std::string(absl::StripAsciiWhitespace(line.substr(line.find(':') + 1)));
    }
  }
  return zones;
}

Result<std::string> ReadFirewalld(std::vector<std::string> words, bool permanent) {
  if (permanent) words.insert(words.begin(), "--permanent");
  words.insert(words.begin(), "firewall-cmd");
  ASSIGN_OR_RETURN(const std::string output, OutputOf({.argv = std::move(words)}));
  return std::string(absl::StripAsciiWhitespace(output));
}

// For a question to which firewall-cmd says "no" by failing. Then it is empty.
std::string AskFirewalld(std::vector<std::string> words, bool permanent = false) {
  const Result<std::string> output = ReadFirewalld(std::move(words), permanent);
  return output.ok() ? *output : "";
}

// The zone of the interface that has this address, or else the default one.
Result<std::string> FirewallZoneOf(const std::string& host) {
  ifaddrs* all = nullptr;
  std::string zone;
  if (::getifaddrs(&all) != 0) all = nullptr;
  const std::unique_ptr<ifaddrs, decltype(&::freeifaddrs)> owner(all, ::freeifaddrs);
  for (const ifaddrs* one = all; one != nullptr && zone.empty(); one = one->ifa_next) {
    if (one->ifa_addr == nullptr) continue;
    const socklen_t size =
        one->ifa_addr->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    std::string its(NI_MAXHOST, '\0');
    if (::getnameinfo(one->ifa_addr, size, its.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST) != 0)
      continue;
    its.resize(its.find('\0'));
    const std::string label = one->ifa_name;  // "eth0:1" is a second address of eth0
    if (its == host)
      zone = AskFirewalld({"--get-zone-of-interface=" + label.substr(0, label.find(':'))});
  }
  if (zone.empty()) return ReadFirewalld({"--get-default-zone"}, /*permanent=*/false);
  return zone;
}

}  // namespace

bool ZonesLetIn(const std::string& zones, const std::string& zone, uint16_t port,
                const std::function<std::string(const std::string& service)>& ports_of) {
  const auto serves = [&](const std::string& service) {
    return HasTcpPort(ports_of(service), port);
  };
  const auto accepts = [&](const std::string& rule) {
    if (rule.find(" accept ") == rule.npos) return false;
    if (const std::string ports = ValueInRule(rule, "port port"); !ports.empty())
      return HasTcpPort(ports + "/" + ValueInRule(rule, "protocol"), port);
    if (const std::string name = ValueInRule(rule, "service name"); !name.empty())
      return serves(name);
    const std::string protocol = ValueInRule(rule, "protocol value");
    return (protocol.empty() || protocol == "tcp") && rule.find(" icmp-") == rule.npos;
  };
  for (auto& [name, its] : ReadFirewallZones(zones)) {
    if (name != zone && its.keys["sources:"].empty()) continue;
    if (its.keys["target:"] == "ACCEPT" || HasTcpPort(its.keys["ports:"], port) ||
        std::ranges::any_of(its.rules, accepts) ||
        std::ranges::any_of(FirewallWords(its.keys["services:"]), serves)) {
      return true;
    }
  }
  return false;
}

Result<FirewallFinding> CheckFirewall(const std::string& listen) {
  ASSIGN_OR_RETURN(const HostPort at, ParseHostPort(listen));
  if (IsLoopback(at.host) || ::geteuid() != 0 || AskFirewalld({"--state"}).empty())
    return FirewallFinding();
  ASSIGN_OR_RETURN(const std::string zone, FirewallZoneOf(at.host));
  const std::string port = std::to_string(at.port) + "/tcp";
  const auto is_open = [&](bool permanent) -> Result<bool> {
    if (!AskFirewalld({"--zone=" + zone, "--query-port=" + port}, permanent).empty()) return true;
    ASSIGN_OR_RETURN(const std::string zones, ReadFirewalld({"--list-all-zones"}, permanent));
    return ZonesLetIn(zones, zone, at.port, [](const std::string& service) {
      return AskFirewalld({"--service=" + service, "--get-ports"}, /*permanent=*/true);
    });
  };
  // A reload would also open the port, but it drops the rules that others have not saved.
  const std::string add = "--zone=" + zone + " --add-port=" + port;
  ASSIGN_OR_RETURN(const bool is_open_now, is_open(false));
  if (!is_open_now) {
    return FirewallFinding{
        Status(Code::kPrecondition, Msg("firewalld lets no other machine reach port {}", {at.port}))
            .Fix("sudo firewall-cmd " + add + " && sudo firewall-cmd --permanent " + add)};
  }
  ASSIGN_OR_RETURN(const bool stays_open, is_open(true));
  if (stays_open) return FirewallFinding();
  return FirewallFinding{
      Status(Code::kPrecondition, Msg("firewalld will close port {} at its next start", {at.port}))
          .Fix("sudo firewall-cmd --permanent " + add)};
}

}  // namespace kembar::office
