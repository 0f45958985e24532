// SPDX-License-Identifier: Apache-2.0
// Three bids with only one half raise the alarm, and nothing else does.
#include "replicator/health/evidence/cross_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <random>
#include <string>

#include "replicator/health/alarms/place_alarms.h"
#include "replicator/health/evidence/reports.h"

namespace kembar {
namespace {

using DoubtLevel = SourceDoubt::Level;
using WitnessKind = CrossCheck::Witness;

constexpr int64_t kCrossSecondUs = 1'000'000;
constexpr int64_t kLastGoodUs = 1'800'000'000 * kCrossSecondUs;

std::string BidFile(int number) { return "document/2026/08/b" + std::to_string(number) + ".pdf"; }
std::string BidRow(int number) { return "row/public.content/" + std::to_string(number); }

// The bids 1 to 3 are whole.
FileCensus EarlierBids() {
  FileCensus known;
  for (const int number : {1, 2, 3}) {
    known.AddReference(BidRow(number), BidFile(number));
    known.AddFile(BidFile(number));
    known.Learn(BidFile(number), FilePatterns::Kind::kWithRow);
  }
  return known;
}

// Each event takes ten seconds.
class CheckedOffice {
 public:
  explicit CheckedOffice(WitnessKind witness, std::optional<FileCensus> known = EarlierBids(),
                         const SourceDoubt& doubt = {})
      : check({witness, doubt, kLastGoodUs, std::move(known)}) {}

  int64_t File(const std::string& file, const std::string& package = "-") {
    check.TakeFile(file, package, Next());
    return now_us;
  }
  int64_t Row(const std::string& row, const std::string& file, bool streamed = true) {
    check.TakeRow("-");
    check.TakeReference(row, file);
    check.TakeCommit(streamed ? std::optional(Next()) : std::nullopt);
    return now_us;
  }
  void Change(const std::string& package = "-") {
    check.TakeRow(package);
    check.TakeCommit(Next());
  }
  // The half that the witness sees, and the other one.
  int64_t OwnHalf(int number) {
    return files() ? File(BidFile(number)) : Row(BidRow(number), BidFile(number));
  }
  void OtherHalf(int number) {
    files() ? Row(BidRow(number), BidFile(number)) : File(BidFile(number));
  }
  void StrayWrite() { files() ? Change() : static_cast<void>(File("document/catatan.txt")); }
  void Confirm() { check.TakeConfirmation(++index_, now_us); }

  SourceDoubt After(int64_t seconds) {
    now_us += seconds * kCrossSecondUs;
    return check.Decide(now_us, now_us);
  }

  CrossCheck check;
  int64_t now_us = kLastGoodUs;

 private:
  bool files() const { return check.state().witness == WitnessKind::kDirectory; }
  CrossCheck::Event Next() {
    now_us += 10 * kCrossSecondUs;
    return {++index_, now_us, now_us};
  }
  uint64_t index_ = 100;
};

class CrossCheckOfBothTest : public ::testing::TestWithParam<WitnessKind> {
 protected:
  // Returns the time of the first bid.
  int64_t Raise(int bids = 3) {
    const int64_t first_us = office_.OwnHalf(11);
    for (int number = 12; number < 11 + bids; ++number) office_.OwnHalf(number);
    EXPECT_EQ(office_.After(31).level, DoubtLevel::kAlarm);
    return first_us;
  }
  CheckedOffice office_{GetParam()};
};
INSTANTIATE_TEST_SUITE_P(Witnesses, CrossCheckOfBothTest,
                         ::testing::Values(WitnessKind::kDatabase, WitnessKind::kDirectory));

TEST_P(CrossCheckOfBothTest, TheThirdBidIsNeverCalledSafe) {
  const int64_t first_us = office_.OwnHalf(11);
  office_.OwnHalf(12);
  EXPECT_EQ(office_.After(86'400), (SourceDoubt{.from = 101}));
  const int64_t third_us = office_.OwnHalf(13);
  EXPECT_EQ(office_.After(0), (SourceDoubt{.limit_us = third_us - 1, .from = 101}));
  EXPECT_EQ(office_.After(30).level, DoubtLevel::kNone);
  const SourceDoubt doubt = office_.After(1);
  EXPECT_EQ(doubt.level, DoubtLevel::kAlarm);
  EXPECT_EQ(doubt.since_us, first_us);
  EXPECT_LT(doubt.limit_us, first_us);
  EXPECT_GE(doubt.limit_us, kLastGoodUs);
}

TEST_P(CrossCheckOfBothTest, ACaptureThatIsBehindIsNoDoubt) {
  for (const int number : {11, 12, 13, 14}) office_.OwnHalf(number);
  EXPECT_EQ(office_.check.Decide(kLastGoodUs, office_.now_us + 3'600 * kCrossSecondUs),
            (SourceDoubt{.from = 101}));
}

TEST_P(CrossCheckOfBothTest, AWriteToTheOtherSourceBeginsTheCountAgain) {
  office_.OwnHalf(11);
  office_.OwnHalf(12);
  office_.StrayWrite();
  office_.OwnHalf(13);
  EXPECT_EQ(office_.After(600), (SourceDoubt{.from = 104}));
}

TEST_P(CrossCheckOfBothTest, AStrayWriteDoesNotEndTheAlarm) {
  Raise();
  const SourceDoubt before = office_.After(0);
  office_.StrayWrite();
  office_.OwnHalf(20);
  office_.OtherHalf(20);
  EXPECT_EQ(office_.After(600), before);
}

TEST_P(CrossCheckOfBothTest, ALateWriteDoesNotExcuseTheBidsOfAnOutage) {
  const int64_t first_us = office_.OwnHalf(11);
  for (int number = 12; number < 20; ++number) office_.OwnHalf(number);
  office_.StrayWrite();
  const SourceDoubt doubt = office_.After(31);
  EXPECT_EQ(doubt.level, DoubtLevel::kAlarm);
  EXPECT_LT(doubt.limit_us, first_us);
}

TEST_P(CrossCheckOfBothTest, UploadsThatACrashHasCutOffRaiseNothing) {
  for (const int number : {11, 12, 13}) office_.OwnHalf(number);
  office_.now_us += 600 * kCrossSecondUs;
  office_.StrayWrite();
  EXPECT_EQ(office_.After(31), SourceDoubt{});
}

TEST_P(CrossCheckOfBothTest, ThreeWholeBidsClearOnlyAFolder) {
  Raise();
  office_.OwnHalf(21);
  office_.OtherHalf(21);
  office_.OtherHalf(22);
  office_.OwnHalf(22);
  EXPECT_EQ(office_.After(600).level, DoubtLevel::kAlarm);
  office_.OwnHalf(23);
  office_.OtherHalf(23);
  EXPECT_EQ(office_.After(1).level,
            GetParam() == WitnessKind::kDatabase ? DoubtLevel::kNone : DoubtLevel::kAlarm);
}

TEST_P(CrossCheckOfBothTest, MostOfTheOtherHalvesEndTheAlarm) {
  Raise(10);
  for (int number = 11; number < 16; ++number) office_.OtherHalf(number);
  EXPECT_EQ(office_.After(1).level, DoubtLevel::kAlarm);
  office_.OtherHalf(16);
  const SourceDoubt ended = office_.After(1);
  EXPECT_EQ(ended.level, DoubtLevel::kNone);
  EXPECT_NE(ended.limit_us, 0);
  EXPECT_EQ(office_.After(1), SourceDoubt{});
}

TEST_P(CrossCheckOfBothTest, TheLimitStaysUntilTheNewPlaceIsSynced) {
  const int64_t first_us = Raise();
  const int64_t confirmed_us = office_.now_us;
  office_.Confirm();
  const SourceDoubt syncing =
      office_.check.Decide(confirmed_us, confirmed_us + 600 * kCrossSecondUs);
  EXPECT_EQ(syncing.level, DoubtLevel::kNone);
  EXPECT_THAT(syncing.limit_us, ::testing::AllOf(::testing::Gt(0), ::testing::Lt(first_us)));
  CheckedOffice restarted(GetParam(), std::nullopt, syncing);
  for (const int number : {11, 12, 13}) restarted.OwnHalf(number);
  restarted.Confirm();
  EXPECT_EQ(restarted.check.Decide(confirmed_us, confirmed_us), syncing);
  for (const int number : {11, 12, 13}) office_.OtherHalf(number);
  EXPECT_EQ(office_.After(1), SourceDoubt{});
}

TEST_P(CrossCheckOfBothTest, AReturningAlarmKeepsItsFirstRecoveryPoint) {
  Raise();
  const SourceDoubt first = office_.After(0);
  office_.StrayWrite();
  for (const int round : {2, 3}) {
    office_.Confirm();
    office_.After(1);
    office_.Confirm();
    EXPECT_EQ(office_.After(600).limit_us, 0);
    for (const int number : {1, 2}) office_.OwnHalf(10 * round + number);
    EXPECT_EQ(office_.After(31).level, DoubtLevel::kNone);
    office_.OwnHalf(10 * round + 3);
    const SourceDoubt again = office_.After(31);
    EXPECT_EQ(again.level, DoubtLevel::kAlarm);
    EXPECT_EQ(again.limit_us, first.limit_us);
    EXPECT_EQ(again.since_us, first.since_us);
    EXPECT_EQ(again.unmatched, 3 * round);
  }
}

TEST_P(CrossCheckOfBothTest, AWriteOrATakeoverSettlesAConfirmedAlarm) {
  for (const bool writes : {true, false}) {
    office_ = CheckedOffice(GetParam());
    Raise();
    office_.Confirm();
    writes ? office_.StrayWrite() : office_.check.TakeReplacement(office_.now_us);
    const int64_t settled_us = office_.now_us;
    EXPECT_EQ(office_.After(600), SourceDoubt{});
    for (const int number : {21, 22, 23}) office_.OwnHalf(number);
    EXPECT_GE(office_.After(31).limit_us, settled_us);
    EXPECT_EQ(office_.After(0).unmatched, 3);
  }
}

TEST_P(CrossCheckOfBothTest, ARestartKeepsWhatWasConfirmed) {
  Raise();
  office_.StrayWrite();
  office_.Confirm();
  const SourceDoubt confirmed = office_.After(600);
  for (const int number : {21, 22, 23}) office_.OwnHalf(number);
  const SourceDoubt returned = office_.After(31);
  for (const SourceDoubt& reported : {confirmed, returned}) {
    const auto stored =
        DecodeCaptureReport(EncodeCaptureReport({.until_us = 1, .doubt = reported}));
    CheckedOffice again(GetParam(), EarlierBids(), stored.value_or(CaptureReport{}).doubt);
    for (const int number : {11, 12, 13}) again.OwnHalf(number);
    again.now_us += 31 * kCrossSecondUs;
    again.StrayWrite();
    again.Confirm();
    again.now_us += 600 * kCrossSecondUs;
    for (const int number : {21, 22, 23}) again.OwnHalf(number);
    EXPECT_EQ(again.After(31), returned);
  }
}

TEST_P(CrossCheckOfBothTest, ManyConfirmedBidsDoNotHideNewOnes) {
  Raise(2'100);
  office_.Confirm();
  office_.After(1);
  for (const int number : {3'001, 3'002, 3'003}) office_.OwnHalf(number);
  EXPECT_EQ(office_.After(31).level, DoubtLevel::kAlarm);
}

TEST(CrossCheckTest, TheAlarmSaysWhetherWholeBidsArriveAgain) {
  CheckedOffice office(WitnessKind::kDirectory);
  const auto reason = [&office](int64_t seconds) {
    return PlaceAlarms(
               {{.name = "documents/a", .doubt = office.After(seconds)}, {.name = "postgres/b"}})
        .at(0)
        .values.at(0);
  };
  for (const int number : {11, 12, 13, 14}) office.OwnHalf(number);
  for (const int number : {21, 22, 23}) {
    EXPECT_THAT(reason(31), ::testing::HasSubstr("keep arriving"));
    if (number == 22) office.OtherHalf(number);
    office.OwnHalf(number);
    if (number != 22) office.OtherHalf(number);
  }
  office.OwnHalf(24);  // its row may still come
  EXPECT_THAT(reason(1), ::testing::ContainsRegex("whole bids arrive again.* 4 files"));
  EXPECT_THAT(office.After(0).file_records, ::testing::ElementsAre(101, 102, 103, 104));
  EXPECT_THAT(reason(31), ::testing::HasSubstr("keep arriving"));
  EXPECT_EQ(office.After(0).unmatched, 5);
}

TEST_P(CrossCheckOfBothTest, ARestartKeepsTheAlarm) {
  Raise();
  const SourceDoubt raised = office_.After(0);
  const SourceDoubt stored =
      DecodeCaptureReport(EncodeCaptureReport({.until_us = 1, .doubt = raised}))
          .value_or(CaptureReport{})
          .doubt;
  CheckedOffice unlisted(GetParam(), std::nullopt, stored);
  EXPECT_EQ(unlisted.After(0), raised);
  EXPECT_TRUE(unlisted.check.needs_census());
  CheckedOffice again(GetParam(), EarlierBids(), stored);
  for (const int number : {11, 12, 13}) again.OwnHalf(number);
  again.StrayWrite();
  EXPECT_EQ(again.After(0), raised);
}

TEST_P(CrossCheckOfBothTest, WithoutTheListingItOnlyWaits) {
  CheckedOffice office(GetParam(), std::nullopt);
  office.OwnHalf(11);
  office.OwnHalf(12);
  office.After(600);
  EXPECT_FALSE(office.check.needs_census());
  const int64_t third_us = office.OwnHalf(13);
  EXPECT_EQ(office.After(600), (SourceDoubt{.limit_us = third_us - 1, .from = 101}));
  EXPECT_TRUE(office.check.needs_census());
}

// Each bid has up to five files, whose rows come before or after them.
TEST_P(CrossCheckOfBothTest, WholeBidsInAnyOrderRaiseNothing) {
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    CheckedOffice office(GetParam());
    for (int first = 10; first < 200; first += 5) {
      const int end = first + 1 + static_cast<int>(random() % 5);
      const bool own_first = random() % 2 == 0;
      for (const bool own : {own_first, !own_first}) {
        for (int number = first; number < end; ++number) {
          own ? static_cast<void>(office.OwnHalf(number)) : office.OtherHalf(number);
          ASSERT_EQ(office.After(0).level, DoubtLevel::kNone) << "seed " << seed;
        }
      }
      ASSERT_EQ(office.After(600), SourceDoubt{}) << "seed " << seed;
    }
  }
}

TEST(CrossCheckTest, TheRecoveryPointGoesBackToTheLastWriteOfTheDatabase) {
  CheckedOffice office(WitnessKind::kDirectory);
  office.After(3'600);
  for (const int number : {11, 12, 13}) office.File(BidFile(number), "paket/7");
  const SourceDoubt doubt = office.After(31);
  EXPECT_EQ(doubt.limit_us, kLastGoodUs);
  EXPECT_THAT(doubt.packages, ::testing::ElementsAre("paket/7"));
}

TEST(CrossCheckTest, OneLateRowOfTheirPackageDoesNotExcuseThreeFiles) {
  CheckedOffice office(WitnessKind::kDirectory);
  for (const int number : {11, 12, 13}) office.File(BidFile(number), "paket/7");
  ASSERT_EQ(office.After(31).level, DoubtLevel::kAlarm);
  office.Change("paket/7");
  EXPECT_EQ(office.After(1).level, DoubtLevel::kAlarm);
  office.Change("paket/7");
  EXPECT_EQ(office.After(1).level, DoubtLevel::kNone);
}

TEST(CrossCheckTest, AWholeBidWithManyFilesDoesNotExcuseADatabase) {
  CheckedOffice office(WitnessKind::kDirectory);
  for (const int number : {11, 12, 13}) office.OwnHalf(number);
  ASSERT_EQ(office.After(31).level, DoubtLevel::kAlarm);
  for (const int number : {21, 22, 23, 24}) office.OwnHalf(number);
  office.After(0);
  for (const int number : {21, 22, 23, 24}) office.OtherHalf(number);
  EXPECT_EQ(office.After(1).level, DoubtLevel::kAlarm);
}

TEST(CrossCheckTest, EditsOfOldBidsDoNotHideThatTheFolderWasLeft) {
  CheckedOffice office(WitnessKind::kDatabase);
  for (const int number : {1, 2, 3}) {
    office.OwnHalf(10 + number);
    office.OwnHalf(number);
    office.OwnHalf(number);
  }
  EXPECT_EQ(office.After(31).level, DoubtLevel::kAlarm);
}

// The files of a backlog come after all its rows, and in any order.
TEST(CrossCheckTest, ScatteredLostFilesOfABacklogAreNoDoubt) {
  CheckedOffice office(WitnessKind::kDatabase);
  std::map<int, int64_t, std::greater<>> written_us;
  for (int number = 10; number < 70; ++number) written_us[number] = office.OwnHalf(number) - 1;
  for (const auto& [number, time_us] : written_us) {
    if (number % 10 != 0)
      office.check.TakeFile(BidFile(number), "-", {900, time_us, office.now_us});
  }
  EXPECT_EQ(office.After(600), SourceDoubt{});
}

TEST(CrossCheckTest, OtherFilesAreNoBids) {
  CheckedOffice office(WitnessKind::kDirectory);
  for (const int number : {1, 2, 3}) {
    const std::string name = std::to_string(number);
    office.File("document/thumbs/" + name + ".png");
    office.File("document/2026/08/rekap-" + name + ".pdf");
    office.File(BidFile(number));  // restored, or rewritten
    office.check.TakeFile(BidFile(50 + number), "-", {900, kLastGoodUs - 1, office.now_us});
    office.File(BidFile(60 + number));
    office.check.TakeDeletion(BidFile(60 + number));
  }
  EXPECT_EQ(office.After(600), SourceDoubt{});
}

TEST(CrossCheckTest, FilesBelongToTheRowJustBeforeThemInTheirPackage) {
  CheckedOffice office(WitnessKind::kDirectory);
  office.Change("paket/7");
  for (const int number : {11, 12, 13})
    office.check.TakeFile(BidFile(number), "paket/7", {900, office.now_us + 1, office.now_us + 1});
  EXPECT_EQ(office.After(600), SourceDoubt{});
}

TEST(CrossCheckTest, WithoutEarlierBidsItGivesANote) {
  CheckedOffice office(WitnessKind::kDirectory, FileCensus());
  const int64_t first_us = office.OwnHalf(11);
  office.OwnHalf(12);
  office.OwnHalf(13);
  EXPECT_EQ(office.After(31),
            (SourceDoubt{.level = DoubtLevel::kNote, .since_us = first_us, .from = 101}));
  office.Change();
  EXPECT_EQ(office.After(1), SourceDoubt{});
}

TEST(CrossCheckTest, FilesFromABackupGiveANote) {
  CheckedOffice office(WitnessKind::kDirectory);
  for (const int number : {11, 12, 13})
    office.check.TakeFile(BidFile(number), "-", {900, kLastGoodUs + 1, kLastGoodUs + 1, true});
  const SourceDoubt doubt = office.After(31);
  EXPECT_EQ(doubt.level, DoubtLevel::kNote);
  EXPECT_EQ(doubt.limit_us, 0);
}

TEST(CrossCheckTest, OnlyNewRowsWithNewFilesAreBids) {
  FileCensus known = EarlierBids();
  for (const int number : {4, 5, 6}) known.AddReference(BidRow(number), BidFile(number));
  CheckedOffice office(WitnessKind::kDatabase, known);
  for (const int number : {1, 2, 3}) {
    office.Change();
    office.Row(BidRow(number), BidFile(30 + number));      // a migration changes the paths
    office.Row(BidRow(40 + number), BidFile(3 + number));  // these files were lost long ago
    office.Row(BidRow(50 + number), BidFile(50 + number), /*streamed=*/false);
  }
  for (const int number : {61, 62, 63}) office.check.TakeReference(BidRow(number), BidFile(number));
  office.Change();  // one bid with three files
  EXPECT_EQ(office.After(600).level, DoubtLevel::kNone);
}

TEST(CrossCheckTest, ARowMayNameAFolder) {
  CheckedOffice office(WitnessKind::kDatabase);
  for (const int number : {11, 12, 13})
    office.Row(BidRow(number), "document/" + std::to_string(number) + "/");
  ASSERT_EQ(office.After(31).level, DoubtLevel::kAlarm);
  office.File("document/12/harga.pdf");
  office.File("document/13/harga.pdf");
  EXPECT_EQ(office.After(1).level, DoubtLevel::kNone);
}

TEST(CompactNamesTest, KeepsAllNamesWhileItGrows) {
  CompactNames names;
  for (int number = 0; number < 5'000; number += 2) names.Add(BidFile(number));
  for (int number = 0; number < 5'000; ++number)
    ASSERT_EQ(names.Has(BidFile(number)), number % 2 == 0) << number;
}

constexpr int64_t kThreeDaysUs = 3 * 86'400 * kCrossSecondUs;

TEST(PlaceAlarmsTest, TheAlarmNamesTheOtherSource) {
  const std::vector<Alarm> alarms =
      PlaceAlarms({{.name = "documents/a", .doubt = {.level = DoubtLevel::kAlarm, .since_us = 7}},
                   {.name = "postgres/b"}});
  ASSERT_EQ(alarms.size(), 1);
  EXPECT_EQ(alarms[0].condition, Condition::kSourceInDoubt);
  EXPECT_EQ(alarms[0].source, "postgres/b");
  EXPECT_EQ(alarms[0].since_us, 7);
}

TEST(PlaceAlarmsTest, ALargeCountOfFilesIsALowerBound) {
  const SourceDoubt doubt{
      .level = DoubtLevel::kAlarm, .unmatched = 2'000, .whole_bids_again = true};
  const std::vector<Alarm> alarms =
      PlaceAlarms({{.name = "documents/a", .doubt = doubt}, {.name = "postgres/b"}});
  EXPECT_THAT(alarms.at(0).values.at(0), ::testing::HasSubstr("no rows for at least 2"));
}

TEST(PlaceAlarmsTest, ThreeDaysWithoutARowGiveANote) {
  const auto notes = [](int64_t rows_silent_us, int64_t files_silent_us) {
    return PlaceAlarms(
        {{.name = "documents/a", .time_us = kLastGoodUs, .wrote = {kLastGoodUs - files_silent_us}},
         {.name = "postgres/b", .time_us = kLastGoodUs, .wrote = {kLastGoodUs - rows_silent_us}}});
  };
  EXPECT_TRUE(notes(kThreeDaysUs - 1, 10 * kThreeDaysUs).empty());
  EXPECT_TRUE(notes(kLastGoodUs, kLastGoodUs).empty());  // an older agent does not say it
  const std::vector<Alarm> silent = notes(kThreeDaysUs, 0);
  ASSERT_EQ(silent.size(), 1);
  EXPECT_TRUE(IsNote(silent[0]));
  EXPECT_THAT(silent[0].values, ::testing::ElementsAre("postgres/b", "3"));
}

}  // namespace
}  // namespace kembar
