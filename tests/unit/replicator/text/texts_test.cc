// SPDX-License-Identifier: Apache-2.0
// texts_test.cc — what people read in both languages.
#include "replicator/text/texts.h"

#include <gtest/gtest.h>

#include <cstdlib>

namespace kembar {
namespace {

constexpr Language kId = Language::kIndonesian;
constexpr Language kEn = Language::kEnglish;

TEST(Texts, PatternsAreTranslatedAndValuesAreNot) {
  const Msg message = Msg("no site is called {}", {"no answer"});
  EXPECT_EQ(TextIn(kId, message), "tidak ada lokasi bernama no answer");
  EXPECT_EQ(TextIn(kEn, message), "no site is called no answer");
  EXPECT_EQ(TextIn(kId, Msg::Plain("a: ") + Msg("no response")), "a: tidak ada respons");
  EXPECT_EQ(TextIn(kId, Msg("what nobody has translated")), "what nobody has translated");
  EXPECT_EQ(TextIn(kId, Msg()), "");
}

TEST(Texts, OnlyValuesAreEscaped) {
  const EscapeFn escape = [](std::string_view text) { return "<" + std::string(text) + ">"; };
  EXPECT_EQ(TextIn(kId, Msg("no site is called {}", {"x"}), escape),
            "tidak ada lokasi bernama <x>");
}

TEST(Texts, FinishedSentencesAreRecognised) {
  const auto read = [](const char* english) { return TextIn(kId, Msg::Finished(english)); };
  EXPECT_EQ(read("no site is called padang"), "tidak ada lokasi bernama padang");
  EXPECT_EQ(read("no site is called {name}"), "tidak ada lokasi bernama {name}");
  EXPECT_EQ(read("10.1.2.3:7401: no response"), "10.1.2.3:7401: tidak ada respons");
  EXPECT_EQ(read("1 packages are incomplete"), read("1 package is incomplete"));
  EXPECT_EQ(read("what nobody has translated"), "what nobody has translated");
}

TEST(Texts, PeopleAndProgramsGetTheSameEnglish) {
  const Msg message = Msg("{} is not responding: {}", {"tebo", Msg("no response")});
  EXPECT_EQ(message.English(), "tebo is not responding: no response");
  const Msg received = Msg::Decode(message.Encode()).value_or(Msg());
  EXPECT_EQ(TextIn(kEn, received), message.English());
  EXPECT_EQ(TextIn(kId, received), TextIn(kId, message));
}

TEST(Texts, CountsOfAHubAgreeWithTheirVerbs) {
  EXPECT_EQ(TextIn(kEn, Msg("of {} {log|logs}, {} {is|are} critical and {} {needs|need} attention",
                            {1, 1, 0})),
            "of 1 log, 1 is critical and 0 need attention");
}

TEST(Texts, NumbersAndTimes) {
  EXPECT_EQ(TextIn(kEn, CountMsg(1285340)), "1,285,340");
  EXPECT_EQ(TextIn(kId, CountMsg(999)), "999");
  EXPECT_EQ(TextIn(kId, CountMsg(6436)), "6.436");
  EXPECT_EQ(DurationText(41'900, kEn), "41 s");
  EXPECT_EQ(DurationText(60'000, kId), "1 menit");
  EXPECT_EQ(DurationText(47 * 3'600'000, kEn), "47 h");
  EXPECT_EQ(DurationText(26 * 86'400'000LL, kEn), "26 days");
  ASSERT_EQ(setenv("TZ", "Asia/Jakarta", 1), 0);
  const int64_t then = 1'797'490'564'000'000;  // 2026-12-17 13:56:04 in Jakarta
  EXPECT_EQ(TimestampText(then, then + 1, kEn), "13:56:04 WIB");
  EXPECT_EQ(TimestampText(then, 0, kEn), "17 Dec 2026 13:56:04 WIB");
  EXPECT_EQ(TimestampText(then, 0, kId), "17 Des 2026 13.56.04 WIB");
  unsetenv("TZ");
}

}  // namespace
}  // namespace kembar
