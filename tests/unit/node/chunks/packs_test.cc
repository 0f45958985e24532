// SPDX-License-Identifier: Apache-2.0
// packs_test.cc — the layout of a pack, and packs as local files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "node/chunks/local_packs.h"
#include "node/chunks/pack_format.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/pack_store_suite.h"

namespace kembar {

struct LocalPackMaker {
  static std::unique_ptr<PackStore> Open(const std::string& dir) { return *OpenLocalPacks(dir); }
};
INSTANTIATE_TYPED_TEST_SUITE_P(Local, PackStoreSuite, LocalPackMaker);

namespace {

TEST(LocalPacksTest, NoNameOfALogLeavesTheDirectory) {
  const TempDir dir;
  const auto packs = LocalPackMaker::Open(dir.path() + "/packs");
  const std::vector<std::string_view> parts = {"x"};
  for (const char* log : {"..", "../a", "a/b", "%41", "A", ".x.open.pack"}) {
    const PackId pack{log, 0xab};
    ASSERT_OK(packs->Append(pack, 0, parts)) << log;
    EXPECT_TRUE(*PackOfPath(PackPath(pack)) == pack) << log;
  }
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(dir.path()), {}), 1);
  EXPECT_EQ(PackPath({"tebo-1.a", 0xab}), "tebo-1.a/00000000000000ab.pack");
  PutFile(dir.path() + "/packs/A/00000000000000AB.pack", "not a name of ours");
  PutFile(dir.path() + "/packs/notes.txt", "neither");
  EXPECT_TRUE(LocalPackMaker::Open(dir.path() + "/packs")->ListLocal() == packs->ListLocal());
}

TEST(LocalPacksTest, ALossIsKeptWhenItsPackLeavesTheList) {
  const TempDir dir;
  const auto packs = *OpenLocalPacks(dir.path() + "/packs");
  for (const uint64_t number : {1U, 2U})
    ASSERT_OK(packs->Append({"tebo", number}, 0, std::vector<std::string_view>{"bytes"}));
  std::filesystem::remove_all(dir.path() + "/packs/tebo");
  ASSERT_OK(packs->Seal({"tebo", 1}));
  ASSERT_OK(packs->Delete({"tebo", 2}));  // as after its upload to a bucket
  PackId after;
  EXPECT_EQ(packs->FindShort(&after, 9), (std::set<PackId>{{"tebo", 1}, {"tebo", 2}}));
  EXPECT_EQ(packs->LocalBytes(), 0u);
}

TEST(LocalPacksTest, AListingChangesNothingAndHidesNoError) {
  const TempDir dir;
  const std::string folder = dir.path() + "/packs";
  EXPECT_THAT(*ListPackFiles(folder), ::testing::IsEmpty());
  EXPECT_FALSE(std::filesystem::exists(folder));

  std::filesystem::create_directories(folder + "/tebo");
  PutFile(folder + "/tebo/0000000000000001.pack", "whole");
  PutFile(folder + "/tebo/0000000000000001.open.pack", "who");
  PutFile(folder + "/tebo/0000000000000002.open.pack", "x");
  EXPECT_THAT(*ListPackFiles(folder),
              ::testing::UnorderedElementsAre(PackInfo{{"tebo", 1}, 5, true},
                                              PackInfo{{"tebo", 2}, 1, false}));

  EXPECT_FALSE(ListPackFiles(folder + "/tebo/0000000000000001.pack").ok());
  std::filesystem::create_symlink("unmounted", folder + "/tebo/0000000000000003.pack");
  EXPECT_FALSE(ListPackFiles(folder).ok());
}

class PackLayoutTest : public ::testing::Test {
 protected:
  void Add(const std::string& chunk) {
    bytes_ += pack::EntryHeader(bytes_.size(), Sha256({chunk}), chunk.size());
    entries_.push_back({Sha256({chunk}), bytes_.size(), chunk.size()});
    bytes_ += chunk;
  }

  const PackId id_{"tebo", 7};
  std::string bytes_ = pack::Header(id_);
  std::vector<pack::Entry> entries_;
};

TEST_F(PackLayoutTest, EachFlippedByteIsNoticedAndCostsOneChunkAtMost) {
  Add("first");
  Add(std::string(bytes_));  // a document may be a pack itself
  Add("CHNK");
  EXPECT_FALSE(pack::Parse(id_, 0, bytes_, true).flawed);
  EXPECT_TRUE(pack::Parse({"tebo", 8}, 0, bytes_, true).flawed);
  for (size_t at = 0; at < bytes_.size(); ++at) {
    std::string damaged = bytes_;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    std::vector<pack::Entry> sound = entries_;
    std::erase_if(sound, [at](const pack::Entry& entry) {
      return at + 48 >= entry.offset && at < entry.offset + entry.size;
    });
    const pack::Piece piece = pack::Parse(id_, 0, damaged, true);
    EXPECT_TRUE(piece.flawed && piece.entries == sound && piece.next == bytes_.size()) << at;
  }
}

TEST_F(PackLayoutTest, APieceMayEndAnywhere) {
  for (const char* chunk : {"first", "second", "third"}) Add(chunk);
  for (size_t cut = pack::Header(id_).size(); cut <= bytes_.size(); ++cut) {
    pack::Piece first = pack::Parse(id_, 0, bytes_.substr(0, cut), false);
    const pack::Piece second = pack::Parse(id_, first.next, bytes_.substr(first.next), true);
    first.entries.insert(first.entries.end(), second.entries.begin(), second.entries.end());
    EXPECT_TRUE(first.entries == entries_ && !first.flawed && !second.flawed) << cut;
    EXPECT_EQ(pack::Parse(id_, 0, bytes_.substr(0, cut), true).flawed, cut != first.next);
  }
}

TEST_F(PackLayoutTest, AnotherVersionIsToldFromDamage) {
  EXPECT_TRUE(pack::HasOtherVersion("kembar pack 2\nanything"));
  EXPECT_TRUE(pack::HasOtherVersion("kembar pack 10\n"));
  for (const std::string_view same : {std::string_view(bytes_), {"kembar pack \n"}, {"kembar"}}) {
    EXPECT_FALSE(pack::HasOtherVersion(same)) << same;
  }
}

}  // namespace
}  // namespace kembar
