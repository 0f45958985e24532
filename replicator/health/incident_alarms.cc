// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/incident_alarms.h"

#include "replicator/base/time.h"

namespace kembar {

Alarm IncidentAlarm(const Incident& incident) {
  constexpr Condition kOfKind[] = {Condition::kFilesLost, Condition::kRowsLost,
                                   Condition::kDirectoryHidden, Condition::kDatabaseSetBack,
                                   Condition::kDatabaseMadeAnew};
  return {
      .condition = kOfKind[static_cast<size_t>(incident.kind)],
      .values = {incident.id, std::to_string(incident.lost), std::to_string(incident.packages),
                 RupiahText(incident.value, Language::kEnglish),
                 FormatTime(incident.last_good_time_us), std::to_string(incident.last_good_index)},
      .source = incident.source,
      .since_us = incident.time_us};
}

std::vector<Alarm> IncidentAlarms(const IncidentBook& book) {
  constexpr size_t kShownMax = 16;  // every status of a node lists them
  std::vector<Alarm> alarms;
  for (const Incident& incident : book.Open()) {
    if (alarms.size() < kShownMax) alarms.push_back(IncidentAlarm(incident));
  }
  return alarms;
}

}  // namespace kembar
