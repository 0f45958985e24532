// SPDX-License-Identifier: Apache-2.0
// rehearsal_folder_test.cc — a rehearsal deletes only the files that are provably its own.
#include "tools/office/leftovers/rehearsal_folder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "node/service/files.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/store/rocks_test_util.h"
#include "tools/common/files/tree.h"

namespace kembar::office {
namespace {

using ::testing::HasSubstr;

class RehearsalFolder : public ::testing::Test {
 protected:
  void SetUp() override {
    state_.token = "1";
    state_.dir = At("uploads");
    Write("uploads/old", "earlier");
    ASSERT_OK(BorrowFolder(&state_, [] { return Status(); }));
    ASSERT_EQ(Read("uploads/old"), "");
    Write("uploads/a/bid", "restored");
    ASSERT_OK(files::ReadContent(*files::Tree::Open(state_.dir), "a/bid", nullptr, &restored_));
  }

  std::string At(const std::string& path) const { return top_.path() + "/" + path; }
  std::string Read(const std::string& path) const { return ContentOrNothing(At(path)); }
  void Write(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(files::ParentOf(At(path)));
    ASSERT_OK(WriteFile(At(path), text, {.durable = false}));
  }
  std::string GiveBack() const {
    std::vector<Msg> notes;
    EXPECT_OK(GiveFolderBack(state_, {restored_}, /*used=*/false, &notes));
    return Msg::Join(notes, " ").English();
  }
  void ExpectAllStays() const {
    EXPECT_THAT(GiveBack(), HasSubstr("uploads.before-1"));
    EXPECT_EQ(Read("uploads/a/bid"), "restored");
    EXPECT_EQ(Read("uploads.before-1/old"), "earlier");
  }

 private:
  TempDir top_;
  RehearsalState state_;
  Document restored_;
};

TEST_F(RehearsalFolder, IsAsBeforeAfterwards) {
  EXPECT_EQ(GiveBack(), "");
  EXPECT_EQ(Read("uploads/old"), "earlier");
  EXPECT_FALSE(std::filesystem::exists(At("uploads/a")));
}

TEST_F(RehearsalFolder, KeepsAChangedFileOfTheSameSizeAndTime) {
  const auto time = std::filesystem::last_write_time(At("uploads/a/bid"));
  Write("uploads/a/bid", "RESTORED");
  std::filesystem::last_write_time(At("uploads/a/bid"), time);
  EXPECT_THAT(GiveBack(), HasSubstr("uploads.rehearsal-1"));
  EXPECT_EQ(Read("uploads.rehearsal-1/a/bid"), "RESTORED");
}

TEST_F(RehearsalFolder, StaysIfACopyHasTakenItsName) {
  std::filesystem::rename(At("uploads"), At("moved"));
  std::filesystem::copy(At("moved"), At("uploads"), std::filesystem::copy_options::recursive);
  ExpectAllStays();
}

TEST_F(RehearsalFolder, StaysWithoutItsMark) {
  std::filesystem::remove(At("uploads/.kembar-rehearsal-1"));
  ExpectAllStays();
}

TEST_F(RehearsalFolder, StaysIfItHasBecomeAWarmCopy) {
  Write("uploads/.kembar-sink", "1");
  ExpectAllStays();
}

TEST_F(RehearsalFolder, IsNamedByAStateOfFormat1) {
  const std::string frozen =
      R"({"format":1,"fixed":[{"path":"","inode":5,"user":1,"group":2,"mode":488}],"log":"tebo",)"
      R"("token":"20260701_0a1b2c3d","index":9,"begun_us":1,"database":"epns","system":"7",)"
      R"("oid":16400,"earlier_oid":16390,"earlier_needs_consent":true,"roles":[16399],"dir":"/a",)"
      R"("dir_is_default":true,"made":[],"marked":true,"bytes":8,"files":1,"filled_us":2})";
  Write("etc/rehearsal.state", frozen);
  const auto state = ReadRehearsalState(At("etc"));
  ASSERT_TRUE(state.ok() && state->has_value());
  EXPECT_EQ((*state)->earlier_oid, 16390U);
  EXPECT_EQ((*state)->fixed.at(0).mode, 0750U);
  for (size_t size = 0; size < frozen.size(); size += 7) {
    Write("etc/rehearsal.state", frozen.substr(0, size));
    EXPECT_EQ(ReadRehearsalState(At("etc")).status().code(), Code::kCorrupt);
  }
}

}  // namespace
}  // namespace kembar::office
