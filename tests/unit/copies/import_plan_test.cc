// SPDX-License-Identifier: Apache-2.0
// import_plan_test.cc — which records of an exported copy a log lacks.
#include "tools/copies/import_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/assert_ok.h"

namespace kembar::copies {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// Record `index` of a log, at the time `time_us`; its payload is the version of item "x".
Record Version(uint64_t index, int64_t time_us, const std::string& source, uint64_t position,
               const std::string& payload) {
  Record record;
  record.index = index;
  record.time_us = time_us;
  record.source = source;
  record.position = position;
  record.item = "x";
  record.payload = payload;
  return record;
}

// The records of `copy` that a log lacks whose newest version of the item is `newest`.
std::vector<uint64_t> Lacking(const Record& newest, const std::vector<Record>& copy) {
  CopyPlan plan;
  EXPECT_OK(plan.AddNewest(EncodeRecord(newest)));
  for (const Record& record : copy) EXPECT_OK(plan.AddCopied(EncodeRecord(record)));
  std::vector<uint64_t> lacking;
  for (const Record& record : copy) {
    if (plan.Lacks(*ViewRecord(EncodeRecord(record)))) lacking.push_back(record.index);
  }
  return lacking;
}

TEST(CopyPlan, TakesNothingBackThatWasCorrectedSince) {
  const std::vector<Record> copy = {Version(1, 10, "kembarctl/siti", 7, "a"),
                                    Version(2, 20, "kembarctl/siti", 8, "b")};
  EXPECT_THAT(Lacking(copy[1], copy), IsEmpty());
  EXPECT_THAT(Lacking(Version(9, 30, "kembarctl/budi", 9, "a"), copy), IsEmpty());
  EXPECT_THAT(Lacking(Version(9, 15, "kembarctl/budi", 9, "c"), copy), ElementsAre(2));
}

TEST(CopyPlan, GoesOnAfterAnInterruption) {
  const std::vector<Record> copy = {Version(1, 10, "kembarctl/siti", 7, "a"),
                                    Version(2, 20, "import/manual/1", 1, "b"),
                                    Version(3, 30, "kembarctl/siti", 8, "a")};
  EXPECT_THAT(Lacking(Version(5, 99, "import/kembarctl/siti", 7, "a"), copy), ElementsAre(2, 3));
  EXPECT_THAT(Lacking(Version(6, 99, "import/manual/1", 1, "b"), copy), ElementsAre(3));
  CopyPlan empty;
  EXPECT_TRUE(empty.Lacks(*ViewRecord(EncodeRecord(copy[0]))));
}

TEST(ImportSource, IsTheSameForTheSameFile) {
  EXPECT_EQ(ImportSource("rup", {.sha256_hex = std::string(64, 'a')}),
            "import/rup/" + std::string(32, 'a'));
}

}  // namespace
}  // namespace kembar::copies
