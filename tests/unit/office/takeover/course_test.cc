// SPDX-License-Identifier: Apache-2.0
// course_test.cc — the course of a takeover in a small model of two sites. The command is
// interrupted before and after each action. Meanwhile a site works, an agent falls silent, or the
// target vanishes.
#include "tools/office/takeover/course.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

namespace kembar::office {
namespace {

enum class Meanwhile : uint8_t {
  kNothing,
  kOldSiteWorks,
  kTargetWorks,
  kBothWork,
  kSilence,
  kRowsVanish,
  kFilesVanish,
  kAgentStarts
};
// kUnsaved: the action is done, and the journal does not have it.
enum class CourseBreak : uint8_t { kBefore, kUnsaved, kAfter, kError };

struct CourseDay {
  bool lost = false;  // the old site
  bool accepts_loss = false, wrong_warm_standby = false;
};

// Data is a count of bids.
class TwoSites {
 public:
  explicit TwoSites(CourseDay day) : day_(day), warm_(day.wrong_warm_standby) {}

  // Returns the last action; nothing: the command was killed.
  std::optional<TakeoverAction> Type(int at = -1, CourseBreak how = CourseBreak::kBefore) {
    CourseFacts facts;
    journal_ = {};
    for (int step = 0; step < 100; ++step) {
      const TakeoverAction action = NextTakeoverAction(journal_.progress, facts);
      actions.push_back(action);
      if (action >= TakeoverAction::kFail) return Judged(action, facts);
      const auto breaks = [&](CourseBreak one) { return step == at && how == one; };
      if (breaks(CourseBreak::kBefore)) return std::nullopt;
      const TakeoverOutcome outcome =
          breaks(CourseBreak::kError) && action != TakeoverAction::kBeginAgain
              ? TakeoverOutcome{.failed = true}
              : Do(action, facts);
      if (breaks(CourseBreak::kUnsaved)) return std::nullopt;
      if (Advance(action, outcome, &journal_.progress, &facts)) file_ = journal_;
      if (breaks(CourseBreak::kAfter)) return std::nullopt;
      facts.seen = seen_;
      facts.seen.awaits = journal_.awaits;
      facts.seen.taken = taken_ && journal_.progress.phase != TakeoverPhase::kUnbegun;
    }
    ADD_FAILURE() << "the course does not end";
    return TakeoverAction::kFail;
  }

  void Happen(Meanwhile what) {
    using enum Meanwhile;
    if (what == kOldSiteWorks || what == kBothWork) ++at_old_site_;
    if (what == kTargetWorks || what == kBothWork) target_work_ = named_.has_value();
    if (what == kSilence) silent_ = true;
    if (what == kAgentStarts) taken_ = offered_;
    if (what == kFilesVanish) files_.reset();
    if (what != kRowsVanish) return;
    built_.reset();
    named_.reset();
  }
  void AcceptLoss() { day_.accepts_loss = true; }

  std::vector<TakeoverAction> actions;

 private:
  struct Journal {
    CourseProgress progress;
    int recovery_point = 0;
    bool awaits = false, accepted = false;
  };

  TakeoverAction Judged(TakeoverAction end, const CourseFacts& facts) const {
    if (end != TakeoverAction::kFail) {
      EXPECT_TRUE(leads_ && offered_ && named_ && named_ == files_) << "a false success";
    } else if (facts.did.contains(TakeoverAction::kStopSources) &&
               file_.progress.phase == TakeoverPhase::kUnbegun) {
      EXPECT_FALSE(stopped_) << "nobody records, and no journal says why";
    }
    return end;
  }

  TakeoverOutcome AskOldAgent() {
    stopped_ = true;
    if (day_.lost) return {};
    if (!silent_) in_log_ = at_old_site_;
    return {.silent = silent_, .has_work = in_log_ != journal_.recovery_point};
  }

  void Inspect() {
    seen_ = {.runs_here = offered_ && named_ && files_,
             .switches = !leads_,
             .hands_over = !leads_ && !day_.lost,
             .rows = true,
             .files = true,
             .starts_agent = true,
             .accepts_loss = day_.accepts_loss};
  }

  TakeoverOutcome Do(TakeoverAction action, const CourseFacts& facts) {
    using enum TakeoverAction;
    switch (action) {
      case kReadJournal:
        if (stopped_ || file_.progress.at_gate) journal_ = file_;
        return {};
      case kPreflight:
      case kInspectResult: Inspect(); return {};
      case kBeginAgain:
      case kDropJournal: journal_ = {}; return {};
      case kAgree: return {};
      default:
        EXPECT_TRUE(facts.IsAgreed()) << "a change before the question";
        return Change(action);
    }
  }

  TakeoverOutcome Change(TakeoverAction action) {
    using enum TakeoverAction;
    switch (action) {
      case kSwitch:
        EXPECT_TRUE(day_.lost || stopped_) << "the last bids could not reach the log";
        leads_ = true;
        break;
      case kStopSources:
        EXPECT_EQ(file_.progress.phase, TakeoverPhase::kUnbegun)
            << "an old journal would count again";
        taken_ = false;
        journal_.accepted = AskOldAgent().silent;
        journal_.awaits = !day_.lost && !silent_;
        return {.failed = journal_.accepted && !day_.accepts_loss};
      case kPinRecoveryPoint: journal_.recovery_point = in_log_; break;
      case kRecheckRows:
        return {.has_work = !built_ && target_work_,
                .unchecked = built_.has_value(),
                .rows_gone = !built_ && !named_};
      case kBuildDatabase:
        built_ = warm_ ? -1 : journal_.recovery_point;
        warm_ = false;
        break;
      case kFillFiles: EXPECT_FALSE(target_work_) << "new uploads are set aside"; [[fallthrough]];
      case kRecheckFiles: files_ = journal_.recovery_point; break;
      case kCompare: return {.rows_gone = built_ != journal_.recovery_point, .files_gone = !files_};
      case kAskSources:
        EXPECT_TRUE(file_.progress.at_gate) << "a kill would end the journal";
        return AskOldAgent();
      case kCloseGate: journal_.accepted = day_.accepts_loss; break;
      case kResumeSources: stopped_ = offered_ = false; break;
      case kConfigure:
        EXPECT_FALSE(built_ && target_work_) << "new bids are set aside";
        if (built_) named_ = built_;
        built_.reset();
        break;
      case kMoveSources:
        EXPECT_TRUE(stopped_ && named_ == journal_.recovery_point &&
                    files_ == journal_.recovery_point);
        EXPECT_TRUE(day_.lost || taken_ || journal_.accepted ||
                    (!silent_ && named_ == at_old_site_))
            << "a loss that nobody has accepted";
        offered_ = true;
        break;
      case kStartAgent: taken_ = true; break;
      default: break;
    }
    return {};
  }

  CourseDay day_;
  bool warm_;
  Journal file_, journal_;
  TakeoverObservation seen_;
  int at_old_site_ = 5, in_log_ = 4;
  bool silent_ = false, stopped_ = false, leads_ = false, offered_ = false, taken_ = false;
  std::optional<int> built_, named_, files_;
  bool target_work_ = false;
};

void LiveThroughBreak(CourseDay day, int at, CourseBreak how, Meanwhile what) {
  SCOPED_TRACE("action " + std::to_string(at) + ", break " + std::to_string(static_cast<int>(how)) +
               ", event " + std::to_string(static_cast<int>(what)));
  TwoSites sites(day);
  sites.Type(at, how);
  sites.Happen(what);
  if (sites.Type() == TakeoverAction::kFail) {
    EXPECT_TRUE(!day.accepts_loss && (what == Meanwhile::kSilence || what == Meanwhile::kBothWork));
    EXPECT_EQ(sites.Type(), TakeoverAction::kFail) << "a repetition has accepted a loss";
    sites.AcceptLoss();
    EXPECT_EQ(sites.Type(), TakeoverAction::kEnd);
  }
  EXPECT_EQ(sites.Type(), TakeoverAction::kEndAgain);
}

TEST(Course, SurvivesABreakAtEachActionWhateverHappensMeanwhile) {
  using enum CourseBreak;
  for (int kind = 0; kind < 8; ++kind) {
    SCOPED_TRACE("day " + std::to_string(kind));
    const CourseDay day{(kind & 1) != 0, (kind & 2) != 0, (kind & 4) != 0};
    TwoSites unbroken(day);
    ASSERT_EQ(unbroken.Type(), TakeoverAction::kEnd);
    for (int at = 0; at < std::ssize(unbroken.actions); ++at) {
      for (int what = 0; what <= static_cast<int>(Meanwhile::kAgentStarts); ++what) {
        for (const CourseBreak how : {kBefore, kUnsaved, kAfter, kError})
          LiveThroughBreak(day, at, how, static_cast<Meanwhile>(what));
        ASSERT_FALSE(HasFailure());
      }
    }
  }
}

TEST(Course, RestoresAServerOnWhichSpseRunsOnlyForAnEarlierMoment) {
  CourseFacts facts{{.runs_here = true},
                    {{TakeoverAction::kReadJournal, {}}, {TakeoverAction::kPreflight, {}}}};
  EXPECT_EQ(NextTakeoverAction({}, facts), TakeoverAction::kKeepRunning);
  facts.seen.goes_back = true;
  EXPECT_EQ(NextTakeoverAction({}, facts), TakeoverAction::kAgree);
  EXPECT_EQ(NextTakeoverAction({.phase = TakeoverPhase::kFinished}, facts),
            TakeoverAction::kEndAgain);
}

TEST(Course, RefusesAnotherPlaceWhereItWouldRestoreNothing) {
  CourseFacts facts{{.runs_here = true, .other_place = true},
                    {{TakeoverAction::kReadJournal, {}}, {TakeoverAction::kPreflight, {}}}};
  for (const TakeoverPhase phase :
       {TakeoverPhase::kUnbegun, TakeoverPhase::kMoved, TakeoverPhase::kFinished})
    EXPECT_EQ(NextTakeoverAction({.phase = phase}, facts), TakeoverAction::kFail);
  facts.seen.goes_back = true;
  EXPECT_EQ(NextTakeoverAction({}, facts), TakeoverAction::kAgree);
  // This very command has restored into the other place.
  facts.did[TakeoverAction::kAgree] = {};
  EXPECT_EQ(NextTakeoverAction({.phase = TakeoverPhase::kMoved}, facts), TakeoverAction::kConclude);
}

TEST(Course, BeginsAgainOnlyOnceForOneCause) {
  CourseProgress progress;
  CourseFacts facts;
  for (const TakeoverAction end : {TakeoverAction::kBeginAgain, TakeoverAction::kFail}) {
    Advance(TakeoverAction::kStopSources, {}, &progress, &facts);
    EXPECT_FALSE(Advance(TakeoverAction::kPinRecoveryPoint, {.outdated = true}, &progress, &facts));
    ASSERT_EQ(NextTakeoverAction(progress, facts), TakeoverAction::kResumeSources);
    Advance(TakeoverAction::kResumeSources, {}, &progress, &facts);
    ASSERT_EQ(NextTakeoverAction(progress, facts), end);
    Advance(end, {}, &progress, &facts);
  }
}

}  // namespace
}  // namespace kembar::office
