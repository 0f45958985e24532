// SPDX-License-Identifier: Apache-2.0
// config_file_test.cc — values of each type are read, and an error names its line.
#include "node/service/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar {
namespace {

using ::testing::ElementsAre;

struct SampleConfig {
  std::string name, day;
  std::vector<std::string> list = {"default"};
  bool flag = false;
  uint64_t size = 0;
  int minute = 0;

  // Reads each [[part]] of the text. Returns the message of the error; empty: there was none.
  std::string Read(const std::string& text) {
    const Result<ConfigFile> file = ConfigFile::Parse(text, "f", {"[[part]]"});
    if (!file.ok()) return file.status().message();
    for (const ConfigSection& part : file->All("part")) {
      const Status read = part.Read({{"name", &name, kValidName, "", "tebo"},
                                     {"day", &day, kAnyText, ""},
                                     {"list", &list, kAnyText, ""},
                                     {"flag", &flag, {}, ""},
                                     {"size", &size, BytesBetween(1, 4096), ""},
                                     {"minute", &minute, {}, ""}});
      if (!read.ok()) return read.message();
    }
    return "";
  }
};

TEST(ConfigFile, ValuesOfEachTypeAreRead) {
  SampleConfig sample;
  EXPECT_EQ(sample.Read("[[part]]\nname='a'\nday=2025-04-30\nlist=['x','y']\nflag=true\n"
                        "size='2KiB'\nminute='07:30'"),
            "");
  EXPECT_EQ(sample.day, "2025-04-30");
  EXPECT_THAT(sample.list, ElementsAre("x", "y"));
  EXPECT_TRUE(sample.flag);
  EXPECT_EQ(sample.size, 2048u);
  EXPECT_EQ(sample.minute, 450);
  EXPECT_EQ(sample.Read("[[part]]\nname='a'\nlist=[]\nsize=7"), "");
  EXPECT_TRUE(sample.list.empty());
  EXPECT_EQ(sample.size, 7u);
}

TEST(ConfigFile, AnErrorNamesItsLine) {
  const auto read = [](const std::string& more) {
    return SampleConfig().Read("[[part]]\nname='a'\n" + more);
  };
  EXPECT_EQ(read("\n[[part]]"), "f:4: part.name: is missing");
  EXPECT_EQ(read("[[part]]\n\nnam='b'"), "f:5: part.nam: unknown key");
  EXPECT_EQ(read("flag=1"), "f:3: part.flag: must be true or false, not integer");
  EXPECT_EQ(read("list=['x',1]"), "f:3: part.list: must be a list of strings, not array");
  EXPECT_EQ(read("day=\"a\\tb\""), "f:3: part.day: contains a control character");
  EXPECT_EQ(SampleConfig().Read("\n[part]"), "f:2: part: must be a list of sections");
}

TEST(ConfigFile, ASectionGivesItsTexts) {
  const auto file = ConfigFile::Parse("[one]\na='x'\nb=1", "f", {"[one]", "[two]"});
  EXPECT_EQ(file->One("one").Texts(), (std::map<std::string, std::string>{{"a", "x"}, {"b", ""}}));
  EXPECT_EQ(file->One("two").Error("c", Msg("is wrong")).message(), "f:1: two.c: is wrong");
}

}  // namespace
}  // namespace kembar
