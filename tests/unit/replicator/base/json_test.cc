// SPDX-License-Identifier: Apache-2.0
// The limits of ParseJson, and what the readers of reports make of a refused text.
#include "replicator/base/json.h"

#include <gtest/gtest.h>

#include <string>

#include "replicator/health/evidence/drill.h"

namespace kembar {
namespace {

std::string NestedLists(size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); }

TEST(ParseJsonTest, ReadsUpToEachLimitAndNoFurther) {
  EXPECT_EQ(ParseJson(NestedLists(64)).dump(), NestedLists(64));
  EXPECT_TRUE(ParseJson(NestedLists(65)).is_discarded());
  EXPECT_TRUE(ParseJson(R"({"a":{"b":1},"c":[2]})", {.depth = 2}).is_object());
  EXPECT_TRUE(ParseJson(R"({"a":{"b":{}}})", {.depth = 2}).is_discarded());
  EXPECT_EQ(ParseJson("1234", {.bytes = 4}), 1234);
  EXPECT_TRUE(ParseJson("12345", {.bytes = 4}).is_discarded());
}

TEST(ParseJsonTest, BracketsInTextsDoNotCount) {
  EXPECT_EQ(ParseJson(R"(["[[\"[[", "\\", "{{"])", {.depth = 1}).size(), 3U);
  EXPECT_TRUE(ParseJson(R"(["]]\\", [1]])", {.depth = 1}).is_discarded());
}

TEST(ParseJsonTest, RefusesWhatIsNotJson) {
  for (const char* text : {"", "]]][", "{\"a\":", "\"\\", "[[[1", "[1] 2", "\"\xff\"", "1e999"}) {
    EXPECT_TRUE(ParseJson(text).is_discarded()) << text;
    EXPECT_TRUE(ParseJson(text, {.depth = 1, .empties_deeper = true}).is_discarded()) << text;
  }
}

TEST(ParseJsonTest, OnlyAnOrderedObjectHasALimitOfMembers) {
  nlohmann::json wide;
  for (size_t i = 0; i <= kOrderedJsonMembersMax; ++i) wide[std::to_string(i)] = 0;
  EXPECT_EQ(ParseJson(wide.dump()).size(), wide.size());
  EXPECT_TRUE(ParseJson<nlohmann::ordered_json>(wide.dump()).is_discarded());
  const nlohmann::json many(wide.size(), nlohmann::json{{"a", 1}});
  EXPECT_EQ(ParseJson<nlohmann::ordered_json>(many.dump()).size(), wide.size());
}

TEST(ParseJsonTest, AColumnKeepsWhatStandsBesideADeepValue) {
  EXPECT_EQ(ParseJson(R"([1,[2,[3]],{"a":"]"},4])", {.depth = 1, .empties_deeper = true}).dump(),
            "[1,[],{},4]");
  const std::string column = R"({"form":)" + NestedLists(200'000) + R"(,"file":"bid.pdf"})";
  EXPECT_EQ(ParseJson(column, kColumnJson).at("file"), "bid.pdf");
}

TEST(ParseJsonTest, ADeepReportCannotBeRead) {
  const std::string report = R"({"a":)" + NestedLists(200'000) + R"(,"b":1,"lacks":[]})";
  EXPECT_EQ(DecodeDrill(report, 1).result, DrillResult::kFailed);
  EXPECT_EQ(DecodeReadiness(report).at(0), "its report cannot be read");
}

}  // namespace
}  // namespace kembar
