// SPDX-License-Identifier: Apache-2.0
// handover_test.cc — what a node on a new disk gets of the old notes, and what it refuses.
#include "replicator/checkpoints/handover.h"

#include <gtest/gtest.h>

namespace kembar {
namespace {

class HandoverTest : public ::testing::Test {
 protected:
  void Keep(uint64_t count) {
    for (uint64_t size = 1; size <= count; ++size) {
      const Checkpoint checkpoint{"kembar/tebo/uuid", size, Sha256({"root"})};
      const std::string text = FormatCheckpoint(checkpoint);
      kept_.notes.push_back({checkpoint, {text, {tebo_.Sign(text), old_disk_.Sign(text, 5)}}});
    }
  }
  KeptCheckpoints PageFor(const NoteSigner& asker) const {
    return *ParseKeptCheckpoints(
        PageToHand(kept_, {.keys = {asker.key()}, .wants_from = got_.wants_from}));
  }
  size_t Take(const KeptCheckpoints& page, uint64_t own_from = UINT64_MAX,
              size_t notes_max = 9'999) {
    return TakeHandedPage(page, own_from, notes_max, &got_).size();
  }

  const NoteSigner tebo_{"tebo", NoteKeyType::kSigning, AsBytes(Sha256({"1"}))};
  const NoteSigner old_disk_{"jambi", NoteKeyType::kCosigning, AsBytes(Sha256({"2"}))};
  const NoteSigner new_disk_{"jambi", NoteKeyType::kCosigning, AsBytes(Sha256({"3"}))};
  KeptCheckpoints kept_{{tebo_.key(), old_disk_.key()}, {}};
  Handover got_;
};

TEST_F(HandoverTest, ANewDiskGetsEachNoteOnce) {
  Keep(600);
  const KeptCheckpoints first = PageFor(new_disk_);
  const size_t taken = Take(first);
  EXPECT_LT(taken, 600U);
  EXPECT_EQ(Take(first), 0U);
  EXPECT_EQ(taken + Take(PageFor(new_disk_)), 600U);
  EXPECT_EQ(Take(PageFor(new_disk_)), 0U);
  EXPECT_EQ(got_.wants_from, 0U);
  EXPECT_EQ(got_.keys, kept_.keys);
}

TEST_F(HandoverTest, ANodeThatHasSignedAllGetsNothingNowOrLater) {
  Keep(3);
  const KeptCheckpoints unasked = PageFor(new_disk_);
  EXPECT_EQ(Take(PageFor(old_disk_)), 0U);
  EXPECT_EQ(Take(unasked), 0U);
  EXPECT_TRUE(got_.keys.empty());
}

TEST_F(HandoverTest, WrongNotesAndThoseOfItsOwnTimeAreRefused) {
  Keep(9);
  kept_.notes[0].note.signatures = kept_.notes[1].note.signatures;
  EXPECT_EQ(Take(PageFor(new_disk_), 4), 3U);
  EXPECT_EQ(got_.wants_from, 0U);
}

TEST_F(HandoverTest, ASiteCannotFillTheDisk) {
  Keep(9);
  EXPECT_EQ(Take(PageFor(new_disk_), UINT64_MAX, 2), 2U);
  EXPECT_EQ(got_.wants_from, 0U);
}

}  // namespace
}  // namespace kembar
