// SPDX-License-Identifier: Apache-2.0
// session_incident.cc — see session.h: a database that was set back or made anew waits for a
// person, so that it does not replace the newer rows of the log (docs/more/incidents.md).

#include <algorithm>
#include <array>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/health/incident_alarms.h"
#include "replicator/schema/other_data.h"
#include "tools/agent/incident_watcher.h"
#include "tools/agent/postgres/session.h"
#include "tools/client/incident_book.h"
#include "tools/incidents/inquiry.h"
#include "tools/restore/compare.h"

namespace kembar::agent {
namespace {

// The rows of the log that a database lacks, or has in another state.
struct LackingRows {
  uint64_t rows = 0;
  std::set<std::string> packages;
};

// A database that cannot be compared is taken to lack everything.
Result<LackingRows> FindLackingRows(const incidents::Inquiry& inquiry, const PostgresConfig& config,
                                    const std::stop_token& stop) {
  restore::LogReader log(inquiry.node, inquiry.log, stop);
  const Result<restore::CompareReport> report = restore::Compare(
      &log, {.dsn = config.dsn, .as_of = {}, .source = config.Source(), .packages = {}},
      [](uint64_t, uint64_t) {});
  LackingRows lacking;
  if (report.ok()) {
    for (const auto& table : report->tables) lacking.rows += table.missing + table.differing;
    for (const auto* packages : {&report->missing, &report->differing}) {
      for (const auto& package : *packages) lacking.packages.insert(package.package);
    }
    return lacking;
  }
  if (IsRetryable(report.status().code()) || stop.stop_requested()) return report.status();
  LogWarning("source={} the database cannot be compared with the log: {}", config.Source(),
             report.status().ToString());
  RETURN_IF_ERROR(log.List({.item_prefix = kRowPrefix}, [&lacking](const restore::Version& row) {
    if (!IsRowItem(row.item)) return Status::Ok();
    ++lacking.rows;
    lacking.packages.insert(row.package);
    return Status::Ok();
  }));
  return lacking;
}

Status WaitsForPerson(const Incident& incident) {
  return {Code::kPrecondition,
          Msg("nothing is recorded, because the database was {} (incident {})",
              {incident.kind == IncidentKind::kSetBack ? Msg("set back") : Msg("made anew"),
               incident.id}),
          Msg("restore it with --as-of last-good; or keep it as it is: kembarctl incident close {} "
              "--reason TEXT, or start once with --accept-new-database",
              {incident.id})};
}

// What the log says about this source's incidents, and a way to add to it.
struct IncidentRecords {
  IncidentRecords(const AgentConfig& config, const std::string& source)
      : cluster(config.nodes), writer(config, IncidentsWriter(config, source + "/start")) {}

  Status Read(const std::string& log, const std::string& source) {
    cluster.LookOnlyFor(log);
    RETURN_IF_ERROR(cluster.Refresh());
    const client::NodeView* const primary = cluster.Primary(log);
    if (primary == nullptr) return {Code::kUnavailable, Msg("log {} has no primary", {log})};
    inquiry = {cluster.Stubs(primary->address), log};
    newest = primary->Log(log)->commit_index();
    ASSIGN_OR_RETURN(book, client::ReadIncidentBook(inquiry.node.get(), log, {}));
    ASSIGN_OR_RETURN(
        boundary,
        restore::LogReader(inquiry.node, log).Get(kNoPackage, TransactionItem(source, true), {}));
    for (const Incident& incident : book.All(source)) {
      if (!StopsCapture(incident.kind)) continue;
      if (!incident.end) open = incident;
      if (incident.end && !incident.end->by.empty()) closed = incident.end->index;
    }
    return {};
  }

  Status Append(std::vector<v1::Draft> drafts) {
    if (drafts.empty()) return {};
    RETURN_IF_ERROR(writer.Connect());
    return writer.Append(std::move(drafts));
  }

  // Returns the record that ends the open incident, if there is one.
  std::vector<v1::Draft> End(const IncidentEnd& end) const {
    if (!open) return {};
    return {PutDraft(IncidentEndItem(*open), EncodeIncidentEnd(end))};
  }

  client::Cluster cluster;
  LogClient writer;
  incidents::Inquiry inquiry;
  uint64_t newest = 0;
  IncidentBook book;
  std::optional<restore::Version> boundary;  // the source's last transaction
  std::optional<Incident> open;              // the incident that stops the capture
  uint64_t closed = 0;                       // the record in which a person last closed one
};

}  // namespace

void Session::Suspect(IncidentKind kind) {
  context_->discontinued = true;
  if (!context_->suspicion) context_->suspicion = kind;
}

// An old copy of the server that ran for a moment opens an incident, too. The real server is not
// older than the log, and its slot has every change since the log's last marker.
Result<bool> Session::MayContinueLog() {
  if (context_->discontinued) return false;  // such as a recovery to a new timeline
  ASSIGN_OR_RETURN(const LogStanding standing, log_.Standing());
  const Marker& marker = standing.marker;
  ASSIGN_OR_RETURN(const std::optional<SlotState> slot, database_.ReadSlot());
  if (!slot || !slot->why_lost.empty() || slot->confirmed > marker.lsn) return false;
  if (marker.xid != 0) return true;  // the stream shows whether the server has this transaction
  if (!marker.last) return false;
  if (slot->confirmed == marker.lsn) return true;
  // A restart of the server may have set the slot back. CheckHistory has compared the canary.
  const std::array<std::string_view, 1> key = {postgres_.name};
  ASSIGN_OR_RETURN(const auto canary, log_.Get(kNoPackage, RowItem(kCanaryTable, key)));
  return canary.has_value() && postgres_.canary_every_s > 0;
}

Status Session::EndSetBack() {
  if (!ends_set_back_ || !complete_ || !capturer_.VerifyResent().ok()) return {};
  IncidentRecords records(context_->config, source_);
  RETURN_IF_ERROR(records.Read(log_.log(), source_));
  RETURN_IF_ERROR(records.Append(records.End({.reason = "the server continues the log"})));
  ends_set_back_ = false;
  LogInfo("source={} the server continues the log: an old copy has opened the incident", source_);
  return {};
}

// A person's word holds until the next transaction is in the log. That is the copy of everything.
Status Session::AwaitPerson() {
  std::optional<IncidentKind>& suspicion = context_->suspicion;
  IncidentRecords records(context_->config, source_);
  RETURN_IF_ERROR(records.Read(log_.log(), source_));
  if (!records.boundary) {  // the log has no state that could be lost
    suspicion.reset();
    return {};
  }
  const uint64_t accepted = records.book.AcceptanceOf(source_).index;
  const bool was_accepted = std::max(accepted, records.closed) > records.boundary->index;
  if (context_->first.accept_new_database || (was_accepted && !records.open)) {
    if (was_accepted || records.open || suspicion) context_->discontinued = true;
    context_->first.accept_new_database = true;
    suspicion.reset();
    std::vector<v1::Draft> drafts = records.End(
        {.by = "agent/" + context_->config.name, .reason = "the new database was accepted"});
    drafts.push_back(PutDraft(kIncidentAcceptPrefix + source_, EncodeAcceptance({})));
    return records.Append(std::move(drafts));
  }
  if (!suspicion && !records.open) return {};
  if (!suspicion && records.open->kind == IncidentKind::kSetBack) {
    ASSIGN_OR_RETURN(ends_set_back_, MayContinueLog());
    if (ends_set_back_) return {};
  }
  // A comparison reads the whole database, so it may take a tenth of the time at most.
  if (records.open && MonoNs() < context_->compare_at_ns) return WaitsForPerson(*records.open);
  const int64_t began_ns = MonoNs();
  ASSIGN_OR_RETURN(LackingRows lacking, FindLackingRows(records.inquiry, postgres_, stop_));
  context_->compare_at_ns = MonoNs() + 9 * (MonoNs() - began_ns);
  if (lacking.rows == 0) {
    suspicion.reset();
    context_->discontinued = true;
    return records.Append(records.End({.reason = "nothing is missing any more"}));
  }
  Incident incident =
      records.open.value_or(Incident{.id = std::to_string(records.newest + 1),
                                     .source = source_,
                                     .kind = suspicion.value_or(IncidentKind::kSetBack),
                                     .time_us = WallUs(),
                                     .last_good_index = records.newest,
                                     .last_good_time_us = records.boundary->time_us});
  if (std::exchange(incident.lost, lacking.rows) != lacking.rows) {
    RETURN_IF_ERROR(incidents::Appraiser().Describe(records.inquiry, std::move(lacking.packages),
                                                    {}, &incident));
    RETURN_IF_ERROR(records.Append({PutDraft(IncidentItem(incident), EncodeIncident(incident))}));
    LogError("{}", AlarmText(IncidentAlarm(incident)));
  }
  return WaitsForPerson(incident);
}

// Another database at the writer's own address is a server that was installed anew. It is refused
// like any other, but it is an incident too if it lacks rows.
Status Session::NoticeNewServer(const postgres::SystemIdentity& server,
                                const std::string& recorded) {
  Status same = CheckIdentity(server, recorded);
  if (same.code() == Code::kInvalid) {
    Suspect(IncidentKind::kMadeAnew);
    if (Status waits = AwaitPerson(); IsRetryable(waits.code())) return waits;
    same = CheckIdentity(server, recorded);  // a person may have accepted it
  }
  return NoteWrongSetup(std::move(same));
}

}  // namespace kembar::agent
