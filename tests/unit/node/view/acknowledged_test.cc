// SPDX-License-Identifier: Apache-2.0
// acknowledged_test.cc — who has agreed that data may be lost, according to the records of a log.
#include "node/view/sources.h"

#include <gtest/gtest.h>

#include "replicator/log/control.h"
#include "replicator/log/items.h"
#include "replicator/schema/items.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

constexpr char kBudi[] = "spiffe://jambi.go.id/person/budi";
constexpr char kDewi[] = "spiffe://jambi.go.id/person/dewi";

class AcknowledgedTest : public ::testing::Test, protected MemoryLog {
 protected:
  // Budi accepts a loss in epoch 7.
  void AcceptLoss(const std::string& approved_by = {}) {
    ControlState state{.log_uuid = "u", .primary = "jambi", .lossy = true, .actor = kBudi};
    state.config.members = {{"jambi", "jambi:1", 1}};
    state.approved_by = approved_by;
    AppendRecord({.kind = RecordKind::kEpochStart, .payload = EncodeControl(state)});
    history_.Append(EntryOf(7, last_, state));
  }
  void Acknowledge(const std::string& source, const std::string& site = "jambi",
                   const std::string& key = "loss-accepted/7") {
    AppendRecord({.kind = RecordKind::kPut,
                  .source = source,
                  .position = last_ + 1,
                  .package = std::string(kNoPackage),
                  .item = AcknowledgedItem(site, key)});
  }
  LogFacts Describe(const SourceTracker& sources) {
    LogFacts facts;
    facts.commit_index = last_;
    facts.history = history_;
    EXPECT_OK(sources.Describe(kLog, &facts));
    return facts;
  }
  // A node that has just started says the same as one that has followed every record.
  LogFacts Read(const std::string& institution = "jambi.go.id") {
    SourceTracker sources(&store_, "jambi", institution);
    const LogFacts started = Describe(sources);
    const FrameBatch all = *store_.Read(kLog, 1, last_, SIZE_MAX);
    EXPECT_OK(sources.Apply(kLog, *ViewRecords(all), {last_, all.root}));
    LogFacts followed = Describe(sources);
    EXPECT_EQ(followed.acknowledged, started.acknowledged);
    EXPECT_EQ(followed.losses_by_one_person, started.losses_by_one_person);
    return followed;
  }

  EpochHistory history_;
  const std::string budi_ = std::string(kPersonSource) + kBudi;
  const std::string dewi_ = std::string(kPersonSource) + kDewi;
};

TEST_F(AcknowledgedTest, WhoeverAcceptedALossIsNotTheSecondPerson) {
  AcceptLoss();
  Acknowledge(budi_);
  EXPECT_EQ(Read().acknowledged, (std::set<std::string>{"loss-accepted/7"}));
  EXPECT_EQ(Read().losses_by_one_person, (std::set<uint64_t>{7}));
  Acknowledge(std::string("postgres/") + kDewi);  // an agent is nobody
  EXPECT_EQ(Read().losses_by_one_person, (std::set<uint64_t>{7}));
  Acknowledge(std::string(kPersonSource) + "spiffe://jambi.go.id/agent/drill");
  Acknowledge(std::string(kPersonSource) + "spiffe://person/agent/drill");
  EXPECT_EQ(Read().losses_by_one_person, (std::set<uint64_t>{7}));
  Acknowledge(dewi_, "tebo");  // at any site
  EXPECT_TRUE(Read().losses_by_one_person.empty());
}

TEST_F(AcknowledgedTest, TheOtherSiteAcknowledgesForItself) {
  AcceptLoss(kDewi);
  EXPECT_TRUE(Read().losses_by_one_person.empty());
  Acknowledge(dewi_, "tebo");
  EXPECT_TRUE(Read().acknowledged.empty());
}

TEST_F(AcknowledgedTest, OnlyItsOwnPeopleSpeakForASite) {
  AcceptLoss(kDewi);
  Acknowledge(std::string(kPersonSource) + "spiffe://tebo.go.id/person/siti");
  Acknowledge(std::string(kPersonSource) + "spiffe://jambi.go.id/agent/drill");
  Acknowledge("postgres/epns");
  EXPECT_TRUE(Read().acknowledged.empty());
  EXPECT_FALSE(Read(/*institution=*/"").acknowledged.empty());
}

TEST_F(AcknowledgedTest, NobodyAcknowledgesALossInAdvance) {
  Acknowledge(dewi_);
  AcceptLoss();
  EXPECT_TRUE(Read().acknowledged.empty());
  EXPECT_EQ(Read().losses_by_one_person, (std::set<uint64_t>{7}));
}

TEST_F(AcknowledgedTest, AFloodOfForgedOnesHidesNoRealOne) {
  const auto flood = [this] {
    for (int i = 0; i < 1'100; ++i) {
      Acknowledge("postgres/epns", i % 2 == 0 ? "jambi" : "bungo" + std::to_string(i));
    }
  };
  AcceptLoss();
  flood();
  EXPECT_TRUE(Read().acknowledged.empty());
  Acknowledge(dewi_);
  flood();
  EXPECT_EQ(Read().acknowledged, (std::set<std::string>{"loss-accepted/7"}));
  EXPECT_TRUE(Read().losses_by_one_person.empty());
}

TEST_F(AcknowledgedTest, OnlyTheNewestThousandAreKept) {
  for (int i = 0; i < 1'010; ++i) Acknowledge(dewi_, "jambi", "alarm/" + std::to_string(i));
  const std::set<std::string> kept = Read().acknowledged;
  EXPECT_EQ(kept.size(), 1'000u);
  EXPECT_FALSE(kept.contains("alarm/9"));
  EXPECT_TRUE(kept.contains("alarm/10"));
}

TEST_F(AcknowledgedTest, AStatusReadsNoAcknowledgementAgain) {
  AcceptLoss();
  Acknowledge(budi_);
  SourceTracker sources(&store_, "jambi", "jambi.go.id");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  store_.picked.clear();
  EXPECT_EQ(Describe(sources).acknowledged.size(), 1u);
  EXPECT_EQ(store_.picked, std::vector<uint64_t>{1}) << "only the record of the loss";
}

TEST_F(AcknowledgedTest, OnlyAWellFormedIdentityIsAPerson) {
  AcceptLoss();
  Acknowledge(std::string(kPersonSource) + "spiffe://jambi.go.id/person/");
  Acknowledge(budi_ + "/again");
  EXPECT_TRUE(Read().acknowledged.empty());
  EXPECT_EQ(Read().losses_by_one_person, (std::set<uint64_t>{7}));
}

TEST_F(AcknowledgedTest, OnlyTheLatestLossesAreRead) {
  AcceptLoss();
  const ControlState state = *DecodeControl(ReadRecord(store_, kLog, last_)->payload);
  for (uint64_t epoch = 8; epoch < 30; ++epoch) {
    AppendRecord({.kind = RecordKind::kEpochStart, .payload = EncodeControl(state)});
    history_.Append(EntryOf(epoch, last_, state));
  }
  EXPECT_EQ(Read().losses_by_one_person.size(), 10u);
}

TEST_F(AcknowledgedTest, WithoutCertificatesNobodyIsASecondPerson) {
  AcceptLoss();
  EXPECT_TRUE(Read(/*institution=*/"").losses_by_one_person.empty());
}

}  // namespace
}  // namespace kembar
