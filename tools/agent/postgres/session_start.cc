// SPDX-License-Identifier: Apache-2.0
// session_start.cc — see session.h: reads the positions of server and log, and sets up both. It
// also has the component, which starts one session after the other.

#include <thread>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/schema/protocols.h"
#include "tools/agent/base/incident_watcher.h"
#include "tools/agent/postgres/rows/load_rows.h"
#include "tools/agent/postgres/server/last_known.h"
#include "tools/agent/postgres/server/space_checks.h"
#include "tools/agent/postgres/session.h"
#include "tools/agent/postgres/session_pause.h"
#include "tools/agent/postgres/session_start.h"
#include "tools/agent/postgres/stream/history_gap.h"
#include "tools/common/client/failure_cause.h"
#include "tools/common/postgres/login_errors.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/target/identity.h"

namespace kembar::agent {
namespace {

SessionPause::Reach ReachOf(const SourceStats& stats, int64_t began_us) {
  using enum SessionPause::Reach;
  if (stats.state == "starting") return kNotBegun;
  return stats.progress_us > began_us + kSessionWorksAfterUs ? kWorked : kBegun;
}

// Learns what an earlier process knew. If the log does not answer, the session will report that.
bool Recall(SessionContext* context) {
  const Result<LastKnown> known = ReadLastKnown(context->config);
  if (!known.ok()) return false;
  context->watch.Recall(known->standby_names);
  context->stats.earlier_us = known->transaction_us;
  context->stats.log_unread = false;
  return true;
}

Status RunSession(SessionContext* context, const std::stop_token& stop) {
  SessionShared shared{context, stop};
  return Session(&shared).Run();
}

// Starts one session after the other, until `stop` or until an error must end the agent.
Status RunSessions(SessionContext* context, const std::stop_token& stop) {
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
  const std::jthread watch(
      [context, &hooks](const std::stop_token& ends) { context->watch.Run(ends, hooks); });
  SourceStats& stats = context->stats;
  SessionPause pauses;
  for (bool recalled = false;;) {
    recalled = recalled || Recall(context);
    Status status = RunSession(context, stop);
    if (status.ok() || stop.stop_requested()) return {};
    if (stats.wrong_setup && context->first.may_refuse) return status;
    if (status.code() == Code::kDiverged) context->diverged = true;
    const client::Millis pause = pauses.After(status.message(), ReachOf(stats, context->began_us));
    // Another version or another writer lasts until somebody acts. One line is enough for that.
    const bool lasts = status.cause() == Cause::kVersionsDiffer || context->writer->refusal();
    const std::string error = postgres::BriefLoginError(status).ToString();
    if (!lasts || stats.trouble != error) {
      LogError("source={} {}; trying again in {} ms", context->config.postgres->Source(),
               status.ToString(), pause.count());
    }
    stats.state = "waiting";
    stats.trouble = error;
    stats.trouble_cause = client::CauseOf(status);
    if (stats.failing_since_us == 0) stats.failing_since_us = WallUs();
    ++stats.reconnects;
    context->Publish();
    if (!client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + pause)) return {};
  }
}

}  // namespace

Component MakePostgres(const common::AgentConfig& config, FirstStart first) {
  const std::shared_ptr<SessionContext> context(
      new SessionContext{.config = config,
                         .first = first,
                         .writer = std::make_shared<WriterWatch>(config, config.postgres->Source(),
                                                                 first.accept_new_database),
                         .stats = {.started_us = WallUs()}});
  context->stats.log_unread = true;
  context->Publish();
  const auto report = [context](MetricsPage* page) {
    ServerWatch::Seen seen = context->watch.seen();
    const MutexLock lock(&context->mutex);
    SourceStats stats = context->published;
    stats.NoteServer(std::move(seen.facts), seen.time_us);
    stats.accepted = context->accepted_tables;
    ComponentReport current = ReportOf(stats, *context->config.postgres, WallUs(), page);
    current.sure_ms = seen.sure_ms;
    current.checked_in = stats.checked_in;
    current.on_epoch = [context](uint64_t epoch) { context->epoch = epoch; };
    current.on_accepted = [context](AcceptedGaps tables) {
      const MutexLock accepting(&context->mutex);
      context->accepted_tables = std::move(tables);
    };
    return current;
  };
  const auto ask_audit = [context] {
    context->audit_wanted = true;
    context->wakeup.Wake();
  };
  const auto run = [context](const std::stop_token& stop) -> Status {
    RETURN_IF_ERROR(RunSessions(context.get(), stop));
    if (const Status ended = SetHistoryGap(context.get(), false); !ended.ok())
      LogWarning("the warning history-gap stays: {}", ended.ToString());
    return {};
  };
  Component writing = WriterWatch::Around(context->writer, {run, report, ask_audit},
                                          [context] { context->wakeup.Wake(); });
  writing = WithAuditsOwed(std::move(writing), config, config.postgres->Source(),
                           config.postgres->audit_every_s);
  return WithIncidents(std::move(writing), config, config.postgres->Source(),
                       config.postgres->incidents);
}

// The order matters:
// 1. Read the server and the log, and pass the writer's gate.
// 2. Decide whether to stream on, to copy everything, or to wait for a person.
// 3. Fence: append the first batch, after which the log ignores the batches of earlier sessions
//    that are still in flight. Only then is the end of the log certain.
// 4. Prepare the server and the slot, load the state from the log, and stream.
Status Session::Run() {
  stats_.state = "starting";
  stats_.waits_for.clear();
  stats_.side_trouble.clear();
  context_->Publish();
  const Status connected = NoteWrongSetup(database_.Connect());
  // The database may be lost with its disk. The agent must tell that, and go on with the files.
  if (stats_.wrong_setup && stats_.earlier_us != 0 && context_->config.documents)
    context_->first.may_refuse = false;
  // A hint for the set-up would then be wrong. The steps of the alarm ask what has happened.
  const bool was_recorded = stats_.earlier_us != 0 || stats_.caught_up_us != 0;
  if (stats_.wrong_setup && was_recorded && !context_->first.may_refuse)
    return connected.WithHint({});
  RETURN_IF_ERROR(connected);
  ASSIGN_OR_RETURN(stream_.connection, postgres::ReplicationStream::Open(database_.Options("")));
  ASSIGN_OR_RETURN(const postgres::SystemIdentity identity, stream_.connection->IdentifySystem());
  RETURN_IF_ERROR(log_.Connect());

  // These checks can refuse the start, before anything is written to the server or the log.
  RETURN_IF_ERROR(NoteWrongSetup(log_.CheckOnlyDatabase()));
  ASSIGN_OR_RETURN(const auto recorded, log_.Get(kNoPackage, kIdentityPrefix + source_));
  ASSIGN_OR_RETURN(const SourceCursor before, log_.ReadCursor());
  if (before.position < stats_.position) stats_.captured_us = 0;  // the log has lost records
  // Only a log without a finished transaction at its end can be in its initial sync.
  if (before.marker.lsn == 0 || !before.marker.last) {
    RETURN_IF_ERROR(NoteWrongSetup(CheckSpaceForRows(context_->config)));
  }
  ASSIGN_OR_RETURN(std::vector<v1::Draft> drafts, BecomeWriter(identity, recorded, before.marker));
  const postgres::SystemIdentity known = recorded ? common::DecodeIdentity(*recorded) : identity;
  ASSIGN_OR_RETURN(common::StartFacts facts, GatherFacts(known, identity, before.marker));
  ASSIGN_OR_RETURN(common::StartPlan plan,
                   Decide(&facts, common::CheckSameDatabase(source_, known, identity)));
  RETURN_IF_ERROR(NoteWrongSetup(CheckKeys()));

  if (recorded != common::EncodeIdentity(identity)) {
    drafts.push_back(PutDraft(kIdentityPrefix + source_, common::EncodeIdentity(identity)));
  }
  RETURN_IF_ERROR(office_.AddOffice(&drafts));
  ASSIGN_OR_RETURN(stats_.history_gap, ReadHistoryGap(&log_, source_));
  if (plan.discontinues) RETURN_IF_ERROR(NoteGap(plan));
  // An operator may have switched synchronous commit off because the last session had to wait.
  ASSIGN_OR_RETURN(const std::optional<common::SlotState> slot, database_.ReadSlot());
  ASSIGN_OR_RETURN(const SourceCursor cursor,
                   log_.Fence(drafts, plan.discontinues ? std::optional(plan.stream) : std::nullopt,
                              before.position, slot && slot->synchronous));
  stats_.checked_in = cursor.epoch;
  context_->writer->Claimed();
  context_->diverged = false;
  if (!plan.discontinues && cursor.marker != facts.marker) {
    facts.marker = cursor.marker;  // batches of the last session have arrived meanwhile
    plan = common::DecideStart(facts);
    if (plan.discontinues || plan.way > common::StartPlan::Way::kCopy)
      return {Code::kUnavailable, Msg("another session of source {} has just begun", {source_})};
  }
  // What an earlier session has written about the gap may have been committed only with the fence.
  ASSIGN_OR_RETURN(stats_.history_gap, ReadHistoryGap(&log_, source_));
  RETURN_IF_ERROR(NoteGap(plan));
  RETURN_IF_ERROR(PrepareServer(cursor.marker));
  RETURN_IF_ERROR(PrepareSlot(plan, facts));
  RETURN_IF_ERROR(LoadLog(plan));
  RETURN_IF_ERROR(vanished_.Load());
  RETURN_IF_ERROR(unseen_.Load(plan.verdict == common::StartPlan::Verdict::kAccept));
  RETURN_IF_ERROR(StartStream(cursor));
  Status ended = Loop();
  stream_.connection.reset();  // the server must not wait until the other parts have ended
  progress_.CountAcknowledged();
  return ended;
}

// It comes before the first change that would hide the gap from the next session.
Status Session::NoteGap(const common::StartPlan& plan) {
  if (plan.verdict == common::StartPlan::Verdict::kAccept) return SetHistoryGap(context_, false);
  return plan.expected || plan.lost.empty() ? Status() : SetHistoryGap(context_, true);
}

// kInvalid from a check means that the setup is wrong. kInvalid from other steps does not: the
// server also gives it when a table or a slot has just vanished.
Status Session::NoteWrongSetup(Status check) {
  stats_.wrong_setup = check.code() == Code::kInvalid;
  return check;
}

Result<common::StartFacts> Session::GatherFacts(const postgres::SystemIdentity& known,
                                                const postgres::SystemIdentity& server,
                                                const Marker& marker) {
  if (marker.lsn != 0) RETURN_IF_ERROR(AwaitReload());
  Result<common::StartFacts> facts =
      log_.CompareWith(postgres_, database_.connection(), known, server);
  RETURN_IF_ERROR(NoteWrongSetup(facts.status()));
  facts->marker = marker;
  facts->accepts = context_->first.accept_new_database;
  facts->diverged = context_->diverged;
  if (context_->wal_gone) facts->slot = common::StartFacts::Slot::kWalGone;
  return facts;
}

// Refuses tables without a key at the first start. Later, such a table only raises an alarm,
// because the other tables must still be captured.
Status Session::CheckKeys() {
  return context_->first.may_refuse ? database_.CheckKeys() : Status::Ok();
}

// The office may be loading a dump into this database. The dump has the agent's schema and
// publication, and its keys come last. So the agent must change nothing there until it has ended.
Status Session::AwaitReload() {
  ASSIGN_OR_RETURN(const SourceDatabase::Publication publication, database_.ReadPublication(true));
  const Result<std::optional<common::SlotState>> slot = database_.ReadSlot();
  RETURN_IF_ERROR(NoteWrongSetup(slot.status()));
  if (publication == SourceDatabase::Publication::kMissing || !*slot)
    context_->may_be_reloaded = true;
  if (!context_->may_be_reloaded) return {};
  RETURN_IF_ERROR(database_.CheckNoReload());
  context_->may_be_reloaded = false;
  return {};
}

// Reads what the log holds. That includes the package of each row, and the counts of equal rows in
// tables without a key.
Status Session::LoadLog(const common::StartPlan& plan) {
  ASSIGN_OR_RETURN(history::CapturedDatabase recorded, log_.ReadCaptured());
  state_.BeginSession(std::exchange(recorded.tables, {}));
  RETURN_IF_ERROR(schema_.LoadShapes(recorded));
  snapshots_.Load(recorded.mapping, plan.stream);
  RETURN_IF_ERROR(LoadRows(postgres_, stop_, &log_, &state_));
  if (!context_->earlier_rows) context_->earlier_rows = state_.tables.empty() ? 0 : log_.as_of();
  const std::optional<mapping::UnitTable>& units = postgres_.mapping.unit_table();
  if (!units) return {};
  const auto note_unit = [this](const history::Version& version) -> Status {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    state_.packages.NoteUnit(version.item, row);
    return {};
  };
  return log_.List({.item_prefix = RowPrefix(units->table), .with_payload = true}, note_unit);
}

// `logged` is the log's last marker.
Status Session::PrepareServer(const Marker& logged) {
  if (postgres_.canary_every_s > 0) {
    Status status = database_.PrepareCanary();
    if (status.code() == Code::kUnavailable) return status;
    progress_.SetCanary(status);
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
  return {};
}

Status Session::PrepareSlot(const common::StartPlan& plan, const common::StartFacts& facts) {
  ends_set_back_ = plan.verdict == common::StartPlan::Verdict::kEndByStream;
  if (plan.new_slot) {
    ASSIGN_OR_RETURN(const std::optional<common::SlotState> slot, database_.ReadSlot());
    // The server goes on creating a slot for an agent that has ended.
    RETURN_IF_ERROR(postgres::DropSlot(database_.connection(), postgres_.slot, {postgres_.slot},
                                       {.end = slot && slot->unfinished})
                        .status()
                        .Prepend(Msg("drop slot {}", {postgres_.slot})));
    context_->wal_gone = false;
  }
  if (!plan.lost.empty()) {
    LogError("source={} slot {} lost changes: {}; everything is copied again, history is kept",
             source_, postgres_.slot, plan.lost.English());
    ++stats_.slots_lost;
  }
  if (plan.way != common::StartPlan::Way::kStream)
    return plan.new_slot ? snapshots_.CreateSlot() : Status::Ok();
  stream_.Continue(facts.marker, facts.confirmed);
  return {};
}

Status Session::StartStream(const SourceCursor& cursor) {
  RETURN_IF_ERROR(stream_.Start(cursor));
  context_->first = {};
  context_->began_us = WallUs();
  if (cursor.marker.last && cursor.marker.committed_us != 0) {
    stats_.committed_us = cursor.marker.committed_us;
  }
  LogInfo("source={} streaming from {} log={} position={} packages={}{}", source_,
          capture::FormatLsn(batches_.ended.lsn), log_.log(), cursor.position,
          state_.packages.size(), stream_.complete() ? "" : ", after a copy of everything");
  stats_.state = stream_.complete() ? "streaming" : "copying";
  if (!stream_.complete()) stats_.canary_us = 0;  // no canary is written during the copy
  context_->Publish();
  return ends_set_back_ ? Status() : schema_.CheckSchema();
}

}  // namespace kembar::agent
