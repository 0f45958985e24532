// SPDX-License-Identifier: Apache-2.0
// invitation.h — decides which role an invited site gets.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/join.pb.h"
#include "replicator/base/status.h"
#include "tools/office/site/join.h"

namespace kembar::office {

// What a person has typed.
struct InviteRequest {
  std::string name;
  std::string log = {};  // it is to hold this log; empty: not said
  bool office = false;   // it is to bring a log of its own
  bool at_hub = false;   // this site was set up as a hub
};

struct Invitation {
  v1::Welcome::Kind kind = v1::Welcome::KIND_UNSPECIFIED;
  std::string name;
  // The first is told to the other site. An office that has not chosen one gets its own name.
  std::vector<std::string> logs = {};
  // With `replaces`, a server with new keys may get the name and the rights of a known site.
  // InspectNewcomer (site_identity.h) still refuses it while that site is heard.
  bool replaces = false;     // a new server may take the place of a lost one of this name
  std::string held_at = {};  // another node of this hub that holds an office of this name
};

// What the invitation grants, as it is shown before anybody comes. A site that the logs here know
// is replaced; with `office`, only that site itself may come again. Any other becomes a mirror of
// the log that this site leads. A site that leads none hands out no log unless it is told to, so
// the other one is an office.
Result<Invitation> PlanInvitation(const v1::StatusResponse& here, const InviteRequest& invited);
// What follows when that site has come. It never grants more than the plan.
Result<Invitation> SettleInvitation(const v1::StatusResponse& here, Invitation plan,
                                    const std::string& name, const v1::Candidacy& candidacy);

// The logs of the plan whose primary is the invited site, and is not heard here.
std::vector<std::string> LogsOfSilentPrimary(const v1::StatusResponse& here,
                                             const Invitation& plan);

// The logs here that have a site of this name, in upper or lower case.
std::vector<std::string> LogsOfSite(const v1::StatusResponse& here, const std::string& name);
// Whether the node knows that the log has no package, and no data that a person has added.
bool HasNoData(const v1::LogStatus& log);
// The sites of the log, apart from this one and the newcomer.
std::vector<std::string> OtherSitesOf(const v1::StatusResponse& here, const std::string& log,
                                      const std::string& newcomer);
// For a site that joins: the inviting site must not get rights on a log that it has nothing to do
// with.
Status CheckWelcome(const v1::StatusResponse& here, const v1::Candidacy& offered,
                    const JoinResult& joined);

}  // namespace kembar::office
