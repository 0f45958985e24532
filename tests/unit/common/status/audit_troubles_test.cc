// SPDX-License-Identifier: Apache-2.0
// audit_troubles_test.cc — a recorded audit counts as equal only if it says so.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/common/status/audits.h"

namespace kembar::common {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::vector<std::string> TroublesIn(const std::string& source, const std::string& payload) {
  std::vector<std::string> texts;
  const AuditResult audit = DecodeAuditResult(source, payload);
  for (const Status& trouble : TroublesOf(source, audit)) texts.push_back(trouble.message());
  EXPECT_EQ(audit.Passed(), texts.empty()) << "the page and the command must agree: " << payload;
  return texts;
}

TEST(Audit, EqualIsNoTrouble) {
  EXPECT_THAT(TroublesIn("postgres/a", R"({"tables":[{"name":"public.x","equal":true}]})"),
              IsEmpty());
  EXPECT_THAT(TroublesIn("documents/a", R"({"files":{"equal":true}})"), IsEmpty());
}

TEST(Audit, WhatIsNotEqualIsNamed) {
  EXPECT_THAT(TroublesIn("postgres/a", R"({"tables":[{"name":"public.x","equal":true},
                                        {"name":"public.y","equal":false}]})"),
              ElementsAre("table public.y is not equal"));
  EXPECT_THAT(TroublesIn("documents/a", R"({"files":{"equal":false}})"),
              ElementsAre("the files of documents/a are not equal"));
}

TEST(Audit, WhatIsNotCapturedIsNamedWithItsReason) {
  EXPECT_THAT(TroublesIn("postgres/a", R"({"tables":[{"name":"public.x","equal":false,
                                        "not_captured":"must be owner of table x"}]})"),
              ElementsAre("not captured: public.x (must be owner of table x)"));
}

TEST(Audit, WhatIsNotSaidIsNotEqual) {
  EXPECT_THAT(
      TroublesIn("postgres/a", R"({"tables":[{"name":"public.x"},{"equal":"true"},7]})"),
      ElementsAre("table public.x is not equal", "table ? is not equal", "table ? is not equal"));
  EXPECT_THAT(TroublesIn("documents/a", R"({"files":{}})"),
              ElementsAre("the files of documents/a are not equal"));
}

TEST(Audit, WhatCannotBeReadIsATrouble) {
  for (const char* payload : {"", "\xff", "7", "[]", "{}", R"({"tables":{}})", R"({"tables":null})",
                              R"({"files":[]})", R"({"files":true})"}) {
    for (const char* source : {"postgres/a", "documents/a", "other"}) {
      EXPECT_THAT(TroublesIn(source, payload),
                  ElementsAre("the audit of " + std::string(source) + " cannot be read"))
          << payload;
    }
  }
  EXPECT_EQ(TroublesIn("postgres/a", R"({"files":{"equal":true}})").size(), 1u) << "no tables";
  EXPECT_EQ(TroublesIn("documents/a", R"({"tables":[]})").size(), 1u) << "no files";
}

}  // namespace
}  // namespace kembar::common
