// SPDX-License-Identifier: Apache-2.0
// log_tail_test.cc — a log that grows while it is read is not taken for one that was cut.
#include "tools/agent/base/log_tail.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace kembar::agent {
namespace {

class TailReadingTest : public ::testing::Test {
 protected:
  // Each record has the time `time_us`.
  bool Answer(uint64_t first, uint64_t last, uint64_t commit_index, int64_t time_us = 7) {
    v1::ReadResponse answer;
    answer.set_commit_index(commit_index);
    for (uint64_t index = first; index <= last; ++index) {
      v1::Record* const record = answer.add_records();
      record->set_index(index);
      record->set_time_us(time_us);
    }
    return reading_.Take(answer, [this](const v1::Record& one) { taken_.push_back(one.index()); });
  }

  LastRead last_{10, 7};
  TailReading reading_{&last_};
  std::vector<uint64_t> taken_;
};

TEST_F(TailReadingTest, ACommitDuringTheReadingIsLeftForTheNextOne) {
  EXPECT_TRUE(Answer(10, 11, 13));
  EXPECT_FALSE(Answer(12, 15, 20));
  EXPECT_FALSE(reading_.WasCut());
  EXPECT_THAT(taken_, testing::ElementsAre(10, 11, 12, 13));
  EXPECT_EQ(last_.index, 13U);
}

TEST_F(TailReadingTest, ItGoesOnAfterDamagedRecordsAndEndsEvenIfTheLastOneIsDamaged) {
  EXPECT_TRUE(Answer(10, 11, 13));
  EXPECT_TRUE(Answer(1, 0, 13));
  EXPECT_FALSE(Answer(14, 15, 15));
  EXPECT_FALSE(reading_.WasCut());
  EXPECT_EQ(last_.index, 11U);
}

TEST_F(TailReadingTest, AnotherRecordInThePlaceOfTheLastOneIsACut) {
  EXPECT_FALSE(Answer(10, 12, 12, /*time_us=*/8));
  EXPECT_TRUE(reading_.WasCut());
  EXPECT_THAT(taken_, testing::IsEmpty());
}

TEST_F(TailReadingTest, AShorterLogIsACut) {
  EXPECT_TRUE(reading_.WasCut()) << "it has no record to answer with";
  EXPECT_FALSE(Answer(8, 9, 9));
  EXPECT_TRUE(reading_.WasCut());
}

}  // namespace
}  // namespace kembar::agent
