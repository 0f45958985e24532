// SPDX-License-Identifier: Apache-2.0
// texts_test.cc — what people read in both languages.
#include "replicator/text/texts.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

namespace kembar {
namespace {

constexpr Language kId = Language::kIndonesian;
constexpr Language kEn = Language::kEnglish;

TEST(Texts, AreTranslatedWithTheirValues) {
  EXPECT_EQ(Translate("connected", kId), "terhubung");
  EXPECT_EQ(Translate("connected", kEn), "connected");
  EXPECT_EQ(Translate("no site is called padang", kId), "tidak ada situs bernama padang");
  EXPECT_EQ(Translate("no site is called {name}", kId), "tidak ada situs bernama {name}");
  EXPECT_EQ(Translate("10.1.2.3:7401: no answer", kId), "10.1.2.3:7401: tidak ada jawaban");
  EXPECT_EQ(Translate("what nobody has translated", kId), "what nobody has translated");
  EXPECT_EQ(Translate("", kId), "");
}

TEST(Texts, NumbersAndTimes) {
  EXPECT_EQ(GroupDigits("1285340", kEn), "1,285,340");
  EXPECT_EQ(GroupDigits("999", kId), "999");
  EXPECT_EQ(GroupDigits("6436", kId), "6.436");
  EXPECT_EQ(DurationText(41'900, kEn), "41 s");
  EXPECT_EQ(DurationText(60'000, kId), "1 menit");
  EXPECT_EQ(DurationText(47 * 3'600'000, kEn), "47 h");
  EXPECT_EQ(DurationText(26 * 86'400'000LL, kEn), "26 days");
  ASSERT_EQ(setenv("TZ", "Asia/Jakarta", 1), 0);
  const int64_t then = 1'797'490'564'000'000;  // 2026-12-17 13:56:04 in Jakarta
  EXPECT_EQ(MomentText(then, then + 1, kEn), "13:56:04 WIB");
  EXPECT_EQ(MomentText(then, 0, kEn), "17 Dec 2026 13:56:04 WIB");
  EXPECT_EQ(MomentText(then, 0, kId), "17 Des 2026 13.56.04 WIB");
  unsetenv("TZ");
}

// All source text, without the breaks between the parts of a long literal.
std::string SourceText() {
  std::string all;
  for (const char* folder : {"replicator", "node", "tools", "proto"}) {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(
             std::filesystem::path(KEMBAR_SOURCE_DIR) / folder)) {
      if (!entry.is_regular_file() || entry.path().filename().string().starts_with("texts_"))
        continue;
      std::ifstream file(entry.path());
      std::string text{std::istreambuf_iterator<char>(file), {}};
      for (size_t at = text.find("\"\n"); at != text.npos; at = text.find("\"\n", at + 1)) {
        const size_t next = text.find_first_not_of(" \n", at + 1);
        if (next != text.npos && text[next] == '"') text.erase(at, next - at + 1);
      }
      for (size_t at = text.find("\\\""); at != text.npos; at = text.find("\\\"", at))
        text.erase(at, 1);
      for (size_t at = text.find("\\n"); at != text.npos; at = text.find("\\n", at))
        text.replace(at, 2, "\n");
      all += text;
    }
  }
  return all;
}

TEST(Texts, AreAllUsedAndComplete) {
  const std::string sources = SourceText();
  std::set<std::string_view> known;
  for (const Words& words : AllTexts()) {
    EXPECT_TRUE(known.insert(words.english).second) << "twice: " << words.english;
    EXPECT_EQ(PlacesIn(words.english), PlacesIn(words.indonesian)) << words.english;
    // Programs put values between the parts of some messages.
    std::string_view rest = words.english;
    for (size_t place = rest.find("{}");; place = rest.find("{}")) {
      EXPECT_NE(sources.find(rest.substr(0, place)), sources.npos) << "unused: " << words.english;
      if (place == rest.npos) break;
      rest.remove_prefix(place + 2);
    }
  }
}

}  // namespace
}  // namespace kembar
