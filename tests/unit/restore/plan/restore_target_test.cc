// SPDX-License-Identifier: Apache-2.0
// restore_target_test.cc — what each form of --as-of means.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/assert_ok.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::restore {
namespace {

constexpr int64_t kTargetNoonUs = 1'562'562'000'000'000;  // 2019-07-08 12:00 in Jakarta

RestoreTarget TargetAtNoon(const std::string& text) {
  return ParseRestoreTarget(text, kTargetNoonUs);
}

TEST(RestoreTarget, EachFormHasItsKindAndKeepsItsText) {
  using Kind = RestoreTarget::Kind;
  const struct {
    const char* text;
    Kind kind;
    bool is_newest;
  } forms[] = {{"", Kind::kNotGiven, true},
               {"newest", Kind::kNewestState, true},
               {"last-good", Kind::kLastGoodState, false},
               {"last-good-files", Kind::kGoodFiles, false},
               {"cut", Kind::kCut, false},
               {"1,017", Kind::kIndex, false},
               {"2019-07-01", Kind::kTime, false},
               {"0", Kind::kInvalid, false},
               {"Newest", Kind::kInvalid, false},
               {"last-good-file", Kind::kInvalid, false}};
  for (const auto& form : forms) {
    SCOPED_TRACE(form.text);
    const RestoreTarget target = TargetAtNoon(form.text);
    EXPECT_EQ(target.kind, form.kind);
    EXPECT_EQ(target.text, form.text);
    EXPECT_EQ(target.IsNewest(), form.is_newest);
    EXPECT_EQ(target.error.ok(), form.kind != Kind::kInvalid);
  }
}

TEST(RestoreTarget, OnlyATimeWithoutAZoneGetsANote) {
  const auto note = [](const char* text) {
    return CheckAsOf(TargetAtNoon(text), kTargetNoonUs)->English();
  };
  EXPECT_EQ(TargetAtNoon("2019-07-08 12:00 WIB").point.time_us(), kTargetNoonUs);
  for (const char* text : {"2019-07-08 12:00 WIB", "17", "cut", "yesterday", ""})
    EXPECT_EQ(note(text), "") << text;
  for (const char* text : {"2019-07-01 12:00", "2019-07-01"})
    EXPECT_THAT(note(text), ::testing::HasSubstr("time zone")) << text;
}

TEST(RestoreTarget, ATimeInTheFutureIsRefused) {
  EXPECT_OK(CheckAsOf(TargetAtNoon("2019-07-08 12:01 WIB"), kTargetNoonUs));
  EXPECT_FALSE(CheckAsOf(TargetAtNoon("2019-07-08 12:02 WIB"), kTargetNoonUs).ok());
}

TEST(RestoreTarget, SomeTargetsNeedNoLog) {
  const client::LogHandle no_log;
  const auto choose = [&no_log](const char* text) {
    return ResolveRestoreTarget(no_log, TargetAtNoon(text), "");
  };
  EXPECT_EQ(choose("1,017")->index(), 1'017u);
  EXPECT_EQ(choose("newest")->at_case(), v1::AsOf::AT_NOT_SET);
  EXPECT_EQ(choose("yesterday").status().what().English(), "--as-of yesterday is not a time");
  EXPECT_THAT(choose("last-good-files").status().what().English(),
              ::testing::HasSubstr("no single point in time"));
}

}  // namespace
}  // namespace kembar::restore
