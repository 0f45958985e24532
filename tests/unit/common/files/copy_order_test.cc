// SPDX-License-Identifier: Apache-2.0
// copy_order_test.cc — the order of an initial sync.
#include "tools/common/files/copy_order.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::files {
namespace {

using ::testing::ElementsAre;

constexpr int64_t kCopyDayNs = 86'400'000'000'000, kCopyNowNs = 1'000 * kCopyDayNs;

FileToCopy AgedFile(uint64_t mebibytes, int64_t days) {
  return {mebibytes << 20, kCopyNowNs - days * kCopyDayNs};
}

TEST(CopyOrder, NewFilesGoBySizeAndOldOnesByTime) {
  EXPECT_THAT(CopyOrder({AgedFile(1, 900), AgedFile(9, 2), AgedFile(8, -50), AgedFile(1, 0),
                         AgedFile(1, 30)},
                        kCopyNowNs),
              ElementsAre(3, 2, 1, 4, 0));
}

TEST(CopyOrder, ALargeFileLetsItsOwnSizePass) {
  EXPECT_THAT(
      CopyOrder({AgedFile(100, 0), AgedFile(60, 1), AgedFile(60, 2), AgedFile(60, 3)}, kCopyNowNs),
      ElementsAre(1, 2, 0, 3));
}

}  // namespace
}  // namespace kembar::files
