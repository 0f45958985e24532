// SPDX-License-Identifier: Apache-2.0
// copy_text_test.cc — COPY's text form, as PostgreSQL writes it.
#include "replicator/schema/row.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar::mapping {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string Line(std::vector<capture::ValueView> values) {
  const std::vector<std::string> columns(values.size(), "a"), keys(values.size(), "\"a\":");
  std::string out;
  EXPECT_TRUE(capture::AppendCopyLine(capture::EncodeRow(columns, values), keys, &out));
  return out;
}

// "NULL" stands for nullopt; "!" for a refusal.
std::vector<std::string> ParseLine(std::string_view line) {
  std::vector<std::string> storage;
  const auto values = capture::ParseCopyLine(line, &storage);
  if (!values.ok()) {
    EXPECT_EQ(values.status().code(), Code::kCorrupt);
    EXPECT_THAT(values.status().message(), HasSubstr("COPY row"));
    return {"!"};
  }
  std::vector<std::string> texts;
  for (const capture::ValueView& value : *values)
    texts.push_back(value ? std::string(*value) : "NULL");
  return texts;
}

TEST(CopyText, WritesAsPostgreSqlDoes) {
  EXPECT_EQ(Line({}), "\n");
  EXPECT_EQ(Line({""}), "\n");
  EXPECT_EQ(Line({"a", std::nullopt, ""}), "a\t\\N\t\n");
  EXPECT_EQ(Line({"\b\f\n\r\t\v\\"}), "\\b\\f\\n\\r\\t\\v\\\\\n");
  EXPECT_EQ(Line({"\\N", "\\."}), "\\\\N\t\\\\.\n");
  EXPECT_EQ(Line({"é \x01\x7f"}), "é \x01\x7f\n");
}

TEST(CopyText, TellsNullFromTheTextThatLooksLikeIt) {
  EXPECT_THAT(ParseLine("\\N\t\\\\N\t\tN"), ElementsAre("NULL", "\\N", "", "N"));
}

TEST(CopyText, ReadsWhatPostgreSqlEscapes) {
  EXPECT_THAT(ParseLine("\\b\\f\\n\\r\\t\\v\\\\"), ElementsAre("\b\f\n\r\t\v\\"));
  EXPECT_THAT(ParseLine("a\\\tb\tc"), ElementsAre("a\tb", "c"));  // a tab that belongs to the data
  EXPECT_THAT(ParseLine(""), ElementsAre(""));
  EXPECT_THAT(ParseLine("\t"), ElementsAre("", ""));
}

TEST(CopyText, RefusesWhatIsNoRow) {
  EXPECT_THAT(ParseLine("a\\"), ElementsAre("!"));
  EXPECT_THAT(ParseLine("a\\\\\\"), ElementsAre("!"));
  EXPECT_THAT(ParseLine("\\Nb\n"), ElementsAre("!"));
  EXPECT_THAT(ParseLine("a\rb"), ElementsAre("!"));
}

TEST(CopyText, RoundTripsEveryByte) {
  std::string all;
  for (int c = 0; c < 256; ++c) all.push_back(static_cast<char>(c));
  const std::vector<capture::ValueView> values = {all, std::nullopt, "", "x", all, "\\", "\t\n"};
  std::string line = Line(values);
  ASSERT_EQ(line.back(), '\n');
  line.pop_back();
  EXPECT_EQ(line.find('\n'), std::string::npos);
  std::vector<std::string> storage = {"left from the row before"};
  const auto again = capture::ParseCopyLine(line, &storage);
  ASSERT_OK(again);
  EXPECT_EQ(*again, values);
}

// Views must stay where they are when the storage grows: short texts live inside the strings.
TEST(CopyText, ViewsLiveAsLongAsTheStorage) {
  std::vector<capture::ValueView> values(500, capture::ValueView("\t"));
  std::string line = Line(values);
  line.pop_back();
  std::vector<std::string> storage;
  const auto again = capture::ParseCopyLine(line, &storage);
  ASSERT_OK(again);
  EXPECT_EQ(*again, values);
}

// Such an escape would mean NULL or the end of the data to the server.
TEST(CopyText, AnEscapeThatJsonDoesNotHaveNeverReachesTheServer) {
  const std::vector<std::string> keys = {"\"a\":"};
  std::string out;
  for (const char* odd : {R"({"a":"\N"})", R"({"a":"\."})", "{\"a\":\"\\\n\"}"}) {
    EXPECT_FALSE(capture::AppendCopyLine(odd, keys, &out)) << odd;
  }
  EXPECT_TRUE(capture::AppendCopyLine(R"({"a":"\u005c.\u000a\/"})", keys, &out));
  EXPECT_EQ(out, "\\\\.\\n/\n");
}

TEST(CopyText, OnlyAPayloadWithTheExpectedColumnsIsAppended) {
  const std::vector<std::string> keys = {"\"id\":", R"("na\"ma":)", "\"isi\":"};
  std::string line = "before\n";
  EXPECT_TRUE(capture::AppendCopyLine(R"({"id":"1","na\"ma":null,"isi":"\"\t"})", keys, &line));
  EXPECT_EQ(line, "before\n1\t\\N\t\"\\t\n");
  std::string out;
  for (const char* other :
       {"{}", R"({"id":"1"})", R"({"id":"1","isi":"","na\"ma":""})", "",
        R"({"id":"1","na\"ma":"","isi":""} )", R"({"id":"1","na\"ma":"","isi":"\)"}) {
    EXPECT_FALSE(capture::AppendCopyLine(other, keys, &out)) << other;
    EXPECT_EQ(out, "");
  }
  EXPECT_TRUE(capture::AppendCopyLine("{}", {}, &out));
  EXPECT_EQ(out, "\n");
}

}  // namespace
}  // namespace kembar::mapping
