// SPDX-License-Identifier: Apache-2.0
// alarm_page_test.cc — each alarm leads to a page that says what it means, in both languages.
#include "node/http/pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/health/conditions/conditions.h"

namespace kembar {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

TEST(AlarmPage, AnAlarmLeadsToIt) {
  HtmlPage page({{"lang", "id"}}, 0);
  LinkToAlarm({.condition = Condition::kSolo}, &page);
  EXPECT_THAT(page.End().body, HasSubstr("/alarm?id=solo&amp;lang=id\">Artinya</a>"));
}

TEST(AlarmPage, SaysWhatIsWrongWhatItMeansAndWhatToDo) {
  const std::string body = RenderAlarm({{"id", "wal-kept"}, {"lang", "en"}}).body;
  EXPECT_THAT(body, HasSubstr("the database server keeps … MiB of WAL"));
  EXPECT_THAT(body, HasSubstr("If it fills the disk, SPSE stops."));
  EXPECT_THAT(body, HasSubstr("server: kembarctl doctor"));
}

TEST(AlarmPage, EveryAlarmHasOneInBothLanguages) {
  for (const ConditionInfo& info : Conditions()) {
    const MsgPattern meaning = info.meaning;
    EXPECT_TRUE(meaning.english.ends_with('.')) << info.id;
    EXPECT_NE(TextIn(Language::kIndonesian, meaning), meaning.english) << info.id;
    EXPECT_EQ(RenderAlarm({{"id", std::string(info.id)}, {"lang", "id"}}).status, 200) << info.id;
  }
}

TEST(AlarmPage, AnUnknownIdIsNotFoundAndNotRepeated) {
  const HttpAnswer answer = RenderAlarm({{"id", "<b>x"}});
  EXPECT_EQ(answer.status, 404);
  EXPECT_THAT(answer.body, Not(HasSubstr("<b>x")));
}

}  // namespace
}  // namespace kembar
