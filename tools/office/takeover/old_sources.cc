// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/old_sources.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/common/files/tree.h"
#include "tools/common/history/log_reader.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/restore/plan/remote_plan.h"

namespace kembar::office {

restore::Losses LossesOfSilence(const std::vector<common::AwaitedSource>& sources,
                                const std::vector<BlockedSource>& blocked) {
  restore::Losses losses;
  for (const common::AwaitedSource& one : sources) {
    if (one.why_not.empty()) continue;
    const auto reported = std::ranges::find(blocked, one.source, &BlockedSource::source);
    losses.push_back(
        {restore::LossKind::kSilentAgent,
         Msg("the newest data of {} may not be in the log: {}", {one.source, one.why_not}),
         {one.source},
         restore::UncountedOf(one.source),
         reported == blocked.end()
             ? Msg("start the agent there")
             : Msg("let the agent there record. It has last reported: {}", {reported->why})});
  }
  return losses;
}

restore::Loss LossOfBlocked(const BlockedSource& blocked) {
  return {restore::LossKind::kBlockedSource,
          Msg("the agent cannot record {} any more, so its newest data may not be in the log",
              {blocked.source}),
          {blocked.source},
          restore::UncountedOf(blocked.source)};
}

bool IsReadByOwnAgent(const TakeoverSetting& setting, const Preflight& preflight,
                      const std::string& source, const WriterItems& items) {
  const common::TargetStateReport* const state_report = preflight.StateReportOf(source);
  if (state_report == nullptr || !state_report->is_writer || !items.claim) return false;
  const WriterInstance self = common::InstanceOfThisProcess(), &instance = items.claim->instance;
  if (source.starts_with(kDatabaseSources) &&
      !(common::IsLocalDsn(instance.place) && common::IsLocalDsn(setting.options.dsn)) &&
      postgres::KeywordsOf(instance.place)["host"] !=
          postgres::KeywordsOf(setting.options.dsn)["host"])
    return false;
  if (state_report->read_here && !common::HasEnded(instance, self)) return true;
  // An agent that has started since could not claim a source that it cannot read.
  return setting.local.process != 0 && instance.machine == self.machine;
}

bool EndsHere(const TakeoverSetting& setting, const Preflight& preflight, const std::string& source,
              const WriterItems& items) {
  const WriterInstance instance = items.claim.value_or(WriterClaim()).instance;
  const auto& directory = preflight.facts.directory;
  return (directory && directory->shared && instance.place.starts_with('/')) ||
         IsReadByOwnAgent(setting, preflight, source, items) ||
         (setting.starts_agent && common::IsInstanceOfProcess(instance, setting.local.process));
}

Result<std::vector<BlockedSource>> FindBlockedSources(const TakeoverSetting& setting,
                                                      const Preflight& preflight,
                                                      const std::vector<Incident>& open) {
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(setting.handle));
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(setting.handle));
  // On an exact copy of the server, a refused agent reports under the writer's name.
  const bool writer_is_here = std::ranges::any_of(writers, [&preflight](const auto& one) {
    const common::TargetStateReport* const state_report = preflight.StateReportOf(one.first);
    return state_report != nullptr && state_report->read_here;
  });
  std::vector<BlockedSource> blocked;
  for (const auto& [source, items] : writers) {
    const bool is_own = IsReadByOwnAgent(setting, preflight, source, items);
    std::vector<Msg> reports;
    for (const Incident& one : open) {
      if (one.source == source && (StopsCapture(one.kind) || one.held > 0))
        reports.push_back(AlarmMsg(IncidentAlarm(one)));
    }
    std::vector<std::string> names = {kTroublePrefix + source};
    if (is_own && items.claim) names.push_back(common::RefusedItem(source, items.claim->instance));
    for (const std::string& item : names) {
      ASSIGN_OR_RETURN(const auto reported, log->Get(kNoPackage, item, {}));
      for (const Alarm& alarm : DecodeTrouble(reported ? reported->payload : "[]", source)) {
        using enum Condition;
        if (alarm.condition == kCaptureFails || alarm.condition == kCaptureBlocked ||
            alarm.condition == kWriterRefused)
          reports.push_back(AlarmMsg(alarm));
      }
    }
    if (!reports.empty())
      blocked.push_back(
          {source, reports.front(),
           is_own && writer_is_here && !common::IsLive(preflight.StateReportOf(source)->state)});
  }
  return blocked;
}

Result<restore::Losses> AskSourcesAgain(const client::LogHandle& handle,
                                        const std::set<std::string>& sources, uint64_t index) {
  ASSIGN_OR_RETURN(const std::vector<common::AwaitedSource> asked,
                   common::StopSourcesAgain(handle, sources));
  restore::Losses losses = LossesOfSilence(asked);
  RETURN_IF_ERROR(handle.cluster()->Refresh());
  ASSIGN_OR_RETURN(const restore::PlanRequest now, restore::RequestAtSite(handle, {}));
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  restore::Loss work{restore::LossKind::kStillWorks,
                     Msg("SPSE still works at the other site"),
                     {},
                     {},
                     Msg("stop SPSE and its scheduled jobs there, and type the command again")};
  // Only the application's data shows that SPSE still works. The agent writes canaries and reports
  // even when SPSE is stopped.
  std::set<NameId> counted;
  const auto take = [&](const LoggedVersion& one) {
    const ItemName name = ParseItem(one.item);
    const bool is_file = name.kind == ItemKind::kDocument && !files::IsOwnFile(name.key);
    const bool is_row = (name.kind == ItemKind::kRow && !history::IsOwn(name.table)) ||
                        one.item.starts_with(kLargeObjectPrefix);
    const bool is_sql = one.item == kPreDataItem || one.item == kPostDataItem;
    if (!sources.contains(one.source) || !(is_file || is_row || is_sql)) return true;
    work.subjects.insert(one.source);
    work.cost.AddPackage(one.package);
    if (!is_sql && counted.insert(IdOfName(one.item)).second)
      ++*(is_file ? work.cost.files : work.cost.rows);
    return true;
  };
  RETURN_IF_ERROR(history::LogReader(std::move(node), handle.log(), SkippingDamage())
                      .Records(index, now.last, take));
  if (!work.subjects.empty()) losses.push_back(std::move(work));
  return losses;
}

namespace {

// An agent may reach only the site that has handed over: a new server has keys that the agent of
// the old one does not know. So that site leads the log while a silent agent is asked there. It
// goes on leading if the agent has more to record. After an interruption the takeover would begin
// again, so this is not done with work on the target.
Result<restore::Losses> AskWhereHeard(const TakeoverSetting& setting, const CourseFacts& facts,
                                      const TakeoverJournal& journal) {
  const client::LogHandle& handle = setting.handle;
  ASSIGN_OR_RETURN(restore::Losses losses, AskSourcesAgain(handle, journal.awaited, journal.index));
  if (restore::FindLoss(losses, restore::LossKind::kSilentAgent) == nullptr ||
      facts.TargetHasWork() || journal.from.empty())
    return losses;
  const failover::Request back = setting.SwitchoverTo(journal.from);
  if (!PreviewFailover(handle, back).ok()) return losses;
  handle.audience()->Note(
      Msg("The old agent is not responding here, so it is asked in {}.", {SiteName(journal.from)}));
  RETURN_IF_ERROR(SwitchAsAgreed(handle, back, {}));
  ASSIGN_OR_RETURN(losses, AskSourcesAgain(handle, journal.awaited, journal.index));
  const bool records_on = restore::FindLoss(losses, restore::LossKind::kStillWorks) != nullptr &&
                          (facts.MayBringNewWork() || !setting.options.accept_loss);
  if (!records_on) RETURN_IF_ERROR(SwitchAsAgreed(handle, setting.SwitchoverTo(journal.site), {}));
  return losses;
}

}  // namespace

Status SwitchAsAgreed(const client::LogHandle& handle, const failover::Request& request,
                      const FailoverPreview& shown) {
  RETURN_IF_ERROR(FailOverAsAgreed(handle, request, shown));
  ASSIGN_OR_RETURN(client::PrimaryFollower* const follower, handle.Follower());
  follower->Failed();
  return handle.cluster()->Refresh();
}

Status RefusalOfSources(const restore::Losses& losses) {
  const std::vector<CheckResult> stops =
      restore::BlockingLosses(losses, restore::RestoreKind::kTakeover, /*accept_loss=*/false);
  if (stops.empty()) return {};
  return {Code::kUnavailable, stops.back().result.what(), stops.back().result.advice()};
}

void LeaveBehind(const restore::Losses& losses, TakeoverJournal* journal) {
  for (const restore::Loss& loss : losses) {
    if (!restore::IsCovered(loss, journal->losses)) journal->losses.push_back(loss);
  }
  // The log has that later work now, so the result is an earlier state of it.
  if (restore::FindLoss(losses, restore::LossKind::kStillWorks) != nullptr) {
    journal->newest = false;
    journal->later_is_suspect = true;
  }
  const Msg again = AskBiddersMsg(journal->Account(), WallUs());
  if (!losses.empty() && journal->newest && !journal->site_lost && journal->safe_until_us != 0 &&
      std::ranges::count(journal->remarks, again) == 0)
    journal->remarks.push_back(again);
}

Result<restore::Losses> AskOldSources(const TakeoverSetting& setting, const CourseFacts& facts,
                                      const TakeoverJournal& journal) {
  ASSIGN_OR_RETURN(restore::Losses losses, AskWhereHeard(setting, facts, journal));
  if (restore::FindLoss(losses, restore::LossKind::kStillWorks) != nullptr &&
      facts.TargetHasWork()) {
    losses.back().hint =
        Msg("it has worked on this server too; to set this server's work aside, delete {}, and "
            "type the command again",
            {setting.options.config_dir + "/takeover.state"});
  }
  return losses;
}

}  // namespace kembar::office
