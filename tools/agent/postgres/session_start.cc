// SPDX-License-Identifier: Apache-2.0
// session_start.cc — see session.h: reads the positions of server and log, and sets up both. It
// also has the component, which starts one session after the other.

#include <array>
#include <thread>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/schema/protocols.h"
#include "tools/agent/incident_watcher.h"
#include "tools/agent/postgres/identity.h"
#include "tools/agent/postgres/session.h"
#include "tools/agent/room_checks.h"

namespace kembar::agent {
namespace {

// Starts one session after the other, until `stop` or until an error must end the agent.
Status RunSessions(SessionContext* context, const std::stop_token& stop) {
  constexpr client::Millis kRetryFirst{200};
  constexpr client::Millis kRetryLongest{3'000};
  const std::stop_callback wake(stop, [context] { context->wakeup.Wake(); });
  const ServerWatch::Hooks hooks{.is_copied =
                                     [context] {
                                       const MutexLock lock(&context->mutex);
                                       return context->published.state == "streaming";
                                     },
                                 .on_unpublished =
                                     [context] {
                                       context->schema_wanted = true;
                                       context->wakeup.Wake();
                                     },
                                 .on_shutdown =
                                     [context] {
                                       ++context->shutdowns;
                                       context->wakeup.Wake();
                                     }};
  const std::jthread watch([context, &hooks](const std::stop_token& ends) {
    context->watch.Run(ends, *context->config.postgres, hooks);
  });
  SourceStats& stats = context->stats;
  for (client::Millis pause = kRetryFirst;; pause = std::min(pause * 2, kRetryLongest)) {
    Status status = Session(context, stop).Run();
    if (status.ok() || stop.stop_requested()) return {};
    if (stats.wrong_setup && context->first.may_refuse) return status;
    context->discontinued = status.code() == Code::kDiverged;
    if (context->discontinued) context->suspicion = IncidentKind::kSetBack;
    if (stats.state != "starting") pause = kRetryFirst;
    // Another version or another writer lasts until somebody acts. One line is enough for that.
    const bool lasts = VersionsIn(status.message()) || context->writer->refusal();
    if (!lasts || stats.trouble != status.ToString()) {
      LogError("source={} {}; trying again in {} ms", context->config.postgres->Source(),
               status.ToString(), pause.count());
    }
    stats.state = "waiting";
    stats.trouble = status.ToString();
    if (stats.failing_since_us == 0) stats.failing_since_us = WallUs();
    ++stats.reconnects;
    context->Publish();
    if (!client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + pause)) return {};
  }
}

}  // namespace

Component MakePostgres(const AgentConfig& config, FirstStart first) {
  const std::shared_ptr<SessionContext> context(
      new SessionContext{.config = config,
                         .first = first,
                         .writer = std::make_shared<WriterWatch>(config, config.postgres->Source(),
                                                                 first.accept_new_database),
                         .stats = {.started_us = WallUs()}});
  context->Publish();
  const auto report = [context](MetricsPage* page) {
    ServerWatch::Seen seen = context->watch.seen();
    const MutexLock lock(&context->mutex);
    SourceStats stats = context->published;
    stats.NoteServer(std::move(seen.facts), seen.time_us);
    stats.accepted = context->accepted_tables;
    Report said = ReportOf(stats, *context->config.postgres, WallUs(), page);
    said.on_accepted = [context](AcceptedGaps tables) {
      const MutexLock accepting(&context->mutex);
      context->accepted_tables = std::move(tables);
    };
    return said;
  };
  const auto ask_audit = [context] {
    context->audit_wanted = true;
    context->wakeup.Wake();
  };
  const auto run = [context](const std::stop_token& stop) {
    return RunSessions(context.get(), stop);
  };
  Component writing = WriterWatch::Around(context->writer, {run, report, ask_audit},
                                          [context] { context->wakeup.Wake(); });
  writing = WithAuditsOwed(std::move(writing), config, config.postgres->Source(),
                           config.postgres->audit_every_s);
  return WithIncidents(std::move(writing), config, config.postgres->Source(),
                       config.postgres->incidents, nullptr);
}

Status Session::Run() {
  stats_.state = "starting";
  stats_.waits_for.clear();
  context_->Publish();
  RETURN_IF_ERROR(NoteWrongSetup(database_.Connect()));
  ASSIGN_OR_RETURN(stream_, postgres::ReplicationStream::Open(database_.Options("")));
  ASSIGN_OR_RETURN(const postgres::SystemIdentity identity, stream_->IdentifySystem());
  RETURN_IF_ERROR(log_.Connect());

  // These checks can refuse the start, before anything is written to the server or the log.
  RETURN_IF_ERROR(NoteWrongSetup(log_.CheckOnlyDatabase()));
  ASSIGN_OR_RETURN(const auto recorded, log_.Get(kNoPackage, kIdentityPrefix + source_));
  ASSIGN_OR_RETURN(const LogStanding before, log_.Standing());
  if (before.marker.lsn == 0 || !before.marker.last) {
    RETURN_IF_ERROR(NoteWrongSetup(CheckRoomForRows(context_->config)));
  }
  ASSIGN_OR_RETURN(std::vector<v1::Draft> drafts, BecomeWriter(identity, recorded, before.marker));
  if (recorded) RETURN_IF_ERROR(NoticeNewServer(identity, *recorded));
  if (before.marker.lsn != 0) RETURN_IF_ERROR(AwaitReload());
  RETURN_IF_ERROR(CheckHistory(before.marker, identity.flushed));
  RETURN_IF_ERROR(AwaitPerson());
  RETURN_IF_ERROR(NoteWrongSetup(CheckKeys()));

  if (recorded != EncodeIdentity(identity)) {
    drafts.push_back(PutDraft(kIdentityPrefix + source_, EncodeIdentity(identity)));
  }
  RETURN_IF_ERROR(AddOffice(&drafts));
  ASSIGN_OR_RETURN(const LogStanding standing,
                   log_.Fence(drafts, context_->discontinued, before.position));
  context_->writer->Claimed();
  RETURN_IF_ERROR(PrepareServer(standing.marker));
  RETURN_IF_ERROR(LoadLog());
  RETURN_IF_ERROR(LoadVanished());
  RETURN_IF_ERROR(StartStream(standing));
  Status ended = Loop();
  stream_.reset();  // the server must not wait until the other parts have ended
  CountAcknowledged();
  return ended;
}

// kInvalid from a check means that the setup is wrong. kInvalid from other steps does not: the
// server also gives it when a table or a slot has just vanished.
Status Session::NoteWrongSetup(Status check) {
  stats_.wrong_setup = check.code() == Code::kInvalid;
  return check;
}

// Another database under the same name must not be mixed into this log.
Status Session::CheckIdentity(const postgres::SystemIdentity& server, const std::string& recorded) {
  const postgres::SystemIdentity known = DecodeIdentity(recorded);
  Status status = CheckSameDatabase(source_, known, server);
  if (!status.ok() && !context_->first.accept_new_database) return status;
  const bool same = status.code() != Code::kInvalid;
  if (same && known.timeline == server.timeline) return {};
  context_->discontinued = true;
  LogWarning("source={} the server is not as recorded ({}): everything is reconciled", source_,
             same ? "another timeline" : "another database, accepted");
  return {};
}

// Checks that the server is not an older copy of the one that wrote the log. If its WAL has grown
// past the log's marker since, the canary reveals the old copy. The capturer also checks this when
// the server sends the last transaction again.
Status Session::CheckHistory(const Marker& marker, Lsn flushed) {
  if (marker.last && flushed < marker.lsn) {
    LogError("source={} the server is at {} and the log at {}: it was set back", source_,
             capture::FormatLsn(flushed), capture::FormatLsn(marker.lsn));
    Suspect(IncidentKind::kSetBack);
  }
  const std::array<std::string_view, 1> key = {postgres_.name};
  ASSIGN_OR_RETURN(const auto canary, log_.Get(kNoPackage, RowItem(kCanaryTable, key)));
  if (!canary) return {};
  ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(*canary));
  const capture::ValueView at = row.Text("at");
  if (!at) return {};
  ASSIGN_OR_RETURN(const bool older, database_.CanaryIsOlder(*at));
  if (older) {
    LogError("source={} the canary of {} is in the log but not in the server: it was set back",
             source_, *at);
    Suspect(IncidentKind::kSetBack);
  }
  return {};
}

// Refuses tables without a key at the first start. Later, such a table only raises an alarm,
// because the other tables must still be captured.
Status Session::CheckKeys() {
  return context_->first.may_refuse ? database_.CheckKeys() : Status::Ok();
}

// The office may be loading a dump into this database. The dump has the agent's schema and
// publication, and its keys come last. So the agent must change nothing there until it has ended.
Status Session::AwaitReload() {
  ASSIGN_OR_RETURN(const Database::Publication publication, database_.ReadPublication(true));
  const Result<std::optional<SlotState>> slot = database_.ReadSlot();
  RETURN_IF_ERROR(NoteWrongSetup(slot.status()));
  if (publication == Database::Publication::kMissing || !*slot) context_->may_be_reloaded = true;
  if (!context_->may_be_reloaded) return {};
  const Status filled = database_.CheckNotEmptied();
  if (filled.code() != Code::kPrecondition) RETURN_IF_ERROR(filled);
  if (!filled.ok() || (publication == Database::Publication::kMissing && !*slot)) {
    Suspect(IncidentKind::kMadeAnew);
  }
  if (!filled.ok()) RETURN_IF_ERROR(AwaitPerson().Prepend(filled.what()));
  if (!context_->first.accept_new_database) RETURN_IF_ERROR(filled);
  RETURN_IF_ERROR(database_.CheckNoReload());
  context_->may_be_reloaded = false;
  return {};
}

// Reads what the log holds. That includes the package of each row, and the counts of equal rows in
// tables without a key.
Status Session::LoadLog() {
  ASSIGN_OR_RETURN(recorded_, log_.ReadCaptured());
  state_.tables = std::move(recorded_.tables);
  RETURN_IF_ERROR(LoadShapes());
  rewrite_packages_ = recorded_.mapping != postgres_.mapping.stored();
  for (const auto& [name, shape] : state_.tables) state_.packages.Learn(shape);
  const auto note_attachment = [this](const restore::Version& version) {
    state_.attachments.NoteItem(version.item, version.sha256);
    return stop_.stop_requested() ? Status(Code::kCancelled, Msg("stopping")) : Status::Ok();
  };
  RETURN_IF_ERROR(
      log_.List({.package = kNoPackage, .item_prefix = kAttachmentPrefix}, note_attachment));
  const auto each = [&](const restore::Version& version) {
    const ItemName name = ParseItem(version.item);
    if (name.kind != ItemKind::kRow) return Status::Ok();
    // Rows without a table item come from an interrupted copy. The next copy reconciles them.
    if (!state_.tables.contains(name.table)) {
      state_.Record({.name = name.table, .root = name.table});
    }
    state_.packages.Set(version.item, version.package);
    state_.attachments.NoteRow(version.item);
    if (const auto key = ParseKeylessKey(name.key)) {
      uint64_t& count = state_.keyless[name.table][key->digest];
      count = std::max(count, key->n);
    }
    return stop_.stop_requested() ? Status(Code::kCancelled, Msg("stopping")) : Status::Ok();
  };
  RETURN_IF_ERROR(log_.List({.item_prefix = kRowPrefix}, each));
  if (!rewrite_packages_)
    RETURN_IF_ERROR(LoadOrphans());  // otherwise the reconciliation finds them
  const std::optional<capture::UnitTable>& units = postgres_.mapping.unit_table();
  if (!units) return {};
  const auto note_unit = [this](const restore::Version& version) -> Status {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    state_.packages.NoteUnit(version.item, row);
    return {};
  };
  return log_.List({.item_prefix = RowPrefix(units->table), .with_payload = true}, note_unit);
}

// Finds the rows that still wait for their parent.
Status Session::LoadOrphans() {
  for (const auto& entry : state_.tables) {
    const TableShape& table = entry.second;
    // Only a member of a member can wait.
    if (postgres_.mapping.FindMember(postgres_.mapping.RuleTable(table)) == nullptr ||
        postgres_.mapping.Rank(postgres_.mapping.RuleTable(table)) <= 2)
      continue;
    const auto note = [&](const restore::Version& version) -> Status {
      if (state_.orphans.full()) return {};
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
      state_.orphans.Add(state_.packages.Place(table, version.item, row).awaits, version.item);
      return {};
    };
    RETURN_IF_ERROR(log_.List(
        {.package = kNoPackage, .item_prefix = RowPrefix(table.name), .with_payload = true}, note));
  }
  return {};
}

// `logged` is the log's last marker.
Status Session::PrepareServer(const Marker& logged) {
  if (postgres_.canary_every_s > 0) {
    Status status = database_.PrepareCanary();
    if (status.code() == Code::kUnavailable) return status;
    SetCanary(status);
  }
  RETURN_IF_ERROR(NoteWrongSetup(database_.PreparePublication(/*ours=*/logged.lsn != 0)));
  if (const Status shared = database_.ShareOwnObjects(); !shared.ok()) {
    LogWarning("source={} a dump or reload by the database's owner may fail: {}", source_,
               shared.ToString());
  }
  ASSIGN_OR_RETURN(inventory_, database_.PrepareTables());
  if (!inventory_.unlogged.empty()) {
    LogWarning("source={} unlogged tables are not captured: {}", source_,
               NamesText(inventory_.unlogged));
  }
  return PrepareSlot(logged);
}

// Decides whether the stream can continue after `logged`. If not, everything is copied.
Status Session::PrepareSlot(const Marker& logged) {
  // During a reconciliation, or before the first one, the log shows no consistent moment.
  const bool consistent = logged.lsn != 0 && (logged.last || logged.xid != 0);
  const Result<std::optional<SlotState>> found = database_.ReadSlot();
  RETURN_IF_ERROR(NoteWrongSetup(found.status()));
  std::optional<SlotState> slot = *found;
  std::string lost =
      context_->discontinued ? Msg("the server does not match the end of the log").English() : "";
  if (slot && !slot->why_lost.empty()) {
    lost = slot->why_lost;
    RETURN_IF_ERROR(database_.DropSlot().Prepend(Msg("drop slot {}", {postgres_.slot})));
    slot.reset();
  } else if (slot && consistent && slot->confirmed > logged.lsn) {
    lost = Msg("it is at {}, beyond the log's {}",
               {capture::FormatLsn(slot->confirmed), capture::FormatLsn(logged.lsn)})
               .English();
  } else if (!slot && logged.lsn != 0) {
    lost = Msg("it is gone").English();
  }
  if (!lost.empty()) {
    LogError("source={} slot {} lost changes: {}; everything is copied again, history is kept",
             source_, postgres_.slot, lost);
    ++stats_.slots_lost;
    if (context_->first.accept_new_database) ++stats_.slots_lost_accepted;
  }
  if (!slot) return CreateSlot();
  complete_ = consistent && lost.empty();
  if (!complete_) return {};
  batches_.ended = logged;
  if (logged.last) confirmed_ = logged.lsn;
  // The stream starts at the slot's position. The server sends again what the log holds beyond it.
  if (slot->confirmed < logged.lsn) capturer_.ExpectResent();
  return {};
}

Status Session::CreateSlot() {
  LogInfo("source={} creating slot {}", source_, postgres_.slot);
  say_at_ = Clock::now() + std::chrono::seconds(2);
  RETURN_IF_ERROR(stream_->BeginCreateSlot(postgres_.slot, false));
  while (!stop_.stop_requested()) {
    ASSIGN_OR_RETURN(const auto slot, PollSlot(stream_.get(), 200));
    if (slot) return {};
  }
  return {Code::kCancelled, Msg("stopping")};
}

Status Session::StartStream(const LogStanding& standing) {
  writer_.emplace(log_, standing, &context_->wakeup);
  RETURN_IF_ERROR(stream_->Start(postgres_.slot, postgres_.publication));
  context_->first = {};
  if (standing.marker.last && standing.marker.committed_us != 0) {
    stats_.committed_us = standing.marker.committed_us;
  }
  LogInfo("source={} streaming from {} log={} position={} packages={}{}", source_,
          capture::FormatLsn(batches_.ended.lsn), log_.log(), standing.position,
          state_.packages.size(), complete_ ? "" : ", after a copy of everything");
  stats_.state = complete_ ? "streaming" : "copying";
  if (!complete_) stats_.canary_us = 0;  // no canary is written during the copy
  context_->Publish();
  return ends_set_back_ ? Status() : CheckSchema();
}

}  // namespace kembar::agent
