// SPDX-License-Identifier: Apache-2.0
// situation_sites.h — the causes that no alarm names, because only the sites together show them: a
// site is away, the primary site has lost its data, or two logs contradict each other.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/diagnosis/situation.h"

namespace kembar {

// They have no alarms yet. One that explains none of the alarms does not count.
std::vector<Situation> SituationsOfSites(const SituationFacts& facts);
// Whether a situation of this kind explains the alarm.
bool SitesExplain(Situation::Kind kind, const Alarm& alarm);
// The site that is away, if a step for an alarm would have to be done there; empty: there is none.
std::string AwaitedSite(const SituationFacts& facts, const std::vector<Situation>& all,
                        const Situation& one);

}  // namespace kembar
