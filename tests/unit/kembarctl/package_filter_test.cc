// SPDX-License-Identifier: Apache-2.0
// package_filter_test.cc — which packages `package list` shows.
#include <gtest/gtest.h>

#include "tools/kembarctl/base/commands.h"

namespace kembar::ctl {
namespace {

v1::Package Package(v1::PackageState state, const std::string& value) {
  v1::Package package;
  package.set_package("paket/1");
  package.set_state(state);
  package.set_value(value);
  return package;
}

TEST(PackageFilter, WithoutConditionsTakesAll) {
  EXPECT_TRUE(Matches({}, Package(v1::PACKAGE_STATE_COMPLETE, "")));
  EXPECT_TRUE(Matches({}, Package(v1::PACKAGE_STATE_UNSPECIFIED, "5")));
}

TEST(PackageFilter, TakesAnyOfTheStatesGiven) {
  const PackageFilter filter{.states = {"incomplete", "at-risk"}};
  EXPECT_TRUE(Matches(filter, Package(v1::PACKAGE_STATE_INCOMPLETE, "")));
  EXPECT_TRUE(Matches(filter, Package(v1::PACKAGE_STATE_AT_RISK, "")));
  EXPECT_FALSE(Matches(filter, Package(v1::PACKAGE_STATE_COMPLETE, "")));
}

TEST(PackageFilter, ComparesAmountsExactly) {
  const PackageFilter filter{.min_value = "50000000000.01"};
  const auto matches = [&](const std::string& value) {
    return Matches(filter, Package(v1::PACKAGE_STATE_COMPLETE, value));
  };
  EXPECT_TRUE(matches("50000000000.01"));
  EXPECT_TRUE(matches("123456789012345678901234567890"));
  EXPECT_FALSE(matches("50000000000.00"));
  EXPECT_FALSE(matches("9"));
  EXPECT_FALSE(matches(""));  // not known
}

TEST(PackageFilter, FindsTheWorkUnitByPartOfItsNameInAnyCase) {
  v1::Package package = Package(v1::PACKAGE_STATE_COMPLETE, "5");
  EXPECT_FALSE(Matches({.unit = "pupr"}, package));  // not known
  package.set_unit("Dinas PUPR Kabupaten Tebo");
  EXPECT_TRUE(Matches({.unit = "pupr"}, package));
  EXPECT_TRUE(Matches({.unit = ""}, package));
  EXPECT_FALSE(Matches({.unit = "kesehatan"}, package));
  EXPECT_FALSE(Matches({.min_value = "6", .unit = "pupr"}, package));
}

TEST(PackageFilter, ChoosesByName) {
  const v1::Package package = Package(v1::PACKAGE_STATE_COMPLETE, "5");
  EXPECT_TRUE(Matches({.packages = {"paket/1"}}, package));
  EXPECT_FALSE(Matches({.packages = {"paket/2"}}, package));
}

}  // namespace
}  // namespace kembar::ctl
