// SPDX-License-Identifier: Apache-2.0
// session_incident.cc — see session.h: a database that was set back or made anew waits for a
// person, so that it does not replace the newer rows of the log (docs/more/incidents.md). Rows that
// have vanished from a table are an incident too.

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/health/incident_alarms.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/other_data.h"
#include "tools/agent/incident_watcher.h"
#include "tools/agent/postgres/session.h"
#include "tools/agent/postgres/vanished_rows.h"
#include "tools/client/incident_book.h"
#include "tools/incidents/inquiry.h"
#include "tools/restore/compare.h"

namespace kembar::agent {
namespace {

struct LackingRows : StartFacts::Lacking {
  std::set<std::string> packages;
};

// A database that cannot be compared is taken to lack everything.
Result<LackingRows> FindLackingRows(const incidents::Inquiry& inquiry, const PostgresConfig& config,
                                    const std::stop_token& stop) {
  restore::LogReader log(inquiry.node, inquiry.log, stop);
  ASSIGN_OR_RETURN(const auto boundary, restore::FindBoundary(&log, {}, config.Source()));
  ASSIGN_OR_RETURN(const auto connection,
                   postgres::Connection::Open(Database(config).Options("copy")));
  RETURN_IF_ERROR(connection->Execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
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
  RETURN_IF_ERROR(log.List({.item_prefix = kRowPrefix}, [&lacking](const restore::Version& row) {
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

// Opens the incident that stops the capture, or corrects its numbers.
Status AppendStopping(const std::string& source, IncidentKind kind, LackingRows lacking,
                      IncidentRecords* records) {
  Incident incident = records->open.value_or(
      Incident{.id = std::to_string(records->newest + 1),
               .source = source,
               .kind = kind,
               .time_us = WallUs(),
               .last_good_index = records->newest,
               .last_good_time_us = records->boundary.value_or(restore::Version()).time_us});
  const uint64_t rows = lacking.missing + lacking.differing;
  if (std::exchange(incident.lost, rows) == rows) return {};
  RETURN_IF_ERROR(incidents::Appraiser().Describe(records->inquiry, std::move(lacking.packages), {},
                                                  &incident));
  RETURN_IF_ERROR(records->Append({PutDraft(IncidentItem(incident), EncodeIncident(incident))}));
  LogError("{}", AlarmText(IncidentAlarm(incident)));
  records->open = std::move(incident);
  return {};
}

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
  const std::vector<Incident> all = records->book.All(incident.source);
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
  ASSIGN_OR_RETURN(const v1::Record good, records->inquiry.RecordAt(incident.last_good_index));
  incident.last_good_time_us = RecordTime(good);
  if (!found.packages.empty()) {
    RETURN_IF_ERROR(
        incidents::Appraiser().Describe(records->inquiry, found.packages, {}, &incident));
  }
  LogError("{}", AlarmText(IncidentAlarm(incident)));
  return records->Append({PutDraft(IncidentItem(incident), EncodeIncident(incident))});
}

}  // namespace

Status Session::EndSetBack() {
  if (!ends_set_back_ || !complete_ || !capturer_.VerifyResent().ok()) return {};
  IncidentRecords records(context_->config, source_);
  RETURN_IF_ERROR(records.Read(log_.log(), source_));
  RETURN_IF_ERROR(records.Append(records.End({.reason = "the server continues the log"})));
  ends_set_back_ = false;
  LogInfo("source={} the server continues the log: an old copy has opened the incident", source_);
  return {};
}

// Adds what the log says of incidents to `facts`, and records the verdict. `same` is the result of
// CheckSameDatabase. A session that must wait for a person ends with an error.
Result<Beginning> Session::Decide(StartFacts* facts, const Status& same) {
  using enum Beginning::Way;
  using enum Beginning::Verdict;
  IncidentRecords records(context_->config, source_);
  RETURN_IF_ERROR(records.Read(log_.log(), source_));
  if (records.open) facts->open = records.open->kind;
  facts->has_state = records.boundary.has_value();
  // A person's word holds until the next transaction is in the log. That is the copy of everything.
  const uint64_t accepted = std::max(records.book.AcceptanceOf(source_).index, records.closed);
  facts->accepted = records.boundary && accepted > records.boundary->index;
  Beginning plan = DecideBeginning(*facts);
  // A comparison reads the whole database, so it may take a tenth of the time at most.
  if (plan.way == kCount && (!records.open || MonoNs() >= context_->compare_at_ns)) {
    const int64_t began_ns = MonoNs();
    ASSIGN_OR_RETURN(LackingRows lacking, FindLackingRows(records.inquiry, postgres_, stop_));
    context_->compare_at_ns = MonoNs() + 9 * (MonoNs() - began_ns);
    facts->lacking = {lacking.missing, lacking.differing};
    plan = DecideBeginning(*facts);
    if (plan.verdict == kOpen)
      RETURN_IF_ERROR(AppendStopping(source_, plan.kind, std::move(lacking), &records));
  }
  if (plan.verdict == kEnd) {
    RETURN_IF_ERROR(records.Append(records.End({.reason = "nothing is missing any more"})));
    records.open.reset();
  } else if (plan.verdict == kAccept) {
    context_->first.accept_new_database = true;
    std::vector<v1::Draft> drafts = records.End(
        {.by = "agent/" + context_->config.name, .reason = "the new database was accepted"});
    drafts.push_back(PutDraft(kIncidentAcceptPrefix + source_, EncodeAcceptance({})));
    RETURN_IF_ERROR(records.Append(std::move(drafts)));
  }
  if (plan.way == kStream || plan.way == kCopy) return plan;
  if (!same.ok() && !IsSuccessor(*facts)) return NoteWrongSetup(same);
  if (!records.open) return database_.Emptied();
  const Status waits = WaitsForPerson(*records.open);
  return facts->emptied ? waits.Prepend(database_.Emptied().what()) : waits;
}

// The rows may have come back while no agent ran. So each table with an incident is read again.
Status Session::LoadVanished() {
  for (const auto& [name, shape] : state_.tables) {
    TablePast past{.whole = shape};
    if (shape.storage.empty()) {
      ASSIGN_OR_RETURN(const auto records, ReadTableRecords(&log_, TableItem(name)));
      past = TablePast::Of(records, name);
    }
    state_.oids[name] = postgres::Number<uint32_t>(StorageParts::Of(past.whole).oid);
  }
  RETURN_IF_ERROR(ReadVanished());
  for (const auto& [table, incident] : keeping_) MakePending(table, &state_);
  return {};
}

Status Session::ReadVanished() {
  IncidentBook book;
  const auto take = [&book](const restore::Version& one) {
    book.Take(one.item, one.payload, one.index, one.time_us, one.source);
    return Status();
  };
  RETURN_IF_ERROR(log_.List(
      {.package = kNoPackage, .item_prefix = kIncidentItems, .in_log_order = true}, take));
  const KeepingIncidents before = std::exchange(keeping_, FindKeepingIncidents(book, source_));
  state_.vanished.clear();
  for (const auto& [table, incident] : keeping_) {
    state_.vanished.insert(incident.rows.begin(), incident.rows.end());
    if (incident.end && !(before.contains(table) && before.at(table).end))
      MakePending(table, &state_);
  }
  return {};
}

// Notices that a person has closed an incident.
Status Session::PollVanished() {
  if (keeping_.empty()) return {};
  const Result<v1::StatusResponse> primary = log_.PrimaryStatus();
  if (!primary.ok()) return {};  // the writer reports that, and the next period asks again
  log_.ReadAsOf(primary->logs(0).commit_index());
  return ReadVanished();
}

// A site of an older release takes the note for a failure. There, a restart must be able to end it.
Status Session::LoadUnseen() {
  constexpr uint32_t kRecordsMax = 1'000, kNoteProtocol = 5;
  if (context_->began_us != 0) return {};
  stats_.unseen.clear();
  const auto take = [this](const restore::Version& version) {
    const UnseenNote note = DecodeUnseen(version.payload);
    if (WallUs() - version.time_us < kUnseenShownUs)
      stats_.NoteUnseen(note.deletions, note.index, version.time_us);
    return Status();
  };
  const Status listed = log_.List({.package = kNoPackage,
                                   .item_prefix = UnseenItem(source_),
                                   .versions_max = kRecordsMax,
                                   .with_payload = true},
                                  take);
  // The node raises the alarm about a damaged record. It must not stop the capture.
  if (listed.code() != Code::kCorrupt) RETURN_IF_ERROR(listed);
  if (stats_.unseen.empty()) return {};
  ASSIGN_OR_RETURN(const v1::StatusResponse primary, log_.PrimaryStatus());
  for (const v1::PeerStatus& peer : primary.logs(0).peers()) {
    if (peer.has_release() && peer.release().newest_protocol() < kNoteProtocol)
      stats_.unseen.clear();
  }
  return {};
}

Status Session::RecordUnseen(const UnseenNote& note) {
  if (accepted_ && !complete_) return {};
  stats_.NoteUnseen(note.deletions, note.index, WallUs());
  LogWarning("{}", AlarmText(UnseenAlarm(note, DsnForPeople(postgres_.dsn))));
  return batches_.AddChange(PutDraft(UnseenItem(source_), EncodeUnseen(note)));
}

Status Session::RecordVanished(const std::map<std::string, VanishedRows>& tables) {
  std::optional<IncidentRecords> records;
  for (const auto& [table, found] : tables) {
    Incident incident{.source = source_, .kind = IncidentKind::kRowsVanished, .time_us = WallUs()};
    std::vector<v1::Draft> closed;
    if (const auto known = keeping_.find(table); known != keeping_.end() && known->second.end) {
      known->second.rows.clear();
      closed.push_back(PutDraft(IncidentItem(known->second), EncodeIncident(known->second)));
    } else if (known != keeping_.end()) {
      incident = known->second;
    }
    incident.dsn = DsnForPeople(postgres_.dsn);
    const std::optional<Incident> next = WithVanished(incident, found);
    if (!next && closed.empty()) continue;
    // The newest audit in the log must not name a difference that is gone.
    if (!closed.empty() || (next && next->lost == 0)) context_->audit_wanted = true;
    // On a thin line, the incident would time out behind the rows of the copy.
    RETURN_IF_ERROR(batches_.Flush());
    RETURN_IF_ERROR(WaitIdle());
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
