// SPDX-License-Identifier: Apache-2.0
// old_chunks_test.cc — the chunks of version 0.1.0 move into packs, whatever has happened to them.
#include "node/chunks/old_chunks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "node/chunks/blob_store.h"
#include "node/chunks/local_packs.h"
#include "node/store/format.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/store/rocks_test_util.h"

namespace kembar {
namespace {

class OldChunksTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kCount = 4;
  static constexpr size_t kBytes = 200'000;

  std::unique_ptr<RocksDatabase> OpenDatabase() const {
    return *RocksDatabase::Open(ChunkDatabaseOptions(dir_, 4 << 20));
  }
  // The index lacks the chunk `unlisted`.
  void WriteAsVersion010(uint64_t unlisted = kCount) {
    auto db = OpenDatabase();
    rocksdb::WriteBatch batch;
    batch.Put(db->family(Family::kUnnamed), "format", kChunksFormatWithoutPacks);
    for (uint64_t i = 0; i < kCount; ++i) {
      const std::string key = ChunkKey({"log", Sha256({Noise(i, kBytes)})});
      batch.Put(db->family(Family::kChunks), key, Noise(i, kBytes));
      if (i != unlisted)
        batch.Put(db->family(Family::kChunkSizes), key, keys::WithNumber({}, kBytes));
    }
    ASSERT_OK(db->Write(&batch));
    db.reset();
    OpenDatabase().reset();  // this moves the write-ahead log into tables and a blob file
    ASSERT_EQ(FilesBelow(dir_, ".blob").size(), 1U);
  }
  // How many chunks the store gives. It must know each other one as damaged.
  size_t OpenAndCount() {
    store_.reset();
    store_ = *BlobStore::Open({.dir = dir_, .write_buffer_bytes = 4 << 20});
    const size_t damaged = store_->Damaged().size();
    size_t held = 0;
    for (uint64_t i = 0; i < kCount; ++i) {
      const Result<std::string> got = store_->Get("log", Sha256({Noise(i, kBytes)}));
      if (got.ok() && *got == Noise(i, kBytes)) ++held;
    }
    EXPECT_EQ(held + damaged, kCount);
    return held;
  }

  TempDir temp_;
  const std::string dir_ = temp_.path() + "/blobs";
  std::unique_ptr<BlobStore> store_;
};

TEST_F(OldChunksTest, AllMoveAlsoIfTheIndexHasLostOne) {
  WriteAsVersion010(/*unlisted=*/2);
  EXPECT_EQ(OpenAndCount(), kCount);
  EXPECT_THAT(FilesBelow(dir_, ".blob"), ::testing::IsEmpty());
  EXPECT_EQ(OpenAndCount(), kCount);
}

TEST_F(OldChunksTest, AnAlteredChunkIsLeftToTheRepair) {
  WriteAsVersion010();
  FlipInChunk(dir_, Noise(1, kBytes), 9);
  EXPECT_EQ(OpenAndCount(), kCount - 1);
  ASSERT_OK(store_->Put("log", std::vector<std::string_view>{Noise(1, kBytes)}));
  EXPECT_EQ(OpenAndCount(), kCount);
}

TEST_F(OldChunksTest, TheChunksBeforeACutAreNotLost) {
  WriteAsVersion010();
  std::filesystem::resize_file(FilesBelow(dir_, ".blob").at(0), 500'000);
  EXPECT_EQ(OpenAndCount(), 2U);
}

TEST_F(OldChunksTest, AMissingBlobFileIsLeftToTheRepair) {
  WriteAsVersion010();
  std::filesystem::remove(FilesBelow(dir_, ".blob").at(0));
  EXPECT_EQ(OpenAndCount(), 0U);
}

TEST_F(OldChunksTest, WithoutSpaceNothingChanges) {
  WriteAsVersion010();
  {
    const auto db = OpenDatabase();
    DatabaseRescue files(db.get(), [](RocksDatabase*, Family, bool) { return Status(); });
    ChunkIndex index(db.get());
    ASSERT_OK(index.Load(/*rescued=*/false));
    const auto packs = *OpenLocalPacks(dir_ + kPacksFolder);
    const Status refused = MoveOldChunks(&index, &files, packs.get(), 1 << 20, 10 << 20);
    EXPECT_EQ(refused.code(), Code::kFull);
    EXPECT_THAT(refused.message(), ::testing::HasSubstr("needs 65 MiB"));
    EXPECT_THAT(packs->ListLocal(), ::testing::IsEmpty());
    EXPECT_EQ(*db->Get(Family::kUnnamed, "format"), kChunksFormatWithoutPacks);
  }
  EXPECT_EQ(OpenAndCount(), kCount);
}

}  // namespace
}  // namespace kembar
