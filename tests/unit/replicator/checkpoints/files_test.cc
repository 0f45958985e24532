// SPDX-License-Identifier: Apache-2.0
// files_test.cc — the folder DATA/checkpoints after crashes, damage, a rebuild and a restore.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "node/service/clock.h"
#include "node/signing/checkpoint_files.h"
#include "replicator/base/bytes.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/store/rocks_test_util.h"

namespace kembar {
namespace {

class CheckpointFilesTest : public ::testing::Test {
 protected:
  std::map<std::string, std::string> Reread(size_t damaged) const {
    ChecksummedMap map(dir_ + "/map");
    EXPECT_EQ(*map.Load(), damaged);
    return map.values();
  }
  CheckpointNote NoteOf(uint64_t size, int64_t time_s) const {
    const Checkpoint checkpoint{"kembar/lpse/uuid", size, {}};
    const std::string text = FormatCheckpoint(checkpoint);
    return {checkpoint, {text, {tebo_.Sign(text), jambi_.Sign(text, time_s)}}};
  }

  const TempDir temporary_;
  const std::string dir_ = temporary_.path();
  const NoteSigner tebo_{"tebo", NoteKeyType::kSigning, std::string(32, 't')};
  const NoteSigner jambi_{"jambi", NoteKeyType::kCosigning, std::string(32, 'j')};
};

TEST_F(CheckpointFilesTest, AMapLosesOnlyItsDamagedLinesAndStaysSmall) {
  ChecksummedMap map(dir_ + "/map");
  for (int i = 0; i < 40; ++i) {
    map.Set("a", std::string(50'000, 'x') + std::to_string(i));
    ASSERT_OK(map.Sync());
  }
  EXPECT_LT(std::filesystem::file_size(dir_ + "/map"), 500'000U);
  map.Set("a", {});
  map.Set("b", "2\n");
  ASSERT_OK(map.Sync());
  std::ofstream(dir_ + "/map", std::ios::app) << ChecksummedLine("b", "torn").substr(0, 15);
  ASSERT_OK(AppendChecksummedLines(dir_ + "/map", ChecksummedLine("c", "3")));
  EXPECT_EQ(Reread(1), (std::map<std::string, std::string>{{"b", "2\n"}, {"c", "3"}}));
}

TEST_F(CheckpointFilesTest, AFailedSyncIsRepeatedAsAWhole) {
  ChecksummedMap map(dir_ + "/map");
  std::filesystem::create_directory(dir_ + "/map");  // no file can take its place
  map.Set("a", "1");
  EXPECT_FALSE(map.Sync().ok());
  EXPECT_FALSE(map.Sync().ok());
  std::filesystem::remove(dir_ + "/map");
  EXPECT_OK(map.Sync());
  EXPECT_EQ(Reread(0), map.values());
}

// These bytes are on the disks of nodes. Every later version must read them.
TEST_F(CheckpointFilesTest, TheFormatIsFrozen) {
  EXPECT_EQ(ChecksummedLine("keys/a", "b"), "keys/a Yg== efa4b54a13f835c2\n");
  SigningState state;
  state.log_uuid = "u";
  state.last_epoch = 2;
  state.primaries = {3, "p", {{4, "q", "i"}}, {{5, "r", 6}}};
  const std::string hex =
      "010175000200000000000000000003000000000000000170"
      "010400000000000000017101690105000000000000000172"
      "0600000000000000";
  EXPECT_EQ(ToHex(EncodeSigningState(state)), hex);
  EXPECT_EQ(*DecodeSigningState(*FromHex(hex)), state);
  state.evidence = {{"tebo", NoteOf(1, 1), NoteOf(2, 2), 7, true}};
  state.last = state.cosigned = NoteOf(3, 3);
  const std::string bytes = EncodeSigningState(state);
  EXPECT_EQ(*DecodeSigningState(bytes), state);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_FALSE(DecodeSigningState(bytes.substr(0, size)).ok());
  }
}

TEST_F(CheckpointFilesTest, PublicKeysOutliveTheirPrivateKeys) {
  CheckpointFiles files(dir_);
  EXPECT_FALSE(files.LoadKeys("tebo"));
  const SiteKeys first = *files.MakeKeys("tebo");
  CheckpointFiles crashed(dir_);  // before the public keys were synced
  ASSERT_OK(crashed.Load());
  EXPECT_EQ(crashed.LoadKeys("tebo")->all, first.all);
  EXPECT_FALSE(crashed.LoadKeys("tebo.go.id/tebo"));
  ASSERT_OK(crashed.Sync());
  std::filesystem::resize_file(dir_ + "/checkpoints/private-keys", 60);
  EXPECT_FALSE(crashed.LoadKeys("tebo"));
  const SiteKeys second = *crashed.MakeKeys("tebo");
  EXPECT_THAT(second.all, ::testing::ElementsAre(first.all[0], first.all[1], second.signing.key(),
                                                 second.cosigning.key()));
}

TEST_F(CheckpointFilesTest, NotesAreThinnedAsTheyAge) {
  const int64_t hour_s = WallUs() / 1'000'000 / 3'600 * 3'600;
  CheckpointFiles files(dir_);
  for (const int i : {1, 2, 3, 4})
    files.Keep("a", NoteOf(static_cast<uint64_t>(i), hour_s + 25 * i));
  files.Keep("ab", NoteOf(9, hour_s));
  ASSERT_OK(files.AgeNotes("a", "jambi", hour_s + 100));
  EXPECT_THAT(files.NewNotes("a"), ::testing::IsEmpty());
  EXPECT_EQ(*files.OlderNotes("a"), (std::vector{NoteOf(2, hour_s + 50), NoteOf(4, hour_s + 100)}));
  const int64_t later_s = hour_s + int64_t{3} * 86'400;
  files.Keep("a", NoteOf(5, later_s));
  ASSERT_OK(files.AgeNotes("a", "jambi", later_s));
  EXPECT_EQ(*files.OlderNotes("a"), (std::vector{NoteOf(4, hour_s + 100), NoteOf(5, later_s)}));
  ASSERT_OK(files.Remove("a"));
  EXPECT_THAT(*files.OlderNotes("a"), ::testing::IsEmpty());
  EXPECT_EQ(files.NewNotes("ab").size(), 1U);
}

TEST_F(CheckpointFilesTest, ARestoreTakesOnlyVerifiedNotesAndARebuildKeepsThem) {
  KeptCheckpoints kept{{tebo_.key(), jambi_.key()}, {NoteOf(1, 1), NoteOf(2, 2)}};
  const std::string good = FormatKeptCheckpoints(kept);
  kept.notes[1].note.signatures[1].bytes[7] = 1;  // an earlier time
  EXPECT_EQ(RestoreCheckpoints(dir_, "a", FormatKeptCheckpoints(kept)).code(), Code::kCorrupt);
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/checkpoints"));
  ASSERT_OK(RestoreCheckpoints(dir_, "a", good));
  ASSERT_OK(RestoreCheckpoints(dir_, "a", good));
  std::filesystem::create_directory(dir_ + "/rebuilt");
  CheckpointFiles files(dir_ + "/rebuilt");
  ASSERT_OK(files.Inherit(dir_));
  EXPECT_EQ(FormatKeptCheckpoints({files.SignerOf("a").keys(), *files.OlderNotes("a")}), good);
}

}  // namespace
}  // namespace kembar
