// SPDX-License-Identifier: Apache-2.0
// pack_store_suite.h — the tests that every implementation of PackStore must pass:
//
//   INSTANTIATE_TYPED_TEST_SUITE_P(Name, PackStoreSuite, Maker);
//
// Each test has its own Maker, with `std::unique_ptr<PackStore> Open(const std::string& dir)`. A
// second call with the same directory is a restart.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "node/chunks/pack_store.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/chunks/noise.h"
#include "tests/unit/node/store/rocks_test_util.h"

namespace kembar {

template <class Maker>
class PackStoreSuite : public ::testing::Test {
 protected:
  void SetUp() override { Restart(); }
  void Restart() {
    packs_.reset();
    packs_ = maker_.Open(dir_.path() + "/packs");
    ASSERT_NE(packs_, nullptr);
  }
  Code Append(const PackId& pack, uint64_t offset, const std::vector<std::string_view>& parts) {
    return packs_->Append(pack, offset, parts).code();
  }
  void Fill(const PackId& pack, const std::string& bytes, bool seal) {
    ASSERT_EQ(Append(pack, 0, {bytes}), Code::kOk);
    ASSERT_TRUE(!seal || packs_->Seal(pack).ok());
  }
  // The bytes, or else the name of the error.
  std::string Read(const PackId& pack, uint64_t offset, size_t bytes,
                   PackRead how = PackRead::kCached) {
    const Result<std::string> read = packs_->Read(pack, offset, bytes, how);
    return read.ok() ? *read : std::string(CodeName(read.status().code()));
  }
  // All packs and their sizes, wherever they are.
  std::set<std::pair<PackId, uint64_t>> Listed() {
    std::set<std::pair<PackId, uint64_t>> all;
    for (const PackInfo& pack : packs_->ListLocal()) all.emplace(pack.id, pack.bytes);
    const auto remote = packs_->ListRemote();
    for (const PackInfo& pack : *remote) all.emplace(pack.id, pack.bytes);
    return all;
  }

  const PackId one_{"tebo", 1}, two_{"tebo", 2}, other_{"tebo.2", 1};
  TempDir dir_;
  Maker maker_;
  std::unique_ptr<PackStore> packs_;
};
TYPED_TEST_SUITE_P(PackStoreSuite);

TYPED_TEST_P(PackStoreSuite, AnOpenPackGrowsAlsoAfterARestart) {
  ASSERT_EQ(this->Append(this->one_, 0, {"ab", "", "c"}), Code::kOk);
  ASSERT_EQ(this->Append(this->one_, 3, {"de"}), Code::kOk);
  this->Restart();
  EXPECT_THAT(this->packs_->ListLocal(), ::testing::ElementsAre(PackInfo{this->one_, 5, false}));
  ASSERT_EQ(this->Append(this->one_, 5, {}), Code::kOk);
  ASSERT_EQ(this->Append(this->one_, 5, {"f"}), Code::kOk);
  EXPECT_EQ(this->Read(this->one_, 0, 6), "abcdef");
  EXPECT_EQ(this->packs_->LocalBytes(), 6u);
}

TYPED_TEST_P(PackStoreSuite, OnlyTheEndOfAnOpenPackCanBeWritten) {
  this->Fill(this->one_, "abc", /*seal=*/false);
  for (const uint64_t offset : {0u, 2u, 4u}) {
    EXPECT_EQ(this->Append(this->one_, offset, {"x"}), Code::kCorrupt) << offset;
  }
  EXPECT_EQ(this->Append(this->two_, 3, {"x"}), Code::kCorrupt);
  ASSERT_OK(this->packs_->Seal(this->one_));
  EXPECT_EQ(this->Append(this->one_, 3, {"x"}), Code::kCorrupt);
  EXPECT_EQ(this->Read(this->one_, 0, 9), "abc");
  EXPECT_THAT(this->Listed(), ::testing::ElementsAre(::testing::Pair(this->one_, 3u)));
}

TYPED_TEST_P(PackStoreSuite, RangesAreReadUpToTheEnd) {
  const std::string bytes = Noise(1, 300'000);
  this->Fill(this->one_, bytes, /*seal=*/true);
  this->Fill(this->two_, bytes, /*seal=*/false);
  this->Restart();
  for (const PackId& pack : {this->one_, this->two_}) {
    for (const PackRead how : {PackRead::kCached, PackRead::kFresh}) {
      EXPECT_TRUE(this->Read(pack, 0, bytes.size(), how) == bytes);
      EXPECT_EQ(this->Read(pack, 70'001, 9, how), bytes.substr(70'001, 9));
      EXPECT_EQ(this->Read(pack, 299'998, 9, how), bytes.substr(299'998));
      EXPECT_EQ(this->Read(pack, 300'000, 9, how), "");
    }
  }
  EXPECT_EQ(this->Read(this->other_, 0, 1), CodeName(Code::kNotFound));
}

TYPED_TEST_P(PackStoreSuite, SealingAndDeletingMayBeRepeated) {
  this->Fill(this->one_, "sealed", /*seal=*/true);
  this->Fill(this->two_, "open", /*seal=*/false);
  this->Fill(this->other_, "stays", /*seal=*/true);
  EXPECT_OK(this->packs_->Seal(this->one_));
  for (const PackId& pack : {this->one_, this->two_, this->one_, PackId{"never", 7}}) {
    EXPECT_OK(this->packs_->Delete(pack));
    EXPECT_OK(this->packs_->Seal(pack));
  }
  for (int start = 0; start < 2; ++start, this->Restart()) {
    EXPECT_THAT(this->Listed(), ::testing::ElementsAre(::testing::Pair(this->other_, 5u)));
    EXPECT_LE(this->packs_->LocalBytes(), 5u);
  }
}

TYPED_TEST_P(PackStoreSuite, ADeletedLogTakesOnlyItsOwnPacksAlong) {
  this->Fill(this->one_, "sealed", /*seal=*/true);
  this->Fill(this->two_, "open", /*seal=*/false);
  this->Fill(this->other_, "stays", /*seal=*/true);
  ASSERT_OK(this->packs_->DeleteLog("tebo"));
  ASSERT_OK(this->packs_->DeleteLog("tebo"));
  const PackId later{"tebo", 3};
  this->Fill(later, "the log was created again", /*seal=*/true);
  this->Restart();
  EXPECT_THAT(this->Listed(), ::testing::ElementsAre(::testing::Pair(later, 25u),
                                                     ::testing::Pair(this->other_, 5u)));
  EXPECT_EQ(this->Read(later, 0, 7), "the log");
  EXPECT_EQ(this->Read(this->other_, 0, 9), "stays");
}

TYPED_TEST_P(PackStoreSuite, APackCanBeReadWhileItGrowsAndIsSealed) {
  constexpr uint64_t kPacks = 12;
  std::atomic<uint64_t> newest = 0;
  std::thread reader([&] {
    while (newest <= kPacks) {
      const uint64_t number = std::min<uint64_t>(newest, kPacks);
      if (number > 0 && this->Read({"tebo", number}, 0, 5) != "first") ADD_FAILURE() << number;
    }
  });
  for (uint64_t number = 1; number <= kPacks; ++number) {
    EXPECT_EQ(this->Append({"tebo", number}, 0, {"first"}), Code::kOk);
    newest = number;
    EXPECT_EQ(this->Append({"tebo", number}, 5, {"second"}), Code::kOk);
    EXPECT_OK(this->packs_->Seal({"tebo", number}));
  }
  newest = kPacks + 1;
  reader.join();
  EXPECT_EQ(this->Listed().size(), kPacks);
}

TYPED_TEST_P(PackStoreSuite, APackThatGrowsMovesOrIsDeletedIsNotShort) {
  std::atomic<bool> writing = true;
  std::thread checker([&] {
    for (PackId after; writing;)
      EXPECT_THAT(this->packs_->FindShort(&after, 9), ::testing::IsEmpty());
  });
  for (uint64_t number = 1; number <= 40; ++number) {
    EXPECT_EQ(this->Append({"tebo", number}, 0, {"first"}), Code::kOk);
    EXPECT_EQ(this->Append({"tebo", number}, 5, {"second"}), Code::kOk);
    EXPECT_OK(this->packs_->Seal({"tebo", number}));
    EXPECT_OK(number % 3 == 0 ? this->packs_->DeleteLog("tebo")
                              : this->packs_->Delete({"tebo", number - 1}));
  }
  writing = false;
  checker.join();
}

REGISTER_TYPED_TEST_SUITE_P(PackStoreSuite, AnOpenPackGrowsAlsoAfterARestart,
                            OnlyTheEndOfAnOpenPackCanBeWritten, RangesAreReadUpToTheEnd,
                            SealingAndDeletingMayBeRepeated, ADeletedLogTakesOnlyItsOwnPacksAlong,
                            APackCanBeReadWhileItGrowsAndIsSealed,
                            APackThatGrowsMovesOrIsDeletedIsNotShort);

}  // namespace kembar
