// SPDX-License-Identifier: Apache-2.0
// blob_packs_test.cc — what BlobStore does with its packs: it seals them, finds chunks in them
// after a crash or without an index, checks them, and replaces those that have waste.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <map>
#include <numeric>

#include "node/chunks/blob_store.h"
#include "node/service/clock.h"
#include "replicator/base/time.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/damage.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/store/logged_lines.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

// Local packs that pretend to be remote when they are sealed, and that can refuse.
struct PackFaults {
  bool away = false;
  Status append, remove;
  bool seal_all = false;
};
class FarPacks final : public PackStore {
 public:
  FarPacks(std::unique_ptr<PackStore> local, const PackFaults* faults)
      : local_(std::move(local)), faults_(faults) {}
  Status Append(const PackId& pack, uint64_t at, std::span<const std::string_view> parts) override {
    return faults_->append.ok() ? local_->Append(pack, at, parts) : faults_->append;
  }
  Status Seal(const PackId& pack) override { return local_->Seal(pack); }
  Result<std::string> Read(const PackId& pack, uint64_t at, size_t bytes, PackRead how) override {
    const bool here = std::ranges::count(ListLocal(), pack, &PackInfo::id) > 0;
    if (faults_->away && !here) return Status(Code::kUnavailable, Msg("away"));
    return local_->Read(pack, at, bytes, how);
  }
  Status Delete(const PackId& pack) override {
    return faults_->remove.ok() ? local_->Delete(pack) : faults_->remove;
  }
  Status DeleteLog(const std::string& log) override { return local_->DeleteLog(log); }
  std::vector<PackInfo> ListLocal() const override { return Those(/*sealed=*/false); }
  uint64_t LocalBytes() const override { return local_->LocalBytes(); }
  bool has_remote() const override { return true; }
  Result<std::vector<PackInfo>> ListRemote() override {
    if (faults_->away) return Status(Code::kUnavailable, Msg("away"));
    return Those(/*sealed=*/true);
  }
  std::vector<PackId> WantedSealed() override {
    if (!faults_->seal_all || ListLocal().empty()) return {};
    return {ListLocal().front().id};
  }

 private:
  std::vector<PackInfo> Those(bool sealed) const {
    std::vector<PackInfo> packs = local_->ListLocal();
    std::erase_if(packs, [sealed](const PackInfo& pack) { return pack.sealed != sealed; });
    return packs;
  }
  const std::unique_ptr<PackStore> local_;
  const PackFaults* const faults_;
};

class BlobPacksTest : public ::testing::Test {
 protected:
  static constexpr size_t kBytes = 10'000;  // four of these fill a pack
  static std::string ChunkOf(uint64_t number) { return Noise(number, kBytes); }
  static bool GoOn() { return true; }

  void Open() {
    store_.reset();
    BlobStoreOptions options{.dir = dir_, .write_buffer_bytes = 4 << 20, .pack_bytes = 4 * kBytes};
    if (far_) {
      options.wrap_packs = [this](std::unique_ptr<PackStore> local) {
        return std::unique_ptr<PackStore>(std::make_unique<FarPacks>(std::move(local), &faults_));
      };
    }
    store_ = *BlobStore::Open(options);
  }
  // Goes on with the files as they are now, as after a kill.
  void Crash(const std::function<void()>& meanwhile = [] {}) {
    fs::copy(dir_, dir_ + "x", fs::copy_options::recursive);
    store_.reset();
    dir_ += "x";
    meanwhile();
    Open();
  }
  void LoseIndex() {
    store_.reset();
    for (const auto& entry : fs::directory_iterator(dir_)) {
      if (entry.is_regular_file()) fs::remove(entry.path());
    }
    Open();
  }
  Status Put(uint64_t number, const std::string& log = "log") {
    return store_->Put(log, std::vector<std::string_view>{ChunkOf(number)}).status();
  }
  void Fill(uint64_t count) {
    Open();
    for (uint64_t number = 0; number < count; ++number) ASSERT_OK(Put(number));
  }
  void Name(const std::vector<uint64_t>& numbers) {
    DocumentChunks document{1, {}};
    for (const uint64_t number : numbers) document.chunks.push_back(Sha256({ChunkOf(number)}));
    ASSERT_OK(store_->SaveLedger("log", {.position = {.index = 1}, .documents = {document}}));
  }
  // One letter for each chunk: it is held, missing, or gives an error.
  std::string Held(uint64_t count) {
    std::string letters;
    for (uint64_t number = 0; number < count; ++number) {
      const Result<std::string> got = store_->Get("log", Sha256({ChunkOf(number)}));
      const bool right = got.ok() && *got == ChunkOf(number);
      letters += right ? 'h' : got.status().code() == Code::kNotFound ? '-' : '!';
    }
    return letters;
  }
  // How often the packs contain each chunk.
  std::string Copies(uint64_t count) const {
    std::string all, digits;
    for (const auto& [path, bytes] : Packs()) all += bytes;
    for (uint64_t number = 0; number < count; ++number) {
      const std::string end = ChunkOf(number).substr(kBytes - 100);
      char copies = '0';
      for (size_t at = all.find(end); at != all.npos; at = all.find(end, at + 1)) ++copies;
      digits += copies;
    }
    return digits;
  }
  std::map<std::string, std::string> Packs() const {
    std::map<std::string, std::string> packs;
    for (const fs::path& file : FilesBelow(dir_, ".pack"))
      packs[file.filename()] = BytesOfFile(file);
    return packs;
  }
  fs::path Pack(size_t number) const { return FilesBelow(dir_, ".pack").at(number); }
  void Settle() {
    for (int turn = 0; turn < 4; ++turn) ASSERT_EQ(store_->Maintain().ToString(), "ok");
  }
  void Collect() { ASSERT_OK(store_->CollectUnnamed("log", WallUs() + 8 * kDayUs)); }
  // Takes the record of Name out of the ledger, and deletes these of its chunks.
  void Erase(const std::vector<uint64_t>& numbers, bool again = false) {
    DocumentChunks document{1, {}};
    for (const uint64_t number : numbers) document.chunks.push_back(Sha256({ChunkOf(number)}));
    ASSERT_OK(store_->Unname("log", {&document, 1}));
    ASSERT_EQ(store_->DeleteErased("log", document.chunks, again).ToString(), "ok");
  }
  Status Scrub() {
    std::string place;
    do {
      RETURN_IF_ERROR(store_->CheckSome(&place, 1).status());
    } while (!place.empty());
    return {};
  }

  TempDir temp_;
  std::string dir_ = temp_.path() + "/blobs";
  LoggedLines logged_;
  bool far_ = false;
  PackFaults faults_;
  std::unique_ptr<BlobStore> store_;
};

TEST_F(BlobPacksTest, EachChunkIsWrittenOnceAndAFullPackNeverChanges) {
  Fill(6);
  const auto [name, full] = *Packs().begin();
  EXPECT_THAT(name, ::testing::MatchesRegex("[0-9a-f]{16}\\.pack"));
  Open();
  for (const uint64_t number : {6u, 1u}) ASSERT_OK(Put(number));
  ASSERT_OK(Put(7, "other"));
  Settle();
  EXPECT_EQ(Copies(8), "11111111");
  EXPECT_EQ(Packs().size(), 3u);  // the open pack was continued, and the other log has its own
  EXPECT_TRUE(Packs().at(name) == full);
  for (const char* extension : {".log", ".sst", ".blob"}) {
    for (const fs::path& file : FilesBelow(dir_, extension)) {
      EXPECT_EQ(BytesOfFile(file).find(ChunkOf(6).substr(0, 50)), std::string::npos) << file;
    }
  }
}

TEST_F(BlobPacksTest, AfterACrashThePacksTellWhatWasHeld) {
  Fill(7);
  Crash();
  EXPECT_EQ(Held(7), "hhhhhhh");
  EXPECT_EQ(store_->Stats().bytes, 7 * kBytes);
  EXPECT_FALSE(store_->doubtful());
  Name({0, 6});
  Collect();  // also those that only the pack knew of wait for their record
  Settle();
  EXPECT_EQ(Copies(7), "1000001");
  EXPECT_THAT(logged_.With(""), ::testing::IsEmpty());
}

TEST_F(BlobPacksTest, ATornWriteIsNoDamageAndItsRoomComesBack) {
  for (const bool hole : {false, true}) {
    dir_ = temp_.path() + (hole ? "/hole" : "/cut");
    Fill(3);
    Crash([&] { hole ? FlipInChunk(dir_, ChunkOf(1), 9) : fs::resize_file(Pack(0), 25'000); });
    EXPECT_EQ(Held(3), hole ? "h-h" : "hh-");
    ASSERT_OK(Scrub());
    ASSERT_OK(Put(hole ? 1 : 2));
    Settle();
    EXPECT_EQ(Held(3), "hhh");
    EXPECT_LT(fs::file_size(Pack(0)), 3 * kBytes + 300);
    EXPECT_EQ(Packs().size(), 1u);
    EXPECT_EQ(store_->FailedChecks(), 0u);
  }
}

TEST_F(BlobPacksTest, TheIndexIsMadeAgainFromThePacks) {
  Fill(10);
  FlipInChunk(dir_, ChunkOf(1), 9);
  LoseIndex();
  EXPECT_FALSE(store_->doubtful());
  EXPECT_EQ(Held(10), "h-hhhhhhhh");
  Collect();  // their week has not begun
  Settle();
  Open();
  EXPECT_EQ(Held(10), "h-hhhhhhhh");
  EXPECT_EQ(Copies(10), "1011111111");
}

TEST_F(BlobPacksTest, APackOfAnotherVersionIsRefusedAndKept) {
  Fill(1);
  store_.reset();
  const std::string path = dir_ + "/packs/log/0000000000000001.pack";
  PutFile(path, "kembar pack 2\nsomething new");
  const Status refused = BlobStore::Open({.dir = dir_}).status();
  EXPECT_THAT(refused.ToString(), ::testing::HasSubstr("another version"));
  EXPECT_TRUE(fs::exists(path));
}

TEST_F(BlobPacksTest, ACollectionWritesANewPackAlsoIfACrashInterruptsIt) {
  far_ = true;
  Fill(9);
  ASSERT_OK(store_->EndDoubts(GoOn));
  Name({0, 2, 3, 4, 5, 6, 7});
  const std::string untouched = Pack(1).filename();
  Collect();
  Crash();
  ASSERT_OK(store_->Maintain());
  EXPECT_EQ(Copies(9), "212211110");  // only the pack without a needed chunk is gone
  faults_.remove = {Code::kUnavailable, Msg("away")};
  EXPECT_EQ(store_->Maintain().code(), Code::kUnavailable);
  faults_.remove = {};
  Crash();
  Settle();
  EXPECT_EQ(Held(9), "h-hhhhhh-");
  EXPECT_EQ(Copies(9), "101111110");
  EXPECT_TRUE(Packs().contains(untouched));
  EXPECT_EQ(store_->Stats().chunks, 7u);
}

TEST_F(BlobPacksTest, TheScrubFindsDamageInChunksAndBetweenThem) {
  Fill(10);
  ASSERT_OK(Scrub());
  EXPECT_EQ(store_->FailedChecks(), 0u);
  FlipByteAt(Pack(0), 3);
  FlipInChunk(dir_, ChunkOf(5), 9);
  fs::resize_file(Pack(2), 15'000);
  for (int pass = 0; pass < 2; ++pass) ASSERT_OK(Scrub());
  EXPECT_EQ(store_->FailedChecks(), 3u);
  EXPECT_EQ(store_->Damaged().size(), 2u);
  const auto damaged = Packs();
  Settle();
  EXPECT_EQ(Held(10), "hhhhh-hhh-");
  EXPECT_EQ(Copies(6), "111111");  // a damaged chunk may be the last copy
  for (const uint64_t number : {5u, 9u}) ASSERT_OK(Put(number));
  Settle();
  for (const auto& [name, bytes] : damaged) EXPECT_FALSE(Packs().contains(name));
  ASSERT_OK(Scrub());
  EXPECT_EQ(store_->FailedChecks(), 3u);
  EXPECT_EQ(Held(10), "hhhhhhhhhh");
  EXPECT_EQ(Copies(10), "1111111111");
}

TEST_F(BlobPacksTest, ADamagedPackStaysWhileItMayHoldTheLastCopy) {
  Fill(5);
  Name({0, 1, 3, 4});
  const std::string sound = BytesOfFile(Pack(0));
  FlipInChunk(dir_, ChunkOf(1), 9);
  ASSERT_OK(Scrub());
  Settle();
  PutFile(Pack(0), sound);
  Open();
  EXPECT_EQ(Held(5), "hhhhh");
  // Nobody fetches a chunk that no record names. Its pack goes when the chunk is collected.
  FlipInChunk(dir_, ChunkOf(2), 9);
  ASSERT_OK(Scrub());
  Collect();
  Settle();
  EXPECT_EQ(Copies(5), "11011");
  Open();
  EXPECT_THAT(store_->Damaged(), ::testing::IsEmpty());
}

TEST_F(BlobPacksTest, AnOpenPackThatIsCutOrDeletedTakesNoFurtherChunks) {
  for (const bool gone : {false, true}) {
    dir_ = temp_.path() + (gone ? "/gone" : "/cut");
    Fill(2);
    gone ? static_cast<void>(fs::remove(Pack(0))) : fs::resize_file(Pack(0), 15'000);
    ASSERT_OK(Put(2));
    Settle();
    EXPECT_EQ(store_->Damaged().size(), gone ? 2u : 1u);
    EXPECT_EQ(Held(3), gone ? "--h" : "h-h");
  }
}

TEST_F(BlobPacksTest, ARunningStoreFindsPacksThatAreGoneOrCut) {
  Fill(14);
  fs::resize_file(Pack(1), 15'000);
  fs::remove(Pack(3));  // the open one
  fs::remove(Pack(0));
  PackId after;
  store_->CheckPackSizes(&after, 1);
  EXPECT_TRUE(store_->doubtful());
  ASSERT_OK(store_->EndDoubts(GoOn));
  EXPECT_EQ(store_->Damaged().size(), 4u);
  store_->CheckPackSizes(&after, 100);
  EXPECT_EQ(after, PackId());
  ASSERT_OK(store_->EndDoubts(GoOn));
  EXPECT_EQ(Held(14), "----h---hhhh--");
  store_->CheckPackSizes(&after, 100);
  EXPECT_FALSE(store_->doubtful());
}

TEST_F(BlobPacksTest, APackThatIsPutBackIsReadAgain) {
  Fill(5);
  const fs::path pack = Pack(0);
  fs::rename(pack, temp_.path() + "/away");
  Open();
  EXPECT_TRUE(store_->doubtful());
  ASSERT_OK(store_->EndDoubts(GoOn));
  Settle();
  EXPECT_EQ(Held(5), "----h");
  fs::rename(temp_.path() + "/away", pack);
  Open();
  EXPECT_EQ(Held(5), "hhhhh");
  EXPECT_THAT(store_->Damaged(), ::testing::IsEmpty());
}

TEST_F(BlobPacksTest, RemotePacksThatAreAwayAreNoDamage) {
  far_ = true;
  Fill(6);
  ASSERT_OK(store_->EndDoubts(GoOn));
  faults_.away = true;
  Crash();
  EXPECT_FALSE(store_->doubtful());
  EXPECT_EQ(Held(6), "!!!!hh");
  EXPECT_EQ(Scrub().code(), Code::kUnavailable);
  EXPECT_EQ(store_->FailedChecks(), 0u);
  LoseIndex();
  EXPECT_EQ(store_->EndDoubts(GoOn).code(), Code::kUnavailable);
  Open();
  EXPECT_TRUE(store_->recovering("tebo"));
  faults_.away = false;
  ASSERT_OK(store_->EndDoubts(GoOn));
  EXPECT_EQ(Held(6), "hhhhhh");
  Open();
  EXPECT_FALSE(store_->doubtful());
}

TEST_F(BlobPacksTest, TheStoreOfPacksMayRefuseAndMayAskForASeal) {
  far_ = true;
  Fill(1);
  faults_.append = {Code::kFull, Msg("no local room")};
  EXPECT_EQ(Put(1).message(), "no local room");
  faults_ = {.append = {}, .remove = {}, .seal_all = true};
  ASSERT_OK(store_->Maintain());
  EXPECT_THAT(Pack(0).string(), ::testing::Not(::testing::HasSubstr("open")));
  ASSERT_OK(Put(1));
  EXPECT_EQ(Held(2), "hh");
}

TEST_F(BlobPacksTest, ManyLogsNeedNoDescriptors) {
  Fill(1);
  const auto descriptors = [] {
    return std::distance(fs::directory_iterator("/proc/self/fd"), {});
  };
  const auto before = descriptors();
  for (int log = 0; log < 50; ++log) ASSERT_OK(Put(0, "log" + std::to_string(log)));
  ASSERT_OK(Scrub());
  EXPECT_LE(descriptors(), before + 2);
}

TEST_F(BlobPacksTest, AReleaseKeepsWhatAnotherRecordOrAnUploadNeeds) {
  Fill(6);
  Name({0, 1, 2, 3, 4});
  const std::vector<Digest> one = {Sha256({ChunkOf(1)})}, two = {Sha256({ChunkOf(2)})};
  const std::vector<Digest> three = {Sha256({ChunkOf(3)})};
  ASSERT_OK(store_->SaveLedger("log", {.position = {.index = 2}, .documents = {{2, one}}}));
  ASSERT_OK(store_->NoteAsked("log", three, {}));  // no erasure is open yet
  store_->NoteAsks("log", true);
  ASSERT_OK(store_->NoteAsked("log", two, {}));
  Crash();
  Erase({0, 1, 2, 3});
  Settle();
  EXPECT_EQ(Copies(6), "011011");
  ASSERT_OK(Put(0));
  Erase({0, 1, 2, 3}, /*again=*/true);
  EXPECT_EQ(Held(6), "hhh-hh");
  Collect();
  EXPECT_EQ(Held(6), "-h--h-");
}

TEST_F(BlobPacksTest, AChunkThatAnUploadNeedsStaysAlsoIfItWasRepairedMeanwhile) {
  Fill(2);
  Name({0, 1});
  store_->NoteAsks("log", true);
  ASSERT_OK(store_->NoteAsked("log", std::vector{Sha256({ChunkOf(0)})}, {}));
  FlipInChunk(dir_, ChunkOf(0), 9);
  FlipInChunk(dir_, ChunkOf(1), 9);
  ASSERT_EQ(Held(2), "!!");
  ASSERT_OK(Put(0));
  ASSERT_OK(Put(1));
  Erase({0, 1});
  EXPECT_EQ(Held(2), "h-");
}

TEST_F(BlobPacksTest, AChunkThatAnUploadNeedsStaysAlsoIfItCameAfterTheQuestion) {
  Fill(1);
  Name({0, 1});
  store_->NoteAsks("log", true);
  ASSERT_OK(store_->NoteAsked("log", std::vector{Sha256({ChunkOf(1)})}, {}));
  ASSERT_OK(Put(1));
  Erase({0, 1});
  EXPECT_EQ(Held(2), "-h");
}

TEST_F(BlobPacksTest, OnlyARecordAfterTheOrderEndsTheWaitOfAnUpload) {
  Fill(3);
  const Digest waits = Sha256({ChunkOf(0)}), recorded = Sha256({ChunkOf(1)});
  store_->NoteAsks("log", true);
  ASSERT_OK(store_->NoteAsked("log", std::vector{waits, recorded}, {}));
  const LedgerStep step{.position = {.index = 2},
                        .documents = {{1, {waits, Sha256({ChunkOf(2)})}}, {2, {recorded}}}};
  ASSERT_OK(store_->SaveLedger("log", step, /*ordered_to=*/1));
  ASSERT_OK(store_->Unname("log", step.documents));
  Erase({0, 1, 2});
  EXPECT_EQ(Held(3), "h--");
}

TEST_F(BlobPacksTest, AllPacksThatAReleaseEmptiesGoInOneTurn) {
  Fill(40);
  std::vector<uint64_t> all(40);
  std::iota(all.begin(), all.end(), 0);
  Name(all);
  Erase(all);
  ASSERT_OK(store_->Maintain());
  EXPECT_EQ(Packs().size(), 0u);
}

TEST_F(BlobPacksTest, AReleaseReachesTheEvidenceOfDamage) {
  Fill(3);
  Name({0, 1, 2});
  FlipInChunk(dir_, ChunkOf(1), 9);
  ASSERT_EQ(Held(3), "h!h");
  Erase({0, 1});
  EXPECT_THAT(store_->Damaged(), ::testing::IsEmpty());
  Open();
  EXPECT_EQ(Held(3), "--h");
  EXPECT_TRUE(Scrub().ok() && !store_->doubtful());
  for (const fs::path& file : FilesBelow(dir_, ".blob")) {
    for (const uint64_t number : {0U, 1U}) {
      EXPECT_EQ(BytesOfFile(file).find(ChunkOf(number).substr(100)), std::string::npos) << file;
    }
  }
}

}  // namespace
}  // namespace kembar
