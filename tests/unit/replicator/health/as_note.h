// SPDX-License-Identifier: Apache-2.0
// as_note.h — what all outlets must say of a node that has one note, and no alarm.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/wire/convert.h"
#include "tests/unit/replicator/health/well_node.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/status/status_text.h"

namespace kembar {

// A note is shown everywhere, and the log stays safe.
inline void ExpectAsNote(const ConditionInfo& info, const NodeSnapshot& node) {
  using ::testing::HasSubstr;
  using ::testing::SizeIs;
  EXPECT_THAT(NodeAlarms(node), SizeIs(0));
  const std::vector<Alarm> notes = NodeNotes(node);
  ASSERT_THAT(notes, SizeIs(1));
  ASSERT_EQ(notes[0].condition, info.condition);
  const HttpPages pages = NodePages([&node] { return node; }, {});
  EXPECT_THAT(
      pages.at("/")({{"lang", "en"}}).body,
      HasSubstr(EscapeHtml(SiteName(AlarmText(WithoutFileNames(notes[0]), Language::kEnglish)))));
  const std::string metrics = pages.at("/metrics")({}).body;
  EXPECT_THAT(metrics, HasSubstr("kembar_log_safe{log=\"lpse\"} 1\n"));
  EXPECT_THAT(metrics, HasSubstr("kembar_note{log=\"lpse\",id=\"" + std::string(info.id)));
  std::vector<client::NodeView> nodes = common::Both();
  ToProto(notes[0], "tebo", nodes[1].status.add_notes());
  const common::LogView view = common::MakeLogView(nodes, kLogId);
  EXPECT_TRUE(view.verdict.safe);
  EXPECT_THAT(common::StatusJson(view)["alarms"], SizeIs(0));
  EXPECT_EQ(common::StatusJson(view)["notes"][0]["id"], info.id);
  setenv("KEMBAR_LANG", "en", 1);
  EXPECT_THAT(ctl::StatusText(view), HasSubstr("\nNote: "));
}

}  // namespace kembar
