// SPDX-License-Identifier: Apache-2.0
// A node reads in the stored mapping which tables name work units.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/content/inventory.h"
#include "tests/unit/node/memory_log.h"
#include "tools/common/mapping/mapping.h"

namespace kembar {
namespace {

class StoredUnitsTest : public testing::Test, protected MemoryLog {
 protected:
  void Map(const std::string& key_of_member) {
    const auto rules = mapping::Mapping::Parse(
        "[[package]]\nunit = 'u'\ntable = 's.paket'\nprefix = 'paket/'\ntitle = 't'\n"
        "[[member]]\ntable = 's.satker'\ncolumn = 'id'\nparent = 's.paket'\n" +
            key_of_member,
        "mapping");
    ASSERT_OK(rules.status());
    AppendRecord({.package = "-", .item = "mapping/postgres/db", .payload = rules->stored()});
  }
  std::vector<std::string> UnitsAfter(const std::string& row, const std::string& unit) {
    AppendRecord({.package = "paket/1", .item = "row/" + row, .unit = unit, .payload = "{}"});
    return FindPackage(store_, {.log = kLog, .as_of = last_}, "paket/1")->units;
  }
};

TEST_F(StoredUnitsTest, ATableThatHasLostTheKeyNamesNone) {
  using testing::ElementsAre;
  Map("unit = 'u'");
  EXPECT_THAT(UnitsAfter("s.paket/1", "PU"), ElementsAre("PU"));
  EXPECT_THAT(UnitsAfter("s.satker/1", "RSUD"), ElementsAre("PU", "RSUD"));
  EXPECT_THAT(UnitsAfter("s.paket/1", "PU"), ElementsAre("PU", "RSUD"));
  Map("");
  EXPECT_THAT(UnitsAfter("s.paket/1", "PU"), ElementsAre("PU"));
}

}  // namespace
}  // namespace kembar
