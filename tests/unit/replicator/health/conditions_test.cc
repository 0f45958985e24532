// SPDX-License-Identifier: Apache-2.0
// conditions_test.cc — the table of conditions, and alarms as the log carries them.
#include "replicator/health/conditions/conditions.h"

#include <gtest/gtest.h>

#include <set>

#include "replicator/base/cause.h"

namespace kembar {
namespace {

TEST(Trouble, WhatThisVersionDoesNotKnowIsShownAllTheSame) {
  const auto text = [](const std::string& payload) {
    const std::vector<Alarm> alarms = DecodeTrouble(payload, "x");
    return alarms.empty() ? std::string() : AlarmText(alarms[0]);
  };
  const std::string fails = "x: the capture fails and is tried again: ";
  EXPECT_EQ(text("[]"), "");
  EXPECT_EQ(text(R"([{"id":"new-kind","values":["7","tables"]}])"), fails + "new-kind 7 tables");
  EXPECT_EQ(text(R"([{"id":"capture-fails","values":[]}])"), fails + "capture-fails");
  for (const char* odd : {"", "{}", "[7]", "\xff", "null"}) {
    EXPECT_EQ(text(odd), fails + "its report cannot be read") << odd;
  }
}

TEST(Trouble, CarriesItsCause) {
  const auto cause_of = [](const std::string& payload) {
    return DecodeTrouble(payload, "postgres/epns").at(0).cause;
  };
  Alarm alarm{Condition::kCaptureFails, {"no pg_hba.conf entry"}};
  EXPECT_EQ(cause_of(EncodeTrouble({alarm})), Cause::kNone);
  alarm.cause = Cause::kNoDatabase;
  EXPECT_EQ(cause_of(EncodeTrouble({alarm})), Cause::kNoDatabase);
  EXPECT_EQ(cause_of(R"([{"id":"capture-fails","values":["pg_hba.conf"],"cause":"newer"}])"),
            Cause::kNone);
}

TEST(Conditions, AreCompleteInBothLanguages) {
  std::set<std::string_view> ids;
  for (const ConditionInfo& info : Conditions()) {
    SCOPED_TRACE(info.id);
    EXPECT_TRUE(ids.insert(info.id).second) << "used twice";

    std::vector<MsgPattern> texts = {info.sentence, info.meaning};
    EXPECT_GT(info.remedy.steps.size(), 0U);
    for (const StepRow& step : info.remedy.steps) texts.push_back(step.text);
    for (const MsgPattern& pattern : texts) {
      EXPECT_FALSE(pattern.english.empty());
      EXPECT_NE(pattern.english, PatternIn(Language::kIndonesian, pattern));
    }
  }
}

}  // namespace
}  // namespace kembar
