// SPDX-License-Identifier: Apache-2.0
// blob_store_test.cc — BlobStore: names, logs and their ledgers, reopening, many threads, damage of
// every kind, crashes, a full disk and a failing one.
#include "node/chunks/blob_store.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <unistd.h>

#include <cerrno>
#include <fstream>
#include <iterator>
#include <random>
#include <thread>

#include "node/chunks/chunk_index.h"
#include "node/service/clock.h"
#include "node/store/format.h"
#include "node/store/rescue.h"
#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/store/crash_child.h"
#include "tests/unit/node/store/logged_lines.h"
#include "tests/unit/node/store/open_store.h"
#include "tests/unit/node/store/rocks_test_util.h"
#include "tests/unit/node/store/watched_syncs.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAreArray;

#define ASSERT_FINE(expr)          \
  do {                             \
    const Status status_ = (expr); \
    ASSERT_OK(status_);            \
  } while (false)

class BlobStoreTest : public ::testing::Test {
 protected:
  BlobStoreOptions Options(const std::string& dir) {
    BlobStoreOptions options;
    options.dir = dir;
    options.write_buffer_bytes = 4 << 20;
    return options;
  }
  std::unique_ptr<BlobStore> Open() {
    auto store = BlobStore::Open(Options(dir()));
    EXPECT_OK(store);
    return store.ok() ? *std::move(store) : nullptr;
  }
  std::string dir() const { return temp_.path() + "/blobs"; }
  // A closed store with these chunks.
  std::vector<Digest> Fill(uint64_t first, uint64_t count) {
    std::vector<Digest> digests;
    auto store = Open();
    for (uint64_t i = first; i < first + count; ++i) {
      const std::string chunk = Noise(i, 200'000);
      digests.push_back(store->Put("log", std::vector<std::string_view>{chunk})->front());
    }
    store.reset();
    WriteOut();
    return digests;
  }
  // Opening moves what the write-ahead log holds into tables.
  void WriteOut() { Open().reset(); }
  std::vector<std::string> Files(const std::string& extension) {
    std::vector<std::string> files;
    for (const auto& entry : fs::recursive_directory_iterator(dir())) {
      std::error_code gone;  // a compaction may delete the file meanwhile
      const uintmax_t size = entry.file_size(gone);
      if (entry.path().extension() == extension && !gone && size > 0) {
        files.push_back(entry.path());
      }
    }
    std::sort(files.begin(), files.end());
    return files;
  }

  TempDir temp_;
  LoggedLines logged_;
};

Result<Digest> PutOne(BlobStore& store, std::string_view chunk, uint64_t* fresh = nullptr) {
  auto digests = store.Put("log", std::vector<std::string_view>{chunk}, fresh);
  if (!digests.ok()) return digests.status();
  return digests->front();
}

TEST_F(BlobStoreTest, WhatIsPutIsThereAfterReopening) {
  const std::vector<std::string> chunks = {"a", Noise(1, 5000), Noise(2, kChunkBytesMax), "a"};
  {
    auto store = Open();
    uint64_t fresh = 0;
    auto digests =
        store->Put("log", std::vector<std::string_view>(chunks.begin(), chunks.end()), &fresh);
    ASSERT_FINE(digests.status());
    EXPECT_EQ(fresh, 3u);
    EXPECT_EQ(digests->at(1), Sha256({chunks[1]}));
    EXPECT_EQ(digests->at(0), digests->at(3));
  }
  auto store = Open();
  EXPECT_FALSE(store->doubtful());
  for (const std::string& chunk : chunks) EXPECT_EQ(*store->Get("log", Sha256({chunk})), chunk);
  EXPECT_EQ(store->Stats().chunks, 3u);
  EXPECT_EQ(store->Stats().bytes, 1 + 5000 + kChunkBytesMax);
  uint64_t fresh = 0;
  ASSERT_FINE(PutOne(*store, "a", &fresh).status());
  EXPECT_EQ(fresh, 0u);
  EXPECT_THAT(logged_.With(""), IsEmpty());
}

TEST_F(BlobStoreTest, MissingTellsEachOnceInOrder) {
  auto store = Open();
  ASSERT_FINE(PutOne(*store, "here").status());
  const Digest here = Sha256({"here"}), x = Sha256({"x"}), y = Sha256({"y"});
  EXPECT_THAT(*store->Missing("log", std::vector<Digest>{y, here, x, y}), ElementsAre(y, x));
  EXPECT_THAT(*store->Missing("log", {}), IsEmpty());
  EXPECT_EQ(store->Get("log", x).status().code(), Code::kNotFound);
  EXPECT_THAT(store->Get("log", x).status().message(), HasSubstr(ToHex(x)));
}

TEST_F(BlobStoreTest, WhatIsNoChunkIsRefused) {
  auto store = Open();
  EXPECT_EQ(PutOne(*store, "").status().code(), Code::kInvalid);
  EXPECT_EQ(PutOne(*store, std::string(kChunkBytesMax + 1, 'x')).status().code(), Code::kInvalid);
  EXPECT_EQ(store->Stats().chunks, 0u);
}

TEST_F(BlobStoreTest, ThreadsThatPutTheSameStoreItOnceAndAreToldWhenItIsDurable) {
  auto store = Open();
  std::atomic<uint64_t> reported{0};
  store->OnStored([&](const std::string& log, std::span<const Digest> digests) {
    EXPECT_EQ(log, "log");
    reported += digests.size();
  });
  std::vector<std::thread> threads;
  std::atomic<uint64_t> fresh{0};
  for (int t = 0; t < 6; ++t) {
    threads.emplace_back([&] {
      uint64_t mine = 0;
      for (uint64_t i = 0; i < 40; ++i) {
        const std::string a = Noise(i, 3000), b = Noise(i + 1, 3000);
        const bool swap = i % 2 == 0;
        EXPECT_OK(
            store->Put("log", std::vector<std::string_view>{swap ? b : a, swap ? a : b}, &mine));
        EXPECT_THAT(*store->Missing("log", std::vector<Digest>{Sha256({a}), Sha256({b})}),
                    IsEmpty());
      }
      fresh += mine;
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(fresh, 41u);
  EXPECT_EQ(reported, 41u);
  EXPECT_EQ(store->Stats().chunks, 41u);
}

TEST_F(BlobStoreTest, EveryPutIsSyncedOnce) {
  auto store = Open();
  for (uint64_t i = 0; i < 4; ++i) {
    const int before = syncs;
    ASSERT_FINE(PutOne(*store, Noise(i, 9000)).status());
    EXPECT_EQ(syncs, before + 1);
  }
}

TEST_F(BlobStoreTest, OneDirectoryServesOneStore) {
  auto store = Open();
  EXPECT_EQ(BlobStore::Open(Options(dir())).status().code(), Code::kUnavailable);
}

// ---- Logs and their ledgers ----

TEST_F(BlobStoreTest, EachLogHasItsOwnChunks) {
  auto store = Open();
  const std::string chunk = Noise(1, 5'000);
  const std::vector<std::string_view> chunks = {chunk};
  const std::vector<Digest> digests = *store->Put("a", chunks);
  EXPECT_THAT(*store->Missing("ab", digests), ElementsAre(digests[0]));
  ASSERT_FINE(store->Put("ab", chunks).status());
  store.reset();
  store = Open();
  EXPECT_EQ(store->Stats().logs.at("a").bytes, 5'000u);
  EXPECT_EQ(store->Stats().logs.at("ab").chunks, 1u);
  EXPECT_EQ(store->Stats().bytes, 10'000u);
  EXPECT_EQ(store->Put("", chunks).status().code(), Code::kInvalid);
}

TEST_F(BlobStoreTest, ALedgerComesBackWithWhatIsMissingNow) {
  const Digest here = Sha256({"here"}), x = Sha256({"x"}), y = Sha256({"y"});
  {
    auto store = Open();
    ASSERT_FINE(PutOne(*store, "here").status());
    LedgerStep step{.position = {.index = 9, .root = x}, .documents = {{3, {here, x}}, {5, {x}}}};
    step.position.epochs.Append({.epoch = 4, .first_index = 1});
    ASSERT_FINE(store->SaveLedger("log", step));
    step = {.position = step.position, .documents = {{11, {y, kUnreadableRecord}}, {12, {here}}}};
    step.position.index = 14;
    ASSERT_FINE(store->SaveLedger("log", step));
    EXPECT_THAT(*store->DocumentsWith("log", here), ElementsAre(3, 12));
    EXPECT_THAT(*store->DocumentsWith("lo", here), IsEmpty());
  }
  auto store = Open();
  LedgerStep all = *store->LoadLedger("log");
  EXPECT_EQ(all.position.index, 14u);
  EXPECT_EQ(all.position.root, x);
  EXPECT_EQ(all.position.epochs.EpochOf(14), 4u);
  ASSERT_EQ(all.documents.size(), 3u);
  EXPECT_EQ(all.documents[0].index, 3u);
  EXPECT_THAT(all.documents[0].chunks, ElementsAre(x));
  EXPECT_EQ(all.documents[2].chunks.size(), 2u);
  ASSERT_FINE(PutOne(*store, "x").status());
  EXPECT_EQ(store->LoadLedger("log")->documents.size(), 1u);
  // The log is cut back: nothing refers to chunks from behind that point any more.
  ASSERT_FINE(store->SaveLedger("log", {.cut = true, .position = {.index = 4}}));
  EXPECT_THAT(*store->DocumentsWith("log", here), ElementsAre(3));
  EXPECT_THAT(store->LoadLedger("log")->documents, IsEmpty());
  EXPECT_EQ(store->LoadLedger("log")->position.index, 4u);
}

TEST_F(BlobStoreTest, ChunksThatNoRecordNamesAreCollected) {
  constexpr int64_t kDay = int64_t{86'400} * 1'000'000;
  const int64_t now = WallUs();
  auto store = Open();
  const Digest named = *PutOne(*store, "named");
  const Digest forgotten = *PutOne(*store, "forgotten");
  const Digest late = *PutOne(*store, "named before it came");
  ASSERT_FINE(store->SaveLedger(
      "log", {.position = {.index = 9}, .documents = {{3, {named}}, {4, {named}}}}));
  ASSERT_FINE(store->CollectUnnamed("log", now + 6 * kDay));
  EXPECT_THAT(*store->Missing("log", std::vector{named, forgotten}), IsEmpty());
  ASSERT_FINE(store->SaveLedger("log", {.position = {.index = 10}, .documents = {{10, {late}}}}));
  // What a cut log no longer names stays: it may be in quarantine.
  ASSERT_FINE(store->SaveLedger("log", {.cut = true, .position = {.index = 9}}));
  ASSERT_FINE(store->CollectUnnamed("lo", now + 8 * kDay));
  ASSERT_FINE(store->CollectUnnamed("log", now + 8 * kDay));
  EXPECT_THAT(*store->Missing("log", std::vector{named, forgotten, late}), ElementsAre(forgotten));
  EXPECT_EQ(store->Stats().logs.at("log").chunks, 2u);
  EXPECT_EQ(*PutOne(*store, "forgotten"), forgotten);
}

TEST_F(BlobStoreTest, AChunkThatIsAskedForOrSparedWaitsAnotherWeek) {
  const std::vector<Digest> digests = Fill(0, 3);
  Tamper(dir(), [&](rocksdb::DB* db, const auto& /*family*/) {
    const std::string long_ago = keys::WithNumber({}, 1);
    for (const Digest& digest : digests) {
      ASSERT_OK(db->Put({}, UnnamedKey({"log", digest}), long_ago));
    }
  });
  auto store = Open();
  ASSERT_FINE(store->NoteAsked("log", std::vector{digests[0]}, {}));
  ASSERT_FINE(store->CollectUnnamed("log", WallUs(), [&](std::set<Digest>* chunks) {
    chunks->erase(digests[1]);
    return Status();
  }));
  ASSERT_FINE(store->CollectUnnamed("log", WallUs()));
  EXPECT_THAT(*store->Missing("log", digests), ElementsAre(digests[2]));
}

// ---- Damage ----

// Flips a bit in the middle of what the file holds of `chunk`.
void FlipIn(const std::string& file, const std::string& chunk) {
  std::string bytes = BytesOfFile(file);
  const size_t at = bytes.find(chunk);
  ASSERT_NE(at, std::string::npos);
  bytes[at + chunk.size() / 2] = static_cast<char>(bytes[at + chunk.size() / 2] ^ 1);
  PutFile(file, bytes);
}

TEST_F(BlobStoreTest, NothingOfARemovedLogStaysOnTheDisk) {
  const std::string mark = "rahasia kantor yang pergi";
  std::vector<std::string> kept;
  {
    auto store = Open();
    for (uint64_t i = 0; i < 20; ++i) {
      kept.push_back(Noise(i, 10'000));
      ASSERT_OK(store->Put("stays", std::vector<std::string_view>{kept.back()}));
      const std::string gone = mark + Noise(100 + i, 10'000) + mark;
      ASSERT_OK(store->Put("leaves", std::vector<std::string_view>{gone}));
    }
  }
  const auto left = [&] {
    uint64_t files = 0;
    for (const auto& entry : fs::recursive_directory_iterator(dir())) {
      if (!entry.is_regular_file()) continue;
      std::ifstream file(entry.path(), std::ios::binary);
      const std::string bytes{std::istreambuf_iterator<char>(file), {}};
      if (bytes.find(mark) != std::string::npos) ++files;
    }
    return files;
  };
  ASSERT_GE(left(), 1u);
  auto store = Open();
  ASSERT_OK(store->Put("leaves", std::vector<std::string_view>{mark}));  // into a pack
  ASSERT_FINE(store->Remove("leaves"));
  ASSERT_FINE(store->Remove("leaves"));  // as after a crash
  EXPECT_EQ(left(), 0u);
  EXPECT_EQ(store->Stats().logs.count("leaves"), 0u);
  store.reset();
  store = Open();
  EXPECT_FALSE(store->doubtful());
  EXPECT_EQ(store->Stats().chunks, 20u);
  for (const std::string& chunk : kept) EXPECT_EQ(*store->Get("stays", Sha256({chunk})), chunk);
}

TEST_F(BlobStoreTest, AFlippedBitIsFoundNamedAndRepaired) {
  const std::vector<Digest> digests = Fill(0, 5);
  const std::string chunk = Noise(3, 200'000);
  FlipIn(Files(".pack").at(0), chunk);
  auto store = Open();
  int reported = 0;
  store->OnDamage([&](const std::string& log, const Digest& digest) {
    EXPECT_EQ(log, "log");
    EXPECT_EQ(digest, digests[3]);
    ++reported;
  });
  const Status status = store->Get("log", digests[3]).status();
  EXPECT_EQ(status.code(), Code::kCorrupt) << status.ToString();
  EXPECT_THAT(status.message(), HasSubstr(ToHex(digests[3])));
  // From now on it is missing; given again it is whole; the evidence stays.
  EXPECT_EQ(reported, 1);
  EXPECT_EQ(store->Get("log", digests[3]).status().code(), Code::kNotFound);
  ASSERT_FINE(store->CheckAll([] { return true; }));
  EXPECT_THAT(store->TakeDamage("log", digests[3]), HasSubstr("is altered"));
  EXPECT_THAT(store->TakeDamage("log", digests[3]), IsEmpty());
  EXPECT_THAT(*store->Missing("log", digests), ElementsAre(digests[3]));
  EXPECT_EQ(store->Stats().chunks, 4u);
  EXPECT_EQ(store->Stats().aside, 1u);
  ASSERT_FINE(PutOne(*store, chunk).status());
  EXPECT_EQ(*store->Get("log", digests[3]), chunk);
  store.reset();
  store = Open();
  EXPECT_EQ(*store->Get("log", digests[3]), chunk);
  EXPECT_EQ(store->Stats().aside, 1u);
  EXPECT_EQ(store->Stats().chunks, 5u);
}

// What is kept of a chunk that was set aside; the store is closed.
std::string EvidenceOf(const std::string& dir, const Digest& digest) {
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const char* name : {"default", "index", "chunks", "aside", "ledger"}) {
    families.emplace_back(name, rocksdb::ColumnFamilyOptions());
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  EXPECT_OK(rocksdb::DB::Open(rocksdb::DBOptions(), dir, families, &handles, &db));
  std::string evidence;
  const std::string key = keys::LogPrefix("log").append(AsBytes(digest));
  EXPECT_OK(db->Get(rocksdb::ReadOptions(), handles[3], key, &evidence));
  for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  delete db;
  return evidence;
}

TEST_F(BlobStoreTest, TheFirstEvidenceStays) {
  const Digest digest = Fill(0, 1).front();
  FlipInChunk(dir(), Noise(0, 200'000), 50'000);
  EXPECT_EQ(Open()->Get("log", digest).status().code(), Code::kCorrupt);
  Open().reset();
  Fill(0, 1);
  RemovePacks(dir());
  EXPECT_EQ(Open()->Get("log", digest).status().code(), Code::kCorrupt);
  EXPECT_THAT(EvidenceOf(dir(), digest), HasSubstr(Noise(0, 200'000).substr(0, 50'000)));
}

TEST_F(BlobStoreTest, LostEvidenceDoesNotKeepTheStoreFromOpening) {
  const Digest digest = Fill(0, 1).front();
  FlipInChunk(dir(), Noise(0, 200'000), 50'000);
  EXPECT_EQ(Open()->Get("log", digest).status().code(), Code::kCorrupt);
  Open().reset();
  for (const std::string& file : Files(".blob")) fs::remove(file);
  ASSERT_NE(Open(), nullptr);
}

TEST_F(BlobStoreTest, AChunkThatComesWhileItIsReadIsNotTakenForDamaged) {
  auto store = Open();
  std::atomic<uint64_t> done{0};
  std::thread reader([&] {
    for (uint64_t i = 0; i < 300; ++i) {
      const Digest digest = Sha256({Noise(i, 100)});
      while (done <= i) EXPECT_NE(store->Get("log", digest).status().code(), Code::kCorrupt) << i;
    }
  });
  for (; done < 300; ++done) EXPECT_OK(PutOne(*store, Noise(done, 100)));
  reader.join();
}

TEST_F(BlobStoreTest, ADamagedWriteAheadLogIsRefused) {
  {
    auto store = Open();
    for (uint64_t i = 0; i < 3; ++i) {
      ASSERT_FINE(PutOne(*store, Noise(i, 50'000)).status());
      ASSERT_FINE(store->Maintain());
    }
  }
  FlipIn(OnlyWal(dir()), std::string(AsBytes(Sha256({Noise(1, 50'000)}))));
  const Status status = BlobStore::Open(Options(dir())).status();
  EXPECT_EQ(status.code(), Code::kCorrupt) << status.ToString();
  EXPECT_THAT(status.hint(), HasSubstr("another node"));
}

TEST_F(BlobStoreTest, ADirectoryWithoutItsManifestIsRefused) {
  Fill(0, 3);
  fs::remove(dir() + "/CURRENT");
  const Status status = BlobStore::Open(Options(dir())).status();
  EXPECT_EQ(status.code(), Code::kCorrupt) << status.ToString();
  EXPECT_FALSE(status.hint().empty());
}

TEST_F(BlobStoreTest, AMissingTableRaisesDoubtsAndLosesNothing) {
  std::vector<Digest> digests = Fill(0, 3);
  digests.push_back(Fill(3, 1).front());
  for (const std::string& table : Files(".sst")) {
    const TempDir copy;
    fs::copy(dir(), copy.path(), fs::copy_options::recursive);
    fs::remove(copy.path() / fs::path(table).filename());
    const auto store = BlobStore::Open(Options(copy.path()));
    ASSERT_OK(store);
    EXPECT_TRUE((*store)->doubtful());
    for (const Digest& digest : digests) EXPECT_OK((*store)->Get("log", digest));
  }
}

// ---- Crashes ----

TEST_F(BlobStoreTest, ATornLastWriteOfTheIndexLosesNothing) {
  const std::string a = Noise(1, 50'000), b = Noise(2, 50'000);
  ASSERT_FINE(Open()->Put("log", std::vector<std::string_view>{a, b}).status());
  fs::resize_file(OnlyWal(dir()), fs::file_size(OnlyWal(dir())) - 20);
  auto store = Open();
  EXPECT_EQ(store->Stats().chunks, 2u);
  EXPECT_EQ(*store->Get("log", Sha256({b})), b);
}

std::vector<std::string> Round(uint64_t round) {
  std::mt19937_64 random(round);
  std::vector<std::string> chunks;
  for (uint64_t i = 0; i <= random() % 4; ++i) {
    chunks.push_back(Noise(round * 10 + i, 1 + random() % 300'000));
  }
  return chunks;
}

// Run by the test below in a process of its own; writes the number of each round that returned.
TEST(BlobCrashChild, DISABLED_PutsUntilKilled) {
  const char* dir = std::getenv("KEMBAR_CRASH_DIR");
  ASSERT_NE(dir, nullptr);
  BlobStoreOptions options;
  options.dir = dir;
  options.write_buffer_bytes = 4 << 20;
  options.pack_bytes = 1 << 20;
  auto store = BlobStore::Open(options);
  ASSERT_OK(store);
  for (uint64_t round = 1;; ++round) {
    const auto chunks = Round(round);
    ASSERT_OK((*store)->Put("log", std::vector<std::string_view>(chunks.begin(), chunks.end())));
    ASSERT_EQ(::write(3, &round, sizeof(round)), static_cast<ssize_t>(sizeof(round)));
  }
}

TEST_F(BlobStoreTest, AKilledProcessLosesNothingThatPutAnswered) {
  for (uint64_t rounds : {1u, 9u, 60u}) {
    TempDir temp;
    const uint64_t answered = RunCrashChild("BlobCrashChild.*", temp.path() + "/blobs", rounds);
    auto store = BlobStore::Open(Options(temp.path() + "/blobs"));
    ASSERT_FINE(store.status());
    for (uint64_t round = 1; round <= answered + 1; ++round) {
      size_t held = 0;
      const auto chunks = Round(round);
      for (const std::string& chunk : chunks) {
        auto got = (*store)->Get("log", Sha256({chunk}));
        if (got.ok()) {
          ++held;
          EXPECT_EQ(*got, chunk);
        }
      }
      EXPECT_TRUE(held == chunks.size() || round > answered) << round;
    }
  }
}

TEST_F(BlobStoreTest, AFailedSyncClosesTheStore) {
  auto store = Open();
  ASSERT_FINE(PutOne(*store, "before").status());
  fail_syncs = true;
  const Status failed = PutOne(*store, "lost").status();
  fail_syncs = false;
  EXPECT_EQ(failed.code(), Code::kIo) << failed.ToString();
  EXPECT_EQ(PutOne(*store, "after").status().ToString(), failed.ToString());
  EXPECT_EQ(store->failure().ToString(), failed.ToString());
  EXPECT_EQ(*store->Get("log", Sha256({"before"})), "before");
  store.reset();
  EXPECT_EQ(*Open()->Get("log", Sha256({"before"})), "before");
}

TEST_F(BlobStoreTest, ANearlyFullDiskIsRefusedBeforeWriting) {
  auto store = BlobStore::Open(Options(dir()));
  ASSERT_FINE(store.status());
  (*store)->SetLimits(uint64_t{1} << 62, {});
  const Status status = PutOne(**store, "chunk").status();
  EXPECT_EQ(status.code(), Code::kFull) << status.ToString();
  EXPECT_EQ(status.cause(), Cause::kNoSpace);
  EXPECT_OK((*store)->failure());
  EXPECT_EQ((*store)->Stats().chunks, 0u);
  EXPECT_TRUE((*store)->Stats().disk_full);
  EXPECT_EQ((*store)->Stats().refused_chunks, 1u);
}

}  // namespace
}  // namespace kembar
