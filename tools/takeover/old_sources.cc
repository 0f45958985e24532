// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/old_sources.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "node/service/host.h"
#include "node/service/language.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/documents/tree.h"
#include "tools/plan/ask.h"
#include "tools/plan/asked_past.h"
#include "tools/settings/seat.h"
#include "tools/site/this_server.h"

namespace kembar::admin {

Losses LossesOfSilence(const std::vector<AwaitedSource>& sources) {
  Losses losses;
  for (const AwaitedSource& one : sources) {
    if (one.why_not.empty()) continue;
    losses.push_back(
        {LossKind::kSilentAgent,
         Msg("the newest data of {} may not be in the log: {}", {one.source, one.why_not}),
         {one.source},
         UncountedOf(one.source),
         Msg("start the agent there")});
  }
  return losses;
}

bool EndsHere(const WriterItems& items, const TakeoverSetting& setting,
              const TakeoverFacts& facts) {
  const Seat seat = items.claim.value_or(Claim()).seat;
  if (facts.directory && facts.directory->shared && seat.place.starts_with('/')) return true;
  return setting.starts_agent && seat.system == SeatOfThisProcess().system &&
         seat.pid == DaemonProcess("kembar-agent", setting.options.config_dir + "/agent.toml");
}

namespace {

Result<Losses> AskSourcesAgain(const client::LogHandle& handle,
                               const std::set<std::string>& sources, uint64_t index) {
  ASSIGN_OR_RETURN(const std::vector<AwaitedSource> asked, StopSourcesAgain(handle, sources));
  Losses losses = LossesOfSilence(asked);
  RETURN_IF_ERROR(handle.cluster()->Refresh());
  ASSIGN_OR_RETURN(const PlanRequest now, RequestAtSite(handle, {}));
  ASSIGN_OR_RETURN(auto node, handle.Reader());
  Loss work{LossKind::kStillWorks,
            Msg("SPSE still works at the other site"),
            {},
            {},
            Msg("stop SPSE and its scheduled jobs there, and type the command again")};
  std::set<NameId> counted;
  const auto take = [&](const PastVersion& one) {
    const ItemName name = ParseItem(one.item);
    const bool is_file = name.kind == ItemKind::kDocument && !documents::IsOwnFile(name.key);
    const bool is_row = (name.kind == ItemKind::kRow && !restore::IsOwn(name.table)) ||
                        one.item.starts_with(kLargeObjectPrefix);
    const bool is_sql = one.item == kPreDataItem || one.item == kPostDataItem;
    if (!sources.contains(one.source) || !(is_file || is_row || is_sql)) return true;
    work.subjects.insert(one.source);
    work.cost.AddPackage(one.package);
    if (!is_sql && counted.insert(IdOfName(one.item)).second)
      ++*(is_file ? work.cost.files : work.cost.rows);
    return true;
  };
  RETURN_IF_ERROR(AskedPast(handle, std::move(node)).Records(index, now.last, take));
  if (!work.subjects.empty()) losses.push_back(std::move(work));
  return losses;
}

// An agent may reach only the site that has handed over: a new server has keys that the agent of
// the old one does not know. So that site leads the log while a silent agent is asked there. It
// goes on leading if the agent has more to record. After an interruption the takeover would begin
// anew, so this is not done with work on the target.
Result<Losses> AskWhereHeard(const TakeoverSetting& setting, const GateFacts& facts,
                             const TakeoverJournal& journal) {
  const client::LogHandle& handle = setting.handle;
  ASSIGN_OR_RETURN(Losses losses, AskSourcesAgain(handle, journal.awaited, journal.index));
  if (FindLoss(losses, LossKind::kSilentAgent) == nullptr || facts.target_has_work ||
      journal.from.empty())
    return losses;
  const failover::Request back = setting.SwitchoverTo(journal.from);
  if (!PreviewFailover(handle, back).ok()) return losses;
  handle.audience()->Note(
      Msg("The old agent does not answer here, so it is asked in {}.", {SiteName(journal.from)}));
  RETURN_IF_ERROR(SwitchAsAgreed(handle, back, {}));
  ASSIGN_OR_RETURN(losses, AskSourcesAgain(handle, journal.awaited, journal.index));
  const bool records_on = FindLoss(losses, LossKind::kStillWorks) != nullptr &&
                          (facts.may_repeat || !setting.options.accept_loss);
  if (!records_on) RETURN_IF_ERROR(SwitchAsAgreed(handle, setting.SwitchoverTo(journal.site), {}));
  return losses;
}

}  // namespace

Status SwitchAsAgreed(const client::LogHandle& handle, const failover::Request& request,
                      const Foreseen& shown) {
  RETURN_IF_ERROR(FailOverAsAgreed(handle, request, shown));
  ASSIGN_OR_RETURN(client::PrimaryFollower* const follower, handle.Follower());
  follower->Failed();
  return handle.cluster()->Refresh();
}

Status LeaveBehind(const Losses& losses, bool accept_loss, TakeoverJournal* journal) {
  const std::vector<Check> stops = Obstacles(losses, Restoring::kTakeover, accept_loss);
  if (!stops.empty())
    return {Code::kUnavailable, stops.back().result.what(), stops.back().result.advice()};
  if (FindLoss(losses, LossKind::kStillWorks) != nullptr) {
    journal->newest = false;
    journal->later_is_suspect = true;
  }
  const Msg again = Msg("Ask the bidders to send again what they sent after {}.",
                        {MomentMsg(journal->safe_until_us)});
  if (!losses.empty() && journal->newest && !journal->site_lost && journal->safe_until_us != 0 &&
      std::ranges::count(journal->remarks, again) == 0)
    journal->remarks.push_back(again);
  return {};
}

Result<bool> PassGate(const TakeoverSetting& setting, const GateFacts& facts,
                      TakeoverJournal* journal) {
  if (journal->awaited.empty()) return true;
  const std::string& config_dir = setting.options.config_dir;
  journal->at_gate = true;
  RETURN_IF_ERROR(WriteJournal(config_dir, *journal));
  ASSIGN_OR_RETURN(Losses losses, AskWhereHeard(setting, facts, *journal));
  const bool changed = FindLoss(losses, LossKind::kStillWorks) != nullptr;
  if (changed && facts.target_has_work) {
    losses.back().hint =
        Msg("it has worked on this server too; to set this server's work aside, delete {}, and "
            "type the command again",
            {config_dir + "/takeover.state"});
  }
  const bool outdated = changed && !facts.target_has_work, repeats = outdated && facts.may_repeat;
  const Status left =
      repeats ? Status() : LeaveBehind(losses, setting.options.accept_loss, journal);
  if (repeats || !left.ok()) {
    for (const std::string& source : journal->awaited)
      RETURN_IF_ERROR(ResumeSource(setting.handle, source));
    journal->at_gate = !outdated;  // otherwise the next run begins anew
  } else {
    std::erase_if(losses, [journal](const Loss& one) { return IsCovered(one, journal->losses); });
    journal->losses.insert(journal->losses.end(), losses.begin(), losses.end());
    journal->at_gate = false;
  }
  RETURN_IF_ERROR(WriteJournal(config_dir, *journal));
  RETURN_IF_ERROR(left);
  return !repeats;
}

}  // namespace kembar::admin
