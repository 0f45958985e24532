// SPDX-License-Identifier: Apache-2.0
// recovery_text_test.cc — the count and the list of the tenders that lack files after a disaster.
#include "replicator/health/recovery/recovery_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "replicator/log/record.h"

namespace kembar {
namespace {

RecoveryAccount AccountOfRush(FileProof proof) { return {100'000'000, 200'000'000, proof}; }

TEST(RecoveryTextTest, OnlyAFullProofGivesAnExactCount) {
  const auto count = [](FileProof proof, int tenders, RecoveryStage stage = {}) {
    RecoveryAccount account = AccountOfRush(proof);
    for (int i = 0; i < tenders; ++i) account.AddMissing("paket/" + std::to_string(i), "bid");
    return DescribeRecovery(account, {}, {.stage = stage}).count.English();
  };
  EXPECT_EQ(count(FileProof::kFull, 0), "No tender lacks a file.");
  EXPECT_EQ(count(FileProof::kFull, 25), "25 tenders lack files.");
  EXPECT_EQ(count(FileProof::kFull, 1, RecoveryStage::kAfterTakeover), "1 tender lacked files.");
  for (const FileProof proof : {FileProof::kPartial, FileProof::kNone}) {
    EXPECT_EQ(count(proof, 0), "It is not known how many tenders lack files.");
    EXPECT_EQ(count(proof, 1), "At least 1 tender lacks files.");
  }
}

TEST(RecoveryTextTest, ALostFileWithoutATenderMakesTheCountALowerBound) {
  RecoveryAccount account = AccountOfRush(FileProof::kFull);
  account.AddMissing(kNoPackage, "bid");
  EXPECT_EQ(
      DescribeRecovery(account, {}, {}).count.English(),
      "It is not known how many tenders lack files. At least 1 lost file has no known tender.");
  account.AddMissing("paket/1", "bid");
  EXPECT_THAT(DescribeRecovery(account, {}, {}).count.English(),
              ::testing::StartsWith("At least 1 tender lacks files."));
}

TEST(RecoveryTextTest, EarlierGapsAreToldApartWithTheOpenTendersFirst) {
  RecoveryAccount account = AccountOfRush(FileProof::kFull);
  account.earlier = {{"paket/1", {1}}, {"paket/2", {1}}, {"paket/3", {2}}};
  account.accepted = {{"paket/4", {24}}, {"paket/5", {1}}};
  const PackageLabels labels = {{"paket/3", {"paket/3", "73", "Jalan", "PU", 20}}};
  const RecoveryText text = DescribeRecovery(account, labels, {.earlier_max = 2});
  EXPECT_THAT(RecoveryLines(text, {}).English(),
              ::testing::HasSubstr("Apart from earlier gaps, no tender has lost a file.\n"
                                   "3 tenders already lacked files at the recovery point: 73 Jalan "
                                   "(PU); paket/1 and 1 more. "
                                   "25 earlier gaps were accepted, and are not counted.\n"));
  EXPECT_THAT(AskBiddersMsg(account, 0).English(),
              ::testing::Not(::testing::HasSubstr("Ask again")));
}

TEST(RecoveryTextTest, TheNearestDeadlineComesFirstAndALongListEndsWithItsRest) {
  RecoveryAccount account = AccountOfRush(FileProof::kFull);
  for (const char* package : {kNoPackage, "paket/1", "paket/2", "paket/3", "paket/4"})
    account.AddMissing(package, "bid");
  const PackageLabels labels = {{"paket/3", {"paket/3", "73", "Jalan", "PU", 20}},
                                {"paket/4", {"paket/4", "74", "Obat\n", "RSUD", 10}}};
  const RecoveryText text = DescribeRecovery(account, labels, {.tenders_max = 3});
  EXPECT_THAT(RecoveryLines(text, Msg::Plain("ALL")).English(),
              ::testing::ContainsRegex("At least 4 tenders lack files. At least 1 lost [^\n]*\n"
                                       "74  Obat[^\n]*RSUD.\n    paket/4 lacks bid\n"
                                       "73  Jalan .PU.\n    paket/3 lacks bid\n"
                                       "paket/1 lacks bid\nOutside the packages: bid\n"
                                       "1 tender is not shown. ALL\nNot proven after [^\n]*\n$"));
  EXPECT_THAT(AskBiddersMsg(account, 0, /*rolled_back=*/false, labels).English(),
              ::testing::HasSubstr("in 74 (paket/4), 73 (paket/3), paket/1, paket/2."));
}

TEST(RecoveryTextTest, TheOwnNameOfAFileIsStoredAndHiddenWithItsPath) {
  RecoveryAccount account = AccountOfRush(FileProof::kFull);
  account.AddMissing("paket/1", "2027/1.rhs", /*overwritten=*/false, "Penawaran CV Maju.pdf");
  account.AddMissing("paket/1", "2027/Izin%20A.pdf", /*overwritten=*/false, "Izin A.pdf");
  account = RecoveryFromJson(RecoveryJson(account));
  const auto files = [&] { return DescribeRecovery(account, {}, {}).list.at(0).files.English(); };
  EXPECT_EQ(files(), "Penawaran CV Maju.pdf (2027/1.rhs), 2027/Izin A.pdf");
  account.LimitNames(0);
  EXPECT_EQ(files(), "2 files");
  EXPECT_THAT(RecoveryJson(account).dump(), ::testing::Not(::testing::HasSubstr("Maju")));
}

}  // namespace
}  // namespace kembar
