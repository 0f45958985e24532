// SPDX-License-Identifier: Apache-2.0
// signs_test.cc — whose a folder or a database is.
#include "tools/common/target/signs.h"

#include <gtest/gtest.h>

#include <vector>

namespace kembar::common {
namespace {

template <class Signs>
struct SignsCase {
  const char* what;
  Signs signs;
  Occupant occupant;
  TargetOffice target_office;
};

TEST(TargetSigns, OfFolders) {
  using O = Occupant;
  using C = CanarySign;
  using enum TargetOffice;
  const std::vector<SignsCase<FolderSigns>> cases = {
      {"empty", {}, O::kNone, kUnknown},
      {"live", {.canary = C::kCurrent, .is_read = true}, O::kInUse, kThisOffice},
      {"live, without a canary", {.is_read = true, .sampled = 9}, O::kInUse, kThisOffice},
      {"live, and its canary is on the way",
       {.canary = C::kAhead, .canary_made_here = true, .sampled = 9, .known = 8},
       O::kInUse,
       kThisOffice},
      {"a fresh copy", {.canary = C::kCurrent}, O::kEarlier, kThisOffice},
      {"an old snapshot",
       {.canary = C::kEarlier, .canary_made_here = true, .is_read = true},
       O::kEarlier,
       kThisOffice},
      {"the lost site's disk, early in the first copy",
       {.canary = C::kStrange, .canary_made_here = true, .sampled = 48, .known = 1, .originals = 1},
       O::kEarlier,
       kThisOffice},
      {"all files are encrypted",
       {.had_writer = true, .sampled = 9, .contrary = 9},
       O::kEarlier,
       kThisOffice},
      {"one equal form", {.sampled = 9, .known = 1}, O::kForeign, kUnknown},
      {"another office with the same forms",
       {.canary = C::kAhead, .canary_made_here = true, .sampled = 9, .known = 5, .contrary = 3},
       O::kInUse,
       kAnotherOffice},
      {"another office without a file",
       {.canary = C::kStrange, .canary_made_here = true},
       O::kInUse,
       kAnotherOffice},
      {"a copy of another office",
       {.canary = C::kStrange, .sampled = 9},
       O::kForeign,
       kAnotherOffice},
      {"another office without a canary",
       {.strange_agent = true, .sampled = 9, .known = 1},
       O::kInUse,
       kAnotherOffice},
      {"a new warm copy", {.warm = true}, O::kInUse, kThisOffice},
      {"the warm copy of a namesake",
       {.canary = C::kAhead, .warm = true, .sampled = 9},
       O::kInUse,
       kAnotherOffice},
      {"that of another log",
       {.warm = true, .warm_of_other_log = true},
       O::kInUse,
       kAnotherOffice}};
  for (const auto& one : cases) {
    EXPECT_EQ(JudgeFolderSigns(one.signs).occupant, one.occupant) << one.what;
    EXPECT_EQ(JudgeFolderSigns(one.signs).target_office, one.target_office) << one.what;
  }
}

TEST(TargetSigns, OfDatabases) {
  using O = Occupant;
  using C = CanarySign;
  using enum TargetOffice;
  const std::vector<SignsCase<DatabaseSigns>> cases = {
      {"empty", {.filled = false}, O::kNone, kUnknown},
      {"a new install", {}, O::kForeign, kUnknown},
      {"a restored dump", {.canary = C::kEarlier}, O::kEarlier, kThisOffice},
      {"a dump that is newer than the log", {.canary = C::kAhead}, O::kForeign, kUnknown},
      {"live, and its canary is on the way",
       {.canary = C::kAhead,
        .has_slot = true,
        .has_agent = true,
        .agent_reads = true,
        .known_run = true},
       O::kInUse,
       kThisOffice},
      {"the lost site's server",
       {.canary = C::kStrange, .has_slot = true, .has_agent = true, .known_place = true},
       O::kInUse,
       kThisOffice},
      {"another office from the same image",
       {.canary = C::kAhead,
        .has_slot = true,
        .has_agent = true,
        .agent_reads = true,
        .known_place = true},
       O::kInUse,
       kAnotherOffice},
      {"another office without a canary",
       {.has_slot = true, .has_agent = true},
       O::kInUse,
       kAnotherOffice},
      {"a dump of another office", {.canary = C::kStrange}, O::kForeign, kAnotherOffice},
      {"a warm copy", {.warm = true, .at_boundary = true}, O::kInUse, kThisOffice},
      {"another warm copy", {.warm = true}, O::kInUse, kAnotherOffice}};
  for (const auto& one : cases) {
    EXPECT_EQ(JudgeDatabaseSigns(one.signs).occupant, one.occupant) << one.what;
    EXPECT_EQ(JudgeDatabaseSigns(one.signs).target_office, one.target_office) << one.what;
  }
}

}  // namespace
}  // namespace kembar::common
