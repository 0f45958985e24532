// SPDX-License-Identifier: Apache-2.0
// primaries_test.cc — which changes of the primary raise an alarm at a site.
#include "replicator/checkpoints/primaries.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

namespace kembar {
namespace {

// The site is Jambi, and the log is that of Tebo. An order is just its signer's institution.
class PrimariesTest : public ::testing::Test {
 protected:
  void SetUp() override {
    facts_.institution = "jambi.go.id";
    facts_.control_at = [this](uint64_t index) -> Result<ControlState> {
      if (unreadable_) return Status(Code::kCorrupt, Msg("damaged"));
      return controls_.at(index);
    };
    facts_.institution_of = [](const std::string& node) { return node + ".go.id"; };
    facts_.ordered_by = [](uint64_t, const ControlState& control) {
      return control.order.value_or("");
    };
    Begin("tebo");
  }
  uint64_t Next() const { return status_.epoch + kFirstEpoch; }
  void Begin(const std::string& primary, const std::optional<std::string>& order = {}) {
    status_.epoch = Next();
    status_.primary = primary;
    status_.history.Append({status_.epoch, ++status_.durable_index, false, false});
    ControlState& control = controls_[status_.durable_index];
    control.primary = primary;
    control.actor = "spiffe://jambi.go.id/person/budi";  // anybody can write that
    control.order = order;
  }
  // Returns the primaries that the alarms name, and acknowledges them.
  std::string Judge() {
    EXPECT_EQ(JudgePrimaries(status_, facts_, 1, &seen_).ok(), !unreadable_);
    std::string names;
    for (const Alarm& alarm : PrimaryAlarms(seen_)) {
      names += alarm.values.at(0) + " ";
      EXPECT_TRUE(AcknowledgePrimary(alarm.key, &seen_));
    }
    return names;
  }

  ReplicaStatus status_;
  std::map<uint64_t, ControlState> controls_;
  PrimaryFacts facts_;
  PrimariesSeen seen_;
  bool unreadable_ = false;
};

TEST_F(PrimariesTest, OnlyThisSiteAndTheOfficeCanOrder) {
  EXPECT_EQ(Judge(), "");
  Begin("tebo");  // a restart
  Begin("jambi", "jambi.go.id");
  Begin("bungo", "tebo.go.id");
  EXPECT_EQ(Judge(), "");
  Begin("tebo", "bungo.go.id");
  Begin("bungo");
  Begin("tebo");
  EXPECT_EQ(Judge(), "tebo bungo tebo ");
  EXPECT_EQ(Judge(), "");
}

TEST_F(PrimariesTest, AnOrderAtThisNodeCountsOnlyForItsEpochAndCandidate) {
  Judge();
  NotePrimaryOrder({Next(), "bungo", "jambi.go.id"}, &seen_);
  Begin("bungo");
  EXPECT_EQ(Judge(), "");
  NotePrimaryOrder({Next(), "jambi", "jambi.go.id"}, &seen_);
  NotePrimaryOrder({Next(), "tebo", "bungo.go.id"}, &seen_);
  Begin("tebo");
  EXPECT_EQ(Judge(), "tebo ");
}

TEST_F(PrimariesTest, ANewMirrorDoesNotJudgeWhatHappenedBefore) {
  status_.hard.seen_epoch = 3 * kFirstEpoch;
  Judge();
  Begin("bungo");
  Begin("padang");
  Begin("padang");
  EXPECT_EQ(Judge(), "");
  Begin("bungo");
  EXPECT_EQ(Judge(), "bungo ");
}

TEST_F(PrimariesTest, NeitherAFalseNameNorDamageHidesAChange) {
  Judge();
  Begin("tebo");
  status_.primary = "bungo";
  unreadable_ = true;
  EXPECT_EQ(Judge(), "");
  unreadable_ = false;
  EXPECT_EQ(Judge(), "bungo ");
}

TEST_F(PrimariesTest, WithoutCertificatesNobodyIsAStranger) {
  facts_.institution.clear();
  Judge();
  Begin("bungo");
  EXPECT_EQ(Judge(), "");
}

}  // namespace
}  // namespace kembar
