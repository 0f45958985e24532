// SPDX-License-Identifier: Apache-2.0
// course.h — the state machine of a takeover (docs/internals/architecture.md, "The course of a
// takeover"). The loop in takeover.cc runs each action, and reports its outcome.
//
// A command makes one attempt, or a few: it begins again when its plan is outdated. An attempt
// knows nothing of earlier ones but the journal. So a command that was killed goes the same way.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>

namespace kembar::office {

enum class TakeoverPhase : uint8_t {
  kUnbegun,     // no journal counts. All that happens here can be repeated
  kRestoring,   // the old agents are stopped, and the recovery point is chosen
  kCompared,    // the result is as planned
  kConfigured,  // the database has the office's name, and agent.toml is written
  kMoved,       // the result is marked, and only its agent may record
  kFinished,
};

// The part of the journal that says how far the takeover has come. Only Advance changes it.
struct CourseProgress {
  TakeoverPhase phase = TakeoverPhase::kUnbegun;
  bool has_rows = false, has_files = false;  // they were restored
  bool at_gate = false;                      // the awaited agents may record again
  bool agent_started = false;
  bool operator==(const CourseProgress&) const = default;
};

enum class TakeoverAction : uint8_t {
  kReadJournal,  // takes it, if it is about this takeover and the log has not gone on without it
  kPreflight,    // makes the plan, and looks at this server
  kDropJournal,
  kAgree,
  kAwaitFiles,
  kSwitch,
  kEmptyJournal,
  kStopSources,
  kPinRecoveryPoint,  // plans again, now that no agent adds anything
  kExamineOld,
  kAddOwner,
  kRecheckRows,
  kRecheckFiles,
  kChooseDatabase,  // the warm standby, or a new one
  kBuildDatabase,
  kFillFiles,
  kCompare,
  kOpenGate,
  kAskSources,
  kCloseGate,
  kResumeSources,
  kChooseSetAsideName,
  kConfigure,
  kMoveSources,
  kInspectResult,
  kStartAgent,
  kConclude,
  kTrustSchema,  // a superuser creates what a finished takeover has left out
  // These end an attempt.
  kBeginAgain,
  kFail,
  kKeepRunning,  // nothing has to be restored
  kEndAgain,     // it was finished before
  kEnd,
};

// How an action went.
struct TakeoverOutcome {
  bool failed = false;
  bool outdated = false;   // the plan no longer fits the log
  bool silent = false;     // an old agent has not answered
  bool has_work = false;   // SPSE has worked at the place that the action has looked at
  bool unchecked = false;  // the database is there, but must be compared again
  bool rows_gone = false, files_gone = false;  // they must be restored again
};

// What the command has seen of the log and of this server.
struct TakeoverObservation {
  bool runs_here = false;    // SPSE can work here as it is (tools/common/target/target_state.h)
  bool goes_back = false;    // another recovery point is wanted than this server has
  bool other_place = false;  // the command names another place than the one where SPSE can work
  bool taken = false;        // a new agent has taken a source of the journal
  bool superseded = false;   // that is not the agent of this server
  bool switches = false;     // the primary site changes, or a site is left out
  bool hands_over = false;   // the old primary site takes the orders for the agents
  bool lacks_files = false;  // they are still on their way to this site
  bool rows = false, files = false;  // the log has them
  bool awaits = false;               // there are agents that the gate must ask
  bool starts_agent = false, accepts_loss = false;
  bool trusts_more = false;  // --trust-schema is given, and parts were refused without it
};

struct CourseFacts {
  TakeoverObservation seen = {};
  std::map<TakeoverAction, TakeoverOutcome> did = {};  // in this attempt
  std::set<TakeoverAction> repeated = {};  // each action makes a command begin again only once

  TakeoverOutcome Of(TakeoverAction action) const {
    return did.contains(action) ? did.at(action) : TakeoverOutcome();
  }
  bool IsAgreed() const {
    return did.contains(TakeoverAction::kAgree) && !Of(TakeoverAction::kAgree).failed;
  }
  bool TargetHasWork() const {
    return Of(TakeoverAction::kRecheckRows).has_work || Of(TakeoverAction::kRecheckFiles).has_work;
  }
  // Whether a new attempt would bring what the gate finds at the old site.
  bool MayBringNewWork() const {
    return !TargetHasWork() && !repeated.contains(TakeoverAction::kAskSources);
  }
};

TakeoverAction NextTakeoverAction(const CourseProgress& progress, const CourseFacts& facts);
// Takes how an action went. True: the journal must be saved before the next one.
bool Advance(TakeoverAction action, const TakeoverOutcome& outcome, CourseProgress* progress,
             CourseFacts* facts);

}  // namespace kembar::office
