// SPDX-License-Identifier: Apache-2.0
// layout_test.cc — a command's JSON value as people see it.
#include "tools/kembarctl/terminal/layout.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "tools/kembarctl/terminal/format.h"

namespace kembar::ctl {
namespace {

const common::Json kValue = common::Json::parse(R"({
  "log": "tebo", "count": 6436, "share": 1.25, "good": true, "bad": false, "nothing": null,
  "value": "250000000.78", "bytes": 14900, "age": 75.4, "time": "2019-07-08T05:00:00.000678Z",
  "deep": {"names": ["a", "b"]}, "odd": "\u001b[31m",
  "rows": [{"name": "jambi", "n": 1}, {"name": "tebo", "n": 1234, "more": "x"}]})");

std::string Shown(const char* text) { return Line(text)(kValue); }

TEST(Layout, LinesNameTheirParts) {
  EXPECT_EQ(Shown("log {log}: {count} of {deep.names}, {share}"), "log tebo: 6,436 of a, b, 1.2\n");
  EXPECT_EQ(Shown("{good} {bad} {nothing} {absent} {log.deeper}"), "yes NO ? ? ?\n");
  EXPECT_EQ(Shown("{odd}").find('\x1b'), std::string::npos);
  EXPECT_EQ(Line("{} of {:size}")(common::Json::array({"x", "y"})), "x, y of 2\n");
}

TEST(Layout, OneThingHasTheSingular) {
  const Layout line = Line("{:size} {package is|packages are} whole");
  EXPECT_EQ(line(common::Json::array({"x"})), "1 package is whole\n");
  EXPECT_EQ(line(common::Json::array({"x", "y"})), "2 packages are whole\n");
}

TEST(Layout, FormsOfParts) {
  ASSERT_EQ(setenv("TZ", "Asia/Jakarta", 1), 0);
  EXPECT_EQ(Shown("{value:rupiah}, {bytes:bytes}, {count:plain}"),
            "Rp 250,000,000.78, 14.9 kB, 6436\n");
  EXPECT_EQ(Shown("{time:time}"), "8 Jul 2019 12:00:00 WIB\n");
  EXPECT_EQ(Shown("{age:ago}, {nothing:ago}"), "1 min ago, never\n");
  unsetenv("TZ");
}

TEST(Layout, SpeaksTheReadersLanguage) {
  setenv("KEMBAR_LANG", "id", 1);
  EXPECT_EQ(Shown("{:size} {log|logs}"), "13 log\n");
  EXPECT_EQ(Shown("{log:word} {count} {good}"), "tebo 6.436 ya\n");
  EXPECT_EQ(NextText("kembarctl --log tebo status"), "Selanjutnya: kembarctl --log tebo status\n");
  unsetenv("KEMBAR_LANG");
}

TEST(Layout, TablesHaveARowForEachElement) {
  EXPECT_EQ(Rows("rows", "NAME {name} | N {n} | MORE {more}")(kValue),
            "NAME       N  MORE\n"
            "jambi      1  ?\n"
            "tebo   1,234  x\n");
  EXPECT_EQ(Rows("absent", "NAME {name}")(kValue), "");
  EXPECT_EQ(Rows("log", "NAME {name}")(kValue), "") << "no list";
}

TEST(Layout, PartsThatAreNothingAreLeftOut) {
  EXPECT_EQ(Each("rows", If("more", Line("{name} {more}")))(kValue), "tebo x\n");
  for (const char* nothing : {"bad", "nothing", "absent"}) {
    EXPECT_EQ(If(nothing, Line("x"))(kValue), "") << nothing;
  }
  EXPECT_EQ(Stack({If("good", Line("x")), If("count", Line("y"))})(kValue), "x\ny\n");
}

}  // namespace
}  // namespace kembar::ctl
