// SPDX-License-Identifier: Apache-2.0
// restore_test.cc — files that are restored beside others: what stands there is not replaced, what
// killed runs left is cleared away, and no success is told before everything is on disk.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <set>

#include "tests/unit/assert_ok.h"
#include "tests/unit/common/files/fake_node.h"
#include "tools/restore/files/restore.h"
#include "tools/restore/files/unfinished_file.h"

namespace kembar::restore {
namespace {

namespace fs = std::filesystem;
using fixture::FakeNode;
using ::testing::ElementsAre;
using ::testing::SizeIs;

// What the kernel is to say in place of what it would.
int g_syncfs_error = 0;
std::atomic<int> g_syncfs_calls{0};
bool g_knows_noreplace = true;
std::function<void()> g_before_syncfs;

}  // namespace

// These take the place of the C library's, for a power cut cannot be had here, nor every file
// system.
extern "C" int syncfs(int fd) noexcept {
  ++g_syncfs_calls;
  if (g_before_syncfs) g_before_syncfs();
  if (g_syncfs_error == 0) return static_cast<int>(syscall(SYS_syncfs, fd));
  errno = g_syncfs_error;
  return -1;
}

extern "C" int renameat2(int from_fd, const char* from, int to_fd, const char* to,
                         unsigned flags) noexcept {
  if (g_knows_noreplace) {
    return static_cast<int>(syscall(SYS_renameat2, from_fd, from, to_fd, to, flags));
  }
  errno = EINVAL;
  return -1;
}

namespace {

// Does something while a chunk is on its way.
class BusyNode : public FakeNode {
 public:
  grpc::Status Get(grpc::ServerContext* context, const v1::ChunksRequest* request,
                   grpc::ServerWriter<v1::GetResponse>* writer) override {
    if (meanwhile) meanwhile();
    return FakeNode::Get(context, request, writer);
  }
  std::function<void()> meanwhile;  // set before anything is asked
};

class RestoreFilesTest : public ::testing::Test {
 protected:
  RestoreFilesTest() {
    char name[] = "/tmp/kembar-restore-XXXXXX";
    base_ = mkdtemp(name);
    g_syncfs_calls = 0;
  }
  ~RestoreFilesTest() override {
    g_syncfs_error = 0;
    g_before_syncfs = nullptr;
    g_knows_noreplace = true;
    std::error_code error;
    fs::remove_all(base_, error);
  }

  void Add(const std::string& path, const std::string& content, uint32_t mode = 0640) {
    Document document;
    document.path = path;
    document.size = content.size();
    document.mode = mode;
    document.mtime_ns = 1'500'000'000'123'456'789;
    document.sha256 = Sha256({content});
    document.chunks = {node_.AddChunk(content)};
    placed_.push_back({"paket/1", placed_.size() + 1, document});
  }
  void AddMany(int count) {
    for (int n = 0; n < count; ++n) Add("paket/" + std::to_string(n), "isi " + std::to_string(n));
  }
  Result<RestoreReport> Try(bool overwrite = false) {
    client::Fetcher fetcher("tebo", {channels_.Get(node_.address())});
    return RestoreDocuments(&fetcher, placed_, (base_ / "to").string(), {.overwrite = overwrite},
                            [](uint64_t, uint64_t) {});
  }
  RestoreReport Restore(bool overwrite = false) {
    const auto report = Try(overwrite);
    EXPECT_OK(report);
    return report.ok() ? *report : RestoreReport();
  }
  void Write(const std::string& path, const std::string& content) {
    fs::create_directories((base_ / "to" / path).parent_path());
    std::ofstream(base_ / "to" / path) << content;
  }
  std::string Read(const std::string& path) const {
    std::ifstream file(base_ / "to" / path, std::ios::binary);
    return {std::istreambuf_iterator<char>(file), {}};
  }
  uint32_t ModeOf(const std::string& path) const {
    struct stat facts {};
    EXPECT_EQ(stat((base_ / "to" / path).c_str(), &facts), 0);
    return facts.st_mode & 07777U;
  }
  std::vector<std::string> Names(const std::string& directory) const {
    std::vector<std::string> names;
    for (const auto& entry : fs::directory_iterator(base_ / "to" / directory)) {
      names.push_back(entry.path().filename().string());
    }
    std::sort(names.begin(), names.end());
    return names;
  }

  fs::path base_;
  BusyNode node_;
  client::ChannelPool channels_;
  std::vector<files::PlacedDocument> placed_;
};

TEST_F(RestoreFilesTest, NothingIsToldBeforeItIsOnDisk) {
  Add("paket/1/a", "a");
  Restore();
  EXPECT_EQ(g_syncfs_calls, 1) << "one file system";
  // What stands there may be of a run that was stopped before it could sync.
  EXPECT_EQ(Restore().skipped, 1u);
  EXPECT_EQ(g_syncfs_calls, 2);
  g_syncfs_error = EIO;
  const auto report = Try();
  EXPECT_EQ(report.status().code(), Code::kIo) << "equal, but not on disk";
}

TEST_F(RestoreFilesTest, ManyFilesShareCallsAndSyncs) {
  AddMany(800);
  std::atomic<int> calls = 0;
  node_.meanwhile = [&calls] { ++calls; };
  EXPECT_EQ(Restore().files, 800u);
  EXPECT_LT(calls, 60);
  EXPECT_LT(g_syncfs_calls, 60);
  EXPECT_THAT(Names("paket"), SizeIs(800));
  for (int n = 0; n < 800; ++n) {
    ASSERT_EQ(Read("paket/" + std::to_string(n)), "isi " + std::to_string(n));
  }
}

// A power cut at any moment leaves only such files under their names.
TEST_F(RestoreFilesTest, AFileWithANameWasWholeAtAnEarlierSync) {
  AddMany(100);
  std::set<std::string> synced;
  int named = 0;
  g_before_syncfs = [&] {
    named = 0;
    for (const std::string& name : Names("paket")) {
      const bool is_new = synced.insert(Read("paket/" + name)).second;
      if (files::IsOwnFile(name)) continue;
      EXPECT_FALSE(is_new) << name;
      ++named;
    }
  };
  Restore();
  EXPECT_EQ(named, 100) << "the last sync is for the names";
}

TEST_F(RestoreFilesTest, AfterAFailedSyncNoFileHasAName) {
  AddMany(100);
  Write("paket/7", "old");
  g_syncfs_error = EIO;
  EXPECT_EQ(Try(true).status().code(), Code::kIo);
  EXPECT_THAT(Names("paket"), ElementsAre("7"));
  EXPECT_EQ(Read("paket/7"), "old");
  g_syncfs_error = 0;
  EXPECT_EQ(Restore(true).files, 100u);
}

TEST_F(RestoreFilesTest, AFileThatWaitsForItsSyncIsLeftAloneAndReplacesNothing) {
  AddMany(100);
  g_before_syncfs = [this] {
    RemoveUnfinished(files::Tree::Open(base_ / "to/paket")->root());
    Write("paket/7", "mine");
  };
  const RestoreReport report = Restore();
  EXPECT_EQ(report.files, 99u);
  ASSERT_THAT(report.refused, SizeIs(1));
  EXPECT_EQ(report.refused[0].path, "paket/7");
}

TEST_F(RestoreFilesTest, ABadFileCostsNoOtherFileOfItsCall) {
  AddMany(100);
  FakeNode other;
  other.AddChunk("isi 2");
  for (const size_t lost : {2U, 4U}) node_.LoseChunk(placed_[lost].document.sha256);
  placed_[6].document.sha256 = Sha256({"another content"});
  Write("file", "in the way");
  placed_[8].document.path = "file/8";
  client::Fetcher fetcher("tebo", {channels_.Get(node_.address()), channels_.Get(other.address())});
  const auto report =
      RestoreDocuments(&fetcher, placed_, base_ / "to", {}, [](uint64_t, uint64_t) {});
  ASSERT_OK(report);
  ASSERT_THAT(report->missing, SizeIs(2));
  EXPECT_EQ(report->missing[0].path + " " + report->missing[1].path, "paket/4 paket/6");
  EXPECT_THAT(report->refused, SizeIs(1));
  EXPECT_THAT(Names("paket"), SizeIs(97));
  for (const std::string& name : Names("paket")) EXPECT_EQ(Read("paket/" + name), "isi " + name);
}

TEST(SharedSyncTest, AnOldOrUnknownLinuxIsAskedForEachFile) {
  for (const char* old : {"3.10.0-1160.el7.x86_64", "4.18.0", "5.9.0-150-generic", "", "x"}) {
    EXPECT_FALSE(SyncfsReportsErrors(old)) << old;
  }
  for (const char* young : {"5.17", "6.1.0-28-amd64", "10.0"}) {
    EXPECT_TRUE(SyncfsReportsErrors(young)) << young;
  }
}

TEST_F(RestoreFilesTest, WhatComesToStandThereMeanwhileIsNotReplaced) {
  Add("paket/1/a", "a");
  node_.meanwhile = [this] { Write("paket/1/a", "mine"); };
  for (const bool knows : {true, false}) {
    g_knows_noreplace = knows;
    const RestoreReport report = Restore();
    ASSERT_THAT(report.refused, SizeIs(1)) << knows;
    EXPECT_EQ(report.files, 0u);
    EXPECT_EQ(Read("paket/1/a"), "mine");
    EXPECT_THAT(Names("paket/1"), ElementsAre("a"));
    fs::remove(base_ / "to/paket/1/a");
  }
  EXPECT_EQ(Restore(true).files, 1u);
  EXPECT_EQ(Read("paket/1/a"), "a");
}

TEST_F(RestoreFilesTest, AFileSystemThatCannotRenameSoWillDo) {
  g_knows_noreplace = false;
  Add("paket/1/a", "a");
  EXPECT_EQ(Restore().files, 1u);
  EXPECT_EQ(Read("paket/1/a"), "a");
  EXPECT_THAT(Names("paket/1"), ElementsAre("a"));
  EXPECT_EQ(fs::hard_link_count(base_ / "to/paket/1/a"), 1u);
}

TEST_F(RestoreFilesTest, ModeAndTimeAreOnlyChangedWhenTold) {
  Add("a", "a");
  Add("b", "b");
  Restore();
  chmod((base_ / "to/a").c_str(), 0600);
  const auto then = fs::last_write_time(base_ / "to/b") + std::chrono::hours(1);
  fs::last_write_time(base_ / "to/b", then);
  const RestoreReport refused = Restore();
  EXPECT_THAT(refused.refused, SizeIs(2));
  EXPECT_EQ(ModeOf("a"), 0600u);
  EXPECT_EQ(fs::last_write_time(base_ / "to/b"), then);
  EXPECT_EQ(Restore(true).skipped, 2u);
  EXPECT_EQ(ModeOf("a"), 0640u);
  EXPECT_EQ(Restore().skipped, 2u);
}

TEST_F(RestoreFilesTest, WhatAKilledRunLeftIsClearedAway) {
  Add("paket/1/a", "a");
  const std::string own = ".kembar-restore-" + std::to_string(getpid()) + "-";
  for (const int number : {1, 2}) Write("paket/1/" + own + std::to_string(number), "half");
  Write("paket/1/.kembar-restore-1-1", "half");
  EXPECT_EQ(Restore().files, 1u);
  EXPECT_THAT(Names("paket/1"), ElementsAre("a"));
}

TEST_F(RestoreFilesTest, WhatAnotherRunStillWritesIsLeftAlone) {
  Add("paket/1/a", "a");
  // Of the same number, as in another container.
  const std::string name = ".kembar-restore-" + std::to_string(getpid()) + "-1";
  Write("paket/1/" + name, "half");
  const Fd other(open((base_ / "to/paket/1" / name).c_str(), O_WRONLY | O_CLOEXEC));
  ASSERT_EQ(flock(other.get(), LOCK_EX), 0);
  EXPECT_EQ(Restore().files, 1u);
  EXPECT_THAT(Names("paket/1"), ElementsAre(name, "a"));
  EXPECT_EQ(Read("paket/1/" + name), "half");
}

TEST_F(RestoreFilesTest, NoFileBecomesSetUid) {
  Add("a", "a", 06755);
  EXPECT_EQ(Restore().files, 1u);
  EXPECT_EQ(ModeOf("a"), 0755u);
  EXPECT_EQ(Restore().skipped, 1u);
  const auto compare = [this] {
    const auto findings =
        CompareDocuments(placed_, (base_ / "to").string(), true, [](uint64_t, uint64_t) {});
    EXPECT_OK(findings);
    return findings->at(0).what;
  };
  EXPECT_EQ(compare(), "");
  chmod((base_ / "to/a").c_str(), 0750);
  EXPECT_EQ(compare(), "mode");
}

TEST_F(RestoreFilesTest, SomeFilesAreComparedWithoutTheRestOfTheFolder) {
  for (const char* path : {"a/same", "b/gone", "c/folder", "d/other"}) Add(path, "isi");
  EXPECT_EQ(Restore().files, 4u);
  placed_.pop_back();
  std::filesystem::remove_all(base_ / "to/b");
  std::filesystem::remove(base_ / "to/c/folder");
  std::filesystem::create_directory(base_ / "to/c/folder");
  const auto findings =
      CompareDocuments(placed_, (base_ / "to").string(), false, [](uint64_t, uint64_t) {});
  ASSERT_OK(findings);
  ASSERT_THAT(*findings, SizeIs(3));
  EXPECT_EQ(findings->at(0).state, FileState::kIdentical);
  EXPECT_EQ(findings->at(1).state, FileState::kMissing);
  EXPECT_EQ(findings->at(2).state, FileState::kMissing);
}

TEST_F(RestoreFilesTest, ANameThatIsTooLongDoesNotStopTheOthers) {
  Add(std::string(300, 'a'), "satu");
  Add(std::string(300, 'b') + "/file", "dua");
  Add("last", "tiga");
  for (const bool overwrite : {false, true}) EXPECT_THAT(Restore(overwrite).refused, SizeIs(2));
  EXPECT_EQ(Read("last"), "tiga");
}

}  // namespace
}  // namespace kembar::restore
