// SPDX-License-Identifier: Apache-2.0
// conditions_test.cc — the table of conditions, and alarms as the log carries them.
#include "replicator/health/conditions.h"

#include <gtest/gtest.h>

#include <set>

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

TEST(Conditions, AreCompleteInBothLanguages) {
  std::set<std::string_view> ids;
  for (const ConditionInfo& info : Conditions()) {
    SCOPED_TRACE(info.id);
    EXPECT_TRUE(ids.insert(info.id).second) << "used twice";

    for (const Words& words : {info.sentence, info.advice}) {
      EXPECT_FALSE(words.english.empty());
      EXPECT_NE(words.english, PatternIn(Language::kIndonesian, words));
    }
  }
}

}  // namespace
}  // namespace kembar
