// SPDX-License-Identifier: Apache-2.0
// recent_test.cc — which of the newest batches RecentBatches gives, and what it forgets.
#include "node/engine/engine_disk.h"

#include <gtest/gtest.h>

#include <memory>

namespace kembar {
namespace {

// `count` records from `first` on, of `bytes` each.
SharedBatch Batch(uint64_t first, size_t count, size_t bytes = 10) {
  auto batch = std::make_shared<FrameBatch>();
  batch->first_index = first;
  batch->frames.assign(count, std::string(bytes, 'x'));
  batch->bytes = count * bytes;
  return batch;
}

class RecentBatchesTest : public ::testing::Test {
 protected:
  RecentBatchesTest() {
    recent_.Add("tebo", Batch(1, 2));
    recent_.Add("tebo", Batch(3, 1));
    recent_.Add("jambi", Batch(4, 9));
    recent_.Add("tebo", Batch(4, 3));
  }
  // The last record that is given; 0 when nothing is.
  uint64_t Last(uint64_t from, uint64_t to, size_t bytes_max = 1000) {
    uint64_t last = 0;
    for (const SharedBatch& batch : recent_.Read("tebo", from, to, bytes_max)) {
      EXPECT_EQ(batch->first_index, last == 0 ? from : last + 1);
      last = batch->last_index();
    }
    return last;
  }
  RecentBatches recent_;
};

TEST_F(RecentBatchesTest, GivesWholeBatchesThatFollowEachOther) {
  EXPECT_EQ(Last(1, UINT64_MAX), 6u);
  EXPECT_EQ(Last(3, 6), 6u);
  EXPECT_EQ(Last(3, 5), 3u);
  EXPECT_EQ(Last(1, 6, 59), 3u);
  EXPECT_EQ(Last(1, 6, 19), 0u);
  EXPECT_EQ(Last(2, 6), 0u);
  EXPECT_EQ(Last(4, 5), 0u);
  EXPECT_EQ(Last(7, 9), 0u);
}

TEST_F(RecentBatchesTest, SaysWhereAReaderOfTheStoreCanGoOnHere) {
  EXPECT_EQ(recent_.NextBegin("tebo", 2), 3u);
  EXPECT_EQ(recent_.NextBegin("jambi", 1), 4u);
  EXPECT_EQ(recent_.NextBegin("jambi", 4), UINT64_MAX);
}

TEST_F(RecentBatchesTest, ForgetsOneLog) {
  recent_.Forget("tebo");
  EXPECT_EQ(Last(1, 6), 0u);
  EXPECT_EQ(recent_.Read("jambi", 4, 12, 1000).size(), 1u);
  recent_.Add("tebo", Batch(3, 2));
  EXPECT_EQ(Last(3, 9), 4u);
}

TEST_F(RecentBatchesTest, DropsTheOldestWhenThereAreTooManyBytes) {
  recent_.Add("tebo", Batch(7, 1, (size_t{32} << 20) - 100));
  EXPECT_EQ(Last(1, 6), 0u);
  EXPECT_EQ(Last(4, 6), 6u);
  EXPECT_EQ(recent_.Read("tebo", 7, 7, SIZE_MAX).size(), 1u);
}

}  // namespace
}  // namespace kembar
