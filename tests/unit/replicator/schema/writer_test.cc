// SPDX-License-Identifier: Apache-2.0
// writer_test.cc — which agent may record a source.
#include "replicator/schema/writer.h"

#include <gtest/gtest.h>

#include "replicator/base/time.h"

namespace kembar {
namespace {

class WriterRuling : public ::testing::Test {
 protected:
  WriterRuling() { Put(WriterItem::kClaim, EncodeWriterClaim({"first", tebo_})); }

  void Put(WriterItem what, const std::string& payload) {
    items_.Add(WriterItemName("documents/file_prod", what), payload, ++index_, 0);
  }
  WriterDecision Of(const WriterApplicant& applicant, int64_t now_us = 0) const {
    return JudgeApplicant(items_, applicant, now_us);
  }

  const WriterInstance tebo_{"spse", "m1", "boot1", "/files", "8:2", "run1", 7};
  const WriterInstance restarted_{"spse", "m1", "boot1", "/files", "8:2", "run2", 8};
  // This is the same machine after a reboot, or a clone of it.
  const WriterInstance twin_{"spse", "m1", "boot2", "/files", "8:2", "run3", 7};
  const WriterInstance jambi_{"jambi", "m2", "boot3", "/files", "8:9", "run4", 9};
  WriterItems items_;
  uint64_t index_ = 0;
};

TEST_F(WriterRuling, TheSameDirectoryIsTheSameWriter) {
  EXPECT_EQ(Of({restarted_, SourceTrace::kContinues}), WriterDecision::kGoOn);
  EXPECT_EQ(Of({restarted_, SourceTrace::kNone}), WriterDecision::kGoOn);
}

TEST_F(WriterRuling, ACloneIsToldFromARebootByAskingTheWriter) {
  EXPECT_EQ(Of({twin_, SourceTrace::kContinues}), WriterDecision::kAsk);
  EXPECT_EQ(Of({twin_, SourceTrace::kContinues, false, {}, Liveness::kAlive}),
            WriterDecision::kRefuse);
  EXPECT_EQ(Of({twin_, SourceTrace::kContinues, false, {}, Liveness::kGone}),
            WriterDecision::kGoOn);
  EXPECT_EQ(Of({twin_, SourceTrace::kOlder, false, {}, Liveness::kGone}), WriterDecision::kRefuse);
}

TEST_F(WriterRuling, ABareMountPointAndThenTheRealDiskAreTheWriters) {
  EXPECT_EQ(Of({twin_, SourceTrace::kNone, false, {}, Liveness::kGone}), WriterDecision::kGoOn);
  Put(WriterItem::kClaim, EncodeWriterClaim({"first", tebo_, {}, /*astray=*/true}));
  EXPECT_EQ(Of({twin_, SourceTrace::kOlder, false, {}, Liveness::kGone}), WriterDecision::kGoOn);
}

TEST_F(WriterRuling, AnotherMachineMustContinue) {
  EXPECT_EQ(Of({jambi_, SourceTrace::kContinues, false, {}, Liveness::kGone}),
            WriterDecision::kGoOn);
  EXPECT_EQ(Of({jambi_, SourceTrace::kNone, false, {}, Liveness::kGone}), WriterDecision::kRefuse);
  EXPECT_EQ(Of({jambi_, SourceTrace::kNone, /*confirmed=*/true}), WriterDecision::kTake);
}

TEST_F(WriterRuling, AMoveIsForAnotherAgentOnceAndForAWeek) {
  Put(WriterItem::kMove, EncodeWriterOrder({"first"}));
  EXPECT_EQ(Of({restarted_, SourceTrace::kContinues}), WriterDecision::kGoOn);
  EXPECT_EQ(Of({jambi_, SourceTrace::kNone}), WriterDecision::kTake);
  EXPECT_EQ(Of({jambi_, SourceTrace::kNone}, 8 * kDayUs), WriterDecision::kRefuse);
  Put(WriterItem::kClaim, EncodeWriterClaim({"second", jambi_, tebo_}));
  EXPECT_EQ(Of({restarted_, SourceTrace::kContinues, false, {}, Liveness::kGone}),
            WriterDecision::kReplaced);
}

TEST_F(WriterRuling, AnAgentThatGaveWayTakesAMoveOnlyAfterARestart) {
  Put(WriterItem::kClaim, EncodeWriterClaim({"second", jambi_, tebo_}));
  Put(WriterItem::kMove, EncodeWriterOrder({"second"}));
  EXPECT_EQ(Of({tebo_, SourceTrace::kOlder, false, "first"}), WriterDecision::kReplaced);
  EXPECT_EQ(Of({restarted_, SourceTrace::kOlder}), WriterDecision::kTake);
}

TEST_F(WriterRuling, AStoppedWriterStaysStoppedUntilTheNamedMachineComes) {
  Put(WriterItem::kStop, EncodeWriterOrder({"first"}));
  Put(WriterItem::kMove, EncodeWriterOrder({"first", "jambi"}));
  EXPECT_EQ(Of({tebo_, SourceTrace::kContinues, false, "first"}), WriterDecision::kStopped);
  EXPECT_EQ(Of({twin_, SourceTrace::kContinues}), WriterDecision::kStopped);
  EXPECT_EQ(Of({jambi_, SourceTrace::kNone}), WriterDecision::kTake);
}

TEST_F(WriterRuling, AClaimThatCannotBeReadAdmitsNoStranger) {
  for (const char* payload : {"", "[1]", R"({"id":7,"seat":"x"})"}) {
    Put(WriterItem::kClaim, payload);
    EXPECT_EQ(Of({jambi_, SourceTrace::kNone}), WriterDecision::kRefuse) << payload;
    EXPECT_EQ(Of({jambi_, SourceTrace::kNone, /*confirmed=*/true}), WriterDecision::kTake)
        << payload;
  }
}

TEST_F(WriterRuling, TheAgentOfAnOldLogGoesOn) {
  items_ = {};
  EXPECT_EQ(Of({tebo_, SourceTrace::kNone}), WriterDecision::kGoOn);
}

}  // namespace
}  // namespace kembar
