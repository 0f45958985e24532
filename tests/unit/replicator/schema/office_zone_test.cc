// SPDX-License-Identifier: Apache-2.0
// How a machine's time zone is named, and which one the agent records.
#include "replicator/schema/office_zone.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <utility>

namespace kembar {
namespace {

TEST(OfficeZone, AMachinesZoneIsNamedByItsOffset) {
  for (const auto& [rule, name] :
       {std::pair("WIB-7", "WIB"), std::pair("<+07>-7", "WIB"), std::pair("WITA-8", "WITA"),
        std::pair("WIT-9", "WIT"), std::pair("GMT0", "UTC"), std::pair("IST-5:30", "UTC+0530")}) {
    ASSERT_EQ(setenv("TZ", rule, 1), 0);
    EXPECT_EQ(MachineZone(0), name) << rule;
  }
  unsetenv("TZ");
}

TEST(OfficeZone, OnlyAnotherZoneOfIndonesiaReplacesOne) {
  EXPECT_EQ(ZoneToRecord("UTC", ""), "UTC");
  EXPECT_EQ(ZoneToRecord("WITA", "UTC"), "WITA");
  EXPECT_EQ(ZoneToRecord("UTC", "WITA"), "WITA");
  EXPECT_EQ(ZoneToRecord("WIB", "WITA"), "WIB");
}

}  // namespace
}  // namespace kembar
