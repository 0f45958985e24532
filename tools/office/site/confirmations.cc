// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/confirmations.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include "proto/wire/peer_revocations.h"
#include "replicator/base/join.h"
#include "replicator/text/texts.h"

namespace kembar::office {
namespace {

struct Obstacle {
  const char* reason;  // empty: it is confirmed
  Msg why = {};
  bool needs_command = true;
};

Obstacle ObstacleOfVerdict(RevocationVerdict verdict) {
  using enum RevocationVerdict;
  switch (verdict) {
    case kConfirmed: return {""};
    case kOtherCa:
      return {"other-ca", Msg("another CA of this institution is trusted there, and this site can "
                              "revoke only for its own")};
    case kOwnCa: return {"same-ca", Msg("no site accepts revocations for its own CA")};
    case kOtherNode:
      return {
          "other-node",
          Msg("no node can revoke another node, or a certificate that may be newer than its own")};
    case kNotEarlier:
      return {"own-certificate",
              Msg("this node has no newer certificate than the revoked one, so renew it here"),
              false};
    case kFuture: return {"future-time", Msg("the time is in the future by the clock there")};
    case kTooMany:
      return {"too-many",
              Msg("a site accepts at most {} revocations for one CA", {kPeerRevocationsMax})};
    case kIgnored: return {"ignored", Msg("the staff there have deleted the entry")};
    case kNotStored: return {"not-stored", Msg("the node there cannot write to its disk")};
    case kMalformed: break;
  }
  return {"refused", Msg("the node there has refused the entry")};
}

// `at` is the position of the revocation in the node's list, or else the size of that list.
Obstacle ObstacleAt(const v1::RevocationStatus* node, const v1::RevocationsAtPeer& peer,
                    size_t at) {
  if (node == nullptr) {
    return {"not-asked",
            Msg("the node here could not be asked, or has not been restarted since its upgrade"),
            false};
  }
  if (peer.name().empty()) return {"no-peer", Msg("this node has no [[peer]] section for it")};
  if (at < peer.verdicts().size())
    return ObstacleOfVerdict(static_cast<RevocationVerdict>(peer.verdicts()[at]));
  const auto sent = static_cast<size_t>(node->revocations_size());
  if (at == sent && sent >= kPeerRevocationsMax)
    return ObstacleOfVerdict(RevocationVerdict::kTooMany);
  if (peer.linked()) return {"no-answer", Msg("there is no answer yet"), false};
  // A thief with this node's old key may hold the link.
  if (peer.link_refused()) return {"link-refused", Msg("the link is refused")};
  return {"not-connected",
          Msg("there is no link now, and the revocations are sent as soon as there is one"), false};
}

std::string NameInCommand(const Revocation& one, const std::string& institution) {
  return institution + one.who.substr(kIdentityScheme.size() + institution.size());
}

// A revocation names a serial number, or all certificates of a name that were issued up to a time.
// So of one name and issuer, the latest time covers the others.
std::vector<std::string> CommandsToRevoke(const std::vector<Revocation>& revocations,
                                          const std::string& institution) {
  std::vector<std::string> commands;
  std::map<std::string, Revocation> latest;
  for (const Revocation& one : revocations) {
    if (!one.serial.empty()) {
      commands.push_back("echo '" + Revocation{one.who, one.serial, 0, one.issuer}.Line() +
                         "' | sudo tee -a /etc/kembar/authorities.pem");
    } else if (Revocation& last = latest[one.who + " " + one.issuer];
               last.issued_until_us <= one.issued_until_us) {
      last = one;
    }
  }
  std::map<std::string, std::string> names_by_time;
  for (const auto& [who, one] : latest) {
    names_by_time[one.Time() + (one.issuer.empty() ? "" : " --issuer " + one.issuer)] +=
        NameInCommand(one, institution) + " ";
  }
  for (const auto& [time, names] : names_by_time)
    commands.push_back(Fill("sudo kembar-certificates revoke {}--issued-until {}", {names, time}));
  return commands;
}

}  // namespace

Msg Unconfirmed::What() const {
  std::vector<std::string> sites(std::from_range, std::views::transform(members, SiteName));
  std::set<std::string> names;
  for (const Revocation& one : revocations)
    names.insert(one.who.substr(one.who.find('/', kIdentityScheme.size()) + 1));
  return Msg("{} may still accept revoked certificates of {}",
             {Join(sites, ", "), Join({names.begin(), names.end()}, ", ")});
}

Msg Unconfirmed::Advice() const {
  return commands.empty()
             ? Msg("The revocation is not confirmed: {}.", {why})
             : Msg("The revocation is not confirmed: {}. Unless that was done, run there:", {why});
}

// A peer's verdicts are positional: the n-th is about the n-th revocation in the node's list. The
// result is grouped twice: each member's revocations by obstacle, then members with equal groups.
std::vector<Unconfirmed> FindUnconfirmed(const Revocations& file, const std::string& institution,
                                         const std::vector<std::string>& members,
                                         const v1::RevocationStatus* node) {
  std::map<Revocation, size_t> positions;
  std::map<std::string, v1::RevocationsAtPeer> peers;
  size_t sent = 0;
  if (node != nullptr) {
    for (const v1::Revocation& one : node->revocations()) positions[FromProto(one)] = sent++;
    for (const v1::RevocationsAtPeer& peer : node->peers()) peers[peer.name()] = peer;
  }
  const std::vector<Revocation> own = RevocationsToSend(file, institution);
  std::vector<Unconfirmed> all;
  for (const std::string& member : members) {
    const v1::RevocationsAtPeer& peer = peers[member];
    std::map<std::string, std::pair<Obstacle, std::vector<Revocation>>> by_reason;
    for (const Revocation& one : own) {
      const Obstacle obstacle =
          ObstacleAt(node, peer, positions.contains(one) ? positions[one] : sent);
      if (*obstacle.reason == '\0') continue;
      by_reason.try_emplace(obstacle.reason, obstacle, std::vector<Revocation>())
          .first->second.second.push_back(one);
    }
    for (const auto& [reason, found] : by_reason) {
      const auto& [obstacle, revocations] = found;
      Unconfirmed one{{member}, revocations, reason, obstacle.why};
      if (obstacle.needs_command) one.commands = CommandsToRevoke(revocations, institution);
      const auto same = std::ranges::find_if(all, [&one](const Unconfirmed& other) {
        return other.why == one.why && other.revocations == one.revocations;
      });
      same == all.end() ? all.push_back(std::move(one)) : same->members.push_back(member);
    }
  }
  return all;
}

Msg UnconfirmedText(const std::vector<Unconfirmed>& all) {
  Msg text;
  for (const Unconfirmed& one : all) {
    text += Msg("Warning: {}.", {one.What()}) + "\n" + one.Advice() + "\n";
    for (const std::string& command : one.commands) text += Msg::Plain("  " + command) + "\n";
  }
  return text;
}

}  // namespace kembar::office
