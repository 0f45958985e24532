// SPDX-License-Identifier: Apache-2.0
// lines_test.cc — the values of a command's result as people see them.
#include "tools/kembarctl/terminal/lines.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "tools/kembarctl/terminal/answer.h"
#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

using SomeNames = std::vector<std::string>;

TEST(Lines, EachPlaceholderTakesOneValue) {
  EXPECT_EQ(
      SayLine("log {log}: {count} of {names}, {share}", "tebo", 6436u, SomeNames{"a", "b"}, 1.25),
      "log tebo: 6,436 of a, b, 1.2\n");
  EXPECT_EQ(SayLine("{good} {bad} {nothing} {good}", true, false, nullptr), "yes NO ? yes\n");
  EXPECT_EQ(SayLine("{odd}", "\x1b[31m").find('\x1b'), std::string::npos);
  EXPECT_EQ(SayLine("{} of {:size}", SomeNames{"x", "y"}, SomeNames{"x", "y"}), "x, y of 2\n");
}

TEST(Lines, OneThingHasTheSingular) {
  EXPECT_EQ(SayLine("{:size} {package is|packages are} whole", SomeNames{"x"}),
            "1 package is whole\n");
  EXPECT_EQ(SayLine("{:size} {package is|packages are} whole", 2u), "2 packages are whole\n");
}

TEST(Lines, FormatsOfValues) {
  ASSERT_EQ(setenv("TZ", "Asia/Jakarta", 1), 0);
  EXPECT_EQ(SayLine("{value:rupiah}, {bytes:bytes}, {count:plain}", "250000000.78", 14900u, 6436u),
            "Rp 250,000,000.78, 14.9 kB, 6436\n");
  EXPECT_EQ(SayLine("{time:time}", "2019-07-08T05:00:00.000678Z"), "8 Jul 2019 12:00:00 WIB\n");
  EXPECT_EQ(SayLine("{time:time}", int64_t{1'562'562'000'000'678}), "8 Jul 2019 12:00:00 WIB\n");
  EXPECT_EQ(SayLine("{age:ago}, {nothing:ago}", 75.4, nullptr), "1 min ago, never\n");
  unsetenv("TZ");
}

TEST(Lines, SpeaksTheReadersLanguage) {
  setenv("KEMBAR_LANG", "id", 1);
  EXPECT_EQ(SayLine("{:size} {log|logs}", 13u), "13 log\n");
  EXPECT_EQ(SayLine("{log:word} {count} {good}", "tebo", 6436u, true), "tebo 6.436 ya\n");
  EXPECT_EQ(NextText("kembarctl --log tebo status"), "Selanjutnya: kembarctl --log tebo status\n");
  unsetenv("KEMBAR_LANG");
}

TEST(Lines, TablesHaveARowForEachElement) {
  struct Site {
    std::string name;
    uint64_t n;
    std::optional<std::string> more;
  };
  const auto table = [](const std::vector<Site>& sites) {
    return SayTable("NAME {name} | N {n} | MORE {more}", sites, [](const Site& site) {
      return Columns(site.name, site.n, common::OrNull(site.more));
    });
  };
  EXPECT_EQ(table({{"jambi", 1, {}}, {"tebo", 1234, "x"}}),
            "NAME       N  MORE\n"
            "jambi      1  ?\n"
            "tebo   1,234  x\n");
  EXPECT_EQ(table({}), "");
}

TEST(Lines, AnAnswerMakesItsTextOnlyWhenAsked) {
  struct Counted {
    int* texts;
    common::Json Json() const { return {{"texts", *texts}}; }
    std::string Text() const { return std::to_string(++*texts); }
    int ExitCode() const { return *texts + 3; }
  };
  int texts = 0;
  const Answer answer = AnswerOf(Counted{&texts});
  EXPECT_EQ(common::Dump(answer.json), R"({"texts":0})");
  EXPECT_EQ(answer.code, 3);
  EXPECT_EQ(answer.text(), "1");
}

}  // namespace
}  // namespace kembar::ctl
