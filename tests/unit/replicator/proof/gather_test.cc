// SPDX-License-Identifier: Apache-2.0
// gather_test.cc — a proof's limit counts the memory of many small records, and of few large ones.
#include "replicator/proof/gather.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/replicator/proof/proven_log.h"

namespace kembar::proof {
namespace {

class GatherTest : public ProvenLog {
 protected:
  Status GatherWithMore(int records, size_t bytes) {
    for (int n = 0; n < records; ++n)
      Write(RecordKind::kPut, kOurs, "row/s.t/1", std::string(bytes, 'x'));
    return Gather(store_, kLog, last_, kOurs, false).status();
  }
};

TEST_F(GatherTest, SmallRecordsCountWithTheirHashes) {
  EXPECT_TRUE(GatherWithMore(30'000, 70).ok());
  const Status refused = GatherWithMore(5'000, 70);
  EXPECT_EQ(refused.code(), Code::kFull);
  EXPECT_THAT(refused.message(), testing::HasSubstr("256 MiB"));
}

TEST_F(GatherTest, LargeRecordsCountWithTheirCopies) {
  EXPECT_TRUE(GatherWithMore(20, size_t{1} << 20).ok());
  EXPECT_EQ(GatherWithMore(20, size_t{1} << 20).code(), Code::kFull);
}

}  // namespace
}  // namespace kembar::proof
