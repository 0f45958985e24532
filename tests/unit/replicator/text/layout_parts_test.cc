// SPDX-License-Identifier: Apache-2.0
// layout_parts_test.cc — lists, paragraphs, full stops and the names of files in a text for people.
#include <gtest/gtest.h>

#include "replicator/text/commands_in_text.h"
#include "replicator/text/file_names.h"
#include "replicator/text/paragraphs.h"

namespace kembar {
namespace {

TEST(ShownPath, DecodesOnlyWhatCanBeSeen) {
  EXPECT_EQ(ShownPath("2026/Penawaran%20CV%20%282%29.pdf"), "2026/Penawaran CV (2).pdf");
  EXPECT_EQ(ShownPath("a%0Ab%1B%7F%FF%C2%9B"), "a%0Ab%1B%7F%FF%C2%9B");
  EXPECT_EQ(ShownPath("a%2520b"), "a%20b");
  for (const char* odd : {"", "%", "a%2", "100%zz", "é"}) EXPECT_EQ(ShownPath(odd), odd);
}

TEST(WithShownPaths, ReachesEachValue) {
  const Msg names = Msg("{} and {}", {"a%20b", Msg::Finished("c%20d")});
  EXPECT_EQ(WithShownPaths(names + ".").English(), "a b and c d.");
}

TEST(WithFullStop, AddsNothingToACommand) {
  EXPECT_EQ(WithFullStop(Msg::Plain("wait")).English(), "wait.");
  EXPECT_EQ(WithFullStop(Msg::Plain("see: journalctl -u a")).English(), "see: journalctl -u a");
  EXPECT_EQ(WithFullStop(Msg::Plain("kembarctl status; wait")).English(),
            "kembarctl status; wait.");
}

TEST(Paragraphs, HaveOneBlankLineBetweenThem) {
  EXPECT_EQ(Paragraphs({{}, Msg::Plain("a") + "\n", Paragraphs({}), Msg::Plain("b")}).English(),
            "a\n\nb\n");
}

TEST(NumberedList, IndentsTheFurtherLinesOfAnItem) {
  EXPECT_EQ(NumberedList({Msg::Plain("a") + "\n  " + Msg::Plain("b"), Msg::Plain("c")}).English(),
            "1. a\n     b\n2. c\n");
}

}  // namespace
}  // namespace kembar
