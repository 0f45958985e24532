// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/vanished_incident.h"

#include <algorithm>
#include <vector>

namespace kembar::agent {

KeepingIncidents FindKeepingIncidents(const IncidentRegistry& registry, const std::string& source) {
  KeepingIncidents keeping;
  for (const Incident& incident : registry.All(source)) {
    if (incident.kind != IncidentKind::kRowsVanished || incident.tables.empty()) continue;
    const bool restored = incident.end && incident.end->by.empty();
    if (!restored && !incident.rows.empty()) keeping[incident.tables.front()] = incident;
  }
  return keeping;
}

std::optional<Incident> WithVanished(Incident incident, const VanishedRows& found) {
  const std::vector<std::string> tables = {found.table.Display()};
  const bool same = found.kept == incident.held && found.ids == incident.rows;
  if (same && found.dropped == 0) return std::nullopt;
  // Rows that have left the log count until a person closes the incident, and so does their last
  // good point.
  const uint64_t dropped_before = incident.lost - std::min(incident.held, incident.lost);
  if (dropped_before == 0) incident.last_good_index = found.good_index;
  incident.lost = dropped_before + found.dropped + found.kept;
  incident.held = found.kept;
  incident.rows = found.ids;
  incident.tables = tables;
  if (incident.subjects.empty()) incident.subjects = tables;
  return incident;
}

}  // namespace kembar::agent
