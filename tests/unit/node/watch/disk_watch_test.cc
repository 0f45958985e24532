// SPDX-License-Identifier: Apache-2.0
// disk_watch_test.cc — the history of a disk: an initial sync that takes days is not growth.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "node/service/clock.h"
#include "node/watch/watch.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

class DiskWatchTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kGiB = uint64_t{1} << 30;

  void SetUp() override { ASSERT_NE(::mkdtemp(dir_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  // The three days before today began with these amounts.
  void WriteDays(const char* file, std::initializer_list<uint64_t> free) const {
    std::ofstream out(dir_ + file);
    int64_t day = WallUs() / kDayUs - 3;
    for (const uint64_t amount : free) out << day++ << ' ' << amount << '\n';
  }

  DiskUse PollAfterGrowth(bool copying) const {
    DiskWatch watch(dir_);
    for (const uint64_t stored : {uint64_t{0}, 40 * kGiB}) {
      const auto measure = [stored] { return std::map<std::string, uint64_t>{{"tebo", stored}}; };
      watch.Poll({.reserve_bytes = kGiB}, FileSystemSpace{.free_bytes = 100 * kGiB - stored},
                 {measure, [copying](const std::string&) { return copying; }});
    }
    return watch.Space();
  }

  DiskUse PollInodes(uint64_t used, uint64_t free) const {
    DiskWatch watch(dir_);
    watch.Poll({}, FileSystemSpace{.free_bytes = kGiB, .used_inodes = used, .free_inodes = free},
               {[] { return std::map<std::string, uint64_t>(); }, nullptr});
    return watch.Space();
  }

  uint64_t FreeOfFirstDay() const {
    return AmountByDay(dir_ + "/free-by-day").days().begin()->second;
  }

  std::string dir_ = ::testing::TempDir() + "disk-watch-XXXXXX";
};

TEST_F(DiskWatchTest, WhatAFirstCopyTakesIsTakenFromEarlierDaysToo) {
  WriteDays("/free-by-day", {103 * kGiB, 102 * kGiB, 101 * kGiB});
  EXPECT_EQ(PollAfterGrowth(/*copying=*/false).fill.own_bytes, 40 * kGiB);
  EXPECT_EQ(FreeOfFirstDay(), 103 * kGiB);
  const DiskUse use = PollAfterGrowth(/*copying=*/true);
  EXPECT_EQ(FreeOfFirstDay(), 63 * kGiB);
  EXPECT_NEAR(static_cast<double>(use.full_us - WallUs()) / kDayUs, 59, 0.1);
}

TEST_F(DiskWatchTest, ARefusalSaysWhatTheDiskLacks) {
  DiskWatch watch(dir_);
  const auto refusal = [&watch](const Result<FileSystemSpace>& disk) {
    watch.Poll({.reserve_bytes = kGiB}, disk,
               {[] {
                  return std::map<std::string, uint64_t>{{"lpse", 1}};
                },
                nullptr});
    return watch.Space().logs.at("lpse").refused;
  };
  EXPECT_EQ(refusal(FileSystemSpace{.free_bytes = 1}), "disk nearly full");
  EXPECT_EQ(refusal(FileSystemSpace{.free_bytes = 9 * kGiB, .free_inodes = 3}),
            "disk nearly full: it has no free inodes");
  EXPECT_TRUE(refusal(Status(Code::kIo, ErrnoMsg(EIO))).ends_with("measured: Input/output error"));
}

TEST_F(DiskWatchTest, InodesHaveAForecastOfTheirOwn) {
  WriteDays("/used-inodes-by-day", {1'000, 2'000, 3'000});
  const DiskUse use = PollInodes(4'000, 5'064);
  EXPECT_NEAR(static_cast<double>(use.fill.inodes_full_us - WallUs()) / kDayUs, 5, 0.1);
  EXPECT_EQ(use.full_us, 0);
}

TEST_F(DiskWatchTest, TheFreeInodesThatAnOlderNodeHasNotedKeepTheirForecast) {
  WriteDays("/inodes-by-day", {8'064, 7'064, 6'064});
  const DiskUse use = PollInodes(4'000, 5'064);
  EXPECT_NEAR(static_cast<double>(use.fill.inodes_full_us - WallUs()) / kDayUs, 5, 0.1);
}

TEST_F(DiskWatchTest, InodesThatShrinkWithTheFreeBytesDoNotRunOut) {
  WriteDays("/inodes-by-day", {19'600'000, 19'200'000, 18'800'000});
  EXPECT_EQ(PollInodes(56, 18'400'000).fill.inodes_full_us, 0);
  WriteDays("/used-inodes-by-day", {53, 54, 55});
  EXPECT_EQ(PollInodes(56, 18'400'000).fill.inodes_full_us, 0);
}

TEST_F(DiskWatchTest, FoldersOfOneDiskHaveOneId) {
  std::filesystem::create_directory(dir_ + "/below");
  EXPECT_EQ(MeasureDisk(dir_)->id, MeasureDisk(dir_ + "/below")->id);
  EXPECT_NE(MeasureDisk(dir_)->id, MeasureDisk("/proc")->id);
  EXPECT_FALSE(MeasureDisk(dir_ + "/none").ok());
}

}  // namespace
}  // namespace kembar
