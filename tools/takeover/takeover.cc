// SPDX-License-Identifier: Apache-2.0
#include "tools/takeover/takeover.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "node/service/clock.h"
#include "node/service/host.h"
#include "node/service/language.h"
#include "replicator/base/escape.h"
#include "tools/plan/incidents.h"
#include "tools/site/this_server.h"
#include "tools/switching/failover.h"
#include "tools/switching/handover.h"
#include "tools/switching/lost_agents.h"
#include "tools/takeover/last_lines.h"
#include "tools/takeover/login.h"
#include "tools/takeover/new_server.h"
#include "tools/takeover/old_places.h"
#include "tools/takeover/old_sources.h"
#include "tools/takeover/readiness.h"
#include "tools/takeover/rehearsal_end.h"
#include "tools/takeover/repairs.h"
#include "tools/takeover/steps.h"
#include "tools/takeover/warm_files.h"
#include "tools/write_rows/left_out.h"

namespace kembar::admin {
namespace {

// Why a run has ended so that another one must make a new plan. Each happens once in a command.
enum class Again : uint8_t {
  kFilesCame,      // the plan was agreed to while the files were on their way
  kLastRecords,    // the switch has brought records
  kSourceChanged,  // the gate has found new work at the other site
};
// What the runs of one command share.
struct TakeoverRuns {
  TakeoverSetting setting;
  std::vector<Again> again = {};
  std::optional<TakeoverJournal> agreed = {};  // before the wait for the files

  bool Repeat(Again why) {
    if (std::ranges::count(again, why) > 0) return false;
    again.push_back(why);
    return true;
  }
};

class TakeoverRun {
 public:
  explicit TakeoverRun(TakeoverRuns* runs)
      : runs_(runs),
        handle_(runs->setting.handle),
        setting_(runs->setting),
        as_of_(options().as_of) {}

  Result<TakenOver> Run() {
    RETURN_IF_ERROR(Lock());
    ASSIGN_OR_RETURN(journal_.remarks, EndRehearsalForTakeover(setting_));
    ended_rehearsal_ = !journal_.remarks.empty();
    ASSIGN_OR_RETURN(const TakeoverJournal found, ReadJournal(options().config_dir));
    ASSIGN_OR_RETURN(open_, OpenIncidents(handle_));
    ASSIGN_OR_RETURN(const bool repeated, RepeatsEnded(found));
    if (repeated) return survey_.facts.switches ? KeepRunningHere() : EndAgain();
    ASSIGN_OR_RETURN(const bool resumed, Continues(found));
    RETURN_IF_ERROR(resumed ? RecallMoment() : ChooseMoment());
    if (setting_.lacks_files) request_.lacks_contents = request_.seeks_repairs = false;
    ASSIGN_OR_RETURN(RestorePlan plan, MakePlan(handle_, request_));
    ASSIGN_OR_RETURN(survey_, MakeSurvey(setting_, std::move(plan), resumed));
    if (!resumed && survey_.runs_here && journal_.newest) return KeepRunningHere();
    RETURN_IF_ERROR(OfferToSetAside());
    survey_.facts.waits = journal_.newest && !journal_.site_lost;
    agenda_ = MakeAgenda(survey_.facts, survey_.AllLosses());
    if (!resumed) {
      if (const auto& database = survey_.facts.database) {
        for (const Msg& setting : database->stopping_settings) journal_.remarks.push_back(setting);
      } else if (!survey_.facts.directory) {
        journal_.remarks.push_back(Msg("The log holds no database and no directory."));
      }
      for (const Msg& warning : LoginWarnings(survey_)) journal_.remarks.push_back(warning);
      if (!setting_.lacks_files) {
        ASSIGN_OR_RETURN(switch_, PlanSwitch(setting_, survey_.facts));
      }
      journal_.safe_until_us = survey_.plan.safe_until_us;
      RETURN_IF_ERROR(RecallSwitch(found));
      journal_.losses = switch_.losses;
    }
    TakeLosses();
    RETURN_IF_ERROR(Agree(resumed));
    if (setting_.lacks_files) return AwaitFiles();
    const Status done = RunSteps(resumed);
    if (done.ok()) return End();
    if (!journal_.results.contains(kFailoverStep)) ResumeStoppedSources();
    return done.hint().empty() ? done.WithHint(Msg("type the same command again: it continues"))
                               : done;
  }

 private:
  const TakeoverOptions& options() const { return setting_.options; }
  LogView View() const { return MakeLogView(handle_.cluster()->nodes(), handle_.log()); }
  bool LeavesSiteOut() const { return !options().without.empty() && survey_.facts.switches; }

  Status Lock() {
    const std::string& dir = options().config_dir;
    ::umask(022);  // the services must be able to read what is written
    std::error_code error;
    std::filesystem::create_directories(dir, error);
    lock_ = Fd(::open(dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!lock_.ok() || ::access(dir.c_str(), W_OK) != 0) {
      return {Code::kDenied, Msg("no file can be written in {}", {dir}),
              Msg("type the command with sudo")};
    }
    if (::flock(lock_.get(), LOCK_EX | LOCK_NB) == 0) return {};
    return {Code::kUnavailable, Msg("another takeover is running on this server")};
  }

  bool IsAbout(const TakeoverJournal& found) const {
    return found.log == handle_.log() && found.site == options().to &&
           (as_of_.empty() || as_of_ == found.as_of);
  }

  // Whether this takeover has ended before, and the office has run here since. Only a new incident
  // is a reason to restore anything then.
  Result<bool> RepeatsEnded(const TakeoverJournal& found) {
    if (!found.finished || !IsAbout(found) || !open_.empty()) return false;
    TakeoverSetting as_then = setting_;
    as_then.options.dir = found.dir;
    as_then.options.database.clear();
    ASSIGN_OR_RETURN(const PlanRequest newest, RequestAtSite(handle_, {.scope = {.to_run = true}}));
    ASSIGN_OR_RETURN(RestorePlan plan, MakePlan(handle_, newest));
    ASSIGN_OR_RETURN(survey_, MakeSurvey(as_then, std::move(plan), /*resumed=*/true));
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    if (!survey_.runs_here && !IsCurrent(found, writers, client::HostName())) return false;
    journal_ = found;
    return true;
  }

  // Whether this takeover was interrupted.
  Result<bool> Continues(const TakeoverJournal& found) {
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    const auto agrees = [](const std::string& typed, const std::string& noted) {
      return typed.empty() || noted.empty() || typed == noted;
    };
    if (found.finished || !IsAbout(found) || View().primary != found.site ||
        !agrees(options().dir, found.dir) || !agrees(options().database, found.database) ||
        !IsCurrent(found, writers, client::HostName())) {
      return false;
    }
    journal_ = found;
    setting_.options.dir = journal_.dir;
    setting_.options.database = journal_.database;
    return true;
  }

  // An unfinished takeover may have made the switch on which this one builds.
  Status RecallSwitch(const TakeoverJournal& found) {
    const TakeoverFacts& facts = survey_.facts;
    journal_.from = facts.lost.empty() ? facts.leaving : facts.lost.front();
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    if (!IsAbout(found) || !IsBeforeGate(found, writers)) return {};
    if (!facts.switches) journal_.from = found.from;
    for (const Loss& loss : found.losses) {
      if (loss.kind >= LossKind::kUnprovenSwitch && loss.kind <= LossKind::kAbsentContents &&
          !IsCovered(loss, switch_.losses))
        switch_.losses.push_back(loss);
    }
    return {};
  }

  Status RecallMoment() {
    ASSIGN_OR_RETURN(request_, RequestAtSite(handle_, {.scope = {.to_run = true}}));
    request_.later_is_suspect = journal_.later_is_suspect || journal_.at_gate;
    request_.seeks_repairs = journal_.repairs.shortfall.is_null();
    request_.safe_until_us = journal_.safe_until_us;
    if (journal_.newest && !journal_.at_gate) {
      request_.last = journal_.index;
    } else {
      request_.as_of = restore::AtIndex(journal_.index);
    }
    return {};
  }

  Status ChooseMoment() {
    RETURN_IF_ERROR(RequireChoice(handle_, as_of_, open_));
    if (!open_.empty()) {
      ASSIGN_OR_RETURN(choices_, DescribeChoices(handle_, open_));
    }
    ASSIGN_OR_RETURN(request_, RequestOfTakeover(setting_, open_));
    journal_.newest = !request_.as_of.has_index();
    journal_.later_is_suspect = request_.later_is_suspect;
    const LogView view = View();
    journal_.log = handle_.log();
    journal_.site = options().to;
    journal_.as_of = as_of_;
    const bool leads = view.primary == options().to;
    journal_.site_lost = !options().without.empty();
    if (!journal_.site_lost || leads) {
      const std::set<std::string> lost = FindLostAgents(handle_, options().to);
      if (!lost.empty()) journal_.site_lost = true;
      an_agent_lives_ = std::ranges::any_of(view.sources, [&lost](const v1::SourceStatus& one) {
        return !one.retired() && !lost.contains(one.source());
      });
    }
    request_.seeks_repairs = !journal_.newest || journal_.site_lost;
    if (options().without.empty() && !leads && !view.primary.empty()) {
      const client::NodeView* const primary = handle_.cluster()->Find(view.primary);
      if (primary != nullptr && primary->reachable) return {};
      return {Code::kUnavailable, Msg("{} does not answer", {SiteName(view.primary)}),
              Msg("only if that site is lost: kembarctl takeover --to {} --without {}",
                  {options().to, view.primary})};
    }
    return {};
  }

  // The journal keeps the kinds of losses that it has, unless the target is still to be built.
  void TakeLosses() {
    journal_.index = survey_.plan.index;
    if (journal_.repairs.shortfall.is_null()) journal_.repairs = RepairsOf(setting_, survey_);
    if (journal_.at_gate || journal_.results.contains(kSourcesStep)) return;
    const bool built = journal_.results.contains(kDatabaseStep);
    std::erase_if(journal_.losses,
                  [built](const Loss& one) { return IsOfTarget(one.kind) && !built; });
    const Losses kept = journal_.losses;
    for (Loss& loss : survey_.AllLosses()) {
      if (FindLoss(kept, loss.kind) == nullptr && !(built && IsOfTarget(loss.kind)))
        journal_.losses.push_back(std::move(loss));
    }
  }

  // A mirror shows its last records only when it has become the primary site. So the switch may
  // bring a loss to which nobody has agreed, or the late file of an earlier moment.
  Status PlanAgain() {
    const TakeoverFacts& facts = survey_.facts;
    const int64_t proven_us = request_.safe_until_us;
    ASSIGN_OR_RETURN(request_, RequestAtSite(handle_, request_));
    if (facts.waits)
      journal_.safe_until_us = std::max(journal_.safe_until_us, request_.safe_until_us);
    request_.safe_until_us = journal_.newest ? journal_.safe_until_us : proven_us;
    request_.seeks_repairs = !facts.waits || !unanswered_.empty();
    const uint64_t boundary =
        survey_.plan.database ? survey_.plan.database->captured.boundary.index : 0;
    ASSIGN_OR_RETURN(survey_.plan, MakePlan(handle_, request_, std::exchange(survey_.plan, {})));
    const RestorePlan& plan = survey_.plan;
    if (plan.database && plan.database->captured.boundary.index != boundary) {
      ASSIGN_OR_RETURN(const auto log, restore::OpenLog(handle_));
      RETURN_IF_ERROR(ProbeValues(log.get(), &survey_));
    }
    Losses unseen = survey_.AllLosses();
    std::erase_if(unseen, [this](const Loss& one) { return IsCovered(one, journal_.losses); });
    const bool outdated = !Obstacles(unseen, Restoring::kTakeover, /*accept_loss=*/false).empty() ||
                          FindLoss(unseen, LossKind::kAwaitsCopy) != nullptr ||
                          plan.database.has_value() != facts.database.has_value() ||
                          plan.files.sources.empty() == facts.directory.has_value() ||
                          (as_of_.empty() && !open_.empty());
    if (outdated) {
      runs_->Repeat(Again::kLastRecords);
      return Outdated();
    }
    if (!journal_.newest) journal_.safe_until_us = plan.safe_until_us;
    journal_.losses = switch_.losses;
    journal_.repairs = {};
    TakeLosses();
    return {};
  }

  void SayDoubts() const {
    if (!switch_.request.accept_loss) return;
    handle_.audience()->Note(Msg("Warning: you accept that data may be lost. This is known:"));
    for (const Msg& line : switch_.foreseen.lines) handle_.audience()->Note(Msg("  {}", {line}));
  }

  void SayWhatCanBeLost() {
    const std::string site = SiteName(options().to);
    const bool copied = survey_.plan.shortfall.unfinished.empty();
    if (survey_.facts.waits) {
      handle_.audience()->Note(
          copied ? Msg("Stop SPSE at the other site before you go on. Then nothing is lost.")
                 : Msg("Stop SPSE at the other site before you go on."));
    } else if (journal_.safe_until_us == 0) {
      handle_.audience()->Note(Msg("It is not known up to which moment {} has all data.", {site}));
    } else {
      handle_.audience()->Note(
          Msg("{} gets all data up to {}. What SPSE accepted after that may be lost.",
              {site, MomentMsg(journal_.safe_until_us)}));
    }
    const bool waits_for_some =
        journal_.site_lost && journal_.newest && an_agent_lives_ && !LeavesSiteOut();
    if (waits_for_some)
      handle_.audience()->Note(Msg("Stop SPSE at the other site before you go on."));
    if (options().accept_loss && (survey_.facts.waits || waits_for_some)) {
      handle_.audience()->Note(
          Msg("Warning: if its agent does not answer, you accept the loss of what it has not "
              "recorded."));
    }
    SayDoubts();
    handle_.audience()->Note(choices_);
  }

  static Status Outdated() {
    return {Code::kUnavailable, Msg("the log has changed since the plan was made")};
  }

  // Only a person can know that nobody needs a database, so --yes does not agree to this.
  Status OfferToSetAside() {
    const std::optional<DatabaseFacts>& database = survey_.facts.database;
    Audience* const audience = handle_.audience();
    if (!database || database->occupant != Occupant::kForeign || !database->can_set_aside ||
        !audience->CanAsk())
      return {};
    audience->Note(
        Msg("The database {} exists, and is not that of this office. After a new install of SPSE, "
            "nobody needs it.",
            {database->name}));
    if (!audience->Agrees(Msg("Type {} to keep it under another name:", {"set-aside"}),
                          "set-aside"))
      return {};
    runs_->setting.options.set_aside = setting_.options.set_aside = database->name;
    ASSIGN_OR_RETURN(survey_,
                     MakeSurvey(setting_, std::exchange(survey_.plan, {}), /*resumed=*/false));
    return {};
  }

  // That may take days, so the next run looks at everything again.
  Status AwaitFiles() {
    RETURN_IF_ERROR(
        AwaitFilling(handle_, options().to, Filled::kAll, options().accept_loss).status());
    runs_->setting.lacks_files = false;
    runs_->agreed = journal_;
    runs_->Repeat(Again::kFilesCame);
    return Outdated();
  }

  bool WasAgreed() {
    const std::optional<TakeoverJournal> agreed = std::exchange(runs_->agreed, std::nullopt);
    if (!agreed || agreed->site_lost != journal_.site_lost) return false;
    return std::ranges::all_of(journal_.losses, [&agreed](const Loss& one) {
      return PolicyOf(one.kind, Restoring::kTakeover) == Policy::kNote ||
             IsCovered(one, agreed->losses);
    });
  }

  Status Agree(bool resumed) {
    const std::string site = SiteName(options().to);
    if (std::ranges::any_of(agenda_.lacks, &Check::blocks)) {
      const Status first = std::ranges::find_if(agenda_.lacks, &Check::blocks)->result;
      if (agenda_.lacks.size() > 1) handle_.audience()->Note(LacksText(agenda_.lacks));
      return first.Prepend(Msg("{} cannot take over", {site}));
    }
    handle_.audience()->Note(resumed ? Msg("The takeover by {} goes on:", {site})
                                     : Msg("{} takes over:", {site}));
    handle_.audience()->Note(AgendaText(agenda_, journal_.results));
    handle_.audience()->Note(LacksText(agenda_.lacks));
    if (!resumed) SayWhatCanBeLost();
    if (!journal_.awaited.empty() && !journal_.results.contains(kSourcesStep))
      handle_.audience()->Note(Msg("Stop SPSE at the other site before you go on."));
    handle_.audience()->Note(PlanText(survey_.plan.notes, journal_.losses) +
                             RepairsText(journal_.repairs));
    if (WasAgreed()) return {};
    const Msg refusal = ended_rehearsal_ ? Msg("not confirmed; only the rehearsal was ended")
                                         : Msg("not confirmed; nothing was changed");
    return handle_.audience()->Confirm(Msg("Type {} to continue:", {options().to}), options().to,
                                       refusal);
  }

  Status Switch() {
    if (!survey_.facts.switches) return {};
    return SwitchAsAgreed(handle_, switch_.request, switch_.foreseen);
  }

  // The sources whose agents are not waited for. It looks again, because an agent may have reported
  // during the question.
  Result<std::set<std::string>> SkippedSources() const {
    if (survey_.facts.waits) return std::set<std::string>();
    if (journal_.newest && !LeavesSiteOut()) return FindLostAgents(handle_, options().to);
    ASSIGN_OR_RETURN(const client::NodeView* const node, handle_.BestNode());
    const v1::LogStatus& log = *node->Log(handle_.log());
    std::set<std::string> skipped;
    for (const v1::SourceStatus& source : log.sources()) {
      if (!journal_.newest || source.last_index() < log.control_index())
        skipped.insert(source.source());
    }
    return skipped;
  }

  // Nothing of an agent that has outlived its site may be lost, also with --without.
  Status HandOver(bool then_switch) {
    RETURN_IF_ERROR(handle_.cluster()->Refresh());
    ASSIGN_OR_RETURN(const std::set<std::string> skipped, SkippedSources());
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    for (const auto& [source, items] : writers) {
      if (!items.IsStopped()) stopped_.insert(source);
    }
    ASSIGN_OR_RETURN(const std::vector<AwaitedSource> sources, StopSources(handle_, skipped));
    for (const AwaitedSource& one : sources) {
      const auto writer = writers.find(one.source);
      if (one.why_not.empty() && writer != writers.end() &&
          !EndsHere(writer->second, setting_, survey_.facts))
        journal_.awaited.insert(one.source);
    }
    unanswered_ = LossesOfSilence(sources);
    Status handed = LeaveBehind(unanswered_, options().accept_loss, &journal_);
    if (handed.ok() && then_switch) handed = Switch();
    if (handed.ok()) return {};
    // An interrupted takeover may have stopped one before it had caught up.
    for (const AwaitedSource& one : sources) stopped_.insert(one.source);
    return handed;
  }

  // No journal says yet that a takeover has begun, and it may never be typed again. So the old
  // agents must record on.
  void ResumeStoppedSources() const {
    for (const std::string& source : stopped_) {
      if (Status resumed = ResumeSource(handle_, source); !resumed.ok())
        handle_.audience()->Warn(resumed);
    }
  }

  // Afterwards no agent adds anything to the log, and the journal has the moment.
  Status StopAndSwitch() {
    // Only a primary can take the order to stop. If there is none, the switch comes first.
    const bool stops_first = journal_.newest && !survey_.facts.leaving.empty();
    if (!stops_first) RETURN_IF_ERROR(Switch());
    RETURN_IF_ERROR(RemoveJournal(options().config_dir));
    RETURN_IF_ERROR(HandOver(/*then_switch=*/stops_first));
    RETURN_IF_ERROR(handle_.cluster()->Refresh());
    ASSIGN_OR_RETURN(open_, OpenIncidents(handle_));
    RETURN_IF_ERROR(PlanAgain());
    journal_.losses.insert(journal_.losses.end(), unanswered_.begin(), unanswered_.end());
    for (const Msg& note : survey_.plan.notes) journal_.remarks.push_back(note);
    const TakeoverFacts& facts = survey_.facts;
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    for (const auto& [source, items] : writers) {
      if (items.claim && items.claim->seat.host != client::HostName())
        journal_.former_host = items.claim->seat.host;
      journal_.writers[source] = {items.id(), items.claim ? items.claim->seat.run : ""};
    }
    journal_.database = facts.database ? facts.database->name : "";
    journal_.dir = facts.directory ? facts.directory->dir : "";
    journal_.warm_dir = facts.directory && facts.directory->warm;
    ASSIGN_OR_RETURN(const PlanRequest now, RequestAtSite(handle_, {}));
    journal_.stopped_index = now.last;
    journal_.standbys = setting_.local.standbys;
    return {};
  }

  Status Gate() {
    gate_.may_repeat = std::ranges::count(runs_->again, Again::kSourceChanged) == 0;
    ASSIGN_OR_RETURN(const bool passed, PassGate(setting_, gate_, &journal_));
    if (passed) return {};
    runs_->setting.options.dir = journal_.dir;
    runs_->setting.options.database = journal_.database;
    runs_->Repeat(Again::kSourceChanged);
    return Outdated();
  }

  Status RunSteps(bool resumed) {
    TakeoverSteps steps(setting_, &survey_, &journal_, &open_);
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    for (const auto& [source, items] : writers) {  // an older journal names all sources
      if (EndsHere(items, setting_, survey_.facts)) journal_.awaited.erase(source);
    }
    const bool gated = IsBeforeGate(journal_, writers);
    ASSIGN_OR_RETURN(gate_.target_has_work, resumed && gated ? steps.RecheckTarget() : false);
    const auto count =
        std::ranges::count_if(agenda_.steps, [](auto& one) { return !one.text.empty(); });
    int number = 0;
    for (const PlannedStep& step : agenda_.steps) {
      if (!step.text.empty()) ++number;
      if (gated && step.name == kConfigurationStep) RETURN_IF_ERROR(Gate());
      if (journal_.results.contains(step.name)) continue;
      if (!step.text.empty()) {
        handle_.audience()->Note(Msg("[{}/{}] {}", {number, count, step.text}));
        RETURN_IF_ERROR(step.name == kFailoverStep ? StopAndSwitch() : steps.Run(step.name));
      }
      journal_.results[step.name] = step.text.empty() ? kStepSkipped : kStepDone;
      journal_.finished = &step == &agenda_.steps.back();
      if (journal_.finished) RETURN_IF_ERROR(RecordReadiness(handle_, options().to, {}));
      RETURN_IF_ERROR(WriteJournal(options().config_dir, journal_));
    }
    return {};
  }

  TakenOver End() const {
    TakenOver lines =
        LastLines(journal_, LateAtSite(handle_, journal_.site), options().config_dir, start_ns_);
    if (!journal_.warm_dir) return lines;
    return ReadTrustedFiles(handle_, survey_.plan.files, journal_.dir, std::move(lines));
  }

  // Lets the agent of this server record again, if a way home was given up.
  Status ResumeOwnSources() {
    ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
    bool resumed = false;
    for (const auto& [source, items] : writers) {
      const auto before = journal_.writers.find(source);
      const bool is_ours = before == journal_.writers.end() || before->second.first != items.id();
      if (!is_ours || !items.IsStopped()) continue;
      RETURN_IF_ERROR(ResumeSource(handle_, source));
      resumed = true;
    }
    if (!setting_.starts_agent) return {};
    return RunToEnd({"systemctl", resumed ? "restart" : "start", "kembar-agent"});
  }

  // SPSE may be at work by now, so nothing is touched that it may have changed.
  Result<TakenOver> EndAgain() {
    handle_.audience()->Note(Msg("This takeover was finished before. Nothing is restored again."));
    RETURN_IF_ERROR(ResumeOwnSources());
    return End();
  }

  Result<TakenOver> KeepRunningHere() {
    const TakeoverFacts& facts = survey_.facts;
    handle_.audience()->Note(Msg("SPSE is recorded on this server already."));
    std::map<std::string, std::string> results;
    if (facts.switches) {
      ASSIGN_OR_RETURN(switch_, PlanSwitch(setting_, facts));
      handle_.audience()->Note(Msg("Make {} the primary site.", {SiteName(options().to)}));
      SayDoubts();
      RETURN_IF_ERROR(
          handle_.audience()->Confirm(Msg("Type {} to continue:", {options().to}), options().to));
      RETURN_IF_ERROR(Switch());
      results[kFailoverStep] = kStepDone;
    }
    RETURN_IF_ERROR(ResumeOwnSources());
    if (survey_.runs_here) {
      journal_.database = facts.database ? facts.database->name : "";
      journal_.dir = facts.directory ? facts.directory->dir : "";
    }
    return TakenOver{
        TakeoverJson(journal_, results, start_ns_),
        Msg("{} is the primary site. Nothing had to be restored.", {SiteName(options().to)}) +
            "\n"};
  }

  TakeoverRuns* const runs_;
  const client::LogHandle handle_;
  TakeoverSetting setting_;
  const std::string as_of_;  // as it was typed
  bool ended_rehearsal_ = false;
  const int64_t start_ns_ = MonoNs();
  Fd lock_;
  TakeoverJournal journal_;
  std::vector<Incident> open_;
  PlanRequest request_;
  Survey survey_;
  Agenda agenda_;
  bool an_agent_lives_ = false;
  std::set<std::string> stopped_;  // the sources whose agents this run has told to stop
  PlannedSwitch switch_;
  GateFacts gate_;
  Losses unanswered_;  // the agents that were waited for in vain
  Msg choices_;        // what the two choices of an open incident leave out
};

}  // namespace

Result<TakenOver> TakeOverOffice(const client::LogHandle& handle, const TakeoverOptions& options) {
  ASSIGN_OR_RETURN(TakeoverSetting setting, CompleteOptions(handle, options));
  setting.typed = options;
  TakeoverRuns runs{setting};
  for (bool switched = false;;) {
    const size_t repeats = runs.again.size();
    Result<TakenOver> done = TakeoverRun(&runs).Run();
    if (switched && done.status().code() == Code::kCancelled) break;
    if (runs.again.size() == repeats) return done;
    if (runs.again.back() == Again::kFilesCame) continue;
    switched = true;
    handle.audience()->Note(
        runs.again.back() == Again::kLastRecords
            ? Msg("The last records of the other site change the plan. Nothing is restored yet.")
            : Msg("SPSE has worked at the other site meanwhile. The takeover begins again, and "
                  "brings that too."));
  }
  const LogView view = MakeLogView(setting.handle.cluster()->nodes(), setting.handle.log());
  return Status(
      Code::kCancelled,
      Msg("the takeover is not finished, but {} is the primary site now", {SiteName(view.primary)}),
      Msg("see kembarctl status, and then type the same command again"));
}

}  // namespace kembar::admin
