// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/revert_takeover.h"

#include <algorithm>
#include <map>

#include "replicator/log/record.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/handover.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/takeover/old_sources.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::office {
namespace {

constexpr client::Millis kRejoinWait{120'000};

Status RefusalOfSilence(const restore::Loss& silence) {
  return {Code::kUnavailable, Msg("{}; nothing was changed", {silence.what}),
          Msg("start the agent at the other site, so that its last bids reach the log, and type "
              "the command again")};
}

}  // namespace

Result<std::optional<TakeoverRecord>> FindTakeoverFromHere(const client::LogHandle& handle,
                                                           const std::string& source,
                                                           const std::string& site) {
  const std::optional<TakeoverRecord> none;
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle));
  ASSIGN_OR_RETURN(const std::vector<common::RecordedWriterInstance> instances,
                   common::ReadWriterInstances(log.get(), source));
  const std::string machine = common::InstanceOfThisProcess().machine;
  // The newest instance is first. If it has this identity, this machine is the present writer or a
  // copy of it, so no takeover has moved the source away from here.
  if (instances.empty() || instances.front().instance.machine == machine) return none;
  const auto own =
      std::ranges::find_if(instances, [&machine](const common::RecordedWriterInstance& one) {
        return one.instance.machine == machine;
      });
  if (own == instances.end()) return none;
  ASSIGN_OR_RETURN(const TakeoverHistory history, ReadTakeoverHistory(handle));
  for (const auto& [stopped_at, takeover] : history.takeovers) {
    if (stopped_at >= own->index && takeover.site != site) return std::optional(takeover);
  }
  return none;
}

Status AwaitOtherAgents(const client::LogHandle& handle, const std::set<std::string>& sources) {
  ASSIGN_OR_RETURN(std::vector<common::AwaitedSource> awaited, common::AwaitSources(handle));
  std::erase_if(awaited, [&sources](const auto& one) { return !sources.contains(one.source); });
  const restore::Losses silent = LossesOfSilence(awaited);
  return silent.empty() ? handle.cluster()->Refresh() : RefusalOfSilence(silent.front());
}

Status StopOtherAgents(const client::LogHandle& handle, const std::set<std::string>& sources,
                       uint64_t index) {
  ASSIGN_OR_RETURN(const restore::Losses losses, AskSourcesAgain(handle, sources, index));
  if (losses.empty()) return {};
  for (const std::string& source : sources) RETURN_IF_ERROR(common::ResumeSource(handle, source));
  const restore::Loss* const work = restore::FindLoss(losses, restore::LossKind::kStillWorks);
  if (work == nullptr) return RefusalOfSilence(losses.front());
  return {Code::kPrecondition, Msg("{}; nothing was changed", {work->what}), work->hint};
}

Status BringPrimaryHere(const client::LogHandle& handle, const std::string& site,
                        const std::string& reason) {
  RETURN_IF_ERROR(handle.cluster()->Refresh());
  const client::NodeView* const primary = handle.cluster()->Primary(handle.log());
  if (primary != nullptr && primary->name == site) return {};
  const failover::Request request{
      .to = site, .switchover = true, .reason = reason, .actor = client::Actor()};
  // A site that was left out counts again only when it has caught up.
  const client::Deadline deadline =
      client::Deadline::After(std::max(kRejoinWait, handle.timeout()));
  client::Backoff backoff(client::Millis(500), client::Millis(2'000));
  Status ready = PreviewFailover(handle, request).status();
  while (!ready.ok() && ready.code() != Code::kDenied && backoff.Wait(deadline))
    ready = PreviewFailover(handle, request).status();
  RETURN_IF_ERROR(ready);
  return SwitchAsAgreed(handle, request, {});
}

Status RecordReturn(const client::LogHandle& handle, const std::string& site, uint64_t as_of,
                    const std::vector<LateFind>& displaced) {
  RETURN_IF_ERROR(handle.cluster()->Refresh());
  ASSIGN_OR_RETURN(const restore::PlanRequest now, restore::RequestAtSite(handle, {}));
  ASSIGN_OR_RETURN(TakeoverHistory history, ReadTakeoverHistory(handle));
  // `stopped_at` names the record's item, so a repeated run must use the same one.
  TakeoverRecord record{now.last, site, "", as_of == 0 ? now.last : as_of};
  for (const auto& [stopped_at, earlier] : history.takeovers) {
    if (earlier.site != site) {
      record.from = earlier.site;
      record.stopped_at = now.last;
    } else if (as_of != 0 && earlier.as_of == as_of) {
      record.stopped_at = stopped_at;  // an interrupted run has written it
    }
  }
  // A "find" lists data that came too late for a takeover. SPSE goes on with this server's data, so
  // its finds are recorded again as empty. `parted_at` is the last record shared with the log.
  const std::map<std::string, LateFind> earlier_finds = history.finds;
  for (auto [item, find] : earlier_finds) {
    if (find.site != site || find.given_up || as_of == 0) continue;
    // The late data of an earlier takeover lies in another database or quarantine.
    const auto taken = history.takeovers.lower_bound(find.parted_at);
    if (taken != history.takeovers.end() && taken->first < as_of) continue;
    find.packages.clear();
    find.unexamined.clear();
    RETURN_IF_ERROR(RecordLateFind(handle, find, &history));
  }
  restore::Loss loss{restore::LossKind::kLaterWork,
                     Msg("the takeover was taken back, so SPSE lacks the work of the other site")};
  for (LateFind find : displaced) {
    if (find.packages.empty()) continue;
    find.parted_at = record.stopped_at;
    RETURN_IF_ERROR(RecordLateFind(handle, find, &history));
    for (const auto& [package, late] : find.packages) {
      *loss.cost.rows += late.rows;
      *loss.cost.files += late.files;
      loss.cost.AddPackage(package);
    }
  }
  if (!restore::CostMsg(loss.cost).empty())
    record.losses = restore::LossesToRecord({loss}, client::Actor());
  for (RecordedLoss& one : record.losses) one.accepted_by = client::Actor();
  return handle.Put(kNoPackage, record.Item(), record.Encode()).status();
}

}  // namespace kembar::office
