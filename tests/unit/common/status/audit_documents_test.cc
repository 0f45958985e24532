// SPDX-License-Identifier: Apache-2.0
// audit_documents_test.cc — the files of several audits as one; payloads may be anything.
#include "tools/common/status/audits.h"

#include <gtest/gtest.h>

namespace kembar::common {
namespace {

Json Merged(const std::vector<std::string>& audits) {
  Json all = Json::object();
  for (const std::string& audit : audits) MergeFiles(Json::parse(audit), &all);
  return all;
}

TEST(AuditDocuments, FilesAreSummedUp) {
  const Json all = Merged({R"({"files":2,"equal":true,"troubles":[]})",
                           R"({"files":3,"equal":true,"troubles":[{"path":"a"}]})"});
  EXPECT_EQ(all["files"], 5);
  EXPECT_EQ(all["troubles"].size(), 1u);
  EXPECT_EQ(all["equal"], true);
}

TEST(AuditDocuments, EqualOnlyWhenAllSaySo) {
  for (const char* other : {R"({"equal":false})", R"({"files":1})", R"({"equal":"true"})", "{}"}) {
    EXPECT_EQ(Merged({R"({"equal":true})", other})["equal"], false) << other;
    EXPECT_EQ(Merged({other, R"({"equal":true})"})["equal"], false) << other;
  }
}

}  // namespace
}  // namespace kembar::common
