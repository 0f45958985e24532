// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/move.h"

#include <algorithm>
#include <csignal>
#include <filesystem>
#include <map>
#include <vector>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/target/confirm_place.h"
#include "tools/common/target/handover.h"
#include "tools/common/target/uploads_mark.h"
#include "tools/office/move/agent_wait.h"
#include "tools/office/move/plan_text.h"
#include "tools/office/move/revert_takeover.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/protect.h"
#include "tools/office/site/this_server.h"
#include "tools/office/takeover/leave.h"

namespace kembar::office {
namespace {

// The other SPSE must have written nothing for so long.
constexpr int64_t kOtherSiteQuietMs = 10'000;

Status TakeBackFromOtherSite(const MovePlan& plan, const std::string& reason) {
  const client::LogHandle& handle = plan.handle;
  if (!plan.to_stop.empty()) {
    const client::Millis left(plan.seen_ms + kOtherSiteQuietMs - MonoMs());
    client::WaitUnlessStopped({}, client::Deadline::After(left).when());
    RETURN_IF_ERROR(StopOtherAgents(handle, plan.to_stop, plan.seen_to));
  }
  RETURN_IF_ERROR(BringPrimaryHere(handle, plan.site, reason));
  uint64_t as_of = 0;
  std::vector<LateFind> displaced;
  for (const PlannedSource& one : plan.sources) {
    if (!one.returns()) continue;
    as_of = one.compared_at;
    displaced.push_back(one.displaced);
  }
  return RecordReturn(handle, plan.site, as_of, displaced);
}

// An agent with a critical alarm may still hold a folder that was replaced under it.
bool NeedsAgentRestart(const MovePlan& plan) {
  if (plan.new_text != plan.file.text || std::ranges::any_of(plan.sources, &PlannedSource::moves) ||
      !DaemonRuns("kembar-agent", common::AgentFilePath()))
    return true;
  const Result<InitialSyncStatus> state = FetchInitialSyncStatus(plan.file.http);
  return state.ok() && !state->alarm.empty();
}

// Appends the orders that let the next agent on this host take the sources. After a plain order,
// that agent opens an incident for all that the database or folder lacks. If a source returns from
// a takeover and lacks only the other site's later bids (kMove), the person has accepted that loss,
// so it gets the order of a takeover.
Status OrderMoves(const MovePlan& plan) {
  for (const PlannedSource& one : plan.sources) {
    if (!one.moves()) continue;
    const bool accepted = one.returns() && one.verdict == MoveVerdict::kMove;
    RETURN_IF_ERROR(common::MoveSource(plan.handle, one.source,
                                       WriterOrder{.host = client::HostName()},
                                       TakeoverNote{accepted ? plan.site : ""}));
  }
  return {};
}

Status DropOldSlot(const MovePlan& plan, MoveOutcome* outcome) {
  if (!plan.old_database || plan.old_database->is_same) return {};
  if (!plan.DropsOldSlot()) {
    outcome->left_to_do += plan.old_database->slot_advice;
    return {};
  }
  // The restart of PostgreSQL may have closed the connection of the plan.
  const common::PostgresConfig& old = *plan.file.config.postgres;
  ASSIGN_OR_RETURN(const auto server, ConnectToAgentsServer(old.dsn, "postgres"));
  ASSIGN_OR_RETURN(const bool dropped, postgres::DropSlot(server.get(), old.slot, {old.slot},
                                                          {.wait = plan.handle.timeout()}));
  if (dropped) outcome->dropped_slot = old.slot;
  return {};
}

Status WriteNewAgentFile(const MovePlan& plan) {
  if (plan.new_text == plan.file.text) return {};
  std::error_code error;
  const std::string path = std::filesystem::canonical(common::AgentFilePath(), error);
  if (error) return {Code::kIo, Msg("cannot find {}", {common::AgentFilePath()})};
  if (ContentOrNothing(path) != plan.file.text)
    return {Code::kPrecondition, Msg("somebody has just changed {}", {common::AgentFilePath()})};
  ASSIGN_OR_RETURN(NewFile how, LikeFile(path));
  const std::optional<SystemUser> service = ServiceUser();
  if (service && plan.database && postgres::KeywordsOf(plan.database->dsn).contains("password"))
    how = {.mode = 0640, .owner = SystemUser{0, service->group}};
  return WriteFile(path, plan.new_text, how);
}

Status SwitchPlaces(const MovePlan& plan, MoveOutcome* outcome) {
  const client::LogHandle& handle = plan.handle;
  if (DaemonRuns("kembar-agent", common::AgentFilePath()))
    RETURN_IF_ERROR(StopOwnAgent(common::kConfigDir, handle.deadline()));
  RETURN_IF_ERROR(OrderMoves(plan));
  RETURN_IF_ERROR(DropOldSlot(plan, outcome));
  RETURN_IF_ERROR(WriteNewAgentFile(plan));
  for (const PlannedSource& one : plan.sources) {
    if (one.is_database() || !one.moves() || one.returns()) continue;
    if (const Status marked = common::MarkUploads(one.setting, handle.log()); !marked.ok())
      handle.audience()->Warn(marked);
  }
  return common::ForgetRefusals(handle);
}

// After a failed move, synchronous commits must not be left waiting for a stopped agent.
void StartAgentAfterFailure(const MovePlan& plan) {
  const auto warn = [&plan](const Status& done) {
    if (!done.ok()) plan.handle.audience()->Warn(done);
  };
  for (const PlannedSource& one : plan.sources) {
    // While agent.toml has the old place, the order is taken back, so that its agent cannot use it.
    if (one.moves() && !one.returns() && ContentOrNothing(common::AgentFilePath()) != plan.new_text)
      warn(common::ResumeSource(plan.handle, one.source));
  }
  warn(StartInstalledAgent());
}

Status SwitchWithStoppedAgent(const MovePlan& plan, MoveOutcome* outcome) {
  // The agent of the old place must not use up a move.
  RETURN_IF_ERROR(RunToEnd({"systemctl", "stop", "kembar-agent"}));
  const Status switched = SwitchPlaces(plan, outcome);
  if (!switched.ok() && !plan.unblock_commits.empty()) StartAgentAfterFailure(plan);
  RETURN_IF_ERROR(switched);
  return StartInstalledAgent();
}

Status RestartAtNewPlaces(const MovePlan& plan, MoveOutcome* outcome) {
  const client::LogHandle& handle = plan.handle;
  // Neither Ctrl-C nor a lost terminal may leave synchronous commits without their agent.
  std::map<int, void (*)(int)> handlers;
  if (!plan.unblock_commits.empty()) {
    for (const int number : {SIGINT, SIGHUP, SIGPIPE})
      handlers[number] = std::signal(number, SIG_IGN);
  }
  const Status switched = SwitchWithStoppedAgent(plan, outcome);
  for (const auto& [number, handler] : handlers) std::signal(number, handler);
  RETURN_IF_ERROR(switched);
  for (const PlannedSource& one : plan.sources) {
    if (one.moves()) RETURN_IF_ERROR(AwaitNewClaim(handle, one));
  }
  return {};
}

Status FollowMovePlan(const MovePlan& plan, const std::string& reason, MoveOutcome* outcome) {
  client::Audience* const audience = plan.handle.audience();
  if (const auto& named = plan.database; named && named->local)
    RETURN_IF_ERROR(ApplyPostgresPlan(*named->local, named->facts, named->plan, audience));
  if (!plan.other_site.empty()) RETURN_IF_ERROR(TakeBackFromOtherSite(plan, reason));
  if (NeedsAgentRestart(plan)) RETURN_IF_ERROR(RestartAtNewPlaces(plan, outcome));
  for (const PlannedSource& one : plan.sources) {
    // A confirmation that fails must not end the alarm.
    if (!one.moves()) RETURN_IF_ERROR(AwaitCapturing(plan, one));
    RETURN_IF_ERROR(common::ConfirmPlace(plan.handle, one.source));
  }
  if (!plan.file.http.empty() && std::ranges::any_of(plan.sources, &PlannedSource::moves)) {
    audience->Note(
        Msg("The agent compares the new place with the log. It goes on if you press Ctrl-C."));
    // The agent's own advice has placeholders where `doctor` prints the port and the names.
    RETURN_IF_ERROR(WatchInitialSync(plan.file.http, {.in_log = true}, audience)
                        .status()
                        .WithHint(Msg("kembarctl doctor")));
  }
  for (const PlannedSource& one : plan.sources) {
    if (one.moves()) RETURN_IF_ERROR(AwaitCapturing(plan, one));
  }
  return {};
}

}  // namespace

Result<MoveOutcome> CarryOutMove(const MovePlan& plan, const std::string& reason) {
  MoveOutcome outcome;
  const Status done = FollowMovePlan(plan, reason, &outcome);
  if (done.ok()) return outcome;
  plan.handle.audience()->Note(outcome.left_to_do + SynchronousCommitText(plan));
  return done.hint().empty() ? done.WithHint(Msg("type the same command again: it continues"))
                             : done;
}

}  // namespace kembar::office
