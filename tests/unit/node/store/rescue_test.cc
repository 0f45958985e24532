// SPDX-License-Identifier: Apache-2.0
// rescue_test.cc — real damage in real files, while the store runs and while it is closed: what it
// costs, and that a repair fills the gap. It also tests what damaged_files.cc assumes of RocksDB.
#include "node/store/rescue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>

#include "node/store/damaged_files.h"
#include "replicator/core/record_repairer.h"
#include "tests/memory_store.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/store/open_store.h"
#include "tests/unit/node/store/rocks_test_util.h"
#include "tests/unit/node/store/store_test_log.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;
using ::testing::IsEmpty;

// Changes the file in place, so that an open store meets the damage.
void OverwriteAt(const std::string& path, uint64_t offset, const std::string& bytes) {
  std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
  file.seekp(static_cast<std::streamoff>(offset));
  file << bytes;
}

void FlipBitAt(const std::string& path, uint64_t offset) {
  OverwriteAt(path, offset, {static_cast<char>(BytesOfFile(path).at(offset) ^ 4)});
}

// A store whose first 300 records are in one table, and a peer with the same log.
class Rescued : public testing::Test {
 protected:
  static constexpr uint64_t kRecords = 300;
  static constexpr uint64_t kInOneBlock = 21;  // at most; RocksDB's blocks have 16 KiB

  void SetUp() override { Fill(); }
  void Fill() {
    store_.reset();
    dir_ = std::make_unique<TempDir>();
    log_ = TestLog("tebo");
    peer_.Wipe();
    Reopen();
    Append({Control(RecordKind::kEpochStart, Reign("tebo"))});
    while (log_.last() < kRecords) {
      std::vector<Record> records;
      for (uint64_t i = log_.last(); i < std::min(log_.last() + 3, kRecords); ++i) {
        records.push_back(Put("tender/" + std::to_string(i % 7), "row", Noise(i, 900)));
      }
      Append(records);
    }
    Reopen();
  }
  void Append(const std::vector<Record>& records) {
    const LogWrite write = log_.Append(records);
    ASSERT_OK(store_->Write({&write, 1}));
    ASSERT_OK(peer_.Write({&write, 1}));
  }
  RocksOptions options() const { return {.dir = dir_->path() + "/data"}; }
  void Reopen() {
    store_.reset();
    store_ = MustOpen(options());
    if (store_ == nullptr) return;
    // RocksDB compacts new tables once a reader has ended. The files must stay while they are
    // chosen.
    for (const DatabaseRescue* files : {&store_->log_files(), &store_->index_files()}) {
      { const DatabaseView reader(files->db()); }
      const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(60);
      while (IsCompacting(files->db().rocks())) {
        if (&store_->log_files() == files) store_->log_files().Run();  // it may have met damage
        ASSERT_LT(std::chrono::steady_clock::now(), until);
        ::poll(nullptr, 0, 2);
      }
    }
  }
  static bool IsCompacting(rocksdb::DB* db) {
    uint64_t pending = 0, running = 0;
    EXPECT_TRUE(db->GetAggregatedIntProperty("rocksdb.compaction-pending", &pending));
    EXPECT_TRUE(db->GetIntProperty("rocksdb.num-running-compactions", &running));
    return pending + running > 0;
  }
  // The file of the log's database, or of `below`, that has this in its name and is the largest, or
  // the smallest.
  std::string File(const std::string& part, const std::string& below = "", bool largest = true) {
    std::map<uintmax_t, std::string> files;
    for (const auto& entry : fs::directory_iterator(options().dir + below)) {
      const std::string name = entry.path().filename();
      if (name.starts_with(part) || name.ends_with(part)) files[entry.file_size()] = entry.path();
    }
    return (largest ? *files.rbegin() : *files.begin()).second;
  }
  static void ScrubAndRescue(DatabaseRescue* files) {
    std::string place;
    do place = *files->CheckNext(place, [](size_t) { return true; });
    while (!place.empty());
    files->Run();
    EXPECT_EQ(files->trouble(), "");
    EXPECT_EQ(files->TakeFound(), 1u);
  }
  IndexRanges Damaged() const {
    return CheckRecords(*store_, "tebo", 1, log_.last(), SIZE_MAX)->damaged;
  }
  void RepairFromPeer() {
    RecordRepairer repairer("tebo", store_.get());
    ASSERT_OK(repairer.Check(1, log_.last()).status());
    while (const auto ask = *repairer.Tick(0, {"peer"})) {
      const RecordRepairRequest request{"uuid", ask->first_index, ask->last_index};
      const auto write =
          repairer.OnAnswer("peer", AnswerRecordRepair(peer_, "tebo", "uuid", request, 5'000));
      if (!write) continue;
      ASSERT_OK(store_->RepairRecords(*write));
      ASSERT_OK(repairer.Check(write->batch->first_index, write->batch->last_index()).status());
    }
    ASSERT_OK(store_->IndexRepaired("tebo"));
  }
  void ExpectWhole() {
    ASSERT_NE(store_, nullptr);
    EXPECT_THAT(Damaged().ranges(), IsEmpty());
    EXPECT_OK(store_->CheckFiles());
    const Result<FrameBatch> all = store_->Read("tebo", 1, log_.last(), SIZE_MAX);
    ASSERT_OK(all.status());
    EXPECT_TRUE(all->frames == log_.frames());
    EXPECT_EQ(store_->Recover("tebo")->frontier.Root(), log_.Root(log_.last()));
    EXPECT_EQ(Items(*store_, "tebo", ""), Items(peer_, "tebo", ""));
    const ItemRange newest{.living = true};
    EXPECT_EQ(Items(*store_, "tebo", newest, Visit::kNextItem),
              Items(peer_, "tebo", newest, Visit::kNextItem));
    EXPECT_THAT(*store_->Unindexed("tebo"), IsEmpty());
  }
  // Returns how many records the damage has cost before they were repaired.
  uint64_t Survive(bool running, const std::function<void(const std::string&)>& damage) {
    Fill();
    if (!running) store_.reset();
    damage(File(".sst"));
    if (!running) Reopen();
    if (store_ == nullptr) return UINT64_MAX;
    if (!store_->log_files().has_lost()) ScrubAndRescue(&store_->log_files());
    const uint64_t lost = Damaged().count();
    EXPECT_EQ(store_->log_files().has_lost(), lost > 0);
    Append(Puts(2));
    Reopen();
    EXPECT_EQ(Damaged().count(), lost);
    RepairFromPeer();
    ExpectWhole();
    Reopen();
    ExpectWhole();
    return lost;
  }

  std::unique_ptr<TempDir> dir_;
  TestLog log_{"tebo"};
  MemoryStore peer_{"peer"};
  std::unique_ptr<RocksStore> store_;
};

TEST_F(Rescued, OneBadBlockCostsThatBlockOnly) {
  // The first block, that of the tree's highest node, and the last one.
  for (const uint64_t permille : {0u, 850u, 990u}) {
    const auto flip = [permille](const std::string& table) {
      FlipBitAt(table, fs::file_size(table) * permille / 1000);
    };
    const uint64_t lost = Survive(/*running=*/false, flip);
    EXPECT_GT(lost, 0u) << permille;
    EXPECT_LE(lost, kInOneBlock) << permille;
    EXPECT_LE(Survive(/*running=*/true, flip), kInOneBlock) << permille;
  }
}

TEST_F(Rescued, ARunningStoreLosesOnlyWhatIsGoneFromTheDisk) {
  EXPECT_EQ(Survive(true, [](auto& table) { fs::remove(table); }), 0u);
  EXPECT_EQ(Survive(true, [](auto& table) { FlipBitAt(table, fs::file_size(table) - 1); }), 0u);
  EXPECT_LE(Survive(true, [](auto& table) { OverwriteAt(table, 40'960, std::string(4096, 0)); }),
            2 * kInOneBlock);
  EXPECT_LE(Survive(true, [](auto& table) { fs::resize_file(table, fs::file_size(table) / 2); }),
            kRecords / 2 + kInOneBlock);
}

TEST_F(Rescued, ATableThatIsCutWhileItIsOpenGivesErrorsAndNoAbort) {
  for (const uint64_t bytes : {70'328u, 131'072u, 200'001u}) {
    const uint64_t lost = Survive(/*running=*/true, [&](const std::string& table) {
      EXPECT_OK(store_->Read("tebo", 1, kRecords, SIZE_MAX));
      fs::resize_file(table, bytes);
      EXPECT_EQ(store_->CheckFiles().code(), Code::kCorrupt);
      EXPECT_FALSE(Damaged().ranges().empty());
    });
    EXPECT_LT(lost, kRecords) << bytes;
  }
}

TEST_F(Rescued, ATableThatIsCutWhileItIsCheckedIsDamaged) {
  const std::string table = File(".sst");
  const DatabaseFile file{.path = table, .bytes = fs::file_size(table)};
  const ReadThrottle cut_before_the_blocks = [&table](size_t bytes) {
    if (bytes > 200'000) fs::resize_file(table, 70'328);
    return true;
  };
  EXPECT_TRUE(CheckOnDisk(file, cut_before_the_blocks).IsCorruption());
}

TEST_F(Rescued, ATableThatCannotBeOpenedIsKeptAndReplaced) {
  EXPECT_EQ(Survive(false, [](auto& table) { fs::remove(table); }), kRecords);
  EXPECT_EQ(Survive(false, [](auto& table) { fs::resize_file(table, 5'000); }), kRecords);
  std::string bytes, kept;
  const auto flip = [&](const std::string& table) {
    FlipBitAt(table, fs::file_size(table) - 1);
    bytes = BytesOfFile(table);
    kept = table + ".damaged";
  };
  EXPECT_EQ(Survive(false, flip), kRecords);
  EXPECT_TRUE(BytesOfFile(kept) == bytes);
  store_->log_files().DropEvidence();
  EXPECT_FALSE(fs::exists(kept));
}

TEST_F(Rescued, RecordsThatWereCutOffNeverComeBack) {
  const std::string first = File(".sst");
  const LogWrite cut = log_.Truncate(100);
  ASSERT_OK(store_->Write({&cut, 1}));
  Reopen();
  store_.reset();
  for (const auto& entry : fs::directory_iterator(options().dir)) {
    if (entry.path().extension() != ".sst" || entry.path() <= first) continue;
    const std::string bytes = BytesOfFile(entry.path());
    fs::remove(entry.path());
    EXPECT_EQ(RocksStore::Open(options()).status().code(), Code::kCorrupt) << entry.path();
    PutFile(entry.path(), bytes);
  }
}

TEST_F(Rescued, TheStateOfTheNodeIsWrittenAgainFromMemory) {
  ASSERT_OK(WriteOne(*store_, HardWrite("tebo", Promise(9, "jambi"))));
  const std::string uuid = store_->node_uuid();
  const std::string meta = File(".sst", "", /*largest=*/false);
  OverwriteAt(meta, 0, std::string(fs::file_size(meta), 0));
  ScrubAndRescue(&store_->log_files());
  Reopen();
  ExpectWhole();
  EXPECT_EQ(store_->node_uuid(), uuid);
  EXPECT_EQ(store_->Recover("tebo")->hard, Promise(9, "jambi"));
  EXPECT_EQ(store_->Recover("tebo")->control_index, 1u);
}

TEST_F(Rescued, FilesThatAreReadOnlyAtTheStartAreRenewedBeforeThat) {
  const std::function<void(const std::string&)> damages[] = {
      [](auto& file) { FlipBitAt(file, 9); }, [](auto& file) { fs::resize_file(file, 12); },
      [](auto& file) { fs::remove(file); }};
  for (const char* name : {".log", "MANIFEST", "CURRENT"}) {
    for (const auto& damage : damages) {
      SCOPED_TRACE(name);
      Append(Puts(1));
      Append(Puts(1));
      damage(File(name));
      ScrubAndRescue(&store_->log_files());
      Reopen();
      ExpectWhole();
      EXPECT_FALSE(store_->lost_ends()->Of("tebo"));
    }
  }
}

TEST_F(Rescued, AFileThatIsGoneOrCutIsFoundByItsSize) {
  for (const char* name : {".sst", ".log", "MANIFEST", "CURRENT"}) {
    for (const bool gone : {false, true}) {
      SCOPED_TRACE(name);
      Fill();
      Append(Puts(1));
      const std::string file = File(name);
      gone ? static_cast<void>(fs::remove(file)) : fs::resize_file(file, 12);
      ASSERT_OK(store_->log_files().CheckSizes());
      EXPECT_THAT(store_->log_files().trouble(), ::testing::HasSubstr(file));
    }
  }
}

TEST_F(Rescued, SoundFilesAreNotSuspectedWhileTheyAreWritten) {
  std::atomic<bool> writing = true;
  std::thread writer([&] {
    for (int i = 0; i < 40; ++i) {
      Append(Puts(1));
      EXPECT_OK(store_->Flush());
    }
    writing = false;
  });
  for (std::string place; writing;) {
    place = *store_->log_files().CheckNext(place, [](size_t) { return true; });
    EXPECT_OK(store_->log_files().CheckSizes());
  }
  writer.join();
  EXPECT_EQ(store_->log_files().TakeFinding(), "");
}

TEST_F(Rescued, AnIndexThatLacksEntriesAnswersNobodyEvenAfterARestart) {
  for (const bool restart : {false, true}) {
    FlipBitAt(File(".sst", "/index"), 100);
    ScrubAndRescue(&store_->index_files());
    EXPECT_EQ(store_->FindPosition("tebo", "pg", 1).status().code(), Code::kUnavailable);
    Append({Put("tender/1", "row", "newer")});
    if (restart) Reopen();
    ASSERT_OK(store_->RebuildIndex([] { return true; }));
    ExpectWhole();
    Reopen();
  }
}

TEST_F(Rescued, ANewMirrorKeepsAGapWithoutItsIndexAndMendsItLater) {
  store_.reset();
  FlipBitAt(File(".sst"), 10);
  FlipBitAt(File(".sst"), fs::file_size(File(".sst")) * 85 / 100);
  Reopen();
  store_->CheckFiles().IgnoreError();
  store_->log_files().Run();
  const IndexRanges lost = Damaged();
  ASSERT_EQ(lost.ranges().size(), 2u);

  auto other = std::make_unique<TempDir>();
  auto mirror = MustOpen({.dir = other->path() + "/data"});
  for (uint64_t next = 1; next <= kRecords;) {
    const FrameBatch batch = *ReadPastDamage(*store_, "tebo", next, kRecords, 20'000);
    LogWrite write{.log = "tebo", .batch = std::make_shared<const FrameBatch>(batch)};
    merkle::Frontier frontier = *FrontierAt(*mirror, "tebo", next - 1);
    for (const std::string& frame : batch.frames) {
      if (batch.lost_edge.empty()) frontier.Append(merkle::HashLeaf(frame), &write.nodes);
    }
    ASSERT_OK(mirror->Write({&write, 1}));
    next = batch.last_index() + 1;
  }
  mirror.reset();
  store_.reset();
  dir_ = std::move(other);
  fs::remove_all(options().dir + "/index");
  Reopen();
  EXPECT_EQ(Damaged(), lost);
  EXPECT_EQ(*store_->Unindexed("tebo"), lost.ranges());
  EXPECT_EQ(store_->Recover("tebo")->control_index, 1u);
  RepairFromPeer();
  ExpectWhole();
}

TEST(IndexRangesTest, RangesJoinAndSplit) {
  IndexRanges set;
  set.Add(5, 6);
  set.Add(9, 12);
  set.Add(7, 8);
  set.Add(1, 1);
  EXPECT_EQ(set.ranges(), (IndexRanges::Map{{1, 1}, {5, 12}}));
  set.Remove(7, 9);
  set.Remove(12, 99);
  EXPECT_EQ(set.ranges(), (IndexRanges::Map{{1, 1}, {5, 6}, {10, 11}}));
  EXPECT_EQ(set.count(), 5u);
  EXPECT_EQ(set.After(6), 10u);
  EXPECT_EQ(set.After(11), 0u);
}

}  // namespace
}  // namespace kembar
