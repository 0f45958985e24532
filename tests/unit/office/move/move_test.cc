// SPDX-License-Identifier: Apache-2.0
// When a source may move, and how agent.toml is edited for that.
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"
#include "tools/common/settings/site_edits.h"
#include "tools/office/move/rules.h"

namespace kembar::office {
namespace {

using enum MoveVerdict;

constexpr WriterSite kTakenOver = WriterSite::kTakenOver;
const PlaceDifference kComplete{.same = 100, .added = 3};
const PlaceDifference kLacksBid{.same = 99, .missing = 1, .lost = 1};

TEST(JudgeMove, ACompletePlaceTakesTheSource) {
  EXPECT_EQ(JudgeMove({.difference = kComplete, .old_place_works = true}), kMove);
  EXPECT_EQ(JudgeMove({.difference = kComplete, .open_incident = true}), kMove);
  EXPECT_EQ(JudgeMove({.is_recorded = true, .difference = kLacksBid}), kConfirm);
}

TEST(JudgeMove, APlaceThatLacksABidNeedsASignThatSpseHasLeftTheOldOne) {
  const MoveFacts copy{.difference = kLacksBid, .old_place_works = true};
  EXPECT_EQ(JudgeMove(copy), kLooksLikeCopy);
  for (bool MoveFacts::*sign :
       {&MoveFacts::old_place_works, &MoveFacts::in_doubt, &MoveFacts::permitted}) {
    MoveFacts facts = copy;
    facts.*sign = !(facts.*sign);
    EXPECT_EQ(JudgeMove(facts), kMoveWithLoss);
  }
}

TEST(JudgeMove, DeletedSessionsDoNotMakeACopy) {
  EXPECT_EQ(JudgeMove({.difference = {.same = 90, .missing = 10}, .old_place_works = true}),
            kMoveWithLoss);
}

TEST(JudgeMove, AMoveNeverHidesAnOpenIncident) {
  EXPECT_EQ(JudgeMove({.difference = {.same = 99, .changed = 1},
                       .open_incident = true,
                       .in_doubt = true,
                       .permitted = true}),
            kOpenIncident);
}

TEST(JudgeMove, OtherDataUnderTheSameKeysIsUnrelated) {
  const PlaceDifference other{.same = 1, .changed = 99};
  EXPECT_EQ(JudgeMove({.difference = other, .in_doubt = true}), kUnrelated);
  EXPECT_EQ(JudgeMove({.is_ours = true, .difference = other}), kMoveWithLoss);
  EXPECT_EQ(JudgeMove({.is_ours = true, .difference = {.missing = 9, .lost = 9}}), kUnrelated);
}

TEST(JudgeMove, AnotherServerOrAStoppedWriterIsRefused) {
  EXPECT_EQ(JudgeMove({.writer = WriterSite::kOtherServer, .is_recorded = true, .permitted = true}),
            kOtherWriter);
  EXPECT_EQ(JudgeMove({.stopped = true, .is_recorded = true}), kUnfinishedTakeover);
}

TEST(JudgeMove, ATakeoverIsTakenBackOnlyForASoundServerThatHasWorked) {
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .has_new_work = true, .displaces_work = true}), kMove);
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .is_recorded = true}), kMove);
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .displaces_work = true}), kStaleServer);
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .went_back = true}), kAfterIncident);
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .open_incident = true}), kOpenIncident);
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .difference = kLacksBid}), kMoveWithLoss);
  EXPECT_EQ(JudgeMove({.writer = kTakenOver, .difference = {.changed = 9, .lost = 9}}), kUnrelated);
}

TEST(WithSourcePlace, ChangesOnlyTheValueInItsOwnSection) {
  const auto file = [](const std::string& dsn, const std::string& dir) {
    return "[sink]\ndsn = \"dbname=warm\"\n[ postgres ]  # SPSE\n# dsn = \"older\"\n  dsn = " +
           dsn + "  # Budi's \"note\"\n[documents_sink]\ndir = \"/warm\"\n[documents]\ndir=" + dir +
           "\n";
  };
  const std::string before = file(R"("dbname='a' password=\"#")", "'/old\\'");
  EXPECT_EQ(*common::WithSourcePlace(before, true, "dbname='b'"),
            file(R"("dbname='b'")", "'/old\\'"));
  EXPECT_EQ(*common::WithSourcePlace(before, false, "/a\"b"),
            file(R"("dbname='a' password=\"#")", R"("/a\"b")"));
}

TEST(WithSourcePlace, RefusesWhatItCannotEdit) {
  for (const char* text : {"[postgres]\ndsn = \"\"\"\ndbname=a\"\"\"\n",
                           "postgres = {dsn = \"a\"}\n", "[postgres]\n[sink]\ndsn = \"a\"\n"})
    EXPECT_EQ(common::WithSourcePlace(text, true, "b").status().code(), Code::kInvalid) << text;
}

}  // namespace
}  // namespace kembar::office
