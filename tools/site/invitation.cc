// SPDX-License-Identifier: Apache-2.0
#include "tools/site/invitation.h"

#include <algorithm>

#include "tools/site/running_site.h"

namespace kembar::ctl {
namespace {

bool HearsSite(const v1::StatusResponse& here, const std::string& name) {
  return std::ranges::any_of(here.logs(), [&name](const v1::LogStatus& log) {
    const bool follows = log.role() == v1::ROLE_MIRROR && log.state() != v1::LOG_STATE_NO_PRIMARY;
    if (follows && log.primary() == name) return true;
    return std::ranges::any_of(log.peers(), [&name](const v1::PeerStatus& peer) {
      return peer.name() == name && peer.connected();
    });
  });
}

}  // namespace

Result<Invitation> PlanInvitation(const v1::StatusResponse& here, const Invited& invited) {
  if (client::IsSame(invited.name, here.node())) {
    return Status(Code::kInvalid, Say("{} is this site", {invited.name}),
                  Say("name the site that is to join"));
  }
  Invitation known{v1::Welcome::KIND_REPLACEMENT, invited.name};
  std::vector<std::string> offered;
  for (const v1::LogStatus& log : here.logs()) {
    if (!invited.log.empty() && !client::IsSame(log.log(), invited.log)) continue;
    if (!invited.log.empty() || log.role() == v1::ROLE_PRIMARY) offered.push_back(log.log());
    for (const std::string& site : SitesOf(log)) {
      if (!client::IsSame(site, invited.name)) continue;
      known.name = site;
      known.logs.push_back(log.log());
    }
  }
  if (!known.logs.empty()) return known;
  if (invited.office || (offered.empty() && invited.log.empty())) {
    return Invitation{v1::Welcome::KIND_OFFICE, invited.name};
  }
  if (offered.empty()) {
    return Status(Code::kNotFound, Say("this site does not hold the log {}", {invited.log}),
                  "kembarctl log list");
  }
  if (offered.size() == 1 && (here.logs_size() == 1 || !invited.log.empty())) {
    return Invitation{v1::Welcome::KIND_FURTHER_SITE, invited.name, offered};
  }
  return Status(Code::kInvalid, Say("this site holds several logs"),
                Say("for a new office add --office; for a mirror of one log add --log"));
}

// These errors travel to the other site, which translates them for its own reader.
Result<Invitation> SettleInvitation(const v1::StatusResponse& here, Invitation plan,
                                    const std::string& name, const v1::Candidacy& candidacy) {
  if (name != plan.name) {
    return Status(Code::kPrecondition, "the invitation is for " + plan.name + ", not for " + name,
                  "at the new site, type the command again with --site " + plan.name);
  }
  if (plan.kind == v1::Welcome::KIND_REPLACEMENT) {
    if (candidacy.set_up()) plan.kind = v1::Welcome::KIND_KNOWN_SITE;
    if (candidacy.set_up() || !HearsSite(here, name)) return plan;
    return Status(Code::kPrecondition, "the old server of " + name + " still answers",
                  "stop kembard there first");
  }
  if (plan.kind == v1::Welcome::KIND_FURTHER_SITE && candidacy.new_log().empty()) return plan;
  std::string log = candidacy.new_log().empty() ? name : candidacy.new_log();
  if (candidacy.set_up() && candidacy.logs_size() != 1) {
    return Status(Code::kPrecondition, "the new site must be the primary site of exactly one log",
                  "choose one with --log");
  }
  if (candidacy.set_up()) log = candidacy.logs(0);
  // The office would get the rights on the other office's log.
  for (const v1::LogStatus& held : here.logs()) {
    if (!client::IsSame(held.log(), log)) continue;
    return Status(Code::kExists, "another office has a log called " + log + " at " + here.node(),
                  "choose another name with --id");
  }
  return Invitation{v1::Welcome::KIND_OFFICE, name, {log}};
}

}  // namespace kembar::ctl
