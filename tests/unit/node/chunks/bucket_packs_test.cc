// SPDX-License-Identifier: Apache-2.0
// bucket_packs_test.cc — packs in a bucket: the suite of all stores of packs, and a store of chunks
// whose bucket is away, emptied or shared. The bucket is a directory here;
// tests/e2e/node/objects/s3_test.py runs the same tests against a real server.
#include "node/chunks/bucket_packs.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>

#include "node/chunks/blob_store.h"
#include "node/chunks/local_packs.h"
#include "node/chunks/pack_format.h"
#include "node/objects/directory.h"
#include "node/service/clock.h"
#include "node/service/random.h"
#include "replicator/base/time.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/pack_store_suite.h"
#include "tests/unit/node/engine_fixture.h"
#include "tests/unit/node/objects/servers.h"

namespace kembar {
namespace {

using fixture::WaitUntil;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// A place for one test in the bucket, and a switch that takes it away.
struct TestBucket {
  TempDir dir;
  const std::string top = RandomUuid() + "/";
  std::atomic<bool> away = false;
  std::atomic<bool> lists_versions = true, deletes = true, takes_tables = true;
};

class SwitchedBucket final : public ObjectStore {
 public:
  explicit SwitchedBucket(const TestBucket* place)
      : place_(place),
        real_(s3_test::WithServer({"s3"}).empty()
                  ? *OpenObjectDirectory(place->dir.path())
                  : s3_test::Opened(s3_test::ServerConfig("plain"))) {}

  Result<std::string> Put(const std::string& key, std::string_view bytes, int64_t lock) override {
    if (!place_->takes_tables && key.ends_with(kTableEnding)) return Away();
    return place_->away ? Away() : real_->Put(place_->top + key, bytes, lock);
  }
  Result<std::string> Get(const ObjectName& name, ObjectRange range) override {
    return place_->away ? Away() : real_->Get({place_->top + name.key, name.version}, range);
  }
  Status Delete(const ObjectName& name) override {
    if (!place_->deletes) return {Code::kDenied, Msg("this key may not delete")};
    return place_->away ? Away() : real_->Delete({place_->top + name.key, name.version});
  }
  Status List(const std::string& prefix, const Visit& visit) override {
    return place_->away ? Away() : real_->List(place_->top + prefix, Inside(visit));
  }
  Status ListVersions(const std::string& prefix, const Visit& visit) override {
    if (!place_->lists_versions) return {Code::kUnimplemented, Msg("no such request")};
    return place_->away ? Away() : real_->ListVersions(place_->top + prefix, Inside(visit));
  }
  Result<ObjectLock> LockOf(const ObjectName&) override { return Away(); }
  Status ExtendLock(const ObjectName&, int64_t) override { return Away(); }
  void Stop() override { real_->Stop(); }
  std::string where() const override { return real_->where(); }

 private:
  static Status Away() { return {Code::kUnavailable, Msg("the line is cut")}; }
  Visit Inside(const Visit& visit) const {
    return [this, &visit](ObjectInfo info) {
      info.name.key.erase(0, place_->top.size());
      return visit(info);
    };
  }

  const TestBucket* const place_;
  const std::unique_ptr<ObjectStore> real_;
};

constexpr uint64_t kTestSpace = 256 << 10;

std::unique_ptr<BucketPacks> OpenInTestBucket(const TestBucket* bucket, const std::string& data,
                                              std::unique_ptr<PackStore> local, uint64_t space) {
  const BucketPacksOptions options{.data = data,
                                   .node = "hub",
                                   .space = {space, 3'600'000},
                                   .wait_ms = 60'000,
                                   .check_ms = 50,
                                   .retry_ms = 10};
  return *BucketPacks::Open(options, std::move(local), std::make_unique<SwitchedBucket>(bucket));
}

bool NoSealedPackIsLocal(const PackStore& packs) {
  return std::ranges::none_of(packs.ListLocal(), &PackInfo::sealed);
}

// After a restart all sealed packs are in the bucket, so the suite reads them there.
struct BucketPacksMaker {
  std::unique_ptr<PackStore> Open(const std::string& dir) {
    auto packs = OpenInTestBucket(&bucket, std::filesystem::path(dir).parent_path(),
                                  *OpenLocalPacks(dir), 4 << 20);
    packs->Start();
    EXPECT_TRUE(WaitUntil([&] { return NoSealedPackIsLocal(*packs); }));
    return packs;
  }
  TestBucket bucket;
};

// The store of chunks of one node.
struct BucketHub {
  explicit BucketHub(const TestBucket* bucket_in) : bucket(bucket_in) {}

  void Restart() {
    blobs.reset();
    BlobStoreOptions options{.dir = dir.path() + "/blobs", .pack_bytes = PackBytesFor(kTestSpace)};
    options.wrap_packs = [this](std::unique_ptr<PackStore> local) {
      auto made = OpenInTestBucket(bucket, dir.path(), std::move(local), kTestSpace);
      packs = made.get();
      return Result<std::unique_ptr<PackStore>>(std::move(made));
    };
    blobs = *BlobStore::Open(options);
    packs->Start();
  }
  bool EndDoubts() {
    return blobs->EndDoubts([] { return true; }).ok();
  }
  // A chunk of this size fills a pack.
  static std::string Chunk(uint64_t seed, size_t bytes = kTestSpace / 8) {
    return Noise(seed, bytes);
  }
  Status Put(const std::string& log, const std::string& chunk) {
    const std::string_view one = chunk;
    return blobs->Put(log, {&one, 1}).status();
  }
  void Send(const std::string& log, const std::string& chunk) {
    ASSERT_EQ(Put(log, chunk).ToString(), "ok");
    ASSERT_TRUE(WaitUntil([this] { return NoSealedPackIsLocal(*packs); }));
  }
  Code Get(const std::string& log, const std::string& chunk) {
    return blobs->Get(log, Sha256({chunk})).status().code();
  }
  bool ComesToRead(const std::string& log, const std::string& chunk) {
    return WaitUntil([&] { return Get(log, chunk) == Code::kOk; });
  }
  bool ComesToSay(const std::string& phrase) {
    return WaitUntil([&] { return packs->Facts().fault.find(phrase) != std::string::npos; });
  }

  const TestBucket* const bucket;
  TempDir dir;
  std::unique_ptr<BlobStore> blobs;
  BucketPacks* packs = nullptr;
};

class BucketHubTest : public ::testing::Test {
 protected:
  BucketHubTest() {
    hub_.Restart();
    EXPECT_TRUE(hub_.EndDoubts());
  }
  // The keys of the packs, or of their tables.
  std::vector<std::string> Keys() { return KeysEnding(".pack"); }
  std::vector<std::string> Tables() { return KeysEnding(kTableEnding); }
  std::vector<std::string> KeysEnding(std::string_view ending) {
    std::vector<std::string> keys = Keys("packs/");
    std::erase_if(keys, [ending](const std::string& key) { return !key.ends_with(ending); });
    std::ranges::sort(keys);
    return keys;
  }
  void LoseIndex() {
    hub_.blobs.reset();
    std::filesystem::remove_all(hub_.dir.path() + "/blobs");
    hub_.Restart();
  }
  uint64_t PacksReadForANewIndex() {
    LoseIndex();
    EXPECT_TRUE(hub_.EndDoubts());
    return hub_.packs->Facts().reads;
  }
  void Scrub() {
    std::string place;
    ASSERT_OK(hub_.blobs->CheckSome(&place, SIZE_MAX));
  }
  void AlterEndOf(const std::string& key) {
    std::string bytes = *objects_.Get({key}, {});
    bytes.back() ^= 1;
    ASSERT_OK(objects_.Put(key, bytes, 0));
  }
  std::vector<std::string> Keys(const std::string& prefix) {
    std::vector<std::string> keys;
    const auto note = [&keys](const ObjectInfo& object) {
      keys.push_back(object.name.key);
      return Status();
    };
    EXPECT_EQ(objects_.List(prefix, note).ToString(), "ok");
    return keys;
  }

  const std::string first_ = BucketHub::Chunk(1), second_ = BucketHub::Chunk(2);
  TestBucket bucket_;
  SwitchedBucket objects_{&bucket_};
  BucketHub hub_{&bucket_};
};

TEST_F(BucketHubTest, SixHundredLogsWithHalfAPackEachFitTheRoom) {
  const auto half_pack = [](uint64_t log) { return BucketHub::Chunk(log, kTestSpace / 16); };
  for (uint64_t log = 0; log < 600; ++log) {
    ASSERT_EQ(hub_.Put("kab-" + std::to_string(log), half_pack(log)).ToString(), "ok");
    ASSERT_LE(hub_.packs->LocalBytes(), kTestSpace);
  }
  for (uint64_t log = 0; log < 600; ++log) {
    ASSERT_EQ(hub_.Get("kab-" + std::to_string(log), half_pack(log)), Code::kOk);
  }
}

TEST_F(BucketHubTest, ABucketThatIsAwayIsNoDamageAndDocumentsWaitWhenTheRoomIsFull) {
  hub_.Send("tebo", first_);
  bucket_.away = true;
  hub_.Restart();
  EXPECT_TRUE(hub_.ComesToSay("the line is cut"));
  EXPECT_FALSE(hub_.packs->Facts().local_full);
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kUnavailable);
  std::string place;
  EXPECT_EQ(hub_.blobs->CheckSome(&place, 1 << 20).status().code(), Code::kUnavailable);
  for (uint64_t seed = 10; seed < 17; ++seed) {
    ASSERT_OK(hub_.Put("tebo", BucketHub::Chunk(seed)));
  }
  const Status refused = hub_.Put("tebo", second_);
  EXPECT_EQ(refused.code(), Code::kFull);
  EXPECT_THAT(refused.message(), HasSubstr("the line is cut"));
  EXPECT_TRUE(hub_.packs->Facts().local_full);
  EXPECT_EQ(hub_.Get("tebo", second_), Code::kNotFound);
  EXPECT_OK(hub_.blobs->Maintain());

  bucket_.away = false;
  EXPECT_TRUE(WaitUntil([&] { return hub_.Put("tebo", second_).ok(); }));
  EXPECT_TRUE(WaitUntil([&] { return hub_.packs->Facts().fault.empty(); }));
  EXPECT_TRUE(WaitUntil([&] { return hub_.packs->Facts().packs == 9; }));
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kOk);
  EXPECT_EQ(hub_.blobs->FailedChecks(), 0u);
}

TEST_F(BucketHubTest, TheScrubFindsALostAndAnAlteredObject) {
  hub_.Send("tebo", first_);
  hub_.Send("tebo", second_);
  const std::vector<std::string> keys = Keys();
  ASSERT_EQ(keys.size(), 2u);
  std::string altered = *objects_.Get({keys[1]}, {});
  altered[1'000] ^= 1;
  ASSERT_OK(objects_.Put(keys[1], altered, 0));
  ASSERT_OK(objects_.Delete({keys[0]}));
  std::string place;
  ASSERT_OK(hub_.blobs->CheckSome(&place, 1 << 20));
  EXPECT_EQ(hub_.blobs->Damaged().size(), 2u);
  hub_.Send("tebo", first_);
  hub_.Send("tebo", second_);
  EXPECT_TRUE(WaitUntil([&] {
    const std::vector<std::string> now = Keys();
    return hub_.blobs->Maintain().ok() && now.size() == 2 && std::ranges::count(now, keys[1]) == 0;
  }));
  EXPECT_EQ(hub_.Get("tebo", second_), Code::kOk);
}

TEST_F(BucketHubTest, AnEmptiedBucketIsNoDamageUntilTheOperatorSaysSo) {
  hub_.Send("tebo", first_);
  const std::string folder = Keys("owners/").at(0).substr(7);
  hub_.blobs.reset();
  for (const std::string& key : Keys("")) ASSERT_OK(objects_.Delete({key}));
  hub_.Restart();
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kUnavailable);
  EXPECT_TRUE(hub_.ComesToSay("--take-bucket " + folder));
  EXPECT_THAT(hub_.blobs->Damaged(), IsEmpty());
  hub_.blobs.reset();
  EXPECT_EQ(BucketClaim::Take(hub_.dir.path(), "other", &objects_).code(), Code::kPrecondition);
  ASSERT_OK(BucketClaim::Take(hub_.dir.path(), folder, &objects_));
  hub_.Restart();
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kCorrupt);
}

TEST_F(BucketHubTest, TheCollectionErasesPacksFromTheBucket) {
  hub_.Send("tebo", first_);
  hub_.Send("tebo", second_);
  const Digest kept = Sha256({second_});
  ASSERT_OK(hub_.blobs->Keep("tebo", {&kept, 1}));
  ASSERT_OK(hub_.blobs->CollectUnnamed("tebo", WallUs() + 8 * kDayUs));
  EXPECT_TRUE(WaitUntil([&] { return hub_.blobs->Maintain().ok() && Keys().size() == 1; }));
  EXPECT_EQ(hub_.Get("tebo", second_), Code::kOk);
  EXPECT_TRUE(WaitUntil([&] { return Tables() == std::vector{Keys().at(0) + ".toc"}; }));
  EXPECT_EQ(hub_.blobs->Stats().bytes, second_.size());
}

TEST_F(BucketHubTest, ALogThatIsRemovedWhileTheBucketIsAwayIsErasedLaterButNotItsSuccessor) {
  hub_.Send("tebo", first_);
  const std::string removed = Keys().at(0);
  hub_.Send("tebo-2", first_);
  bucket_.away = true;
  ASSERT_OK(hub_.blobs->Remove("tebo"));
  ASSERT_OK(hub_.Put("tebo", second_));
  hub_.Restart();
  bucket_.away = false;
  ASSERT_TRUE(WaitUntil([&] { return NoSealedPackIsLocal(*hub_.packs); }));
  EXPECT_THAT(Keys(),
              ::testing::AllOf(::testing::SizeIs(2), ::testing::Not(::testing::Contains(removed))));
  EXPECT_EQ(hub_.Get("tebo", second_), Code::kOk);
  EXPECT_EQ(hub_.Get("tebo-2", first_), Code::kOk);
}

// Garage has no ListObjectVersions; github.com/lusingander/stu/issues/18 quotes its table. Huawei
// OBS answers it with NotImplemented (github.com/oneprolabs/hyperfilelens/pull/662).
TEST_F(BucketHubTest, AServerWithoutVersionsPassesTheCheckAndErases) {
  bucket_.lists_versions = false;
  EXPECT_EQ(TryBucket(&objects_).ToString(), "ok");
  EXPECT_THAT(Keys(), IsEmpty());
  hub_.Send("tebo", first_);
  ASSERT_OK(hub_.blobs->Remove("tebo"));
  EXPECT_TRUE(WaitUntil([&] { return Keys("packs/").empty(); }));
}

TEST_F(BucketHubTest, AFailedErasureHoldsUpNoUploadNotEvenOfTheSameLog) {
  hub_.Send("tebo", first_);
  const std::string removed = Keys().at(0);
  bucket_.deletes = false;
  ASSERT_OK(hub_.blobs->Remove("tebo"));
  hub_.Send("bungo", first_);
  hub_.Send("tebo", second_);
  hub_.Restart();
  EXPECT_TRUE(WaitUntil([&] { return !hub_.packs->Facts().not_erased.empty(); }));
  EXPECT_THAT(hub_.packs->Facts().not_erased, HasSubstr("may not delete"));
  EXPECT_EQ(hub_.packs->Facts().fault, "");
  EXPECT_EQ(Keys().size(), 3u);
  bucket_.deletes = true;
  EXPECT_TRUE(WaitUntil([&] { return hub_.packs->Facts().not_erased.empty(); }));
  EXPECT_THAT(Keys(),
              ::testing::AllOf(::testing::SizeIs(2), ::testing::Not(::testing::Contains(removed))));
  EXPECT_EQ(hub_.Get("tebo", second_), Code::kOk);
}

TEST_F(BucketHubTest, TheCheckFindsAKeyThatMayNotDelete) {
  bucket_.deletes = false;
  EXPECT_THAT(TryBucket(&objects_).message(), HasSubstr("may not delete"));
}

TEST_F(BucketHubTest, TwoNodesOfTheSameNameShareABucketWithoutHarm) {
  hub_.Send("tebo", first_);
  BucketHub other(&bucket_);
  other.Restart();
  other.Send("tebo", second_);
  EXPECT_TRUE(other.EndDoubts());
  EXPECT_EQ(other.Get("tebo", first_), Code::kNotFound);
  ASSERT_OK(other.blobs->Remove("tebo"));
  EXPECT_TRUE(WaitUntil([&] { return Keys().size() == 1; }));
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kOk);
}

TEST_F(BucketHubTest, ACopyOfTheDataDirectoryChangesNothingInTheBucket) {
  hub_.Send("tebo", first_);
  hub_.blobs.reset();
  BucketHub copy(&bucket_);
  std::filesystem::copy(hub_.dir.path(), copy.dir.path(), std::filesystem::copy_options::recursive);
  hub_.Restart();
  hub_.Send("tebo", second_);
  const std::vector<std::string> before = Keys();
  copy.Restart();
  ASSERT_OK(copy.blobs->Remove("tebo"));
  ASSERT_OK(copy.Put("bungo", first_));
  EXPECT_TRUE(copy.ComesToSay("another copy of this data directory"));
  const uint64_t failures = copy.packs->Facts().failures;
  EXPECT_TRUE(WaitUntil([&] { return copy.packs->Facts().failures > failures + 1; }));
  EXPECT_EQ(Keys(), before);
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kOk);
}

TEST_F(BucketHubTest, ANewIndexIsMadeFromTheBucketOnceItIsThere) {
  hub_.Send("kab_tebo.1", first_);
  hub_.blobs.reset();
  std::filesystem::remove_all(hub_.dir.path() + "/blobs");
  bucket_.away = true;
  hub_.Restart();
  EXPECT_FALSE(hub_.EndDoubts());
  EXPECT_TRUE(hub_.blobs->doubtful());
  bucket_.away = false;
  EXPECT_TRUE(WaitUntil([&] { return hub_.EndDoubts(); }));
  EXPECT_TRUE(hub_.ComesToRead("kab_tebo.1", first_));
}

TEST_F(BucketHubTest, ANewIndexReadsOnlyTablesAndAChunkIsStillCheckedWhenItIsRead) {
  hub_.Send("tebo", first_);
  hub_.Send("tebo", second_);
  AlterEndOf(Keys().at(1));
  EXPECT_EQ(PacksReadForANewIndex(), 0u);
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kOk);
  EXPECT_EQ(hub_.Get("tebo", second_), Code::kCorrupt);
}

TEST_F(BucketHubTest, AMissingOrDamagedTableCostsOnlyItsPackUntilTheScrubHasPassed) {
  hub_.Send("tebo", first_);
  hub_.Send("tebo", second_);
  AlterEndOf(Tables().at(0));
  bucket_.takes_tables = false;
  hub_.Send("tebo", BucketHub::Chunk(3));
  Scrub();
  EXPECT_EQ(PacksReadForANewIndex(), 2u);
  EXPECT_EQ(hub_.blobs->Stats().chunks, 3u);
  bucket_.takes_tables = true;
  Scrub();
  EXPECT_EQ(hub_.packs->Facts().writes + hub_.blobs->FailedChecks(), 0u);
  EXPECT_EQ(PacksReadForANewIndex(), 0u);
  EXPECT_EQ(hub_.blobs->Stats().chunks, 3u);
}

TEST_F(BucketHubTest, TheTableOfALostOrShortPackDoesNotCount) {
  hub_.Send("tebo", first_);
  hub_.Send("tebo", second_);
  const std::vector<std::string> keys = Keys();
  ASSERT_OK(objects_.Delete({keys[0]}));
  ASSERT_OK(objects_.Put(keys[1], *objects_.Get({keys[1]}, {0, 1'000}), 0));
  EXPECT_EQ(PacksReadForANewIndex(), 1u);
  EXPECT_EQ(hub_.blobs->Stats().chunks, 0u);
  EXPECT_TRUE(WaitUntil([&] { return Tables() == std::vector{keys[1] + ".toc"}; }));
}

TEST_F(BucketHubTest, ATableNeverReplacesASoundCopyByADamagedOne) {
  hub_.Send("tebo", first_);
  AlterEndOf(Keys().at(0));
  LoseIndex();
  ASSERT_OK(hub_.Put("tebo", first_));
  ASSERT_TRUE(hub_.EndDoubts());
  ASSERT_OK(hub_.blobs->Maintain());
  EXPECT_EQ(hub_.Get("tebo", first_), Code::kOk);
}

TEST_F(BucketHubTest, TheScrubFindsATableThatNamesOtherChunks) {
  hub_.Send("tebo", first_);
  const pack::Entry other{.digest = Sha256({second_}), .size = second_.size()};
  const PackId id = hub_.packs->ListRemote()->at(0).id;
  ASSERT_OK(hub_.packs->WriteTable(id, pack::EncodeTable(id, {&other, 1})));
  EXPECT_EQ(PacksReadForANewIndex(), 0u);
  Scrub();
  EXPECT_EQ(hub_.blobs->Damaged().size(), 1u);
}

TEST_F(BucketHubTest, TheDoubtOfTheSmallestLogEndsFirstAndARestartGoesOn) {
  hub_.Send("bungo", first_);
  hub_.Send("bungo", second_);
  hub_.Send("tebo", first_);
  LoseIndex();
  EXPECT_TRUE(hub_.blobs->doubtful("tebo"));
  int steps = 2;
  EXPECT_EQ(hub_.blobs->EndDoubts([&steps] { return steps-- > 0; }).code(), Code::kCancelled);
  EXPECT_FALSE(hub_.blobs->doubtful("tebo"));
  EXPECT_EQ(hub_.blobs->PercentRecovered("bungo"), 50u);
  EXPECT_EQ(hub_.blobs->DeleteErased("bungo", {}, false).code(), Code::kUnavailable);
  hub_.Restart();
  EXPECT_TRUE(hub_.blobs->doubtful("bungo"));
  steps = 1;
  EXPECT_OK(hub_.blobs->EndDoubts([&steps] { return steps-- > 0; }));
  EXPECT_EQ(hub_.blobs->Stats().chunks, 3u);
}

// These bytes are a stored format. They never change.
TEST_F(BucketHubTest, TheFrozenExampleOfAClaimOpens) {
  const TempDir data;
  std::filesystem::copy(KEMBAR_SOURCE_DIR "/tests/formats/bytes/bucket-1.txt",
                        data.path() + kBucketFile);
  const std::string folder = "00112233aabbccdd-hub";
  ASSERT_OK(objects_.Put("owners/" + folder, std::string(32, 'b'), 0));
  for (const char* key :
       {"kab_2Dtebo_5F1/00000000000000ff.pack", "kab_2Dtebo_5F1/0000000000000001.pack",
        "bungo/0000000000000002.pack", "bungo-notes.txt"}) {
    ASSERT_OK(objects_.Put("packs/" + folder + "/" + key, "abc", 0));
  }
  const auto claim = *BucketClaim::Open(data.path(), "hub", &objects_);
  EXPECT_EQ(claim->Check().ToString(), "ok");
  EXPECT_THAT(*ListBucketPacks(&objects_, *claim),
              ::testing::ElementsAre(PackInfo{{"kab-tebo_1", 255}, 3, true}));
}

}  // namespace

INSTANTIATE_TYPED_TEST_SUITE_P(Bucket, PackStoreSuite, BucketPacksMaker);

}  // namespace kembar
