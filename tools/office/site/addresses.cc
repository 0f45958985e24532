// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/addresses.h"

#include <absl/strings/str_split.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <set>
#include <utility>

#include "node/config/config.h"
#include "node/connection/credentials.h"
#include "node/connection/probe.h"
#include "node/connection/status_at_address.h"
#include "node/service/awaiting.h"
#include "node/service/config_file.h"
#include "node/service/files.h"
#include "node/service/own_address.h"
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

// Asks those of `addresses` that have no answer yet, some at a time.
void AskTheRest(const std::set<std::string>& addresses, client::Millis wait,
                AnswersByAddress* answers) {
  constexpr size_t kAtOnce = 16;
  std::deque<std::pair<std::string, std::future<Result<v1::StatusResponse>>>> calls;
  const auto end_oldest = [&calls, answers] {
    const Awaiting awaiting(Awaited::kNode, calls.front().first);
    answers->emplace(calls.front().first, calls.front().second.get());
    calls.pop_front();
  };
  for (const std::string& address : addresses) {
    if (answers->contains(address)) continue;
    if (calls.size() == kAtOnce) end_oldest();
    calls.emplace_back(address, std::async(std::launch::async, StatusAtAddress, address, wait));
  }
  while (!calls.empty()) end_oldest();
}

// Of each configuration file in `dir`, the addresses of nodes that no site is known to have.
using AddressesByFile = std::map<std::string, std::set<std::string>>;
AddressesByFile UnknownAddressesIn(const std::string& dir, const NodeConfig& node,
                                   const v1::StatusResponse& here) {
  std::set<std::string> known = {node.address, LocalAddressOf(node.listen)};
  for (const PeerConfig& peer : node.peers) known.insert(peer.address);
  for (const auto& [name, address] : LinkedSites(here)) known.insert(address);
  AddressesByFile files;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(dir, error)) {
    if (entry.path().extension() != ".toml") continue;
    for (const std::string& address : NodeAddressesIn(ContentOrNothing(entry.path()))) {
      if (!known.contains(address)) files[entry.path()].insert(address);
    }
  }
  return files;
}

// Another name of a node is no fault, so an unknown address was dialled.
void CheckAddressesInFiles(const AddressesByFile& unknown, const AnswersByAddress& answers,
                           std::vector<CheckResult>* checks) {
  for (const auto& [file, addresses] : unknown) {
    for (const std::string& address : addresses) {
      const Result<v1::StatusResponse>& answer = answers.at(address);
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
                         const std::vector<CheckResult>& of_node, const AnswersByAddress& answers,
                         AddressFindings* found) {
  const std::map<std::string, std::string> linked = LinkedSites(here);
  for (const PeerConfig& peer : node.peers) {
    const auto link = linked.find(peer.name);
    if (link == linked.end()) continue;
    const std::string& announced = link->second;
    // The configuration has no address of this peer, so people have chosen one direction.
    if (peer.address.empty() && !WasDialled(peer.name, answers.at(announced))) {
      found->checks.emplace_back(AddressFault({})).warning =
          WithAnswer(CannotDialBack(node.name, peer.name, announced), answers.at(announced));
    }
    const auto own = std::ranges::find(of_node, "node " + peer.name, &CheckResult::what);
    if (own == of_node.end()) continue;
    // A hub does not ask all its offices.
    if (own->result.ok() && here.logs_size() == 1)
      found->checks.push_back(CheckWayBack(node, peer));
    // Any other fault, such as a name without an address, is the real cause already.
    const Cause cause = own->result.cause();
    const bool has_moved = peer.address != announced;
    if (cause != Cause::kNodeUnreachable && cause != Cause::kNoRoute &&
        (!has_moved || cause != Cause::kNotKembar))
      continue;
    found->instead.emplace_back(*own).result =
        WithAnswer(has_moved ? OldAddressAt(node.name, peer.name, peer.address, announced)
                             : CannotDialBack(node.name, peer.name, announced),
                   own->result);
  }
}

}  // namespace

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
    const auto answer = StatusAtAddress(other.address());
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

AnswersByAddress ConnectAndKeepAnswers(const client::LogHandle& handle, Status* failure) {
  AnswersByAddress answers;
  const Result<client::Cluster*> cluster = handle.Connect();
  *failure = cluster.status();
  if (IsUnreachable(failure->cause())) {
    const std::vector<std::string> given = absl::StrSplit(handle.options().nodes, ',');
    for (const std::string& address : given) answers.emplace(address, *failure);
  }
  if (!cluster.ok()) return answers;
  for (const client::NodeView& node : (*cluster)->nodes()) {
    if (node.reachable) answers.emplace(node.address, node.status);
    if (IsUnreachable(node.error.cause())) answers.emplace(node.address, node.error);
  }
  return answers;
}

// If the file is wrong, or the node does not run, the node's own checks say so.
AddressFindings AddressChecks(const std::string& dir, const std::vector<CheckResult>& of_node,
                              AnswersByAddress answers, client::Millis wait) {
  const Result<NodeConfig> node = LoadConfig(dir + "/kembard.toml");
  if (!node.ok()) return {};
  v1::StatusResponse here;
  // Another machine may have taken over an address that this one has lost.
  const auto port = std::ranges::find(of_node, "port", &CheckResult::what);
  if (port != of_node.end() && port->result.ok()) {
    // This is asked after the peers, because only a link that has outlived their silence counts.
    const Awaiting awaiting(Awaited::kNode, node->listen);
    if (const auto answer = StatusAtAddress(LocalAddressOf(node->listen), wait); answer.ok())
      here = *answer;
  }
  const AddressesByFile unknown = UnknownAddressesIn(dir, *node, here);
  const std::map<std::string, std::string> linked = LinkedSites(here);
  std::set<std::string> needed;
  for (const auto& [file, addresses] : unknown) needed.insert(addresses.begin(), addresses.end());
  for (const PeerConfig& peer : node->peers) {
    if (peer.address.empty() && linked.contains(peer.name)) needed.insert(linked.at(peer.name));
  }
  AskTheRest(needed, wait, &answers);
  AddressFindings found;
  CheckAddressesInFiles(unknown, answers, &found.checks);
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
