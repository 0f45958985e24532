// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/course.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <utility>

namespace kembar::admin {
namespace {

// The first action that is needed, and that this attempt has not done.
std::optional<Act> FirstUndone(const CourseFacts& facts,
                               std::initializer_list<std::pair<Act, bool>> acts) {
  for (const auto& [act, needed] : acts) {
    if (needed && !facts.did.contains(act)) return act;
  }
  return std::nullopt;
}

// The action that has failed, or has found that the plan is outdated.
std::optional<Act> SetbackOf(const CourseFacts& facts, bool Acted::*kind) {
  for (const auto& [act, acted] : facts.did) {
    if (acted.*kind) return act;
  }
  return std::nullopt;
}

// The takeover may never be typed again. So the old agents record on, unless a journal counts.
Act AfterSetback(const CourseProgress& progress, const CourseFacts& facts, Act end) {
  const bool has_stopped =
      progress.phase == Phase::kUnbegun && facts.did.contains(Act::kStopSources);
  return FirstUndone(facts, {{Act::kResumeSources, has_stopped}}).value_or(end);
}

Act WhileUnbegun(const CourseFacts& facts) {
  using enum Act;
  const CourseSight& seen = facts.seen;
  if (seen.runs_here && !seen.goes_back && !facts.did.contains(kAgree))
    return seen.other_place ? kFail : kKeepRunning;
  // Only a primary can take the order to stop. If there is none, the switch comes first.
  return FirstUndone(facts, {{kAgree, true},
                             {kAwaitFiles, seen.lacks_files},
                             {kSwitch, seen.switches && !seen.hands_over},
                             {kEmptyJournal, true},
                             {kStopSources, true},
                             {kSwitch, seen.switches}})
      .value_or(kFixMoment);
}

// That an earlier attempt has restored something does not prove that it is still there.
std::optional<Act> WhileRestoring(const CourseProgress& progress, const CourseFacts& facts) {
  using enum Act;
  const bool resumed = !facts.did.contains(kFixMoment);
  const bool lacks_rows = facts.seen.rows && !progress.has_rows;
  return FirstUndone(
      facts, {{kExamineOld, true},
              {kRecheckRows, resumed && progress.has_rows && !facts.did.contains(kBuildDatabase)},
              {kRecheckFiles, resumed && progress.has_files && !facts.did.contains(kFillFiles)},
              {kAddOwner, facts.seen.files && !progress.has_files},
              {kChooseDatabase, lacks_rows},
              {kBuildDatabase, lacks_rows},
              {kFillFiles, facts.seen.files && !progress.has_files},
              {kCompare, progress.phase == Phase::kRestoring}});
}

// Each attempt asks the old agents once more. Nothing: the gate is passed.
std::optional<Act> AtTheGate(const CourseFacts& facts) {
  using enum Act;
  if (!facts.seen.awaits) return std::nullopt;
  if (const auto act = FirstUndone(facts, {{kOpenGate, true}, {kAskSources, true}})) return act;
  const Acted asked = facts.Of(kAskSources);
  const bool brings = asked.has_work && facts.MayBringNewWork();
  if (brings || ((asked.has_work || asked.silent) && !facts.seen.accepts_loss))
    return FirstUndone(facts, {{kResumeSources, true}}).value_or(brings ? kBeginAgain : kFail);
  return FirstUndone(facts, {{kCloseGate, true}});
}

Act BeforeTheMove(const CourseProgress& progress, const CourseFacts& facts) {
  using enum Act;
  const CourseSight& seen = facts.seen;
  if (seen.superseded) return kDropJournal;
  if (!facts.did.contains(kAgree)) return kAgree;
  if (!seen.rows && !seen.files) return kConclude;
  // Once a source is taken, SPSE may run here, and nothing is restored again.
  if (seen.taken) return kMoveSources;
  if (const auto act = WhileRestoring(progress, facts)) return *act;
  if (const auto act = AtTheGate(facts)) return *act;
  if (progress.phase == Phase::kConfigured) return kMoveSources;
  return FirstUndone(facts, {{kChooseAside, seen.rows}}).value_or(kConfigure);
}

// No success is claimed without a look at this server.
Act AfterTheMove(const CourseProgress& progress, const CourseFacts& facts) {
  using enum Act;
  const CourseSight& seen = facts.seen;
  if (facts.did.contains(kConclude)) return kEnd;
  if (facts.did.contains(kMoveSources) && !facts.did.contains(kLookAgain)) return kLookAgain;
  if (!seen.runs_here) return facts.did.contains(kLookAgain) ? kFail : kDropJournal;
  if (seen.other_place && !facts.did.contains(kAgree)) return kFail;
  if (progress.phase == Phase::kFinished)
    return FirstUndone(facts, {{kTrustSchema, seen.trusts_more}})
        .value_or(seen.switches ? kKeepRunning : kEndAgain);
  return FirstUndone(facts, {{kAgree, true}, {kStartAgent, seen.starts_agent}}).value_or(kConclude);
}

void GoForward(Act act, const CourseFacts& facts, CourseProgress* progress) {
  using enum Act;
  switch (act) {
    case kFixMoment: progress->phase = Phase::kRestoring; break;
    case kBuildDatabase: progress->has_rows = true; break;
    case kFillFiles: progress->has_files = true; break;
    case kCompare: progress->phase = Phase::kCompared; break;
    case kOpenGate: progress->at_gate = true; break;
    case kCloseGate: progress->at_gate = false; break;
    case kResumeSources:
      // An outdated result is given up, unless SPSE has worked on it. The journal then counts no
      // more.
      if (facts.Of(kAskSources).has_work && !facts.TargetHasWork()) progress->at_gate = false;
      break;
    case kConfigure: progress->phase = Phase::kConfigured; break;
    case kMoveSources: progress->phase = Phase::kMoved; break;
    case kStartAgent: progress->agent_started = true; break;
    case kConclude: progress->phase = Phase::kFinished; break;
    default: break;
  }
}

}  // namespace

Act NextAct(const CourseProgress& progress, const CourseFacts& facts) {
  using enum Act;
  if (SetbackOf(facts, &Acted::failed)) return AfterSetback(progress, facts, kFail);
  if (const auto outdated = SetbackOf(facts, &Acted::outdated))
    return AfterSetback(progress, facts, facts.repeated.contains(*outdated) ? kFail : kBeginAgain);
  if (const auto act = FirstUndone(facts, {{kReadJournal, true}, {kSurvey, true}})) return *act;
  if (progress.phase == Phase::kUnbegun) return WhileUnbegun(facts);
  return progress.phase < Phase::kMoved ? BeforeTheMove(progress, facts)
                                        : AfterTheMove(progress, facts);
}

bool Advance(Act act, const Acted& acted, CourseProgress* progress, CourseFacts* facts) {
  using enum Act;
  if (act == kBeginAgain) {
    facts->repeated.insert(SetbackOf(*facts, &Acted::outdated).value_or(kAskSources));
    facts->did.clear();
    *progress = {};
    return false;
  }
  facts->did[act] = acted;
  if (act == kDropJournal) {
    facts->did.erase(kSurvey);
    *progress = {};
  } else if (acted.unchecked || acted.rows_gone || acted.files_gone) {
    progress->phase = Phase::kRestoring;
    progress->has_rows = progress->has_rows && !acted.rows_gone;
    progress->has_files = progress->has_files && !acted.files_gone;
    for (const Act again : {kChooseDatabase, kBuildDatabase, kCompare}) {
      if (!acted.failed) facts->did.erase(again);
    }
  } else if (!acted.failed && !acted.outdated) {
    GoForward(act, *facts, progress);
  }
  if (act == kEmptyJournal || act == kTrustSchema) return true;
  return progress->phase != Phase::kUnbegun && facts->IsAgreed();
}

}  // namespace kembar::admin
