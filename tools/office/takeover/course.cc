// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/course.h"

#include <initializer_list>
#include <optional>
#include <utility>

namespace kembar::office {
namespace {

// The first action that is needed, and that this attempt has not done.
std::optional<TakeoverAction> FirstUndone(
    const CourseFacts& facts, std::initializer_list<std::pair<TakeoverAction, bool>> actions) {
  for (const auto& [action, needed] : actions) {
    if (needed && !facts.did.contains(action)) return action;
  }
  return std::nullopt;
}

// The action that has failed, or has found that the plan is outdated.
std::optional<TakeoverAction> SetbackOf(const CourseFacts& facts, bool TakeoverOutcome::*kind) {
  for (const auto& [action, outcome] : facts.did) {
    if (outcome.*kind) return action;
  }
  return std::nullopt;
}

// The takeover may never be typed again. So the old agents record on, unless a journal counts.
TakeoverAction AfterSetback(const CourseProgress& progress, const CourseFacts& facts,
                            TakeoverAction end) {
  const bool has_stopped =
      progress.phase == TakeoverPhase::kUnbegun && facts.did.contains(TakeoverAction::kStopSources);
  return FirstUndone(facts, {{TakeoverAction::kResumeSources, has_stopped}}).value_or(end);
}

TakeoverAction WhileUnbegun(const CourseFacts& facts) {
  using enum TakeoverAction;
  const TakeoverObservation& seen = facts.seen;
  if (seen.runs_here && !seen.goes_back && !facts.did.contains(kAgree))
    return seen.other_place ? kFail : kKeepRunning;
  // Only a primary can take the order to stop. If there is none, the switch comes first.
  return FirstUndone(facts, {{kAgree, true},
                             {kAwaitFiles, seen.lacks_files},
                             {kSwitch, seen.switches && !seen.hands_over},
                             {kEmptyJournal, true},
                             {kStopSources, true},
                             {kSwitch, seen.switches}})
      .value_or(kPinRecoveryPoint);
}

// That an earlier attempt has restored something does not prove that it is still there.
std::optional<TakeoverAction> WhileRestoring(const CourseProgress& progress,
                                             const CourseFacts& facts) {
  using enum TakeoverAction;
  const bool resumed = !facts.did.contains(kPinRecoveryPoint);
  const bool lacks_rows = facts.seen.rows && !progress.has_rows;
  return FirstUndone(
      facts, {{kExamineOld, true},
              {kRecheckRows, resumed && progress.has_rows && !facts.did.contains(kBuildDatabase)},
              {kRecheckFiles, resumed && progress.has_files && !facts.did.contains(kFillFiles)},
              {kAddOwner, facts.seen.files && !progress.has_files},
              {kChooseDatabase, lacks_rows},
              {kBuildDatabase, lacks_rows},
              {kFillFiles, facts.seen.files && !progress.has_files},
              {kCompare, progress.phase == TakeoverPhase::kRestoring}});
}

// The "gate" is the last check whether SPSE has worked at the old site since the restore began.
// Each attempt asks the old agents once more. New work starts another attempt that brings it, if
// that is possible. Otherwise work or silence needs --accept-loss. Nothing: the gate is passed.
std::optional<TakeoverAction> AtTheGate(const CourseFacts& facts) {
  using enum TakeoverAction;
  if (!facts.seen.awaits) return std::nullopt;
  if (const auto action = FirstUndone(facts, {{kOpenGate, true}, {kAskSources, true}}))
    return action;
  const TakeoverOutcome asked = facts.Of(kAskSources);
  const bool brings = asked.has_work && facts.MayBringNewWork();
  if (brings || ((asked.has_work || asked.silent) && !facts.seen.accepts_loss))
    return FirstUndone(facts, {{kResumeSources, true}}).value_or(brings ? kBeginAgain : kFail);
  return FirstUndone(facts, {{kCloseGate, true}});
}

TakeoverAction BeforeTheMove(const CourseProgress& progress, const CourseFacts& facts) {
  using enum TakeoverAction;
  const TakeoverObservation& seen = facts.seen;
  if (seen.superseded) return kDropJournal;
  if (!facts.did.contains(kAgree)) return kAgree;
  if (!seen.rows && !seen.files) return kConclude;
  // Once a source is taken, SPSE may run here, and nothing is restored again.
  if (seen.taken) return kMoveSources;
  if (const auto action = WhileRestoring(progress, facts)) return *action;
  if (const auto action = AtTheGate(facts)) return *action;
  if (progress.phase == TakeoverPhase::kConfigured) return kMoveSources;
  return FirstUndone(facts, {{kChooseSetAsideName, seen.rows}}).value_or(kConfigure);
}

// No success is claimed without inspecting this server.
TakeoverAction AfterTheMove(const CourseProgress& progress, const CourseFacts& facts) {
  using enum TakeoverAction;
  const TakeoverObservation& seen = facts.seen;
  if (facts.did.contains(kConclude)) return kEnd;
  if (facts.did.contains(kMoveSources) && !facts.did.contains(kInspectResult))
    return kInspectResult;
  if (!seen.runs_here) return facts.did.contains(kInspectResult) ? kFail : kDropJournal;
  if (seen.other_place && !facts.did.contains(kAgree)) return kFail;
  if (progress.phase == TakeoverPhase::kFinished)
    return FirstUndone(facts, {{kTrustSchema, seen.trusts_more}})
        .value_or(seen.switches ? kKeepRunning : kEndAgain);
  return FirstUndone(facts, {{kAgree, true}, {kStartAgent, seen.starts_agent}}).value_or(kConclude);
}

void GoForward(TakeoverAction action, const CourseFacts& facts, CourseProgress* progress) {
  using enum TakeoverAction;
  switch (action) {
    case kPinRecoveryPoint: progress->phase = TakeoverPhase::kRestoring; break;
    case kBuildDatabase: progress->has_rows = true; break;
    case kFillFiles: progress->has_files = true; break;
    case kCompare: progress->phase = TakeoverPhase::kCompared; break;
    case kOpenGate: progress->at_gate = true; break;
    case kCloseGate: progress->at_gate = false; break;
    case kResumeSources:
      // An outdated result is given up, unless SPSE has worked on it. The journal then counts no
      // more.
      if (facts.Of(kAskSources).has_work && !facts.TargetHasWork()) progress->at_gate = false;
      break;
    case kConfigure: progress->phase = TakeoverPhase::kConfigured; break;
    case kMoveSources: progress->phase = TakeoverPhase::kMoved; break;
    case kStartAgent: progress->agent_started = true; break;
    case kConclude: progress->phase = TakeoverPhase::kFinished; break;
    default: break;
  }
}

}  // namespace

TakeoverAction NextTakeoverAction(const CourseProgress& progress, const CourseFacts& facts) {
  using enum TakeoverAction;
  if (SetbackOf(facts, &TakeoverOutcome::failed)) return AfterSetback(progress, facts, kFail);
  if (const auto outdated = SetbackOf(facts, &TakeoverOutcome::outdated))
    return AfterSetback(progress, facts, facts.repeated.contains(*outdated) ? kFail : kBeginAgain);
  if (const auto action = FirstUndone(facts, {{kReadJournal, true}, {kPreflight, true}}))
    return *action;
  if (progress.phase == TakeoverPhase::kUnbegun) return WhileUnbegun(facts);
  return progress.phase < TakeoverPhase::kMoved ? BeforeTheMove(progress, facts)
                                                : AfterTheMove(progress, facts);
}

// NextTakeoverAction chooses actions that `facts->did` lacks, so erasing one makes it run again.
// Progress is saved only once the operator has agreed and the recovery point is chosen, except that
// kEmptyJournal and kTrustSchema always save the journal.
bool Advance(TakeoverAction action, const TakeoverOutcome& outcome, CourseProgress* progress,
             CourseFacts* facts) {
  using enum TakeoverAction;
  if (action == kBeginAgain) {
    facts->repeated.insert(SetbackOf(*facts, &TakeoverOutcome::outdated).value_or(kAskSources));
    facts->did.clear();
    *progress = {};
    return false;
  }
  facts->did[action] = outcome;
  if (action == kDropJournal) {
    facts->did.erase(kPreflight);
    *progress = {};
  } else if (outcome.unchecked || outcome.rows_gone || outcome.files_gone) {
    progress->phase = TakeoverPhase::kRestoring;
    progress->has_rows = progress->has_rows && !outcome.rows_gone;
    progress->has_files = progress->has_files && !outcome.files_gone;
    for (const TakeoverAction again : {kChooseDatabase, kBuildDatabase, kCompare}) {
      if (!outcome.failed) facts->did.erase(again);
    }
  } else if (!outcome.failed && !outcome.outdated) {
    GoForward(action, *facts, progress);
  }
  if (action == kEmptyJournal || action == kTrustSchema) return true;
  return progress->phase != TakeoverPhase::kUnbegun && facts->IsAgreed();
}

}  // namespace kembar::office
