// SPDX-License-Identifier: Apache-2.0
// drill_records_test.cc — when a sample will do, and how long a takeover takes.
#include "tools/office/leftovers/drill_records.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::office {
namespace {

using ::testing::HasSubstr;

TEST(PastDrills, ASampleWaitsForAWholeDrill) {
  EXPECT_FALSE(HasFailedDrill({}));
  DrillRecords drill_records = {{1, {.result = DrillResult::kFailed}}};
  EXPECT_TRUE(HasFailedDrill(drill_records));
  drill_records[2] = {.kind = DrillKind::kRehearsal};
  EXPECT_TRUE(HasFailedDrill(drill_records));
  drill_records[3] = {};
  EXPECT_FALSE(HasFailedDrill(drill_records));
}

TEST(PastDrills, OnlyAWholeDrillOfThisSiteTellsTheTime) {
  DrillRecords drill_records = {
      {3, {.site = "bungo", .seconds = 3}},
      {4, {.site = "jambi", .seconds = 4, .kind = DrillKind::kSample}},
      {5, {.site = "jambi", .result = DrillResult::kFailed, .seconds = 5}}};
  TakeoverFacts facts{.site = "jambi", .directory = DirectoryFacts{.dir = "/a", .files = 110}};
  EXPECT_FALSE(ExpectTakeoverTime(drill_records, facts).seconds);
  drill_records[1] = {.site = "jambi", .seconds = 1};
  drill_records[2] = {.site = "jambi", .seconds = 600, .files = 100};
  const auto text = [&] { return ExpectTakeoverTime(drill_records, facts).text.English(); };
  EXPECT_THAT(text(), HasSubstr("will take about 10 min"));
  EXPECT_THAT(text(), ::testing::Not(HasSubstr("grown")));
  facts.directory->files = 200;
  facts.directory->warm = true;
  EXPECT_THAT(text(), HasSubstr("grown from 100 to 200"));
  EXPECT_THAT(text(), HasSubstr("Without its warm standbys"));
}

}  // namespace
}  // namespace kembar::office
