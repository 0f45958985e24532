// SPDX-License-Identifier: Apache-2.0
// send_queue_test.cc — the order of files at a tender's deadline.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "node/service/clock.h"
#include "tools/agent/documents/candidates.h"

namespace kembar::documents {
namespace {

class SendOrderTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kMb = 1'000'000;
  using Sizes = std::map<std::string, uint64_t>;

  void Arrive(const Sizes& sizes, int64_t mtime_ns = WallNs()) {
    for (const auto& [path, size] : sizes) files_.Add(path);
    files_.Judge([&](const std::string& path, SettleTimer* settling) {
      settling->IsStable({.size = sizes.at(path), .mtime_ns = mtime_ns}, 1, 1);
      return Candidates::Verdict::kReady;
    });
  }
  static Sizes Many(int count, uint64_t size) {
    Sizes sizes;
    for (int i = 0; i < count; ++i) sizes["bulk" + std::to_string(i)] = size;
    return sizes;
  }
  // Sends up to 1 MB of the next file, and returns its path.
  std::string SendSlice() {
    const ReadyFile next = files_.NextFiles(1).at(0);
    if (next.bytes > kMb) {
      files_.NoteRest(next.path, next.bytes - kMb);
    } else {
      files_.NoteRead(next.path);
      files_.NoteRecorded(next.path);
    }
    return next.path;
  }

  Candidates files_{0};
};

TEST_F(SendOrderTest, NewFilesGoByTheirRemainingBytesInWhateverOrderTheyCome) {
  for (uint32_t seed = 0; seed < 50; ++seed) {
    std::mt19937 dice(seed);
    for (int bid = 0; bid < 15; ++bid) {
      const std::string name = std::to_string(bid);
      Arrive({{name + "a", kMb + dice() % (9 * kMb)}, {name + "b", kMb + dice() % (9 * kMb)}});
      SendSlice();
      ASSERT_TRUE(std::ranges::is_sorted(files_.NextFiles(99), {}, &ReadyFile::bytes)) << seed;
    }
    while (!files_.empty()) SendSlice();
  }
}

TEST_F(SendOrderTest, ALargeFileArrivesAlthoughSmallOnesFillTheLink) {
  Arrive({{"large", 20 * kMb}});
  int slices = 0;
  for (; files_.Has("large") && slices < 1'000; ++slices) {
    Arrive({{std::to_string(slices), kMb / 2}});
    SendSlice();
  }
  EXPECT_FALSE(files_.Has("large"));
  EXPECT_GT(slices, 200) << "the small files keep most of the link";
}

TEST_F(SendOrderTest, ABidPassesABulkCopyOfSmallerFilesWithNewTimes) {
  Arrive(Many(1'000, kMb));
  Arrive({{"bid", 5 * kMb}});
  EXPECT_THAT(files_.Next(6), ::testing::Contains("bid"));
}

TEST_F(SendOrderTest, AFolderOfOldFilesDoesNotPushAWaitingBidBack) {
  Arrive({{"bid", 5 * kMb}});
  Arrive(Many(100, kMb), /*mtime_ns=*/1);
  EXPECT_THAT(files_.Next(6), ::testing::Contains("bid"));
}

}  // namespace
}  // namespace kembar::documents
