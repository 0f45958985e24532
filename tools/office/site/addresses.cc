// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/addresses.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "node/config/config.h"
#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/own_address.h"
#include "proto/wire/credentials.h"
#include "replicator/base/config_text.h"
#include "replicator/text/texts.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/office/site/running_site.h"

namespace kembar::office {
namespace {

constexpr MsgPattern kSeeAddressChanges("see docs/more/move.md, \"An address changes\"");

Result<v1::StatusResponse> StatusAtAddress(const std::string& address) {
  client::ChannelPool channels;
  return client::Call(channels.Get(address)->admin.get(), &v1::Admin::Stub::Status,
                      v1::StatusRequest(), client::kUsualPatience, Msg::Plain(address));
}

// A node that refuses this person was reached all the same.
bool CanDial(const std::string& site, const std::string& address) {
  const Result<v1::StatusResponse> answer = StatusAtAddress(address);
  return answer.ok() ? answer->node() == site : answer.status().code() == Code::kDenied;
}

// The sites that have a link with this node, each with the address that it announces.
std::map<std::string, std::string> LinkedSites(const v1::StatusResponse& here) {
  std::map<std::string, std::string> sites;
  for (const v1::LogStatus& log : here.logs()) {
    for (const v1::PeerStatus& peer : log.peers()) {
      if (peer.connected()) sites[peer.name()] = peer.address();
    }
    if (log.role() == v1::ROLE_MIRROR && log.state() != v1::LOG_STATE_NO_PRIMARY)
      sites.emplace(log.primary(), log.primary_address());
  }
  return sites;
}

Status CannotDialBack(const std::string& from, const std::string& to, const std::string& address) {
  return {Code::kUnavailable,
          Msg("{} cannot dial {} at {}. Data is copied all the same. But while {} is the primary "
              "site, {} cannot record a drill, an archive or an acknowledgement",
              {SiteName(from), SiteName(to), address, SiteName(to), SiteName(from)}),
          Msg("open that port in the firewall, forward it in the router, or use a VPN. See "
              "docs/more/move.md, \"An office behind a router\"")};
}

Status OldAddressAt(const std::string& site, const std::string& of, const std::string& old,
                    const std::string& now) {
  return {Code::kPrecondition,
          Msg("kembard.toml in {} still has the address {} for {}, which is now at {}",
              {SiteName(site), old, SiteName(of), now}),
          kSeeAddressChanges};
}

CheckResult AddressFault(Status fault) {
  return {.what = "address", .result = std::move(fault), .program = "kembarctl"};
}

// Another name of a node is no fault, so an unknown address is dialled first.
void CheckAddressesInFiles(const std::string& dir, const NodeConfig& node,
                           const v1::StatusResponse& here, std::vector<CheckResult>* checks) {
  std::map<std::string, bool> good = {{node.address, true}, {LocalAddressOf(node.listen), true}};
  for (const PeerConfig& peer : node.peers) good[peer.address] = true;
  for (const auto& [name, address] : LinkedSites(here)) good[address] = true;
  std::set<std::string> files;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
    if (entry.path().extension() == ".toml") files.insert(entry.path());
  }
  for (const std::string& file : files) {
    for (const std::string& address : NodeAddressesIn(ContentOrNothing(file))) {
      if (!good.contains(address)) {
        const Status asked = StatusAtAddress(address).status();
        good[address] = asked.ok() || asked.code() == Code::kDenied;
      }
      if (good[address]) continue;
      checks->push_back(AddressFault({Code::kPrecondition,
                                      Msg("{} has the address {}, which no site has in "
                                          "kembard.toml, and where nothing responds",
                                          {file, address}),
                                      kSeeAddressChanges}));
      // Any other file may be a copy that no program reads.
      const std::string name = std::filesystem::path(file).filename();
      if (name != common::kSavedSitesFile && name != "agent.toml" && name != "notify.toml")
        std::swap(checks->back().result, checks->back().warning);
    }
  }
}

// Asks a peer to dial this node. One of an older version cannot do that.
CheckResult CheckWayBack(const NodeConfig& node, const PeerConfig& peer) {
  v1::DialBackRequest request;
  request.set_node(node.name);
  client::ChannelPool channels;
  const Result<v1::DialBackResponse> back =
      client::Call(channels.Get(peer.address)->admin.get(), &v1::Admin::Stub::DialBack, request,
                   3 * client::kUsualPatience, Msg::Plain(peer.address));
  if (back.ok() && back->reached()) return AddressFault({});
  if (back.ok() && !back->address().empty()) {
    return AddressFault(back->address() == node.address
                            ? CannotDialBack(peer.name, node.name, node.address)
                            : OldAddressAt(peer.name, node.name, back->address(), node.address));
  }
  CheckResult unknown = AddressFault({});
  unknown.warning = {Code::kUnavailable,
                     Msg("it is not known whether {} can dial this server", {SiteName(peer.name)}),
                     Msg("type there: kembarctl doctor")};
  return unknown;
}

void CheckBothDirections(const NodeConfig& node, const v1::StatusResponse& here,
                         std::vector<CheckResult>* checks) {
  const std::map<std::string, std::string> linked = LinkedSites(here);
  for (const PeerConfig& peer : node.peers) {
    const auto link = linked.find(peer.name);
    if (link == linked.end()) continue;
    const std::string& announced = link->second;
    const auto own = std::ranges::find(*checks, "node " + peer.name, &CheckResult::what);
    if (own == checks->end()) {
      // The configuration has no address of this peer, so people have chosen one direction.
      if (!CanDial(peer.name, announced))
        checks->emplace_back(AddressFault({})).warning =
            CannotDialBack(node.name, peer.name, announced);
    } else if (own->result.ok()) {
      // A hub does not ask all its offices.
      if (here.logs_size() == 1) checks->push_back(CheckWayBack(node, peer));
    } else if (!CanDial(peer.name, peer.address)) {
      own->result = peer.address == announced
                        ? CannotDialBack(node.name, peer.name, announced)
                        : OldAddressAt(node.name, peer.name, peer.address, announced);
    }
  }
}

Status UseSavedCertificate(const std::string& dir) {
  ASSIGN_OR_RETURN(const common::SavedSites saved, common::ReadSavedSites(dir));
  if (OwnIdentity() != nullptr || saved.certificate.empty()) return {};
  return UseTls({saved.certificate, "", saved.authorities});
}

}  // namespace

std::vector<std::string> NodeAddressesIn(const std::string& text) {
  const Result<ConfigFile> file = ConfigFile::Parse(text, "", {kTopOfFile, "[sites]", "[agent]"});
  if (!file.ok()) return {};  // the program that reads it says what is wrong
  const std::string values = file->One("sites").Json("node") + file->One("agent").Json("nodes") +
                             file->One("").Json("nodes");
  std::vector<std::string> addresses = absl::StrSplit(values, absl::ByAnyChar("\", \n"));
  std::erase_if(addresses, [](const std::string& one) { return !ParseHostPort(one).ok(); });
  return addresses;
}

Status DialNewcomer(const client::LogHandle& own, const v1::Site& other) {
  const client::Deadline deadline = own.deadline();
  for (client::Backoff backoff(client::Millis(200), client::Millis(1'000));;) {
    ASSIGN_OR_RETURN(const v1::StatusResponse here, AskOwnNode(own));
    if (CanDial(other.name(), other.address())) return {};
    if (backoff.Wait(deadline)) continue;
    if (LinkedSites(here).contains(other.name()))
      return CannotDialBack(here.node(), other.name(), other.address());
    return {Code::kUnavailable,
            Msg("the node of {} is not responding at {} yet",
                {SiteName(other.name()), other.address()}),
            Msg("type there: kembarctl doctor")};
  }
}

void AddAddressChecks(const std::string& dir, std::vector<CheckResult>* checks) {
  // If the file is wrong, or the node does not run, the node's own checks say so.
  const Result<NodeConfig> node = LoadConfig(dir + "/kembard.toml");
  if (!node.ok()) return;
  if (!node->page.listen.empty() && !IsOfThisMachine(node->page.listen)) {
    checks->push_back(AddressFault(
        {Code::kPrecondition,
         Msg("{} has {}, which is no address of this server", {"kembard.toml", node->page.listen}),
         kSeeAddressChanges}));
  }
  if (Status usable = UseSavedCertificate(dir); !usable.ok()) {
    checks->emplace_back(AddressFault({})).warning = std::move(usable);
    return;
  }
  v1::StatusResponse here;
  if (IsOfThisMachine(node->listen)) {
    if (const auto answer = StatusAtAddress(LocalAddressOf(node->listen)); answer.ok())
      here = *answer;
  }
  CheckAddressesInFiles(dir, *node, here, checks);
  CheckBothDirections(*node, here, checks);
}

}  // namespace kembar::office
