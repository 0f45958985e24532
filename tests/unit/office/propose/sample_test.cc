// SPDX-License-Identifier: Apache-2.0
// sample_test.cc — which files a trial takes if it cannot take all.
#include "tools/office/propose/sample.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar::propose {
namespace {

// The limits are in MB.
std::string SampleOfThree(const std::string& first_package, uint64_t enough, uint64_t most) {
  constexpr uint64_t kMega = 1'000'000;
  const std::map<std::string, SampledFile> files = {{"a", {10 * kMega, 4}},
                                                    {"b", {10 * kMega, 3}},
                                                    {"c", {10 * kMega, 2}},
                                                    {"d", {10 * kMega, 1}},
                                                    {"e", {kMega, 0}}};
  const std::vector<PreviewPackage> packages = {{first_package, "", {{"a", ""}}},
                                                {"p/10", "", {{"c", ""}, {"d", ""}, {"lost", ""}}},
                                                {"p/9", "", {{"b", ""}}}};
  std::string names;
  for (const std::string& path : ChooseSample(packages, files, enough * kMega, most * kMega))
    names += path;
  return names;
}

TEST(TrialSample, TakesWholePackagesFromTheNewestOn) {
  EXPECT_EQ(SampleOfThree("p/8", 99, 35), "bcd");
  EXPECT_EQ(SampleOfThree("p/8", 5, 99), "cd");
  EXPECT_EQ(SampleOfThree("p/x", 99, 35), "ab") << "without numbers, the times count";
}

TEST(TrialSample, FindsSomethingInAnyRoom) {
  EXPECT_EQ(SampleOfThree("p/8", 99, 99), "abcde");
  EXPECT_EQ(SampleOfThree("p/8", 99, 15), "b");
  EXPECT_EQ(SampleOfThree("p/8", 99, 5), "e");
  EXPECT_EQ(SampleOfThree("p/8", 99, 0), "");
}

}  // namespace
}  // namespace kembar::propose
