// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/addresses.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "node/config/config.h"
#include "node/service/awaiting.h"
#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/own_address.h"
#include "proto/wire/credentials.h"
#include "proto/wire/probe.h"
#include "proto/wire/rpc_status.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/text/texts.h"
#include "tools/common/settings/saved_sites.h"
#include "tools/office/site/running_site.h"

namespace kembar::office {
namespace {

constexpr MsgPattern kSeeAddressChanges("see docs/more/move.md, \"An address changes\"");

// A node that refuses this person was reached all the same.
bool WasDialled(const std::string& site, const Result<v1::StatusResponse>& answer) {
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

// `fault` with what was seen at the address. If a name is not resolved, no other remedy can help.
Status WithAnswer(const Status& fault, const Result<v1::StatusResponse>& answer) {
  const Status failure = answer.status();
  const Msg seen = answer.ok() ? Msg("node {} answers there", {answer->node()}) : failure.what();
  return {fault.code(), fault.what() + " (" + seen + ")",
          failure.cause() == Cause::kNameUnresolved ? failure.advice() : fault.advice()};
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

// The addresses of nodes in each configuration file of `dir`.
std::map<std::string, std::vector<std::string>> AddressesInFiles(const std::string& dir) {
  std::map<std::string, std::vector<std::string>> files;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
    if (entry.path().extension() == ".toml")
      files[entry.path()] = NodeAddressesIn(ContentOrNothing(entry.path()));
  }
  return files;
}

std::set<std::string> AddressesInConfig(const NodeConfig& node) {
  std::set<std::string> known = {node.address, LocalAddressOf(node.listen)};
  for (const PeerConfig& peer : node.peers) known.insert(peer.address);
  return known;
}

// Another name of a node is no fault, so an unknown address is dialled first.
void CheckAddressesInFiles(const std::string& dir, const NodeConfig& node,
                           const v1::StatusResponse& here, NodeAnswers* answers,
                           std::vector<CheckResult>* checks) {
  std::set<std::string> known = AddressesInConfig(node);
  for (const auto& [name, address] : LinkedSites(here)) known.insert(address);
  for (const auto& [file, addresses] : AddressesInFiles(dir)) {
    for (const std::string& address : addresses) {
      if (known.contains(address)) continue;
      const Result<v1::StatusResponse> answer = answers->Of(address);
      if (answer.ok() || answer.status().code() == Code::kDenied) continue;
      const Status fault(Code::kPrecondition,
                         Msg("{} has the address {}, which no site has in kembard.toml, and where "
                             "nothing responds",
                             {file, address}),
                         kSeeAddressChanges);
      checks->push_back(AddressFault(WithAnswer(fault, answer)));
      // Any other file may be a copy that no program reads.
      const std::string name = std::filesystem::path(file).filename();
      if (name != common::kSavedSitesFile && name != "agent.toml" && name != "notify.toml")
        std::swap(checks->back().result, checks->back().warning);
    }
  }
}

// Asks a peer to dial this node. One of an older version cannot do that.
CheckResult CheckWayBack(const NodeConfig& node, const PeerConfig& peer) {
  const Awaiting awaiting(Awaited::kNode, peer.address);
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
  Msg what = Msg("it is not known whether {} can dial this server", {SiteName(peer.name)});
  if (!back.ok()) what += ": " + back.status().what();
  unknown.warning = {Code::kUnavailable, what, Msg("type there: kembarctl doctor")};
  return unknown;
}

void CheckBothDirections(const NodeConfig& node, const v1::StatusResponse& here,
                         const std::vector<CheckResult>& of_node, NodeAnswers* answers,
                         AddressFindings* found) {
  const std::map<std::string, std::string> linked = LinkedSites(here);
  for (const PeerConfig& peer : node.peers) {
    const auto link = linked.find(peer.name);
    if (link == linked.end()) continue;
    const std::string& announced = link->second;
    const auto own = std::ranges::find(of_node, "node " + peer.name, &CheckResult::what);
    if (own == of_node.end()) {
      // The configuration has no address of this peer, so people have chosen one direction.
      if (const auto answer = answers->Of(announced); !WasDialled(peer.name, answer))
        found->checks.emplace_back(AddressFault({})).warning =
            WithAnswer(CannotDialBack(node.name, peer.name, announced), answer);
    } else if (own->result.ok()) {
      // A hub does not ask all its offices.
      if (here.logs_size() == 1) found->checks.push_back(CheckWayBack(node, peer));
    } else if (const auto answer = answers->Of(peer.address); !WasDialled(peer.name, answer)) {
      // A name without an address, or a foreign certificate, is the real cause already.
      const Cause cause = own->result.cause();
      if (cause == Cause::kNameUnresolved || (peer.address == announced && !IsUnreachable(cause)))
        continue;
      found->instead.emplace_back(*own).result = WithAnswer(
          peer.address == announced ? CannotDialBack(node.name, peer.name, announced)
                                    : OldAddressAt(node.name, peer.name, peer.address, announced),
          answer);
    }
  }
}

}  // namespace

Result<v1::StatusResponse> StatusAtAddress(const std::string& address, client::Millis wait) {
  SideProbe probe(address, wait);
  client::ChannelPool channels(wait);
  grpc::ClientContext call;
  client::Deadline::After(wait).ApplyTo(&call);
  v1::StatusResponse response;
  const Status failure = FromGrpc(channels.Get(address)->admin->Status(&call, {}, &response), call);
  if (failure.ok()) return response;
  const bool is_unreached =
      failure.code() == Code::kUnavailable || failure.code() == Code::kTimeout;
  return is_unreached ? probe.Explain(failure, client::Millis(1'000)) : failure;
}

Status UseSavedCertificate(const std::string& dir) {
  ASSIGN_OR_RETURN(const common::SavedSites saved, common::ReadSavedSites(dir));
  if (OwnIdentity() != nullptr || saved.certificate.empty()) return {};
  return UseTls({saved.certificate, "", saved.authorities});
}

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
    const auto answer = StatusAtAddress(other.address(), client::kUsualPatience);
    if (WasDialled(other.name(), answer)) return {};
    if (backoff.Wait(deadline)) continue;
    if (LinkedSites(here).contains(other.name()))
      return WithAnswer(CannotDialBack(here.node(), other.name(), other.address()), answer);
    return {Code::kUnavailable,
            Msg("the node of {} is not responding at {} yet",
                {SiteName(other.name()), other.address()}),
            Msg("type there: kembarctl doctor")};
  }
}

void AskAllAddresses(const std::string& dir, const std::string& nodes, NodeAnswers* answers) {
  std::set<std::string> all = absl::StrSplit(nodes, ',', absl::SkipEmpty());
  const auto begin_all = [&all, answers] {
    all.erase("");
    for (const std::string& address : all) answers->Begin(address);
  };
  if (const Result<NodeConfig> node = LoadConfig(dir + "/kembard.toml"); node.ok()) {
    const std::set<std::string> known = AddressesInConfig(*node);
    for (const auto& [file, addresses] : AddressesInFiles(dir)) {
      for (const std::string& address : addresses) {
        if (!known.contains(address)) all.insert(address);
      }
    }
    for (const PeerConfig& peer : node->peers) all.insert(peer.address);
    begin_all();
    const Result<v1::StatusResponse> here = answers->Of(LocalAddressOf(node->listen));
    const auto linked = LinkedSites(here.ok() ? *here : v1::StatusResponse());
    for (const PeerConfig& peer : node->peers) {
      if (peer.address.empty() && linked.contains(peer.name)) all.insert(linked.at(peer.name));
    }
  }
  begin_all();
  for (const std::string& address : all) answers->Of(address).status().IgnoreError();
}

// If the file is wrong, or the node does not run, the node's own checks say so.
AddressFindings AddressChecks(const std::string& dir, const std::vector<CheckResult>& of_node,
                              NodeAnswers* answers) {
  const Result<NodeConfig> node = LoadConfig(dir + "/kembard.toml");
  if (!node.ok()) return {};
  v1::StatusResponse here;
  // Another machine may have taken over an address that this one has lost.
  const auto port = std::ranges::find(of_node, "port", &CheckResult::what);
  if (port != of_node.end() && port->result.ok()) {
    if (const auto answer = answers->Of(LocalAddressOf(node->listen)); answer.ok()) here = *answer;
  }
  AddressFindings found;
  CheckAddressesInFiles(dir, *node, here, answers, &found.checks);
  CheckBothDirections(*node, here, of_node, answers, &found);
  return found;
}

std::vector<CheckResult> PageAddressChecks(const std::string& dir) {
  const Result<NodeConfig> node = LoadConfig(dir + "/kembard.toml");
  if (!node.ok() || node->page.listen.empty()) return {};
  const Status own = CheckOwnAddress("kembard.toml", node->page.listen);
  if (own.ok()) return {};
  return {AddressFault(own)};
}

}  // namespace kembar::office
