// SPDX-License-Identifier: Apache-2.0
// packages_for_people_test.cc — how a package is named, found and judged.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/text/package_choice.h"
#include "replicator/text/package_label.h"
#include "replicator/text/package_verdict.h"

namespace kembar {
namespace {

TEST(PackageLabel, NeverPassesAKeyOffAsATenderCode) {
  PackageLabel label{"paket/10024388000", "10024711000", "Jalan\x1b Sumay", "Dinas PU"};
  EXPECT_EQ(TenderMsg(label).English(), "10024711000 Jalan\uFFFD Sumay (Dinas PU)");
  label.title = "Jalan";
  EXPECT_EQ(TenderWithKeyMsg(label).English(), "10024711000 Jalan (paket/10024388000)");
  EXPECT_EQ(TenderListItem(label).English(),
            "10024711000  Jalan (Dinas PU)\n             paket/10024388000\n");
  label.code.clear();
  EXPECT_EQ(TenderWithKeyMsg(label).English(), "paket/10024388000 Jalan");
  EXPECT_EQ(TenderWithFactsItem(label, {Msg::Plain("x")}).English(),
            "paket/10024388000  Jalan (Dinas PU)\n                   x\n");
  EXPECT_EQ(TenderWithFactsItem(LabelIn({}, "paket/7"), {Msg::Plain("x")}).English(),
            "paket/7: x\n");
}

class PackageChoiceTest : public ::testing::Test {
 protected:
  std::string Chosen(const std::string& typed) const {
    const Result<ChosenPackage> chosen = ChoosePackage(candidates_, typed);
    return chosen.ok() ? chosen->package : chosen.status().message();
  }

  std::vector<PackageCandidate> candidates_ = {
      {.label = {"paket/1", "12", "Jalan"}, .codes = {"11", "12"}, .former_codes = {"10", "20"}},
      {.label = {"paket/2", "20", "Jembatan"}, .codes = {"1", "027/PBJ", "20"}},
      {.label = {"lama/3", "12", "Jalan"}, .codes = {"12"}, .gone = true, .regrouped = true},
      {.label = {"paket/4", "40", "Sumur"}, .codes = {"40"}, .gone = true}};
};

TEST_F(PackageChoiceTest, TakesEveryCodeOfATender) {
  for (const char* typed : {"paket/1", "1", "10", "11", "12"}) EXPECT_EQ(Chosen(typed), "paket/1");
  for (const char* typed : {"20", "027/PBJ"}) EXPECT_EQ(Chosen(typed), "paket/2");
  EXPECT_EQ(Chosen("40"), "paket/4");
  EXPECT_EQ(ChoosePackage(candidates_, "0").status().code(), Code::kNotFound);
}

TEST_F(PackageChoiceTest, RefusesACodeThatFitsTwo) {
  candidates_.back().codes = {"11"};
  EXPECT_EQ(ChoosePackage(candidates_, "11").status().code(), Code::kInvalid);
  EXPECT_EQ(Chosen("11"), "there are 12 Jalan (paket/1) and 40 Sumur (paket/4); which one?");
}

TEST_F(PackageChoiceTest, NamesTheTenderWhoseCodeIsTheTypedKey) {
  EXPECT_THAT(ChoosePackage(candidates_, "1")->note.English(),
              ::testing::HasSubstr("also a tender code of 20 Jembatan (paket/2)"));
  EXPECT_TRUE(ChoosePackage(candidates_, "paket/1")->note.empty());
  EXPECT_TRUE(ChoosePackage(candidates_, "20")->note.empty());
}

TEST(PackageVerdict, WarnsOnlyOfWhatAPackageLacksOrAwaits) {
  using enum PackageState;
  const auto sign = [](PackageState state, std::optional<int64_t> stale_us) {
    return VerdictOfPackage({.state = state, .stale_us = stale_us}, 0).sign;
  };
  EXPECT_EQ(sign(kComplete, std::nullopt), PackageSign::kGood);
  EXPECT_EQ(sign(kArriving, std::nullopt), PackageSign::kArriving);
  for (const int64_t stale_us : {0, 1'000'000}) {
    EXPECT_EQ(sign(kComplete, stale_us), PackageSign::kNeutral);
    for (const PackageState state : {kIncomplete, kArriving, kAtRisk, kUnproven})
      EXPECT_EQ(sign(state, stale_us), PackageSign::kWarning);
  }
  EXPECT_EQ(VerdictOfPackage({.state = kArriving, .primary_silent = true}, 0).word.English(),
            "Not arrived");
  EXPECT_EQ(VerdictOfPackage({.state = kAtRisk, .primary_silent = true}, 0).sign,
            PackageSign::kNeutral);
  EXPECT_EQ(VerdictOfPackage({.whole_here = true}, 0).sign, PackageSign::kNeutral);
  EXPECT_THAT(VerdictOfPackage({.state = kComplete, .stale_us = 1'000'000}, 0).word.English(),
              ::testing::StartsWith("Complete up to "));
}

TEST(PackageVerdict, CountsOnlyDocumentsThatEverySiteStoresWithTheRightContent) {
  StoredDocuments stored{.sites = {"jambi", "tebo"}};
  for (const Flaw flaw :
       {Flaw::kNone, Flaw::kUnchecked, Flaw::kSizeDiffers, Flaw::kHashDiffers, Flaw::kEmptied})
    stored.Add(flaw, 2);
  stored.Add(Flaw::kNone, 1);
  EXPECT_EQ(VerdictWithCount({.state = PackageState::kIncomplete}, stored, {}, 0).English(),
            "Incomplete: 2 of 6 documents are stored in Jambi, Tebo.");
}

}  // namespace
}  // namespace kembar
