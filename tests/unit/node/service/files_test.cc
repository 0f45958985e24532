// SPDX-License-Identifier: Apache-2.0
// files_test.cc — writing one file touches no other, and reading one names what is wrong.
#include "node/service/files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <set>

#include "tests/unit/assert_ok.h"

namespace kembar {
namespace {

class WholeFiles : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(dir_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(dir_); }
  std::string In(const std::string& name) const { return dir_ + "/" + name; }
  std::set<std::string> Names() const {
    std::set<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(dir_))
      names.insert(entry.path().filename());
    return names;
  }
  std::string dir_ = testing::TempDir() + "kembar-files-XXXXXX";
};

TEST_F(WholeFiles, ADraftAndTheTargetOfALinkStayAsTheyAre) {
  ASSERT_OK(WriteFile(In("a.new"), "draft"));
  ASSERT_OK(WriteFile(In("notes"), "notes"));
  std::filesystem::create_symlink(In("notes"), In("b.new"));
  std::filesystem::create_symlink(In("notes"), In("c"));
  for (const char* name : {"a", "b", "c"}) {
    ASSERT_OK(WriteFile(In(name), name));
    EXPECT_EQ(*ReadFile(In(name)), name);
  }
  EXPECT_EQ(*ReadFile(In("a.new")), "draft");
  EXPECT_EQ(*ReadFile(In("notes")), "notes");
  EXPECT_THAT(Names(), testing::ElementsAre("a", "a.new", "b", "b.new", "c", "notes"));
}

TEST_F(WholeFiles, TheModeDependsNeitherOnTheUmaskNorOnTheOldFile) {
  const mode_t mask = ::umask(077);
  EXPECT_OK(WriteFile(In("a"), "", {.mode = 0644}));
  ::umask(mask);
  EXPECT_EQ(LikeFile(In("a"))->mode, 0644u);
  EXPECT_OK(WriteFile(In("a"), ""));
  EXPECT_EQ(LikeFile(In("a"))->mode, 0600u);
}

TEST_F(WholeFiles, RootGivesAFileAwayAndWorksWithoutItsOwnGroups) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can become another user";
  const SystemUser nobody = *FindUser("nobody");
  ASSERT_OK(WriteFile(In("his"), "his", {0600, nobody}));
  ASSERT_OK(WriteFile(In("of root"), "", {0660}));
  std::filesystem::permissions(dir_, std::filesystem::perms::all);
  EXPECT_OK(AsUser(nobody, [&] { return ReadFile(In("his")).status(); }));
  EXPECT_EQ(AsUser(nobody, [&] { return ReadFile(In("of root")).status(); }).code(), Code::kIo);
  std::promise<void> changed;
  auto beside = std::async(std::launch::async, [&, then = changed.get_future()] {
    then.wait();
    return ReadFile(In("of root")).status();
  });
  const auto let_it_read = [&] {
    changed.set_value();
    return beside.get();
  };
  EXPECT_OK(AsUser(nobody, let_it_read)) << "another thread stays root";
  EXPECT_EQ(::geteuid(), 0u);
}

TEST_F(WholeFiles, ANameThatMustBeNewIsNeverTaken) {
  std::filesystem::create_symlink(In("nowhere"), In("link"));
  EXPECT_OK(WriteFile(In("key"), "first", {.must_be_new = true}));
  EXPECT_EQ(WriteFile(In("key"), "second", {.must_be_new = true}).code(), Code::kExists);
  EXPECT_EQ(WriteFile(In("link"), "second", {.must_be_new = true}).code(), Code::kExists);
  EXPECT_EQ(*ReadFile(In("key")), "first");
  EXPECT_THAT(Names(), testing::ElementsAre("key", "link"));
}

TEST_F(WholeFiles, NeitherAFailureNorAKillLeavesAFileForEver) {
  std::filesystem::create_directory(In("folder"));
  EXPECT_THAT(WriteFile(In("folder"), "text").message(), testing::HasSubstr(In("folder")));
  ASSERT_OK(WriteFile(In(".kembar-new-0123"), "left by a kill"));
  EXPECT_OK(DeleteUnfinishedFiles(dir_));
  EXPECT_THAT(Names(), testing::ElementsAre("folder"));
}

TEST_F(WholeFiles, AReadTellsAbsenceFromSizeAndFromFailure) {
  ASSERT_OK(WriteFile(In("a"), "12345"));
  EXPECT_EQ(*ReadFile(In("a"), 5), "12345");
  EXPECT_EQ(ReadFile(In("a"), 4).status().code(), Code::kInvalid);
  EXPECT_EQ(ReadFile("/dev/zero", 100'000).status().code(), Code::kInvalid);
  EXPECT_EQ(ReadFile(In("b")).status().code(), Code::kNotFound);
  EXPECT_EQ(*ReadFileIfAny(In("b")), "");
  EXPECT_EQ(ReadFileIfAny(dir_).status().code(), Code::kIo);
}

}  // namespace
}  // namespace kembar
