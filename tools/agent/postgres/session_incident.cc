// SPDX-License-Identifier: Apache-2.0
// session_incident.cc — see session.h: a database that was set back or recreated waits for a
// person, so that it does not replace the newer rows of the log.

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/schema/other_data.h"
#include "tools/agent/postgres/jobs/incident_records.h"
#include "tools/agent/postgres/session.h"
#include "tools/restore/rows/compare.h"
#include "tools/restore/rows/kept_rows.h"

namespace kembar::agent {
namespace {

struct LackingRows : common::StartFacts::Lacking {
  std::set<std::string> packages;
};

// A database that cannot be compared is taken to lack everything.
Result<LackingRows> FindLackingRows(const incidents::IncidentReader& inquiry,
                                    const common::PostgresConfig& config,
                                    const std::stop_token& stop, const std::stop_token& cancel) {
  history::LogReader log(inquiry.node, inquiry.log, stop);
  ASSIGN_OR_RETURN(const auto boundary, history::FindBoundary(&log, {}, config.Source()));
  ASSIGN_OR_RETURN(const auto connection, SourceDatabase(config).OpenReader("", cancel));
  const Result<restore::CompareReport> report =
      restore::CompareDatabase(connection.get(), &log, boundary, {}, [](uint64_t, uint64_t) {});
  LackingRows lacking;
  if (report.ok()) {
    for (const auto& table : report->tables) {
      lacking.missing += table.missing;
      lacking.differing += table.differing;
    }
    for (const auto* packages : {&report->missing, &report->differing}) {
      for (const auto& package : *packages) lacking.packages.insert(package.package);
    }
    return lacking;
  }
  if (IsRetryable(report.status().code()) || stop.stop_requested()) return report.status();
  LogWarning("source={} the database cannot be compared with the log: {}", config.Source(),
             report.status().ToString());
  RETURN_IF_ERROR(log.List({.item_prefix = kRowPrefix}, [&lacking](const history::Version& row) {
    if (!IsRowItem(row.item)) return Status::Ok();
    ++lacking.missing;
    lacking.packages.insert(row.package);
    return Status::Ok();
  }));
  return lacking;
}

Status WaitsForPerson(const Incident& incident) {
  return {Code::kPrecondition,
          Msg("nothing is recorded, because the database was {} (incident {})",
              {incident.kind == IncidentKind::kSetBack ? Msg("set back") : Msg("recreated"),
               incident.id}),
          Msg("restore it with --as-of last-good; or keep it as it is: kembarctl incident close {} "
              "--reason TEXT, or start once with --accept-new-database",
              {incident.id})};
}

// Opens the incident that stops the capture, or corrects its numbers.
Status AppendStopping(const std::string& source, IncidentKind kind, LackingRows lacking,
                      IncidentRecords* records) {
  Incident incident = records->open.value_or(
      Incident{.id = std::to_string(records->newest + 1),
               .source = source,
               .kind = kind,
               .time_us = WallUs(),
               .last_good_index = records->newest,
               .last_good_time_us = records->boundary.value_or(history::Version()).time_us});
  const uint64_t rows = lacking.missing + lacking.differing;
  if (std::exchange(incident.lost, rows) == rows) return {};
  RETURN_IF_ERROR(incidents::LossAppraiser().Describe(
      records->incident_reader, {.packages = std::move(lacking.packages)}, {}, &incident));
  RETURN_IF_ERROR(records->Append({PutDraft(IncidentItem(incident), EncodeIncident(incident))}));
  LogError("{}", AlarmText(IncidentAlarm(incident)));
  records->open = std::move(incident);
  return {};
}

}  // namespace

// An old copy of the server has opened an incident, and the real server is back. The proof is that
// its stream has sent the log's last transaction again.
Status Session::EndSetBack() {
  if (!ends_set_back_ || !stream_.complete() || !stream_.capturer.VerifyResent().ok()) return {};
  IncidentRecords records(context_->config, source_);
  RETURN_IF_ERROR(records.Read(log_.log(), source_));
  RETURN_IF_ERROR(records.Append(records.End({.reason = "the server continues the log"})));
  ends_set_back_ = false;
  LogInfo("source={} the server continues the log: an old copy has opened the incident", source_);
  return {};
}

// Adds what the log says of incidents to `facts`, and records the verdict. `same` is the result of
// CheckSameDatabase. A session that must wait for a person ends with an error.
Result<common::StartPlan> Session::Decide(common::StartFacts* facts, const Status& same) {
  using enum common::StartPlan::Way;
  using enum common::StartPlan::Verdict;
  IncidentRecords records(context_->config, source_);
  RETURN_IF_ERROR(records.Read(log_.log(), source_));
  if (records.open) facts->open = records.open->kind;
  facts->has_state = records.boundary.has_value();
  // A person's word holds until the next transaction is in the log. That is the copy of everything.
  const uint64_t accepted = std::max(records.registry.AcceptanceOf(source_).index, records.closed);
  facts->accepted = records.boundary && accepted > records.boundary->index;
  common::StartPlan plan = common::DecideStart(*facts);
  // A comparison reads the whole database, so it may take a tenth of the time at most.
  if (plan.way == kCount && (!records.open || MonoNs() >= context_->compare_at_ns)) {
    const int64_t began_ns = MonoNs();
    ASSIGN_OR_RETURN(LackingRows lacking, FindLackingRows(records.incident_reader, postgres_, stop_,
                                                          context_->watch.ForReader()));
    context_->compare_at_ns = MonoNs() + 9 * (MonoNs() - began_ns);
    facts->lacking = {lacking.missing, lacking.differing};
    plan = common::DecideStart(*facts);
    if (plan.verdict == kOpen)
      RETURN_IF_ERROR(AppendStopping(source_, plan.kind, std::move(lacking), &records));
  }
  if (plan.verdict == kEnd) {
    RETURN_IF_ERROR(records.Append(records.End({.reason = "nothing is missing any more"})));
    records.open.reset();
  } else if (plan.verdict == kAccept) {
    context_->first.accept_new_database = true;
    const IncidentEnd end{.by = "agent/" + context_->config.name,
                          .reason = "the new database was accepted"};
    std::vector<v1::Draft> drafts = records.End(end);
    // No copy can show that a restore has brought a row back, because SPSE may have changed it
    // since.
    ASSIGN_OR_RETURN(const auto restored, restore::ReadKeptRowsMark(database_.connection()));
    for (const auto& [table, incident] : FindKeepingIncidents(records.registry, source_)) {
      // The restore has named this incident in the database. It has brought all its rows only if
      // the newest state of the log had kept them all.
      if (restored.contains(incident.id) && !incident.end && !SpoilsNewest(incident))
        drafts.push_back(PutDraft(IncidentEndItem(incident), EncodeIncidentEnd(end)));
    }
    drafts.push_back(PutDraft(kIncidentAcceptPrefix + source_, EncodeAcceptance({})));
    RETURN_IF_ERROR(records.Append(std::move(drafts)));
  }
  if (plan.way == kStream || plan.way == kCopy) return plan;
  if (!same.ok() && !common::IsSuccessor(*facts))
    return NoteWrongSetup(database_.ExplainOther(same));
  if (!records.open) return database_.Emptied();
  const Status waits = WaitsForPerson(*records.open);
  return facts->emptied ? waits.Prepend(database_.Emptied().what()).Because(Cause::kNoDatabase)
                        : waits;
}

}  // namespace kembar::agent
