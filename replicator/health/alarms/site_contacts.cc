// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/site_contacts.h"

namespace kembar {

bool IsPrimarySite(const NodeFacts& node, const LogFacts& log) {
  return log.role == Role::kPrimary ||
         (log.primary == node.node && log.state != LogState::kNoPrimary);
}

std::vector<SiteContact> SiteContacts(const NodeFacts& node, const LogFacts& log) {
  std::vector<SiteContact> sites;
  if (log.role == Role::kPrimary) {
    for (const PeerStatus& peer : log.peers) {
      sites.push_back({.name = peer.name,
                       .member = peer.member,
                       .responds = peer.connected,
                       .contact_ms_ago = peer.contact_ms_ago});
    }
  } else if (IsPrimarySite(node, log)) {
    for (const Member& member : log.control.config.members) {
      const bool linked = node.clocks_apart_ms.contains(member.name);  // it has each linked peer
      if (member.name != node.node) sites.push_back({.name = member.name, .responds = linked});
    }
  } else if (const std::string& primary = log.primary.empty() ? log.control.primary : log.primary;
             !primary.empty() && primary != node.node) {
    sites.push_back({.name = primary,
                     .primary = true,
                     .responds = log.state != LogState::kNoPrimary,
                     .contact_ms_ago = log.primary_contact_ms_ago});
  }
  return sites;
}

std::string UnheardSite(const NodeFacts& node, const LogFacts& log) {
  for (const SiteContact& site : SiteContacts(node, log)) {
    if (site.member && !site.responds && site.contact_ms_ago < 0) return site.name;
  }
  return {};
}

Msg UnknownRecoveryPointMsg(const std::string& site) {
  return Msg("The recovery point is not known until {} responds.", {SiteName(site)});
}

}  // namespace kembar
