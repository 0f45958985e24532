// SPDX-License-Identifier: Apache-2.0
// target_state_test.cc — how the places of the ordinary bad days stand to the log.
#include "tools/common/target/target_state.h"

#include <gtest/gtest.h>

namespace kembar::common {
namespace {

TEST(TargetState, OnlyTheWritersPlaceWithTheLogsEndContinues) {
  using enum TargetState;
  const auto after = [](void (*change)(TargetStateEvidence*)) {
    TargetStateEvidence signs{.filled = true,
                              .target_office = TargetOffice::kThisOffice,
                              .has_agent = true,
                              .is_writer = true,
                              .end = EndSign::kReached};
    change(&signs);
    return JudgeTargetState(signs);
  };
  EXPECT_EQ(after([](TargetStateEvidence*) {}), kContinues);
  EXPECT_EQ(after([](TargetStateEvidence* s) { s->filled = false; }), kAbsent);
  EXPECT_EQ(after([](TargetStateEvidence* s) { s->is_writer = false; }), kSuperseded)
      << "an exact copy";
  EXPECT_EQ(after([](TargetStateEvidence* s) { s->end = EndSign::kLacked; }), kSuperseded);
  EXPECT_EQ(after([](TargetStateEvidence* s) { s->log_keeps_more = true; }), kSuperseded);
  EXPECT_EQ(after([](TargetStateEvidence* s) { s->end = EndSign::kUnknown; }), kUndetermined);
  EXPECT_EQ(after([](TargetStateEvidence* s) { s->target_office = TargetOffice::kAnotherOffice; }),
            kForeign);
}

TEST(TargetState, AMarkCountsUntilItsPlaceIsCopied) {
  using enum TargetState;
  TargetStateEvidence signs{.filled = true,
                            .target_office = TargetOffice::kThisOffice,
                            .has_agent = true,
                            .move = MoveSign::kOffered,
                            .end = EndSign::kLacked};
  EXPECT_EQ(JudgeTargetState(signs), kUndetermined);
  signs.marked = true;
  EXPECT_EQ(JudgeTargetState(signs), kOwnResult);
  signs.move = MoveSign::kCopying;
  EXPECT_EQ(JudgeTargetState(signs), kSuperseded) << "another server has taken the source";
  signs.is_writer = true;
  EXPECT_EQ(JudgeTargetState(signs), kOwnResult);
  signs.move = MoveSign::kNone;
  EXPECT_EQ(JudgeTargetState(signs), kSuperseded)
      << "it was rolled back to the day of the takeover";
  EXPECT_EQ(IndexInMark(MarkOfResult(4711, "a 1")), 4711U);
  EXPECT_NE(MarkOfResult(4711, "a"), MarkOfResult(4711, "b"));
}

TEST(TargetState, ACanaryAloneDoesNotShowTheEndOfADatabase) {
  using enum EndSign;
  using Start = StartFacts;
  const auto after = [](bool same_machine, void (*change)(Start*)) {
    DatabaseEnd end{{.marker = {.lsn = 100, .xid = 7},
                     .has_state = true,
                     .flushed = 200,
                     .canary = Start::Canary::kLast,
                     .confirmed = 100},
                    same_machine};
    change(&end.start);
    return JudgeDatabaseEnd(end);
  };
  EXPECT_EQ(after(false, [](Start*) {}), kReached);
  EXPECT_EQ(after(true, [](Start* s) { s->diverged = true; }), kLacked);
  EXPECT_EQ(after(true, [](Start* s) { s->flushed = 99; }), kLacked);
  EXPECT_EQ(after(true, [](Start* s) { s->canary = Start::Canary::kOlder; }), kLacked);
  EXPECT_EQ(after(true, [](Start* s) { s->server = Start::Server::kOther; }), kUnknown)
      << "it may be loaded from the newest dump";
  EXPECT_EQ(after(true, [](Start* s) { s->slot = Start::Slot::kMissing; }), kReached);
  EXPECT_EQ(after(false, [](Start* s) { s->slot = Start::Slot::kMissing; }), kUnknown);
  EXPECT_EQ(after(true,
                  [](Start* s) {
                    s->slot = Start::Slot::kMissing;
                    s->reloaded = true;
                  }),
            kUnknown);
}

TEST(TargetState, ACanaryAloneDoesNotShowTheEndOfAFolder) {
  using enum SourceTrace;
  EXPECT_EQ(JudgeFolderEnd({kContinues, kContinues, 9}), EndSign::kReached);
  EXPECT_EQ(JudgeFolderEnd({kContinues, kOlder, 9}), EndSign::kLacked);
  EXPECT_EQ(JudgeFolderEnd({kOlder, kContinues, 9}), EndSign::kLacked);
  EXPECT_EQ(JudgeFolderEnd({kContinues, kNone, 9, 0}), EndSign::kLacked);
  EXPECT_EQ(JudgeFolderEnd({kContinues, kNone, 9, 3}), EndSign::kUnknown);
}

}  // namespace
}  // namespace kembar::common
