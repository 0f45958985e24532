// SPDX-License-Identifier: Apache-2.0
// The source syncs what it records. tests/e2e/power shows the same with real power cuts.
#include "tools/agent/documents/disk_sync.h"

#include <gmock/gmock.h>
#include <sys/syscall.h>

#include <shared_mutex>

#include "tests/unit/agent/documents/source_case.h"

namespace {

std::shared_mutex g_fsync_mutex;
std::function<int(int fd)> g_before_fsync;  // returns the error, or 0

}  // namespace

extern "C" int fsync(int fd) {
  const std::shared_lock lock(g_fsync_mutex);
  const int error = g_before_fsync ? g_before_fsync(fd) : 0;
  if (error == 0) return static_cast<int>(syscall(SYS_fsync, fd));
  errno = error;
  return -1;
}

namespace kembar::documents {
namespace {

TEST(Freshness, EndsAtTheBootOrAfterTenMinutes) {
  Freshness freshness;
  EXPECT_EQ(freshness.Since(5'060 * kSecondNs, 60 * kSecondNs), 4'998 * kSecondNs);
  EXPECT_EQ(freshness.Since(9'000 * kSecondNs, 4'000 * kSecondNs), 8'400 * kSecondNs);
}

TEST(Freshness, AClockThatIsSetMakesNoFileOld) {
  Freshness freshness;
  freshness.Since(5'060 * kSecondNs, 60 * kSecondNs);
  EXPECT_LE(freshness.Since(9'061 * kSecondNs, 61 * kSecondNs), 5'060 * kSecondNs);
  EXPECT_EQ(freshness.Since(9'661 * kSecondNs, 661 * kSecondNs), 9'061 * kSecondNs);
}

class DiskSyncTest : public SourceCase {
 protected:
  using Paths = std::multiset<std::string>;

  DiskSyncTest() {
    const std::unique_lock lock(g_fsync_mutex);
    g_before_fsync = [this](int fd) {
      const std::string path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd))
                                   .lexically_relative(root_);
      if (path == "slow") WaitUntil([this] { return !slow_; });
      const std::lock_guard guard(mutex_);
      synced_.insert(path);
      documents_at_sync_ = LivingDocuments();
      return error_.load();
    };
  }
  ~DiskSyncTest() override {
    slow_ = false;
    Stop();
    const std::unique_lock lock(g_fsync_mutex);
    g_before_fsync = nullptr;
  }
  Paths TakeSynced() {
    const std::lock_guard guard(mutex_);
    return std::exchange(synced_, {});
  }
  void Sync(const std::vector<std::string>& paths) {
    for (const std::string& path : paths) disk_.Note(path);
    disk_.SyncNoted(*tree_);
  }
  bool RecoveryPointPasses() {
    return WaitUntil([this, now_us = WallUs()] { return source_->status().captured_us > now_us; });
  }

  const Result<files::Tree> tree_ = files::Tree::Open(root_.string());
  std::mutex mutex_;
  Paths synced_;
  std::atomic<uint64_t> documents_at_sync_ = 0;
  std::atomic<int> error_ = 0;
  std::atomic<bool> slow_ = true;
  DiskSync disk_;
};

TEST_F(DiskSyncTest, ABatchSyncsEachFolderOnce) {
  for (const char* path : {"a/b/1", "a/b/2", "a/3", "c/other", "d/other"}) Write(path, "bid");
  Sync({"a/b/1", "a/b/2", "a/3", "a/gone/4", "c", ""});
  EXPECT_EQ(TakeSynced(), Paths({"a/b/1", "a/b/2", "a/3", "a/b", "a", "c", "."}));
  EXPECT_EQ(disk_.failures().count, 0U);
}

TEST_F(DiskSyncTest, OfAnOldFileOnlyTheNewNameIsSynced) {
  Write("a/old", "bid");
  std::vector<DiskSync::Entry> files;
  files.push_back({"a/old", *tree_->OpenFile("a/old"), {.ctime_ns = WallNs() - 601 * kSecondNs}});
  disk_.Begin(*tree_, std::move(files)).get();
  EXPECT_EQ(TakeSynced(), Paths({"a", "."}));
}

TEST_F(DiskSyncTest, ASlowSyncHoldsItsRecordAndTheMomentButNoOtherBid) {
  Write("slow", "dump");
  Start();
  ASSERT_TRUE(WaitUntil([this] { return node_.bytes_put() > 0; }));
  Write("bid", "bid");
  ASSERT_TRUE(WaitUntil([this] { return node_.Living().contains("- document/bid"); }));
  EXPECT_EQ(LivingDocuments(), 1U);
  EXPECT_EQ(source_->status().captured_us, 0);
  slow_ = false;
  EXPECT_TRUE(CaughtUp(2));
}

TEST_F(DiskSyncTest, ADeletionIsSyncedBeforeItsRecord) {
  for (const char* path : {"a/1", "a/2"}) Write(path, "bid");
  Start();
  ASSERT_TRUE(CaughtUp(2));
  TakeSynced();
  std::filesystem::remove(root_ / "a/1");
  ASSERT_TRUE(CaughtUp(1));
  EXPECT_TRUE(TakeSynced().contains("a"));
  EXPECT_EQ(documents_at_sync_, 2U);
}

TEST_F(DiskSyncTest, TheMomentWaitsForTheSyncOfAnEqualContentAndOfAnEmptyFolder) {
  Write("bid", "equal");
  Start();
  ASSERT_TRUE(CaughtUp(1));
  TakeSynced();
  const auto mtime = std::filesystem::last_write_time(root_ / "bid");
  Write("bid", "equal");
  std::filesystem::last_write_time(root_ / "bid", mtime);
  std::filesystem::create_directory(root_ / "empty");
  ASSERT_TRUE(RecoveryPointPasses());
  EXPECT_THAT(TakeSynced(), ::testing::IsSupersetOf({"bid", "empty"}));
}

TEST_F(DiskSyncTest, AFileIsRecordedWithoutASyncAndOnlyAFailureIsNamed) {
  error_ = EINVAL;
  Write("first", "bid");
  Start();
  ASSERT_TRUE(CaughtUp(1));
  EXPECT_EQ(source_->status().unsynced.count, 0U);
  error_ = EIO;
  Write("second", "bid");
  ASSERT_TRUE(CaughtUp(2));
  EXPECT_THAT(source_->status().unsynced.paths, ::testing::ElementsAre(".", "second"));
  EXPECT_TRUE(RecoveryPointPasses());
}

TEST_F(DiskSyncTest, AFailureEndsOnlyWhenTheDiskHasTheRecordedContent) {
  for (const char* path : {"lost", "whole"}) Write(path, "bid");
  error_ = EIO;
  Sync({"lost", "whole"});
  error_ = 0;
  std::filesystem::rename(root_ / "lost", root_ / "moved");
  Sync({"moved", "whole"});
  EXPECT_THAT(disk_.failures().paths, ::testing::ElementsAre(".", "lost", "moved", "whole"));
  const files::KnownFiles known = {
      {"moved", {.package = "-", .size = 3, .sha256 = Sha256({"BID"})}},
      {"whole", {.package = "-", .size = 3, .sha256 = Sha256({"bid"})}}};
  int64_t now_ns = 0;
  const auto remain = [&](const std::vector<std::string>& paths) {
    return WaitUntil([&] {
      disk_.EndTurn(*tree_, known, now_ns += 60 * kSecondNs);
      return disk_.failures().paths == paths;
    });
  };
  EXPECT_TRUE(remain({"moved"}));
  Write("moved", "BID");
  EXPECT_TRUE(remain({}));
}

}  // namespace
}  // namespace kembar::documents
