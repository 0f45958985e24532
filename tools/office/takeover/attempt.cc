// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/attempt.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"
#include "node/service/language.h"
#include "replicator/base/check.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/office/rebuild/new_server.h"
#include "tools/office/rebuild/own_office.h"
#include "tools/office/site/this_server.h"
#include "tools/office/switching/late_data.h"
#include "tools/office/switching/lost_agents.h"
#include "tools/office/takeover/final_report.h"
#include "tools/office/takeover/old_files.h"
#include "tools/office/takeover/preview_text.h"
#include "tools/office/takeover/readiness.h"
#include "tools/office/takeover/warm_files.h"
#include "tools/restore/plan/incidents.h"

namespace kembar::office {
namespace {

// The "gate" is the last check before the result goes into service: the old agents record once
// more, to show whether SPSE has worked there meanwhile. A source is "taken" when another agent
// than the stopped one has become its writer.

// The actions with which a numbered step can begin.
constexpr std::pair<TakeoverAction, const char*> kStepOfAct[] = {
    {TakeoverAction::kSwitch, kFailoverStep},
    {TakeoverAction::kEmptyJournal, kFailoverStep},
    {TakeoverAction::kChooseDatabase, kDatabaseStep},
    {TakeoverAction::kFillFiles, kFilesStep},
    {TakeoverAction::kCompare, kCompareStep},
    {TakeoverAction::kConfigure, kConfigurationStep},
    {TakeoverAction::kMoveSources, kSourcesStep},
    {TakeoverAction::kStartAgent, kAgentStep}};

}  // namespace

TakeoverObservation TakeoverAttempt::Seen() const {
  const TakeoverFacts& facts = preflight_.facts;
  const auto is_of_other = [this](const auto& one) {
    const common::TargetStateReport* const state_report = preflight_.StateReportOf(one.first);
    return IsTaken(journal_, one.first, one.second) &&
           (state_report == nullptr || !state_report->is_writer);
  };
  return {.runs_here = preflight_.runs_here.has_value(),
          .goes_back = GoesBack(),
          .other_place = !RefuseOtherPlace(setting_, preflight_).ok(),
          .taken = IsTaken(journal_, writers_),
          .superseded = std::ranges::any_of(writers_, is_of_other),
          .switches = facts.switches,
          .hands_over = journal_.newest && !facts.leaving.empty(),
          .lacks_files = setting_.lacks_files,
          .rows = facts.database.has_value(),
          .files = facts.directory.has_value(),
          .awaits = !journal_.awaited.empty(),
          .starts_agent = setting_.starts_agent,
          .accepts_loss = options().accept_loss,
          .trusts_more = options().trust_schema &&
                         std::ranges::any_of(journal_.refused, &restore::RefusedPart::LacksRights)};
}

void TakeoverAttempt::Announce(TakeoverAction action) {
  const auto* const row =
      std::ranges::find(kStepOfAct, action, &std::pair<TakeoverAction, const char*>::first);
  if (row == std::end(kStepOfAct) || std::exchange(announced_, row->second) == row->second) return;
  std::vector<PlannedStep> steps = agenda_.steps;
  std::erase_if(steps, [](const PlannedStep& one) { return one.text.empty(); });
  const auto step = std::ranges::find(steps, announced_, &PlannedStep::name);
  if (step == steps.end()) return;
  // The plan has told the details of these two.
  const Msg text = step->name == kDatabaseStep ? Msg("Restore the database.")
                   : step->name == kFilesStep  ? Msg("Restore the files.")
                                               : step->text;
  handle_.audience()->Step(Msg("[{}/{}] {}", {step - steps.begin() + 1, steps.size(), text}));
}

Status TakeoverAttempt::Do(TakeoverAction action, TakeoverOutcome* outcome) {
  using enum TakeoverAction;
  Announce(action);
  switch (action) {
    case kReadJournal: return TakeJournal();
    case kPreflight: return MakePlanAndPreflight();
    case kDropJournal: DropJournal(); return {};
    case kAgree: return Agree();
    case kAwaitFiles:  // that may take days, so the next attempt looks at everything again
      outcome->outdated = true;
      return AwaitFiles();
    case kSwitch: return Switch();
    case kEmptyJournal:
    case kOpenGate: return {};  // the loop saves the journal
    case kStopSources: return StopOldSources();
    case kPinRecoveryPoint: return PinRecoveryPoint(outcome);
    case kAskSources: return AskSources(outcome);
    case kCloseGate: LeaveBehind(std::exchange(of_sources_, {}), &journal_); return {};
    case kResumeSources: return ResumeOldSources();
    case kInspectResult: return InspectTakeoverResult(setting_, &preflight_);
    case kConclude: return RecordReadiness(handle_, options().to, {});
    default: return DoStep(action, outcome);
  }
}

Status TakeoverAttempt::OpenSteps() {
  if (!steps_) {
    if (journal_.defers && phase() < TakeoverPhase::kMoved)
      RETURN_IF_ERROR(LeaveOldFilesToFill(setting_, journal_.dir, &preflight_.plan));
    ASSIGN_OR_RETURN(auto log, history::OpenLog(handle_));
    steps_.emplace(setting_, &preflight_, &journal_, &open_, std::move(log));
  }
  return {};
}

Status TakeoverAttempt::DoStep(TakeoverAction action, TakeoverOutcome* outcome) {
  using enum TakeoverAction;
  RETURN_IF_ERROR(OpenSteps());
  switch (action) {
    case kAddOwner: return steps_->AddOwner();
    case kExamineOld: return steps_->ExamineOld();
    case kRecheckRows: return steps_->RecheckRows(outcome);
    case kRecheckFiles: return steps_->RecheckFiles(outcome);
    case kChooseDatabase: return steps_->ChooseDatabase();
    case kBuildDatabase: return steps_->BuildDatabase();
    case kFillFiles: return steps_->FillFiles();
    case kCompare: return steps_->Compare(outcome);
    case kChooseSetAsideName: return steps_->ChooseSetAsideName();
    case kConfigure: return steps_->Configure(outcome);
    case kMoveSources: return steps_->MoveSources();
    case kStartAgent: FindReturnedSites(); return steps_->StartAgent();
    default: CHECK(action == kTrustSchema); return steps_->TrustSchema();
  }
}

// ---- The old sources ----------------------------------------------------------------------------

Status TakeoverAttempt::AwaitFiles() {
  const CatchUpGoal goal = journal_.defers ? CatchUpGoal::kMembership : CatchUpGoal::kAll;
  RETURN_IF_ERROR(AwaitSiteCatchUp(handle_, options().to, goal, options().accept_loss).status());
  command_->setting.lacks_files = false;
  command_->agreed = journal_;
  return {};
}

Status TakeoverAttempt::Switch() {
  return SwitchAsAgreed(handle_, switch_.request, switch_.foreseen);
}

// The sources whose agents are not waited for. It looks again, because an agent may have reported
// during the question.
Result<std::set<std::string>> TakeoverAttempt::SkippedSources() const {
  std::set<std::string> skipped;
  if (preflight_.facts.waits) return skipped;
  // For the newest state, only lost agents are skipped. If this command leaves a site out, these
  // are all that have not reported since that switch. An earlier recovery point needs no agent.
  if (journal_.newest && !LeavesSiteOut()) {
    skipped = FindLostAgents(handle_, options().to);
  } else {
    ASSIGN_OR_RETURN(const client::NodeView* const node, handle_.BestNode());
    const v1::LogStatus& log = *node->Log(handle_.log());
    for (const v1::SourceStatus& source : log.sources()) {
      if (!journal_.newest || source.last_index() < log.control_index())
        skipped.insert(source.source());
    }
  }
  for (const auto& [source, items] : writers_) {  // this server's own agent is not lost
    if (journal_.newest && IsReadByOwnAgent(setting_, preflight_, source, items) &&
        common::IsLive(preflight_.StateReportOf(source)->state))
      skipped.erase(source);
  }
  for (const restore::Loss& loss : given_up_) skipped.insert_range(loss.subjects);
  return skipped;
}

// Nothing of an agent that has outlived its site may be lost, also with --without.
Status TakeoverAttempt::StopOldSources() {
  RETURN_IF_ERROR(handle_.cluster()->Refresh());
  ASSIGN_OR_RETURN(writers_, ReadWriters(handle_));
  ASSIGN_OR_RETURN(const std::set<std::string> skipped, SkippedSources());
  for (const auto& [source, items] : writers_) {
    if (!items.IsStopped()) stopped_.insert(source);
  }
  ASSIGN_OR_RETURN(const std::vector<common::AwaitedSource> sources,
                   common::StopSources(handle_, skipped));
  for (const common::AwaitedSource& one : sources) {
    const auto writer = writers_.find(one.source);
    if (writer == writers_.end()) continue;
    if (one.why_not.empty() && !EndsHere(setting_, preflight_, one.source, writer->second))
      journal_.awaited.insert(one.source);
    // An interrupted takeover may have stopped it. But the move of a finished one must stay.
    if (!writer->second.IsMoving(WallUs())) stopped_.insert(one.source);
  }
  of_sources_ = LossesOfSilence(sources, blocked_);
  return options().accept_loss ? Status() : RefusalOfSources(of_sources_);
}

// A mirror shows its last records only when it has become the primary site. So the switch may
// bring a loss to which nobody has agreed, or the late file of an earlier recovery point.
Status TakeoverAttempt::PlanAgain(TakeoverOutcome* outcome) {
  const TakeoverFacts& facts = preflight_.facts;
  const int64_t proven_us = request_.safe_until_us;
  ASSIGN_OR_RETURN(request_, restore::RequestAtSite(handle_, request_));
  // The recovery point advances if the old agents were waited for. It goes back if a source is in
  // doubt (the alarm `source-in-doubt`).
  if (facts.waits)
    journal_.safe_until_us = std::max(journal_.safe_until_us, request_.safe_until_us);
  if (!request_.doubted.empty())
    journal_.safe_until_us = std::min(journal_.safe_until_us, request_.safe_until_us);
  request_.safe_until_us = journal_.newest ? journal_.safe_until_us : proven_us;
  request_.seeks_repairs = !facts.waits || !of_sources_.empty();
  const uint64_t boundary =
      preflight_.plan.database ? preflight_.plan.database->captured.boundary.index : 0;
  ASSIGN_OR_RETURN(preflight_.plan,
                   restore::MakePlan(handle_, request_, std::exchange(preflight_.plan, {})));
  const restore::RestorePlan& plan = preflight_.plan;
  if (plan.database && plan.database->captured.boundary.index != boundary) {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle_));
    RETURN_IF_ERROR(ProbeValues(log.get(), &preflight_));
  }
  restore::Losses unseen = preflight_.AllLosses();
  std::erase_if(unseen, [this](const restore::Loss& one) {
    return restore::IsCovered(one, journal_.losses);
  });
  const auto is_unplanned = [this](const Incident& one) {
    return !restore::IsOfFiles(one) || one.last_good_index < journal_.good_files;
  };
  // The operator is asked again if a new loss needs consent or awaits a copy, if a database or a
  // folder has appeared or vanished, or if --as-of does not cover an open incident.
  outcome->outdated =
      !restore::BlockingLosses(unseen, restore::RestoreKind::kTakeover, /*accept_loss=*/false)
           .empty() ||
      restore::FindLoss(unseen, restore::LossKind::kAwaitsCopy) != nullptr ||
      plan.database.has_value() != facts.database.has_value() ||
      plan.files.sources.empty() == facts.directory.has_value() ||
      (!setting_.restore_target.IsGiven() && !open_.empty()) ||
      (journal_.good_files != 0 && std::ranges::any_of(open_, is_unplanned));
  if (outcome->outdated) return {};
  if (!journal_.newest) journal_.safe_until_us = plan.safe_until_us;
  journal_.losses = switch_.losses;
  const RepairCommands before = std::exchange(journal_.repairs, {});
  TakeLosses();
  TakeAccount();
  journal_.repairs.shown = before.shown && before.commands == journal_.repairs.commands;
  return {};
}

// No agent adds anything to the log any more.
Status TakeoverAttempt::PinRecoveryPoint(TakeoverOutcome* outcome) {
  RETURN_IF_ERROR(handle_.cluster()->Refresh());
  ASSIGN_OR_RETURN(open_, restore::OpenIncidents(handle_));
  RETURN_IF_ERROR(PlanAgain(outcome));
  if (outcome->outdated) return {};
  LeaveBehind(given_up_, &journal_);
  LeaveBehind(std::exchange(of_sources_, {}), &journal_);
  for (const Msg& note : preflight_.plan.notes) journal_.remarks.push_back(note);
  const TakeoverFacts& facts = preflight_.facts;
  ASSIGN_OR_RETURN(writers_, ReadWriters(handle_));
  for (const auto& [source, items] : writers_) {
    const WriterInstance instance = items.claim.value_or(WriterClaim()).instance;
    const common::TargetStateReport* const state_report = preflight_.StateReportOf(source);
    if (items.claim && instance.system != common::InstanceOfThisProcess().system &&
        (state_report == nullptr || !state_report->is_writer))
      journal_.former_host = instance.host;
    journal_.writers[source] = {items.id(), instance.run};
  }
  journal_.rebuilds = journal_.from.empty() && IsOwnServer();
  journal_.database = facts.database ? facts.database->name : "";
  journal_.dir = facts.directory ? facts.directory->dir : "";
  journal_.warm_dir = facts.directory && facts.directory->warm;
  ASSIGN_OR_RETURN(const restore::PlanRequest now, restore::RequestAtSite(handle_, {}));
  journal_.stopped_index = now.last;
  journal_.standbys = setting_.local.standbys;
  return {};
}

Status TakeoverAttempt::AskSources(TakeoverOutcome* outcome) {
  ASSIGN_OR_RETURN(of_sources_, AskOldSources(setting_, *facts_, journal_));
  outcome->silent = restore::FindLoss(of_sources_, restore::LossKind::kSilentAgent) != nullptr;
  outcome->has_work = restore::FindLoss(of_sources_, restore::LossKind::kStillWorks) != nullptr;
  return {};
}

Status TakeoverAttempt::ResumeOldSources() const {
  // Before a journal counts, only this attempt knows which agents it has stopped.
  for (const std::string& source : phase() == TakeoverPhase::kUnbegun ? stopped_ : journal_.awaited)
    RETURN_IF_ERROR(common::ResumeSource(handle_, source));
  return {};
}

// ---- The ends -----------------------------------------------------------------------------------

void TakeoverAttempt::PassOnChoices() {
  if (facts_->did.contains(TakeoverAction::kAwaitFiles)) return;
  if (phase() == TakeoverPhase::kUnbegun) {
    return handle_.audience()->Note(
        Msg("The last records of the other site change the plan. Nothing is restored yet."));
  }
  command_->setting.options.dir = journal_.dir;
  command_->setting.options.database = journal_.database;
  handle_.audience()->Note(
      Msg("SPSE has worked at the other site meanwhile. The takeover begins again, and brings that "
          "too."));
}

Status TakeoverAttempt::Refusal() const {
  if (!facts_->did.contains(TakeoverAction::kAgree))
    RETURN_IF_ERROR(RefuseOtherPlace(setting_, preflight_));
  if (phase() == TakeoverPhase::kUnbegun)
    return {Code::kUnavailable, Msg("the log has changed since the plan was made")};
  if (phase() < TakeoverPhase::kMoved) return RefusalOfSources(of_sources_);
  return {Code::kPrecondition,
          Msg("the restored data is gone, or another agent has taken its place"),
          Msg("see kembarctl status, and then type the same command again")};
}

// A restore takes much longer than the watch before the switch, so a lost site may be back by now.
void TakeoverAttempt::FindReturnedSites() {
  const client::NodeView here = handle_.cluster()->Ask(journal_.site);
  const v1::LogStatus* const log = here.Log(handle_.log());
  if (!journal_.site_lost || journal_.rebuilds || log == nullptr) return;
  for (const v1::PeerStatus& peer : log->peers()) {
    const bool ran_spse = peer.name() == journal_.from && !journal_.from_only_kept;
    if (peer.connected() && (ran_spse || absent_.contains(peer.name())))
      journal_.returned.insert(peer.name());
  }
}

TakeoverResult TakeoverAttempt::End() {
  FindReturnedSites();
  const TakeoverHistory late = LateAtSite(handle_, journal_.site);
  std::vector<std::string> named =
      PackagesOfOutcome(journal_.recovery, journal_.losses, journal_.repairs);
  for (const auto& [package, data] : late.Late()) named.push_back(package);
  const PackageLabels labels = client::LabelsOrKeys(handle_, named);
  const auto last_lines = [&](bool reads_files) {
    // The reading of files pushes the plan off the screen.
    return TakeoverFinalReport(journal_, late, preflight_.facts.real, command_->start_ns,
                               /*below_plan=*/options().one_screen && !reads_files, labels);
  };
  if (!journal_.warm_dir) return last_lines(/*reads_files=*/false);
  return ReadTrustedFiles(handle_, preflight_.plan.files, journal_.dir, last_lines);
}

// Lets the agents record again, if a takeover by another server was given up. Those that a takeover
// by this server has replaced stay stopped.
Status TakeoverAttempt::ResumeOwnSources() const {
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle_));
  bool resumed = false;
  for (const auto& [source, items] : writers) {
    const common::TargetStateReport* const state_report = preflight_.StateReportOf(source);
    const bool is_replaced =
        state_report != nullptr
            ? state_report->move == common::MoveSign::kOffered
            : journal_.writers.contains(source) && !IsTaken(journal_, source, items);
    if (is_replaced || !items.IsStopped()) continue;
    RETURN_IF_ERROR(common::ResumeSource(handle_, source));
    resumed = true;
  }
  if (!setting_.starts_agent) return {};
  return RunToEnd({"systemctl", resumed ? "restart" : "start", "kembar-agent"});
}

// The answer names only what the inspection has found.
void TakeoverAttempt::NameLivePlaces() {
  const OfficePlaces places = preflight_.runs_here.value_or(OfficePlaces());
  journal_.database = places.database;
  journal_.dir = places.dir;
  if (!places.files || common::IsLive(places.files->state)) return;
  journal_.dir.clear();
  journal_.warm_dir = false;
  handle_.audience()->Note(Msg("Another agent records the uploads, so they were not looked at."));
}

// SPSE may be at work by now, so nothing is touched that it may have changed.
Result<TakeoverResult> TakeoverAttempt::EndAgain() {
  handle_.audience()->Note(Msg("This takeover was finished before. Nothing is restored again."));
  NameLivePlaces();
  RETURN_IF_ERROR(ResumeOwnSources());
  return End();
}

// The takeover that made the result may have written agent.toml into a wrong --config-dir.
Status TakeoverAttempt::GiveResultAnAgent() {
  const LocalAgent& local = setting_.local;
  if (!AwaitsItsAgent(preflight_) || !local.sources.empty() || local.other_log) return {};
  RETURN_IF_ERROR(OpenSteps());
  const size_t remarks_before = journal_.remarks.size();
  RETURN_IF_ERROR(steps_->WriteAgent());
  if (setting_.starts_agent) RETURN_IF_ERROR(steps_->StartAgent());
  for (size_t i = remarks_before; i < journal_.remarks.size(); ++i)
    handle_.audience()->Note(journal_.remarks[i]);
  return {};
}

Result<TakeoverResult> TakeoverAttempt::KeepRunning() {
  const TakeoverFacts& facts = preflight_.facts;
  handle_.audience()->Note(RunsHereMsg(preflight_));
  NameLivePlaces();
  std::map<std::string, std::string> results;
  if (facts.switches) {
    ASSIGN_OR_RETURN(switch_, PlanSwitch(setting_, facts));
    handle_.audience()->Note(Msg("Make {} the primary site.", {SiteName(options().to)}));
    handle_.audience()->Note(DoubtsText());
    RETURN_IF_ERROR(
        handle_.audience()->Confirm(Msg("Type {} to continue:", {options().to}), options().to));
    RETURN_IF_ERROR(Switch());
    results[kFailoverStep] = kStepDone;
  }
  RETURN_IF_ERROR(GiveResultAnAgent());
  RETURN_IF_ERROR(ResumeOwnSources());
  return TakeoverResult{
      TakeoverJson(journal_, results, command_->start_ns),
      Msg("{} is the primary site. Nothing had to be restored.", {SiteName(options().to)}) + "\n"};
}

}  // namespace kembar::office
