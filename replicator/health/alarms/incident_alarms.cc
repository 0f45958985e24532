// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/incident_alarms.h"

#include <algorithm>
#include <set>

#include "replicator/base/decimal.h"
#include "replicator/base/join.h"
#include "replicator/base/time.h"

namespace kembar {

Alarm IncidentAlarm(const Incident& incident) {
  // In the order of IncidentKind.
  constexpr Condition kOfKind[] = {Condition::kFilesLost,       Condition::kRowsLost,
                                   Condition::kDirectoryHidden, Condition::kRowsLost,
                                   Condition::kDatabaseSetBack, Condition::kDatabaseRecreated};
  // The id makes a second incident news, also when it is about the same things.
  std::vector<std::string> subjects = incident.subjects;
  subjects.push_back("incident/" + incident.id);
  const bool known = IsDecimal(incident.value) && CompareDecimals(incident.value, "0") != 0;
  const Msg worth = known ? RupiahMsg(incident.value) : Msg("an unknown amount");
  Alarm alarm{
      .condition = kOfKind[static_cast<size_t>(incident.kind)],
      .values = {incident.id, std::to_string(incident.lost), std::to_string(incident.packages),
                 worth.English(), FormatTime(incident.last_good_time_us),
                 std::to_string(incident.last_good_index)},
      .source = incident.source,
      .since_us = incident.time_us,
      .subjects = std::move(subjects),
      .tables = incident.tables};
  // Large objects count like a table, but have no such name.
  std::erase_if(alarm.tables, [](const std::string& name) { return name.find('.') == name.npos; });
  alarm.tables.append_range(incident.folders);
  // `values` follow the placeholders of the condition's sentence. The two milder conditions below
  // have other ones. An expiry is the application's own clean-up: its sentence has the tables
  // instead of the number of packages, and no worth.
  if (SpoilsNewest(incident)) return alarm;
  if (incident.expiry) {
    alarm.condition = Condition::kRowsExpired;
    alarm.values[2] = Join(incident.tables, ", ");
    alarm.values.erase(alarm.values.begin() + 3);
    return alarm;
  }
  // The log has lost nothing, so the alarm names the rows' place instead of a last good time.
  alarm.condition = Condition::kRowsVanished;
  std::string packages = incident.examples.empty() ? "-" : Join(incident.examples, ", ");
  if (incident.packages > incident.examples.size()) packages += ", …";
  alarm.values.resize(4);
  alarm.values.insert(alarm.values.end(), {packages, Join(incident.tables, ", "), incident.dsn});
  return alarm;
}

bool IsAboutIncident(const Alarm& alarm) {
  return std::ranges::count(InfoOf(alarm.condition).fields, Field::kIncident) > 0;
}

bool TouchesNoPackage(const Alarm& alarm) {
  return (alarm.condition == Condition::kRowsLost || alarm.condition == Condition::kFilesLost) &&
         alarm.Get(Field::kPackages) == "0";
}

std::vector<Alarm> IncidentAlarms(const IncidentRegistry& registry) {
  constexpr size_t kShownMax = 16;  // every status of a node lists them
  std::vector<Alarm> alarms;
  std::vector<Incident> open = registry.Open();
  // The oldest has the last good time, and the newest ones are news.
  if (open.size() > kShownMax) open.erase(open.begin() + 1, open.end() - (kShownMax - 1));
  alarms.reserve(open.size());
  for (const Incident& incident : open) alarms.push_back(IncidentAlarm(incident));
  // A job that runs every night gives one warning, however long nobody answers it.
  std::set<std::string> reported;
  for (const Incident& expiry : registry.Expiries()) {
    if (expiry.end || expiry.routine || alarms.size() >= 2 * kShownMax) continue;
    const size_t before = reported.size();
    reported.insert(expiry.tables.begin(), expiry.tables.end());
    if (reported.size() > before) alarms.push_back(IncidentAlarm(expiry));
  }
  return alarms;
}

}  // namespace kembar
