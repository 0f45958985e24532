// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/leftover_access.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <filesystem>
#include <map>

#include "node/connection/status_at_address.h"
#include "node/service/awaiting.h"
#include "node/service/files.h"
#include "node/service/own_address.h"
#include "replicator/base/cause.h"
#include "tools/office/site/site_access.h"

namespace kembar::office {
namespace {

// OK: a member uses it.
Status CheckCaIsUsed(const CaUse& use) {
  if (!use.used_by.empty()) return {};
  if (use.distrust_command.empty()) {
    return {Code::kPrecondition,
            Msg("the CA {} of {} may be unused, but {} could not be asked",
                {use.ca.key_id, use.ca.institution, absl::StrJoin(use.perhaps_used_by, ", ")}),
            Msg("run kembarctl access there, and compare the key IDs")};
  }
  return {Code::kPrecondition,
          Msg("no member uses the CA {} of {}, but its certificates still work here",
              {use.ca.key_id, use.ca.institution}),
          Msg("unless it is new, or somebody still needs it: {}", {use.distrust_command})};
}

// Keys are recognised by their content, so that a renamed copy is found too.
std::vector<Status> FindMisplacedKeys(const SiteAccess& site) {
  namespace fs = std::filesystem;
  constexpr size_t kKeyFileBytesMax = 65'536;
  std::set<std::string> files;
  std::error_code error, ignored;
  for (fs::directory_iterator at(site.dir, error), end; !error && at != end; at.increment(error)) {
    if (at->is_regular_file(ignored) && at->file_size(ignored) <= kKeyFileBytesMax)
      files.insert(at->path());
  }
  if (error) return {FileError(Msg("cannot use {}", {site.dir}), error)};
  const std::string ca = ContentOrNothing(site.dir + "/authority.pem");
  Result<Identity> first_person = ClaimedIdentity(ContentOrNothing(site.saved.certificate));
  std::vector<Status> found;
  for (const std::string& file : files) {
    const std::string text = ContentOrNothing(file);
    if (IsKeyOf(text, ca)) {
      found.emplace_back(
          Code::kPrecondition,
          Msg("the CA's key {} is on this server, so an intruder could issue certificates", {file}),
          Msg("move it to an offline disk"));
    }
    const Result<Identity> who = kembar::Identify(text, site.ca_bundle);
    if (!who.ok() || who->kind != Identity::Kind::kPerson || !IsKeyOf(text, text) ||
        !SecondsValid(text).ok())
      continue;
    if (!first_person.ok()) first_person = who;
    if (*who == *first_person) continue;
    found.emplace_back(
        Code::kPrecondition,
        Msg("a second person's key {} is on this server, so root can act as two people", {file}),
        Msg("give the file to its owner, and delete it here"));
  }
  return found;
}

// A refusal in the TLS handshake gives no reason. It shows when a site answers this server's node,
// but hangs up on kembarctl.
Status CheckOperatorAccepted(const std::string& address, bool answers_node, const Status& answer) {
  const bool hangs_up = answer.cause() == Cause::kRefusedThere || answer.cause() == Cause::kMisfit;
  if (answer.code() != Code::kDenied && !(answers_node && hangs_up)) return {};
  // A new certificate of the server's own name is enough, and a revocation could lock others out.
  const std::string option = OwnIdentity()->name == "operator" ? "" : "--revoke-old ";
  return {Code::kDenied,
          Msg("the node at {} refuses {}, the certificate of kembarctl: {}",
              {address, OwnIdentity()->ToString(), answer.what()}),
          Msg("kembarctl access at that site shows why. Give the name its rights back in "
              "access.toml there. "
              "If it is revoked, or is a person who has left, run here: {}",
              {"sudo kembar-certificates renew " + option + "/DISK/authority.key"})};
}

// Whether the node's own checks have reached each address. Nobody waits twice for a silent one.
std::map<std::string, bool> ReachedByNode(const Result<SiteAccess>& site,
                                          const std::vector<CheckResult>& done) {
  std::map<std::string, bool> reached;
  for (const CheckResult& check : done) {
    if (!site.ok() || check.program != "kembard") continue;
    if (check.what == "port" && !check.result.ok())
      reached[LocalAddressOf(site->node.listen)] = false;
    for (const PeerConfig& peer : site->node.peers) {
      if (check.what == "node " + peer.name) reached[peer.address] = check.result.ok();
    }
  }
  return reached;
}

// `institutions` has "" if one of them is not known.
std::vector<Msg> AdviceOnUnusedCas(const SiteAccess& site, const std::vector<MemberSite>& members,
                                   const std::set<std::string>& institutions,
                                   const OfferCa& offer = {}) {
  std::vector<Msg> lines;
  std::set<std::string> commands;
  for (const CaUse& use : UsesOfCas(site.cas, members)) {
    const Status used = CheckCaIsUsed(use);
    if (used.ok() || !(institutions.contains(use.ca.institution) || institutions.contains("")))
      continue;
    // An institution without a member loses its rights too, so that is left to the command.
    const bool stays = std::ranges::contains(members, use.ca.institution, &MemberSite::institution);
    if (offer && stays && !use.distrust_command.empty() && offer(use.ca.key_id)) continue;
    lines.push_back(Msg("Warning: {}.", {used.what()}));
    if (use.distrust_command.empty()) {
      lines.push_back(Msg("hint: {}", {used.advice()}));
    } else {
      commands.insert(use.distrust_command);
    }
  }
  if (!commands.empty())
    lines.push_back(
        Msg("To end that access, run here, and at any other site that no longer needs it:"));
  for (const std::string& command : commands) lines.push_back(Msg::Plain("  " + command));
  return lines;
}

Msg AdviceToReviewAccess() {
  return Msg("This ends nobody's access. To see what is left, run at each site: {}",
             {"sudo kembarctl access"});
}

}  // namespace

std::vector<CheckResult> AccessChecks(const std::string& dir, const std::string& nodes,
                                      const std::vector<CheckResult>& done,
                                      const AnswersByAddress& answers) {
  Result<SiteAccess> site = ReadSiteAccess(dir);  // the node's own checks report its errors
  const std::map<std::string, bool> reached = ReachedByNode(site, done);
  const auto is_silent = [&reached](const std::string& address) {
    return reached.contains(address) && !reached.at(address);
  };
  std::vector<CheckResult> checks;
  const std::vector<std::string> addresses = absl::StrSplit(nodes, ',', absl::SkipEmpty());
  for (const std::string& address : addresses) {
    if (OwnIdentity() == nullptr || is_silent(address)) continue;
    const auto known = answers.find(address);
    if (known != answers.end() && (known->second.ok() || !reached.contains(address))) continue;
    const Awaiting awaiting(Awaited::kNode, address);
    const Status answer = StatusAtAddress(address).status();
    if (Status accepted = CheckOperatorAccepted(address, reached.contains(address), answer);
        !accepted.ok())
      checks.push_back(
          {.what = "certificate", .result = std::move(accepted), .program = "kembarctl"});
  }
  if (!site.ok() || is_silent(LocalAddressOf(site->node.listen))) return checks;
  for (PeerConfig& peer : site->node.peers) {
    if (is_silent(peer.address)) peer.address.clear();
  }
  std::vector<Status> notes = FindMisplacedKeys(*site);
  const Awaiting awaiting(Awaited::kNode, nodes);
  const MemberSites found = FindMemberSites(*site);
  const std::vector<MemberSite>& members = found.sites;
  for (const Unconfirmed& one : found.unconfirmed) {
    const std::string commands = absl::StrJoin(one.commands, "; ");
    notes.emplace_back(Code::kPrecondition, one.What(),
                       commands.empty() ? one.Advice() : one.Advice() + " " + Msg::Plain(commands));
  }
  Status damage;
  notes.push_back(ReadReceivedRevocations(site->node, site->ca_bundle, &damage).status());
  notes.push_back(damage);
  for (const CaUse& use : UsesOfCas(site->cas, members)) {
    // A node without logs may have lost its disk, and then needs its peers more than ever.
    const bool of_peer =
        std::ranges::count(site->node.peers, use.ca.institution, &PeerConfig::institution) > 0;
    if (!of_peer || !members.front().logs.empty()) notes.push_back(CheckCaIsUsed(use));
  }
  for (const Status& note : notes) {
    if (!note.ok()) checks.push_back({.what = "access", .warning = note, .program = "kembarctl"});
  }
  return checks;
}

std::vector<Msg> AdviceAfterReplacement(const std::string& dir, const std::string& name,
                                        const std::string& ca_bundle,
                                        const std::string& former_institution,
                                        const OfferCa& offer) {
  const Result<SiteAccess> site = ReadSiteAccess(dir);
  if (!site.ok()) return {AdviceToReviewAccess()};
  std::vector<MemberSite> members = FindMemberSites(*site).sites;
  auto joined = std::ranges::find(members, name, &MemberSite::name);
  if (joined == members.end()) joined = members.insert(joined, {name, "", ""});
  if (joined->key_ids.empty()) {  // its node may not have started yet
    for (const TrustedCa& ca : ListCas(ca_bundle)) {
      joined->institution = ca.institution;
      joined->key_ids.insert(ca.key_id);
    }
  }
  return AdviceOnUnusedCas(*site, members, {joined->institution, former_institution}, offer);
}

std::vector<Msg> AdviceAfterRemoval(const std::string& dir, const std::string& log,
                                    const std::vector<std::string>& names) {
  if (OwnIdentity() == nullptr) return {};
  const Result<SiteAccess> site = ReadSiteAccess(dir);
  if (!site.ok() || std::ranges::count(names, site->node.name) > 0) return {AdviceToReviewAccess()};
  std::vector<MemberSite> members = FindMemberSites(*site).sites;
  std::erase_if(members, [&](const MemberSite& member) {  // a mirror may not know of it yet
    return std::ranges::count(names, member.name) > 0 && member.logs == std::set{log};
  });
  std::set<std::string> institutions;
  std::vector<std::string> nodes;
  for (const std::string& name : names) {
    const auto peer = std::ranges::find(site->node.peers, name, &PeerConfig::name);
    const std::string institution = peer == site->node.peers.end() ? "" : peer->institution;
    institutions.insert(institution);
    if (!institution.empty() && std::ranges::count(members, name, &MemberSite::name) == 0)
      nodes.push_back(institution + "/node/" + name);
  }
  std::vector<Msg> lines = AdviceOnUnusedCas(*site, members, institutions);
  if (!lines.empty()) return lines;
  lines.push_back(AdviceToReviewAccess());
  for (const std::string& node : nodes)
    lines.push_back(
        Msg("To refuse only that node: {}", {"sudo kembar-certificates revoke " + node}));
  return lines;
}

}  // namespace kembar::office
