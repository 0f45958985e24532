// SPDX-License-Identifier: Apache-2.0
// attempt.h — runs the actions that course.h chooses, and reports its observations. It neither
// chooses the next action nor saves the journal.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/office/takeover/old_sources.h"
#include "tools/office/takeover/steps.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::office {

// What the attempts of one command share.
struct TakeoverCommandState {
  TakeoverSetting setting;
  int64_t start_ns = 0;
  std::vector<Msg> of_rehearsal = {};          // what ending it has left for people
  std::optional<TakeoverJournal> agreed = {};  // before the wait for the files
};

class TakeoverAttempt {
 public:
  // Both must outlive this object.
  TakeoverAttempt(TakeoverCommandState* command, const CourseFacts* facts)
      : command_(command),
        facts_(facts),
        handle_(command->setting.handle),
        setting_(command->setting) {}

  // For an action that does not end the attempt. It leaves `outcome->failed` to the caller.
  Status Do(TakeoverAction action, TakeoverOutcome* outcome);
  TakeoverObservation Seen() const;
  TakeoverJournal& journal() { return journal_; }

  // These end it.
  void PassOnChoices();
  Status Refusal() const;  // if the course fails although no action has
  Result<TakeoverResult> KeepRunning();
  Result<TakeoverResult> EndAgain();
  TakeoverResult End();

 private:
  const common::TakeoverOptions& options() const { return setting_.options; }
  common::LogView View() const {
    return common::MakeLogView(handle_.cluster()->nodes(), handle_.log());
  }
  TakeoverPhase phase() const { return journal_.progress.phase; }
  bool LeavesSiteOut() const { return !options().without.empty() && preflight_.facts.switches; }
  bool IsAbout(const TakeoverJournal& found) const;
  bool GoesBack() const;

  // attempt_plan.cc: all up to the question
  Status TakeJournal();
  bool KeepsPlaces() const;
  void DropJournal();
  Status MakePlanAndPreflight();
  Status RecallRecoveryPoint();
  Status ChooseRecoveryPoint();
  Status Agree();
  Status RefuseStaleRecoveryPoint() const;
  Status ChooseBlockedSources();
  Status ChooseWhatToWaitFor();
  Status DraftJournal();
  void TakeLosses();
  void TakeAccount();
  Msg DoubtsText() const;
  bool IsOwnServer() const;  // SPSE has run here until now
  Msg CautionsText() const;
  Msg OfferToRetireOldAgent();
  bool WasAgreed();
  Status BeginLogSums();

  void Announce(TakeoverAction action);
  Status OpenSteps();
  Status GiveResultAnAgent();
  Status DoStep(TakeoverAction action, TakeoverOutcome* outcome);
  Status AwaitFiles();
  Status Switch();
  Result<std::set<std::string>> SkippedSources() const;
  Status StopOldSources();
  Status PlanAgain(TakeoverOutcome* outcome);
  Status PinRecoveryPoint(TakeoverOutcome* outcome);
  Status AskSources(TakeoverOutcome* outcome);
  Status ResumeOldSources() const;
  Status ResumeOwnSources() const;
  void NameLivePlaces();
  void FindReturnedSites();

  TakeoverCommandState* const command_;
  const CourseFacts* const facts_;
  const client::LogHandle handle_;
  TakeoverSetting setting_;
  TakeoverJournal found_, journal_;  // the one in the file, and that of this attempt
  std::map<std::string, WriterItems> writers_;
  std::vector<Incident> open_;
  restore::PlanRequest request_;
  Preflight preflight_;
  TakeoverAgenda agenda_;
  std::string announced_;  // the step
  Msg choices_;            // what the choices of an open incident leave out
  PlannedSwitch switch_;
  std::set<std::string> lost_;  // the sources that an earlier failover has left behind
  std::set<std::string> absent_;  // the sites that this or an earlier command leaves out
  std::vector<BlockedSource> blocked_;
  restore::Losses given_up_;            // those of them that are not waited for
  std::set<std::string> stopped_;       // the sources whose agents this attempt has told to stop
  restore::Losses of_sources_;          // what the last question to the old agents has found
  std::optional<TakeoverSteps> steps_;  // it uses the members above
};

}  // namespace kembar::office
