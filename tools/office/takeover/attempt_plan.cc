// SPDX-License-Identifier: Apache-2.0
// attempt_plan.cc — see attempt.h: makes the plan, shows it, and asks. Nothing is changed here.
#include <algorithm>
#include <utility>

#include "node/service/language.h"
#include "tools/common/client/package_labels.h"
#include "tools/common/history/drills.h"
#include "tools/office/switching/lost_agents.h"
#include "tools/office/takeover/attempt.h"
#include "tools/office/takeover/login.h"
#include "tools/office/takeover/old_files.h"
#include "tools/office/takeover/preview_text.h"
#include "tools/office/takeover/readiness.h"
#include "tools/office/takeover/repair_commands.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/plan/remote_account.h"
#include "tools/restore/rows/log_sums.h"

namespace kembar::office {

bool TakeoverAttempt::IsAbout(const TakeoverJournal& found) const {
  return found.log == handle_.log() && found.site == options().to &&
         (!setting_.restore_target.IsGiven() || setting_.restore_target.text == found.as_of);
}

// Whether the command goes on in the places of the interrupted takeover. If not, it says so.
bool TakeoverAttempt::KeepsPlaces() const {
  bool keeps = true;
  for (const auto& [wanted, begun] :
       {std::pair(options().database, found_.database), std::pair(options().dir, found_.dir)}) {
    if (wanted.empty() || begun.empty() || wanted == begun) continue;
    keeps = false;
    handle_.audience()->Note(
        Msg("The interrupted takeover was restoring into {}. This one starts over in {}.",
            {begun, wanted}));
  }
  return keeps;
}

// A finished takeover counts until a new incident is a reason to restore.
Status TakeoverAttempt::TakeJournal() {
  ASSIGN_OR_RETURN(found_, ReadJournal(options().config_dir));
  ASSIGN_OR_RETURN(open_, restore::OpenIncidents(handle_));
  ASSIGN_OR_RETURN(writers_, ReadWriters(handle_));
  const bool finished = found_.progress.phase == TakeoverPhase::kFinished;
  const common::LogView view = View();
  absent_.insert_range(options().without);
  for (const v1::Member& site : view.config.left_out()) absent_.insert(site.name());
  const bool continues = view.primary == found_.site && IsCurrent(found_, writers_);
  if (!IsAbout(found_) || !(finished ? open_.empty() : continues)) return {};
  // After the move SPSE may work on the result, so another place is no reason to begin again.
  if (found_.progress.phase < TakeoverPhase::kMoved && !KeepsPlaces()) return {};
  journal_ = found_;
  setting_.options.dir = journal_.dir;
  // SPSE may have got another database since the end.
  setting_.options.database = finished && setting_.local.config.postgres ? "" : journal_.database;
  return {};
}

void TakeoverAttempt::DropJournal() {
  journal_ = {};
  setting_ = command_->setting;
}

Status TakeoverAttempt::MakePlanAndPreflight() {
  const bool resumed = phase() != TakeoverPhase::kUnbegun;
  RETURN_IF_ERROR(resumed ? RecallRecoveryPoint() : ChooseRecoveryPoint());
  if (setting_.lacks_files) request_.lacks_contents = request_.seeks_repairs = false;
  preflight_ = {};  // two lists of files would need twice the memory
  ASSIGN_OR_RETURN(restore::RestorePlan plan, restore::MakePlan(handle_, request_));
  ASSIGN_OR_RETURN(preflight_, RunPreflight(setting_, std::move(plan), resumed));
  for (const auto& [source, items] : writers_) {  // an older journal names all sources
    if (EndsHere(setting_, preflight_, source, items)) journal_.awaited.erase(source);
  }
  return {};
}

Status TakeoverAttempt::RecallRecoveryPoint() {
  ASSIGN_OR_RETURN(request_, restore::RequestAtSite(handle_, {.scope = setting_.Scope()}));
  if (phase() == TakeoverPhase::kFinished) return {};
  request_.later_is_suspect = journal_.later_is_suspect || journal_.progress.at_gate;
  request_.good_files = journal_.good_files;
  request_.target_us = journal_.target_us;
  request_.seeks_repairs = journal_.repairs.shortfall.is_null();
  request_.safe_until_us = journal_.safe_until_us;
  // At the gate the old agents may have recorded again, so the saved index may be an earlier state.
  if (journal_.newest && !journal_.progress.at_gate) {
    request_.last = journal_.index;
  } else {
    request_.as_of = history::AtIndex(journal_.index);
  }
  return {};
}

Status TakeoverAttempt::ChooseRecoveryPoint() {
  RETURN_IF_ERROR(restore::RequireChoice(handle_, setting_.restore_target, open_));
  // The plan of the files names its own cost.
  if (!open_.empty() && !setting_.restore_target.IsLastGoodFiles()) {
    ASSIGN_OR_RETURN(choices_, restore::DescribeChoices(handle_, open_));
  }
  ASSIGN_OR_RETURN(request_, RequestOfTakeover(setting_, open_));
  journal_.newest = !request_.as_of.has_index();
  journal_.later_is_suspect = request_.later_is_suspect;
  journal_.good_files = request_.good_files;
  journal_.target_us = request_.target_us;
  const common::LogView view = View();
  journal_.log = handle_.log();
  journal_.site = options().to;
  journal_.as_of = setting_.restore_target.text;
  const bool leads = view.primary == options().to;
  journal_.site_lost = !options().without.empty();
  if (!journal_.site_lost || leads) {
    lost_ = FindLostAgents(handle_, options().to);
    if (!lost_.empty()) journal_.site_lost = true;
  }
  request_.seeks_repairs = !journal_.newest || journal_.site_lost;
  if (options().without.empty() && !leads && !view.primary.empty()) {
    const client::NodeView* const primary = handle_.cluster()->Find(view.primary);
    if (primary != nullptr && primary->reachable) return {};
    return {Code::kUnavailable, Msg("{} is not responding", {SiteName(view.primary)}),
            Msg("only if that site is lost: kembarctl takeover --to {} --without {}",
                {options().to, view.primary})};
  }
  return {};
}

// Whether an earlier state is wanted than this server has, so that it restores although SPSE could
// work here. The same command may be typed again after its journal was lost: without an open
// incident, a server that has the result of that takeover does not go back again.
bool TakeoverAttempt::GoesBack() const {
  if (journal_.good_files != 0) {
    const restore::GoodFiles& good = preflight_.plan.files.found.good;
    const std::optional<DirectoryFacts>& folder = preflight_.facts.directory;
    return !open_.empty() ||
           (folder && folder->state_report.state != common::TargetState::kOwnResult &&
            !(good.set_back.empty() && good.left_out.empty()));
  }
  const auto has_recovery_point = [this](const auto& place) {
    return place && place->state_report.state == common::TargetState::kOwnResult &&
           place->state_report.restored == preflight_.plan.index;
  };
  return !journal_.newest && !(open_.empty() && (has_recovery_point(preflight_.facts.database) ||
                                                 has_recovery_point(preflight_.facts.directory)));
}

// The command of a finished takeover is typed again, and only a part of this server is amiss. Its
// old recovery point would leave out all that SPSE has done since.
Status TakeoverAttempt::RefuseStaleRecoveryPoint() const {
  const auto may_go_on = [](const auto& place) {
    return place && (place->state_report.state == common::TargetState::kContinues ||
                     place->state_report.state == common::TargetState::kUndetermined);
  };
  if (journal_.IsAsLogged() || found_.progress.phase < TakeoverPhase::kMoved || !IsAbout(found_) ||
      !open_.empty() ||
      !(may_go_on(preflight_.facts.database) || may_go_on(preflight_.facts.directory)))
    return {};
  return {
      Code::kPrecondition,
      Msg("SPSE has worked here since that takeover, but this server lacks a part of its data now"),
      Msg("to bring the newest data: {}",
          {common::TakeoverCommand(preflight_.facts.real, "--as-of")})};
}

// The plan names a source that this server shows to be blocked, so its question covers that one.
// Of any other source, only a person can know that it will not come back. --yes does not say so.
Status TakeoverAttempt::ChooseBlockedSources() {
  if (!journal_.newest || LeavesSiteOut()) return {};
  ASSIGN_OR_RETURN(blocked_, FindBlockedSources(setting_, preflight_, open_));
  client::Audience* const audience = handle_.audience();
  for (const BlockedSource& one : blocked_) {
    if (lost_.contains(one.source)) continue;
    if (!one.is_proven) {
      ASSIGN_OR_RETURN(const bool lives, audience->CanAsk()
                                             ? common::WriterAnswers(handle_, one.source)
                                             : Result<bool>(false));
      if (!lives) continue;
      audience->Note(one.why);
      if (!audience->Agrees(
              Msg("If {} cannot be brought back, type {}. Otherwise press Enter to wait for it:",
                  {one.source, "lost"}),
              "lost"))
        continue;
    }
    given_up_.push_back(LossOfBlocked(one));
    journal_.site_lost = true;
  }
  return {};
}

// Without the option and without a terminal, it waits for all files.
Status TakeoverAttempt::ChooseWhatToWaitFor() {
  client::Audience* const audience = handle_.audience();
  if (!setting_.WaitsForOpen() && !(options().wait_for.empty() && audience->CanAsk())) return {};
  ASSIGN_OR_RETURN(const std::optional<Reopening> reopening,
                   ForecastReopening(setting_, preflight_));
  if (!reopening) return {};
  if (!command_->agreed) audience->Note(reopening->text);
  if (!setting_.WaitsForOpen()) {
    const bool opens = audience->Agrees(
        Msg("Type {} to start SPSE before the old files are back, or press Enter to wait for all:",
            {"open"}),
        "open");
    command_->setting.options.wait_for = setting_.options.wait_for = opens ? "open" : "all";
    if (!opens) return {};
  }
  journal_.defers = true;
  preflight_.facts.directory->later_files = reopening->later_files;
  preflight_.facts.directory->later_bytes = reopening->later_bytes;
  return CheckAgentKnowsFills();
}

Status TakeoverAttempt::DraftJournal() {
  const TakeoverFacts& facts = preflight_.facts;
  journal_.remarks = command_->of_rehearsal;
  if (facts.database) {
    journal_.remarks.append_range(facts.database->blocking_settings);
    if (const Msg zone = ZoneWarning(facts.database->zones); !zone.empty())
      journal_.remarks.push_back(zone);
  } else if (!facts.directory) {
    journal_.remarks.push_back(Msg("The log holds no database and no directory."));
  }
  for (const Msg& warning : LoginWarnings(preflight_)) journal_.remarks.push_back(warning);
  if (!setting_.lacks_files) {
    ASSIGN_OR_RETURN(switch_, PlanSwitch(setting_, facts));
  }
  journal_.safe_until_us = preflight_.plan.safe_until_us;
  journal_.from = facts.lost.empty() ? facts.leaving : facts.lost.front();
  journal_.from_only_kept = !facts.leaving.empty() && !lost_.empty();
  // An unfinished takeover may have made the switch on which this one builds.
  if (IsAbout(found_) && found_.progress.phase < TakeoverPhase::kMoved &&
      !IsTaken(found_, writers_)) {
    if (!facts.switches) {
      journal_.from = found_.from;
      journal_.from_only_kept = found_.from_only_kept;
    }
    for (const restore::Loss& loss : found_.losses) {
      if (restore::OriginOf(loss.kind) == restore::LossOrigin::kSwitch &&
          !restore::IsCovered(loss, switch_.losses))
        switch_.losses.push_back(loss);
    }
  }
  journal_.losses = switch_.losses;
  LeaveBehind(given_up_, &journal_);
  return {};
}

// The journal keeps the kinds of losses that it has, unless the target is still to be built.
void TakeoverAttempt::TakeLosses() {
  journal_.index = preflight_.plan.index;
  if (journal_.repairs.shortfall.is_null()) journal_.repairs = RepairsOf(setting_, preflight_);
  if (journal_.progress.at_gate || phase() >= TakeoverPhase::kMoved) return;
  const bool built = journal_.progress.has_rows;
  std::erase_if(journal_.losses, [built](const restore::Loss& one) {
    return restore::IsOfTarget(one.kind) && !built;
  });
  const restore::Losses kept = journal_.losses;
  for (restore::Loss& loss : preflight_.AllLosses()) {
    if (restore::FindLoss(kept, loss.kind) == nullptr && !(built && restore::IsOfTarget(loss.kind)))
      journal_.losses.push_back(std::move(loss));
  }
}

// While this site still fetches its files, those that it lacks are not missing.
void TakeoverAttempt::TakeAccount() {
  const bool may_lack = request_.seeks_repairs || journal_.MayLackWork();
  journal_.recovery = may_lack && !setting_.lacks_files
                          ? restore::AccountOfPlan(handle_, request_, preflight_.plan)
                          : RecoveryAccount();
}

Msg TakeoverAttempt::DoubtsText() const {
  if (!switch_.request.accept_loss) return {};
  Msg text = Msg("Warning: you accept that data may be lost. This is known:") + "\n";
  for (const Msg& line : switch_.foreseen.lines) text += Msg("  {}", {line}) + "\n";
  return text;
}

bool TakeoverAttempt::IsOwnServer() const {
  return std::ranges::any_of(writers_, [this](const auto& one) {
    return IsReadByOwnAgent(setting_, preflight_, one.first, one.second);
  });
}

Msg TakeoverAttempt::CautionsText() const {
  const bool waits = preflight_.facts.waits || (journal_.newest && !LeavesSiteOut() &&
                                                lost_.size() + given_up_.size() < writers_.size());
  Msg text;
  if (options().accept_loss && waits) {
    text = Msg("Warning: if its agent does not respond, you accept the loss of what it has not "
               "recorded.") +
           "\n";
  }
  Msg stop;
  if (IsOwnServer()) {
    stop = Msg("Stop SPSE on this server before you go on.") + "\n";
  } else if (preflight_.facts.waits && preflight_.plan.shortfall.unfinished.empty() &&
             blocked_.empty() && request_.doubted.empty()) {
    stop = Msg("Stop SPSE at the other site before you go on. Then nothing is lost.") + "\n";
  } else if (waits) {
    stop = Msg("Stop SPSE at the other site before you go on.") + "\n";
  }
  return stop + text + DoubtsText() + choices_;
}

// A script retires the old agent itself. The question of the takeover covers the returned line.
Msg TakeoverAttempt::OfferToRetireOldAgent() {
  journal_.retires = handle_.audience()->CanAsk() && !options().for_program && !IsOwnServer() &&
                     phase() < TakeoverPhase::kMoved && !journal_.StatesRecoveryPoint();
  if (!journal_.retires) return {};
  return Msg("Afterwards the old server looks for late bids, and disables its agent.") + "\n";
}

// Whether the consent from before the wait for the files still holds: it must cover each loss that
// is more than a note. It is used only once.
bool TakeoverAttempt::WasAgreed() {
  const std::optional<TakeoverJournal> agreed = std::exchange(command_->agreed, std::nullopt);
  if (!agreed || agreed->site_lost != journal_.site_lost) return false;
  return std::ranges::all_of(journal_.losses, [&agreed](const restore::Loss& one) {
    return restore::PolicyOf(one.kind, restore::RestoreKind::kTakeover) ==
               restore::LossPolicy::kNote ||
           restore::IsCovered(one, agreed->losses);
  });
}

// The question and the wait for a lost site leave time for this reading. While the old agents still
// record, the boundary moves, and it would be in vain.
Status TakeoverAttempt::BeginLogSums() {
  std::optional<restore::DatabaseCopy>& copy = preflight_.plan.database;
  if (!copy || preflight_.facts.waits || setting_.lacks_files) return {};
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle_));
  copy->sums = restore::LogSums::BeginEarly(*log, copy->migration, copy->captured.boundary.index);
  return {};
}

Status TakeoverAttempt::Agree() {
  const bool resumed = phase() != TakeoverPhase::kUnbegun;
  if (!resumed) {
    RETURN_IF_ERROR(RefuseStaleRecoveryPoint());
    RETURN_IF_ERROR(AskAboutPlaces(&setting_, &preflight_));
    command_->setting = setting_;
    RETURN_IF_ERROR(ChooseBlockedSources());
    RETURN_IF_ERROR(ChooseWhatToWaitFor());
    RETURN_IF_ERROR(DraftJournal());
  }
  preflight_.facts.waits = journal_.newest && !journal_.site_lost;
  preflight_.facts.may_replace |= GoesBack();
  agenda_ = MakeAgenda(preflight_.facts, preflight_.AllLosses());
  TakeLosses();
  const std::string site = SiteName(options().to);
  if (std::ranges::any_of(agenda_.lacks, &CheckResult::blocks)) {
    const Status first = std::ranges::find_if(agenda_.lacks, &CheckResult::blocks)->result;
    if (agenda_.lacks.size() > 1) handle_.audience()->Note(LacksText(agenda_.lacks));
    return first.Prepend(Msg("{} cannot take over", {site}));
  }
  TakeoverPreview preview{.site = options().to,
                          .agenda = agenda_,
                          .notes = preflight_.plan.notes,
                          .losses = journal_.losses,
                          .more_may_come = !resumed && journal_.newest,
                          .repairs = journal_.repairs,
                          .log = handle_.log()};
  if (!resumed && preflight_.facts.database && !IsOwnServer()) {
    ASSIGN_OR_RETURN(const auto log, history::OpenLog(handle_));
    const v1::AsOf restored = history::AtIndex(preflight_.plan.index);
    preview.notes.push_back(history::DescribeLastRehearsal(*log, options().to, restored).text);
  }
  if (!resumed) TakeAccount();
  preview.labels = client::LabelsOrKeys(
      handle_, PackagesOfOutcome(journal_.recovery, preview.losses, preview.repairs));
  if (!resumed && !preflight_.facts.waits) {
    preview.account = journal_.Account();
    journal_.shown_account =
        AccountText(*preview.account, preview.labels, options().to, preview.log);
  }
  Msg cautions;
  if (!resumed) {
    cautions = CautionsText();
  } else if (!journal_.awaited.empty() && phase() < TakeoverPhase::kMoved) {
    cautions = Msg("Stop SPSE at the other site before you go on.") + "\n";
  }
  cautions += OfferToRetireOldAgent();
  handle_.audience()->Note(QuestionText(
      preview, cautions, resumed ? std::optional(StepResults(journal_)) : std::nullopt));
  journal_.repairs.shown = true;
  journal_.shown = journal_.losses;
  if (!resumed) RETURN_IF_ERROR(BeginLogSums());
  if (WasAgreed()) return {};
  const Msg refusal = !command_->of_rehearsal.empty()
                          ? Msg("not confirmed; only the rehearsal was ended")
                          : Msg("not confirmed; nothing was changed");
  return handle_.audience()->Confirm(Msg("Type {} to continue:", {options().to}), options().to,
                                     refusal);
}

}  // namespace kembar::office
