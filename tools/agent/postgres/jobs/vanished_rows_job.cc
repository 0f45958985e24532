// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/jobs/vanished_rows_job.h"

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/log/record_time.h"
#include "tools/agent/postgres/jobs/incident_records.h"

namespace kembar::agent {
namespace {

// `shown` is a TableName::Display, in which a dot may also belong to the schema.
void MakePending(const std::string& shown, CapturedState* state) {
  const auto known =
      std::ranges::find(state->tables, shown, [](const auto& one) { return one.first.Display(); });
  if (known != state->tables.end()) {
    state->pending.insert(known->first);
  } else if (const Result<TableName> ended = ParseTableName(shown); ended.ok()) {
    state->pending.insert(*ended);
  }
}

// Appends an incident of vanished rows, or its end. A new one has no id yet.
Status AppendVanished(Incident incident, const VanishedRows& found, IncidentRecords* records) {
  const std::vector<Incident> all = records->registry.All(incident.source);
  // If a person has just closed it, the next reconciliation decides about the rows.
  const auto logged = std::ranges::find(all, incident.id, &Incident::id);
  if (logged != all.end() && logged->end) return {};
  if (incident.lost == 0) {
    const IncidentEnd end{.reason = "nothing is missing any more"};
    LogInfo("source={} incident {} has ended: {}", incident.source, incident.id, end.reason);
    return records->Append({PutDraft(IncidentEndItem(incident), EncodeIncidentEnd(end))});
  }
  // The watcher names its incidents by a record that deletes. This one is a marker or a report.
  for (uint64_t id = incident.last_good_index; incident.id.empty(); ++id) {
    if (std::ranges::count(all, std::to_string(id), &Incident::id) == 0)
      incident.id = std::to_string(id);
  }
  ASSIGN_OR_RETURN(const v1::Record good,
                   records->incident_reader.RecordAt(incident.last_good_index));
  incident.last_good_time_us = RecordTime(good);
  if (!found.packages.empty()) {
    RETURN_IF_ERROR(incidents::LossAppraiser().Describe(
        records->incident_reader, {.packages = found.packages}, {}, &incident));
  }
  LogError("{}", AlarmText(IncidentAlarm(incident)));
  return records->Append({PutDraft(IncidentItem(incident), EncodeIncident(incident))});
}

}  // namespace

// The rows may have come back while no agent ran. So each table with an incident is read again.
Status VanishedRowsJob::Load() {
  RETURN_IF_ERROR(ReadVanished());
  for (const auto& [table, incident] : keeping_) MakePending(table, &state_);
  return {};
}

Status VanishedRowsJob::ReadVanished() {
  IncidentRegistry registry;
  const auto take = [&registry](const history::Version& one) {
    registry.Take(one.item, one.payload, one.index, one.time_us, one.source);
    return Status();
  };
  RETURN_IF_ERROR(log_.List(
      {.package = kNoPackage, .item_prefix = kIncidentItems, .in_log_order = true}, take));
  const KeepingIncidents before = std::exchange(keeping_, FindKeepingIncidents(registry, source_));
  state_.vanished.clear();
  for (const auto& [table, incident] : keeping_) {
    state_.vanished.insert(incident.rows.begin(), incident.rows.end());
    if (incident.end && !(before.contains(table) && before.at(table).end))
      MakePending(table, &state_);
  }
  return {};
}

// Notices that a person has closed an incident.
Status VanishedRowsJob::PollVanished() {
  if (keeping_.empty()) return {};
  const Result<v1::StatusResponse> primary = log_.PrimaryStatus();
  if (!primary.ok()) return {};  // the writer reports that, and the next period asks again
  log_.ReadAsOf(client::ReadableIndex(primary->logs(0)));
  return ReadVanished();
}

Status VanishedRowsJob::RecordVanished(const DamageWatch::Found& tables) {
  std::optional<IncidentRecords> records;
  for (const auto& [known, found] : tables) {
    Incident incident{.source = source_, .kind = IncidentKind::kRowsVanished, .time_us = WallUs()};
    std::vector<v1::Draft> closed;
    // A person has closed it, and the log has now let its rows go. Writing it without them takes it
    // out of `keeping_`. Any further loss is a new incident.
    if (known && known->end) {
      Incident ended = *known;
      ended.rows.clear();
      closed.push_back(PutDraft(IncidentItem(ended), EncodeIncident(ended)));
    } else if (known) {
      incident = *known;
    }
    incident.dsn = DsnForPeople(postgres_.dsn);
    const std::optional<Incident> next = WithVanished(incident, found);
    if (!next && closed.empty()) continue;
    // The newest audit in the log must not name a difference that is gone.
    if (!closed.empty() || (next && next->lost == 0)) context_->audit_wanted = true;
    // On a slow link, the incident would time out behind the rows of the copy.
    RETURN_IF_ERROR(batches_.Flush());
    RETURN_IF_ERROR(stream_.WaitIdle());
    records.emplace(context_->config, source_);
    RETURN_IF_ERROR(records->Read(log_.log(), source_));
    RETURN_IF_ERROR(records->Append(std::move(closed)));
    if (next) RETURN_IF_ERROR(AppendVanished(*next, found, &*records));
  }
  if (!records) return {};
  RETURN_IF_ERROR(records->Read(log_.log(), source_));
  log_.ReadAsOf(records->newest);
  return ReadVanished();
}

}  // namespace kembar::agent
