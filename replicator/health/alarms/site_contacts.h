// SPDX-License-Identifier: Apache-2.0
// site_contacts.h — the other sites of a log as one node sees them, and whether they respond. The
// page, its steps, its history and the outage report all read this.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/health/alarms/alarms.h"

namespace kembar {

struct SiteContact {
  std::string name;
  bool primary = false;
  bool member = true;  // false: it is left out
  bool responds = false;
  int64_t contact_ms_ago = -1;  // -1: there was none since this node started
};

// A restarted primary has the role of a mirror until its mirrors confirm it, but it is still the
// primary site.
bool IsPrimarySite(const NodeFacts& node, const LogFacts& log);
// The mirrors of a primary site, or the primary of a mirror site.
std::vector<SiteContact> SiteContacts(const NodeFacts& node, const LogFacts& log);
// A member that has not responded since this node started; empty: there is none.
std::string UnheardSite(const NodeFacts& node, const LogFacts& log);
// Whether "0 complete" would only mean that such a site has not confirmed any package yet.
constexpr bool IsCountUnknown(bool site_unheard, uint64_t complete, uint64_t unconfirmed) {
  return site_unheard && complete == 0 && unconfirmed > 0;
}

constexpr bool TakesRecords(LogState state) {
  return state != LogState::kNoPrimary && state != LogState::kStalled;
}

// The sentence that takes the place of the recovery point of a site that has not told it.
Msg UnknownRecoveryPointMsg(const std::string& site);

}  // namespace kembar
