// SPDX-License-Identifier: Apache-2.0
// rewording_test.cc — no verdict, step or mail key depends on the words of a sentence.
#include <gtest/gtest.h>

#include <algorithm>

#include "proto/wire/convert.h"
#include "replicator/base/cause.h"
#include "replicator/health/conditions/causes.h"
#include "tests/unit/common/node_views.h"
#include "tools/common/status/next_steps.h"
#include "tools/notify/watch.h"

namespace kembar::notify {
namespace {

using Wording = std::string (*)(const Msg&);

std::string AsWritten(const Msg& message) { return message.English(); }

// Each letter of each pattern becomes another one. The values stay.
std::string Reworded(const Msg& message) {
  return message.Render([](const Msg& part) {
    std::string text(part.text());
    if (part.kind() != Msg::Kind::kPattern) return text;
    for (char& c : text)
      c = c >= 'a' && c <= 'z' ? static_cast<char>('a' + (c - 'a' + 13) % 26) : c;
    return text;
  });
}

// A value that is made of words comes from some pattern, too.
v1::Alarm Sent(const ConditionInfo& info, Cause cause, const std::string& source, Wording wording) {
  Alarm alarm{.condition = info.condition, .log = "lpse", .source = source, .cause = cause};
  for (const Field field : info.fields) {
    const bool has_text =
        field == Field::kReason || field == Field::kExamples || field == Field::kDetails;
    alarm.values.push_back(has_text                  ? wording(info.meaning)
                           : field == Field::kSite   ? "jambi"
                           : field == Field::kSource ? "postgres/epns"
                                                     : "7");
  }
  v1::Alarm sent;
  ToProto(alarm, "tebo", &sent);
  sent.set_text(wording(AlarmMsg(alarm)));
  return sent;
}

// All that is decided about these alarms.
std::vector<std::string> Decided(const std::vector<v1::Alarm>& alarms, bool mirror_answers) {
  std::vector<client::NodeView> nodes = common::Both();
  if (!mirror_answers) nodes[0] = common::Silent("jambi");
  for (const v1::Alarm& alarm : alarms) *nodes[1].status.add_alarms() = alarm;
  const common::LogView view = common::MakeLogView(nodes, "lpse");
  std::vector<std::string> decided = {std::string(SeverityName(common::WorstOf(view)))};
  for (const common::AlarmRow& row : view.alarms) decided.push_back(KeyOfRow("lpse", row));
  for (const Situation& one : common::SituationsIn(view)) {
    decided.push_back(std::to_string(one.alarms.size()) + common::StepsJson(one.steps).dump());
  }
  return decided;
}

TEST(Rewording, ChangesNoVerdictStepOrMailKey) {
  for (const ConditionInfo& info : Conditions()) {
    ASSERT_NE(Reworded(info.sentence), AsWritten(info.sentence));
    std::vector<Cause> causes = {Cause::kNone};
    for (uint8_t n = 1; info.Has(trait::kHasCauses) && !CauseName(Cause{n}).empty(); ++n)
      causes.push_back(Cause{n});
    const ConditionInfo& other = Conditions()[(info.rank * 7) % Conditions().size()];
    for (const Cause cause : causes) {
      for (const char* source : {"", "postgres/epns"}) {
        const auto decided = [&](Wording wording) {
          return Decided({Sent(info, cause, source, wording), Sent(other, {}, "", wording)},
                         /*mirror_answers=*/info.rank % 3 > 0);
        };
        EXPECT_EQ(decided(AsWritten), decided(Reworded)) << info.id << " " << CauseName(cause);
      }
    }
  }
}

TEST(MailKeys, TellAlarmsApartThatAskForDifferentActs) {
  const auto key = [](const Alarm& alarm) {
    return KeyOfRow("lpse", {.id = "x", .nodes = {"tebo"}, .alarm = alarm});
  };
  const Alarm down{.condition = Condition::kCaptureFails,
                   .values = {"a"},
                   .source = "postgres/a",
                   .cause = Cause::kServerDown};
  Alarm refused = down, of_files = down;
  refused.cause = Cause::kLoginRefused;
  of_files.source = "documents/a";
  EXPECT_NE(key(down), key(refused));
  EXPECT_NE(key(down), key(of_files));
  EXPECT_NE(key({Condition::kBehind, {"jambi", "61"}}),
            key({Condition::kBehind, {"padang", "61"}}));
  EXPECT_EQ(key({Condition::kBehind, {"jambi", "61"}}), key({Condition::kBehind, {"jambi", "99"}}));
}

}  // namespace
}  // namespace kembar::notify
