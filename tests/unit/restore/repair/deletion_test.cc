// SPDX-License-Identifier: Apache-2.0
// deletion_test.cc — what of a package was deleted together.
#include "tools/restore/repair/deletion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::restore {
namespace {

using testing::ElementsAre;

class DeletionTest : public testing::Test {
 protected:
  static constexpr char kOwn[] = "row/s.paket/1", kBid[] = "row/s.bid/1",
                        kOtherBid[] = "row/s.bid/2", kNote[] = "row/s.note/1",
                        kFile[] = "document/a.pdf";

  DeletionTest() {
    for (const char* item : {kOwn, kBid, kOtherBid, kNote, kFile}) Put(0, item);
  }
  void Put(int64_t second, const std::string& item) {
    changes_.push_back({item, changes_.size() + 1, second * 1'000'000, false});
  }
  void Delete(int64_t second, std::initializer_list<const char*> items) {
    for (const char* item : items) {
      changes_.push_back({item, changes_.size() + 1, second * 1'000'000, true});
    }
  }
  Deletion Last() const { return LastDeletion(changes_, kOwn).value_or(Deletion()); }
  std::vector<std::string> Items() const {
    std::vector<std::string> items;
    for (const ItemChange& change : Last().items) items.push_back(change.item);
    return items;
  }

  std::vector<ItemChange> changes_;
};

TEST_F(DeletionTest, NothingIsDeleted) { EXPECT_FALSE(LastDeletion(changes_, kOwn)); }

TEST_F(DeletionTest, StepByStepWithTheFileFirst) {
  Delete(10, {kFile});
  Delete(11, {kBid});
  Delete(12, {kOtherBid});
  Delete(13, {kNote});
  Put(13, "row/s.trail/1");  // by a trigger
  Delete(14, {kOwn});
  EXPECT_THAT(Items(), ElementsAre(kFile, kBid, kOtherBid, kNote, kOwn));
  EXPECT_TRUE(Last().whole && Last().standing);
}

TEST_F(DeletionTest, ABidThatWasWithdrawnJustBeforeStaysDeleted) {
  Delete(10, {kBid});
  Delete(11, {kOwn, kOtherBid, kNote});
  EXPECT_THAT(Items(), ElementsAre(kOwn, kOtherBid, kNote));
}

TEST_F(DeletionTest, WorkOrTimeSeparatesDeletions) {
  Delete(10, {kNote});
  Put(11, kOwn);
  Delete(12, {kBid});
  EXPECT_THAT(Items(), ElementsAre(kBid));
  Delete(4'000, {kOtherBid});
  EXPECT_THAT(Items(), ElementsAre(kOtherBid));
  EXPECT_TRUE(Last().standing && !Last().whole);
  Delete(8'000, {kFile});
  EXPECT_THAT(Items(), ElementsAre(kFile));
}

TEST_F(DeletionTest, FilesThatANightlyJobRemovesBelongToTheDeletedPackage) {
  Delete(10, {kOwn, kBid, kOtherBid, kNote});
  Delete(50'000, {kFile});
  EXPECT_EQ(Items().size(), 5U);
}

TEST_F(DeletionTest, WhatWasReplacedDoesNotStand) {
  Delete(10, {kBid});
  Put(10, "row/s.bid/3");
  EXPECT_THAT(Items(), ElementsAre(kBid));
  EXPECT_FALSE(Last().standing);
  Delete(11, {kFile});
  EXPECT_THAT(Items(), ElementsAre(kFile));
  EXPECT_TRUE(Last().standing);
  Put(12, "document/b.pdf");
  EXPECT_FALSE(Last().standing);
}

}  // namespace
}  // namespace kembar::restore
