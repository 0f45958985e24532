// SPDX-License-Identifier: Apache-2.0
// places_test.cc — owners, modes and empty directories: the rule, and what the source records.
#include "tools/common/files/places.h"

#include <gtest/gtest.h>

#include "tests/unit/agent/documents/source_case.h"
#include "tools/common/history/log_reader.h"

namespace kembar::files {
namespace {

TEST(Places, AreInheritedFromTheNearestDirectory) {
  const Places places = {{"", {true, 0750, "app:app"}},
                         {"a", {true, 0700, "web:web"}},
                         {"a/b/f", {false, 0, "cron:cron"}}};
  EXPECT_EQ(PlaceOf(places, "f", false).owner, "app:app");
  EXPECT_EQ(PlaceOf(places, "a/b", true), (Place{true, 0700, "web:web"}));
  EXPECT_EQ(PlaceOf(places, "a/b/f", false).owner, "cron:cron");
  EXPECT_EQ(PlaceOf(places, "a/b/f", true).owner, "web:web") << "the file has become a directory";
  EXPECT_EQ(PlaceOf({}, "a", true).owner, "");
}

TEST(Places, CannotLeaveTheTreeOrGiveAnythingToRoot) {
  const Place place{true, 02770, "app:app"};
  EXPECT_EQ(DecodePlace(EncodePlace("a b/\xff", place)), std::pair(std::string("a b/\xff"), place));
  for (const char* payload :
       {R"({"path":"../a","owner":"x:x"})", R"({"path":"/a","owner":"x:x"})", R"({"path":"a"})",
        R"({"path":"a","owner":"x:x","directory_mode":"9"})", "[", ""}) {
    EXPECT_FALSE(DecodePlace(payload)) << payload;
  }
  for (const char* owner : {"root:root", "0:0", "00:1", "1:1", ":", "no such user:daemon"}) {
    EXPECT_FALSE(LocalOwner(owner)) << owner;
  }
  EXPECT_EQ(LocalOwner("daemon:no such group")->Text(), "daemon:daemon");
  EXPECT_EQ((OwnershipPlan{.places = {{"", {true, 07777, "x:x"}}}}.ModeFor("")), 01777U);
}

class PlacesOfSourceTest : public documents::SourceCase {
 protected:
  // Waits until the log has exactly these paths with these modes.
  bool HasModes(const std::map<std::string, uint32_t>& wanted) {
    return documents::WaitUntil([&] {
      history::LogReader log(channels_.Get(node_.address()), "tebo");
      const Result<Places> places = ListPlaces(&log, {});
      std::map<std::string, uint32_t> modes;
      for (const auto& [path, place] : *places) modes[path] = place.mode;
      return modes == wanted;
    });
  }
  void SetMode(const std::string& path, mode_t mode) const {
    ASSERT_EQ(chmod((root_ / path).c_str(), mode), 0);
  }
};

TEST_F(PlacesOfSourceTest, OnlyExceptionsAndEmptyDirectoriesAreRecorded) {
  Write("a/b/f", "1");
  std::filesystem::create_directory(root_ / "a/empty");
  for (const char* path : {"", "a", "a/b", "a/empty"}) SetMode(path, 0750);
  Start();
  ASSERT_TRUE(HasModes({{"", 0750}, {"a/empty", 0750}}));
  SetMode("a", 0700);
  ASSERT_TRUE(HasModes({{"", 0750}, {"a", 0700}, {"a/b", 0750}, {"a/empty", 0750}}));
  SetMode("a", 0750);
  Write("a/empty/f", "1");
  ASSERT_TRUE(CaughtUp(2));
  std::filesystem::remove(root_ / "a/b/f");
  ASSERT_TRUE(HasModes({{"", 0750}, {"a/b", 0750}}));
  ASSERT_TRUE(CaughtUp(1));
  Stop();
  const uint64_t before = node_.place_records();
  Start();
  ASSERT_TRUE(CaughtUp(1));
  EXPECT_EQ(node_.place_records(), before) << "a restart records nothing again";
}

}  // namespace
}  // namespace kembar::files
