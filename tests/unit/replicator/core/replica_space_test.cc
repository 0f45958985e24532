// SPDX-License-Identifier: Apache-2.0
// replica_space_test.cc — what a log without disk space still takes.
#include "tests/unit/replicator/core/replica_fixture.h"

#include "replicator/base/cause.h"
#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

class ReplicaRoomTest : public ReplicaTest {
 protected:
  void Fill(const std::string& name, Mode mode = Mode::kMaxProtection) {
    Start("a");
    Start("b");
    Create("a", MakeConfig({"a", "b"}, mode));
    Pass(2'000);
    Event(name, full_);
  }
  bool Takes(const std::string& item, RecordKind kind = RecordKind::kPut) {
    AppendRequest request;
    request.position = request.ticket = ++ticket_;
    request.source = "documents/uploads";
    request.drafts = {Draft{.kind = kind, .package = "-", .item = item}};
    Event("a", request);
    return Acknowledged(ticket_);
  }
  void PassTwoDays() {
    now_.mono_ms += int64_t{2} * 86'400'000;
    Pass(2'000);
  }
  bool MirrorCatchesUp() {
    Pass(30'000);
    return Status_("b").durable_index == Status_("a").last_index;
  }

  DiskSpace full_{"disk nearly full", 5'000};
};

TEST_F(ReplicaRoomTest, AFullPrimaryTakesOnlyWhatFreesRoomAndNotWithoutEnd) {
  Fill("a");
  EXPECT_EQ(replies_.at(Append("a", 1)).status.code(), Code::kFull);
  EXPECT_FALSE(Takes("document/bid.pdf"));
  for (int i = 0; i < 5; ++i) EXPECT_EQ(Takes("progress/documents/uploads"), i < 4);
  EXPECT_TRUE(Takes("release/1"));
  for (int i = 0; i < 9; ++i) EXPECT_EQ(Takes("document/dump", RecordKind::kDelete), i < 8);
  PassTwoDays();
  for (int i = 0; i < 3; ++i) EXPECT_EQ(Takes("progress/documents/uploads"), i < 1);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(Takes("document/dump", RecordKind::kDelete), i < 3);
}

TEST_F(ReplicaRoomTest, AMirrorsSpareRoomComesBackWithoutARestart) {
  Fill("b");
  for (int i = 0; i < 10; ++i) Takes("document/dump", RecordKind::kDelete);
  EXPECT_FALSE(MirrorCatchesUp());
  PassTwoDays();
  EXPECT_TRUE(MirrorCatchesUp());
}

TEST_F(ReplicaRoomTest, ThePrimaryHearsOfAQuotaThatRefusesOnlyContents) {
  full_ = {.contents_refused = "over its quota of 1MiB"};
  Fill("b");
  EXPECT_TRUE(Acknowledged(Append("a", 1)));
  EXPECT_EQ(Status_("a").peers.at(0).trouble, full_.contents_refused);
  Event("b", DiskSpace());
  EXPECT_EQ(Status_("a").peers.at(0).trouble, "");
}

TEST_F(ReplicaRoomTest, ALackOfSpaceIsNamedWhateverItsWordsAre) {
  full_.refused = "other words";
  Fill("b");
  EXPECT_EQ(replies_.at(Append("a", 1)).status.cause(), Cause::kNoSpace);
  EXPECT_EQ(Status_("a").peers.at(0).trouble_cause, Cause::kNoSpace);
  EXPECT_EQ(Status_("b").trouble_cause, Cause::kNoSpace);
  Event("b", DiskSpace());
  EXPECT_TRUE(Acknowledged(Append("a", 1)));
  EXPECT_EQ(Status_("a").peers.at(0).trouble_cause, Cause::kNone);
  EXPECT_EQ(Status_("b").trouble_cause, Cause::kNone);
}

TEST_F(ReplicaRoomTest, AMirrorThatRefusesRecordsOnlyLacksSpace) {
  full_ = {"other words"};  // without spare space, it tells nothing before records come
  Fill("b");
  EXPECT_FALSE(Acknowledged(Append("a", 1)));
  EXPECT_EQ(Status_("a").peers.at(0).trouble, "other words");
  EXPECT_EQ(Status_("a").peers.at(0).trouble_cause, Cause::kNoSpace);
}

TEST_F(ReplicaRoomTest, RowsWaitAtTheirSourceWhileTheNeededMirrorIsFull) {
  Fill("b");
  EXPECT_EQ(replies_.at(Append("a", 1)).status.code(), Code::kUnavailable);
  EXPECT_TRUE(Takes("progress/documents/uploads"));
  EXPECT_TRUE(Takes("document/dump", RecordKind::kDelete));
  EXPECT_EQ(Status_("a").peers.at(0).trouble, full_.refused);
  Event("b", DiskSpace());
  EXPECT_TRUE(Acknowledged(Append("a", 1)));
  EXPECT_EQ(Status_("a").peers.at(0).trouble, "");
}

TEST_F(ReplicaRoomTest, ReportsLeaveAFullMirrorRoomForASignature) {
  Fill("b");
  for (int i = 0; i < 6; ++i) Takes("progress/documents/uploads");
  EXPECT_FALSE(MirrorCatchesUp());
  Takes("release-signed/1/b");
  EXPECT_TRUE(MirrorCatchesUp());
}

TEST_F(ReplicaRoomTest, AFullMirrorThatIsNotNeededCatchesUpOnlyToFreeRoom) {
  Fill("b", Mode::kMaxPerformance);
  EXPECT_TRUE(Acknowledged(Append("a", 1)));
  EXPECT_FALSE(MirrorCatchesUp());
  EXPECT_TRUE(Takes("release/1"));
  EXPECT_TRUE(MirrorCatchesUp());
  Append("a", 2);
  EXPECT_FALSE(MirrorCatchesUp());
  full_.catches_up = true;
  Event("b", full_);
  EXPECT_TRUE(MirrorCatchesUp());
  Append("a", 3, std::string(full_.spare_bytes, 'x'));
  Append("a", 4);
  EXPECT_FALSE(MirrorCatchesUp());
}

}  // namespace
}  // namespace kembar
