// SPDX-License-Identifier: Apache-2.0
// backlog_meter_test.cc — when waiting files are a backlog, and how long it takes.
#include "tools/agent/documents/backlog_meter.h"

#include <gtest/gtest.h>

#include "node/service/clock.h"
#include "replicator/base/cause.h"

namespace kembar::documents {
namespace {

class BacklogMeterTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kMb = 1'000'000, kLimit = 4 * kMb;

  void Upload(uint64_t bytes) {
    now_.waiting = {.ready_bytes = bytes, .since_ns = now_ns_, .any_ready = true};
    now_.behind = true;
  }
  UploadBacklog Carry(int seconds, uint64_t bytes_per_s) {
    UploadBacklog backlog;
    for (int i = 0; i < seconds; ++i) {
      const uint64_t bytes = std::min(bytes_per_s, now_.waiting.ready_bytes);
      now_.waiting.ready_bytes -= bytes;
      now_.sent.confirmed_bytes += bytes;
      if (bytes != 0) ++now_.sent.confirmations;
      if (bytes != 0 && now_.waiting.ready_bytes == 0) now_ = {.sent = now_.sent};
      backlog = meter_.Measure(now_, now_ns_ += kSecondNs);
    }
    return backlog;
  }

  BacklogMeter meter_{kLimit};
  BacklogMeter::Sample now_;
  int64_t now_ns_ = 0;
};

TEST_F(BacklogMeterTest, AnOrdinaryUploadIsNoneAndIdleTimeDoesNotSlowTheEstimate) {
  Upload(5 * kMb);
  EXPECT_EQ(Carry(4, kMb), UploadBacklog());
  EXPECT_EQ(Carry(200, kMb), UploadBacklog());
  Upload(101 * kMb);
  EXPECT_EQ(Carry(21, kMb), (UploadBacklog{80 * kMb, 80, true, Cause::kBacklog}));
  EXPECT_EQ(Carry(80, kMb), UploadBacklog());
}

TEST_F(BacklogMeterTest, AStalledTransferPromisesNothingUntilItGoesOn) {
  Upload(100 * kMb);
  Carry(20, kMb);
  EXPECT_TRUE(Carry(60, 0).moving) << "one chunk can take this long";
  EXPECT_EQ(Carry(20, 0), UploadBacklog{.bytes = 80 * kMb});
  EXPECT_EQ(Carry(16, kMb), (UploadBacklog{64 * kMb, 64, true, Cause::kBacklog}));
}

TEST_F(BacklogMeterTest, ALimitThatIsReachedIsTheCauseUnlessThereIsAFault) {
  Upload(900 * kMb);
  EXPECT_EQ(Carry(20, kLimit).cause, Cause::kUploadLimit);
  now_.faulty = true;
  EXPECT_EQ(Carry(1, kLimit).cause, Cause::kNone);
}

TEST_F(BacklogMeterTest, AFileThatIsStillWrittenArrivesWithoutAnEstimate) {
  for (uint64_t size = 1; size < 20; ++size) {
    now_.waiting = {.settling_bytes = size, .since_ns = 0};
    EXPECT_EQ(Carry(10, 0), (UploadBacklog{size, 0, true, Cause::kBacklog}));
  }
  EXPECT_FALSE(Carry(80, 0).moving) << "it neither grows nor is sent";
}

}  // namespace
}  // namespace kembar::documents
