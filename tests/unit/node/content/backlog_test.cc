// SPDX-License-Identifier: Apache-2.0
// backlog_test.cc — a site that lacks many documents: their order, its memory, and its truth.
#include "replicator/content/backlog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "replicator/base/time.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Plays the backlog's owner. Chunks are numbers here.
class BacklogTest : public ::testing::Test {
 protected:
  static constexpr size_t kOpen = 8;

  static Digest Name(uint64_t chunk) { return Sha256({std::to_string(chunk)}); }
  std::vector<Digest> NotHeld(const std::vector<DocumentChunks>& documents) const {
    std::vector<Digest> missing;
    for (const DocumentChunks& document : documents) {
      for (const Digest& one : document.chunks) {
        if (!held_.contains(one)) missing.push_back(one);
      }
    }
    return missing;
  }
  void Add(uint64_t day, const std::vector<uint64_t>& chunks) {
    DocumentChunks document{
        ++last_, {}, chunks.size() * kChunkBytesMax, static_cast<int64_t>(day) * kDayUs};
    for (const uint64_t chunk : chunks) {
      numbers_[document.chunks.emplace_back(Name(chunk))] = chunk;
    }
    log_[last_] = document;
    backlog_.Add({&document, 1}, NotHeld({document}));
  }
  std::vector<uint64_t> DocumentsWith(const Digest& digest) const {
    std::vector<uint64_t> documents;
    for (const auto& [index, document] : log_) {
      if (std::ranges::count(document.chunks, digest) > 0) documents.push_back(index);
    }
    return documents;
  }
  void Store(const Digest& digest) {
    held_.insert(digest);
    backlog_.Stored({&digest, 1});
    if (!backlog_.all_open()) backlog_.Touch(DocumentsWith(digest));
  }
  bool Read() {
    std::vector<DocumentChunks> read;
    for (const uint64_t index : backlog_.ToRead(4)) {
      read.push_back(index == damaged_ ? DocumentChunks{index, {kUnreadableRecord}}
                                       : log_.at(index));
    }
    backlog_.Review(read, NotHeld(read));
    return !read.empty();
  }
  // Returns the chunks in the order in which they came. No site has those below `lost_below`.
  std::vector<uint64_t> Fetch(int turns, uint64_t lost_below = 0) {
    std::vector<uint64_t> came;
    for (int turn = 0; turn < turns; ++turn, ++now_) {
      Read();
      for (const Digest& digest : backlog_.Next(2, now_ - 1, now_)) {
        if (numbers_.at(digest) < lost_below) continue;
        came.push_back(numbers_.at(digest));
        Store(digest);
      }
    }
    return came;
  }
  std::set<uint64_t> Reported() const {
    const auto reported = backlog_.Shared();
    return {reported->begin(), reported->end()};
  }
  std::set<uint64_t> Truth() const {
    std::set<uint64_t> missing;
    for (const auto& [index, document] : log_) {
      if (!NotHeld({document}).empty()) missing.insert(index);
    }
    return missing;
  }
  void DoSomething(std::mt19937_64& random) {
    const Digest some = Name(random() % 60);
    const uint64_t choice = random() % 20;
    if (choice < 8) return Add(random() % 9, {random() % 60, random() % 60});
    if (choice < 10) return Store(some);
    if (choice < 14 && held_.erase(some) > 0) {
      for (const uint64_t index : DocumentsWith(some)) backlog_.Lost(some, index);
    } else if (choice == 14) {
      last_ -= std::min<uint64_t>(last_, 2);
      log_.erase(log_.upper_bound(last_), log_.end());
      backlog_.CutAfter(last_);
    } else if (choice == 15) {
      if (const auto gone = log_.extract(random() % (last_ + 1)))
        backlog_.Drop({&gone.mapped(), 1});
    } else {
      Fetch(1, random() % 120);
    }
  }

  Backlog backlog_{kOpen};
  std::map<uint64_t, DocumentChunks> log_;
  std::map<Digest, uint64_t> numbers_;
  std::set<Digest> held_;
  uint64_t last_ = 0, damaged_ = 0;
  int64_t now_ = 0;
};

TEST_F(BacklogTest, TheNewestFileComesFirstAndWholeAndANewerOnePasses) {
  Add(5, {1, 2});
  Add(9, {6, 5, 4, 3});
  Add(1, {7});
  Add(5, {8, 1});
  EXPECT_THAT(Fetch(1), ElementsAre(6, 5));
  EXPECT_EQ(backlog_.missing_bytes(), 7 * kChunkBytesMax);
  Add(10, {9});
  EXPECT_THAT(Fetch(9), ElementsAre(9, 4, 3, 1, 2, 8, 7));
}

TEST_F(BacklogTest, ManyFilesComeInRunsThatFollowTheLogAndFewChunksAreInMemory) {
  constexpr uint64_t kFiles = 500;
  const auto day_of = [](uint64_t file) { return file * 137 % kFiles; };
  for (uint64_t file = 0; file < kFiles; ++file) Add(day_of(file), {file});
  EXPECT_EQ(backlog_.open_chunks(), kOpen);
  backlog_ = Backlog(kOpen);  // a restart
  backlog_.AddUnread(PackedIndices(Truth()));
  EXPECT_EQ(backlog_.missing_bytes(), 0U);
  const std::vector<uint64_t> came = Fetch(kFiles);
  ASSERT_EQ(came.size(), kFiles);
  size_t runs = 1;
  for (size_t i = 1; i < kFiles; ++i) {
    if (came[i] < came[i - 1]) ++runs;
    EXPECT_LT(i + day_of(came[i]), kFiles + 10);
  }
  EXPECT_LE(runs, FetchOrder::kPeriodsMax);
}

TEST_F(BacklogTest, WhatNoSiteHasHoldsNothingBackAndIsAskedForAgain) {
  for (uint64_t file = 0; file < 60; ++file) Add(100 - file, {file});
  EXPECT_EQ(Fetch(100, 50).size(), 10U);
  EXPECT_LE(backlog_.open_chunks(), kOpen);
  EXPECT_EQ(Fetch(100).size(), 50U);
}

TEST_F(BacklogTest, ADamagedRecordHoldsNothingBackAndIsReadAgain) {
  for (uint64_t file = 1; file <= 20; ++file) Add(file, {file});
  damaged_ = 20;
  Fetch(30);
  EXPECT_THAT(Reported(), ElementsAre(20));
  EXPECT_FALSE(Read());
  damaged_ = 0;
  backlog_.RetryUnreadable();
  EXPECT_THAT(Fetch(2), ElementsAre(20));
}

TEST_F(BacklogTest, WhateverHappensNoDocumentIsCalledWholeEarlyAndAllCome) {
  for (uint64_t seed = 0; seed < 40; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    log_.clear();
    held_.clear();
    last_ = 0;
    for (int step = 0; step < 150; ++step) {
      DoSomething(random);
      ASSERT_TRUE(std::ranges::includes(Reported(), Truth()));
    }
    for (int reads = 0; Read(); ++reads) ASSERT_LT(reads, 200);
    ASSERT_EQ(Reported(), Truth());
    Fetch(200);
    ASSERT_THAT(Reported(), IsEmpty());
    ASSERT_EQ(backlog_.missing_bytes() + backlog_.open_chunks(), 0U);
  }
}

TEST(PackedIndices, IsASet) {
  std::mt19937_64 random(1);
  std::set<uint64_t> plain;
  PackedIndices packed;
  for (int step = 1; step <= 5'000; ++step) {
    const uint64_t index = (random() % 1'000) << (step % 7 == 0 ? 40 : 0);
    ASSERT_EQ(packed.contains(index), plain.contains(index));
    if (step % 900 == 0) {
      packed.EraseAfter(index);
      plain.erase(plain.upper_bound(index), plain.end());
    } else if (step % 3 == 0) {
      ASSERT_EQ(packed.erase(index), plain.erase(index) > 0);
    } else {
      ASSERT_EQ(packed.insert(index), plain.insert(index).second);
    }
    ASSERT_EQ(packed.size(), plain.size());
  }
  EXPECT_EQ(std::set<uint64_t>(packed.begin(), packed.end()), plain);
  EXPECT_TRUE(packed == PackedIndices(plain));
}

TEST(FetchStart, WaitsForTheRecordsOnlyWhileTheyCome) {
  constexpr int64_t kLong = FetchStart::kPatienceUs;
  FetchStart start;
  EXPECT_FALSE(start.MayFetch({100, 10, 10}, kLong));
  EXPECT_FALSE(start.MayFetch({110, 50, 10}, 2 * kLong));
  EXPECT_TRUE(start.MayFetch({120, 50, 10}, 3 * kLong));
  EXPECT_FALSE(start.MayFetch({130, 130, 99}, 3 * kLong));
  EXPECT_TRUE(start.MayFetch({140, 130, 100}, 3 * kLong));
}

}  // namespace
}  // namespace kembar
