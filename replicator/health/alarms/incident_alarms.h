// SPDX-License-Identifier: Apache-2.0
// incident_alarms.h — the alarms that every site raises for the open incidents of a log.
//
// Pure, except for the machine's time zone.
#pragma once

#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/schema/incident.h"

namespace kembar {

Alarm IncidentAlarm(const Incident& incident);
std::vector<Alarm> IncidentAlarms(const IncidentRegistry& registry);
bool IsAboutIncident(const Alarm& alarm);
// Whether it is a mass loss outside the packages. That may be a clean-up, and is not worth the
// later bids that a takeover with `last-good` would leave out.
bool TouchesNoPackage(const Alarm& alarm);

}  // namespace kembar
