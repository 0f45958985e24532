// SPDX-License-Identifier: Apache-2.0
// restore_plan_test.cc — which version a plan takes, which losses it names, and what commands do.
#include "tools/restore/plan/restore_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/cause.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/writer.h"
#include "tests/unit/restore/plan/fake_log_history.h"
#include "tools/restore/plan/target_losses.h"
#include "tools/restore/repair/replaced_work.h"

namespace kembar::restore {
namespace {

std::string KindsOfLosses(const Losses& losses) {
  std::string kinds;
  for (const common::Json& loss : LossesJson(losses))
    kinds += loss["kind"].get<std::string>() + " ";
  return kinds;
}

class RestorePlanTest : public ::testing::Test {
 protected:
  RestorePlanTest() {
    history_.Put(kNoPackage, kPostDataItem, "\n");
    Commit();
    Report();
  }
  uint64_t Commit() {
    return history_.Put(kNoPackage, TransactionItem(history_.source, true),
                        capture::EncodeMarker({.lsn = 1}));
  }
  void Report() {
    history_.Put(
        kNoPackage, kProgressPrefix + history_.source,
        EncodeCaptureReport({.until_us = static_cast<int64_t>(history_.last()) * 1'000'000}));
  }
  void State(uint64_t size) {
    history_.needs.documents["document/a"] = {"paket/1", {{.size = size}}};
  }
  RestorePlan Plan(PlanRequest request = {}) {
    request.last = history_.last();
    request.safe_until_us = 7;
    return *PlanRestore(&history_, request, {}, [this] { return erased_; });
  }
  // The size of the file that comes back, and the kinds of the losses.
  std::string Brought(PlanRequest request = {}) {
    const RestorePlan plan = Plan(std::move(request));
    return std::to_string(plan.files.found.documents.at(0).document.size) + " " +
           KindsOfLosses(plan.losses);
  }

  FakeLogHistory history_;
  std::map<uint64_t, std::string> erased_;
};

TEST_F(RestorePlanTest, ARowTakesALaterVersionOnlyIfThatWasInTransit) {
  history_.Write("a", 1);
  const v1::AsOf then = history::AtIndex(Commit());
  history_.Write("a", 2, /*second=*/5);
  State(2);
  EXPECT_EQ(Brought({then}), "2 ");
  EXPECT_EQ(Brought({.as_of = then, .later_is_suspect = true}), "1 later-work mismatch ");
  Report();
  history_.Write("a", 3);
  State(3);
  EXPECT_EQ(Brought({then}), "1 later-work mismatch ");
}

TEST_F(RestorePlanTest, HeldDeletionsAreNoLossButABlockedCaptureIs) {
  history_.Put(kNoPackage, "progress/documents/a", EncodeCaptureReport({.until_us = 1'000'000}));
  const auto kinds = [this](const std::vector<Alarm>& alarms) {
    history_.Put(kNoPackage, kTroublePrefix + std::string("documents/a"), EncodeTrouble(alarms));
    return KindsOfLosses(Plan().losses);
  };
  const Alarm held{
      .condition = Condition::kCaptureBlocked, .values = {"held"}, .cause = Cause::kDeletionsHeld};
  EXPECT_EQ(kinds({held}), "");
  // An agent of 0.6.0 sends no cause.
  EXPECT_EQ(kinds({held, {Condition::kCaptureBlocked, {"no disk space"}}}), "gap ");
}

TEST_F(RestorePlanTest, WorkThatTheLogCannotGetIsNotCountedAsNone) {
  const v1::AsOf then = history::AtIndex(Commit());
  history_.Write("a", 1);
  const auto later = [&] { return CostMsg(Plan({then}).losses.at(0).cost).English(); };
  const std::string known = "1 file, in 1 package (paket/1)";
  const std::string unknown = "an unknown number of rows and " + known;
  const auto say = [this](const std::string& item, const Alarm& alarm) {
    history_.Put(kNoPackage, item, EncodeTrouble({alarm}));
  };
  const std::string refused = kRefusedPrefix + history_.source + "/7";
  say(refused, {Condition::kWriterStopped, {"tebo", "epns"}});
  EXPECT_EQ(later(), known);
  say(refused, {Condition::kWriterRefused, {"tebo", "epns"}});
  say(refused, {Condition::kWriterStopped, {"tebo", "epns"}});
  EXPECT_EQ(later(), unknown);
  Report();
  EXPECT_EQ(later(), known);
  say(kTroublePrefix + history_.source, {Condition::kCaptureFails, {"no login"}});
  EXPECT_EQ(later(), unknown);
  Report();

  const Incident incident{.id = "9", .source = history_.source, .kind = IncidentKind::kSetBack};
  history_.Put(kNoPackage, IncidentItem(incident), EncodeIncident(incident));
  EXPECT_EQ(later(), unknown);
  EXPECT_EQ(Plan({then, {.rows = false}}).losses.at(0).cost.rows, 0U);
  history_.Put(kNoPackage, IncidentEndItem(incident), EncodeIncidentEnd({}));
  EXPECT_EQ(later(), unknown);
  Report();
  EXPECT_EQ(later(), known);
}

TEST_F(RestorePlanTest, ARepairCountsOnlyTheLaterWorkThatItReplaces) {
  PlanRequest request{history::AtIndex(Commit())};
  history_.Put("paket/1", "row/public.t/1", "changed back");
  request.last = history_.Put("paket/2", "row/public.t/2", "not in the database");
  RestorePlan plan = Plan(request);
  EXPECT_EQ(KindsOfLosses(plan.losses), "later-work ");
  CountOnlyReplaced(request, {}, {}, &plan);
  EXPECT_EQ(KindsOfLosses(plan.losses), "");
  const std::vector<ReplacedRow> rows = {{.package = "paket/1", .loses_work = true},
                                         {.package = "paket/2"},
                                         {.package = "paket/3", .loses_work = true}};
  CountOnlyReplaced(request, rows, {}, &plan);
  EXPECT_EQ(CostMsg(plan.losses.at(0).cost).English(), "2 rows, in 2 packages (paket/1, paket/3)");
}

TEST_F(RestorePlanTest, TheNewestSafeVersionIsNeverReplacedByAnOlderOne) {
  history_.Write("a", 1);
  history_.Write("a", 2);
  State(1);
  EXPECT_EQ(Brought(), "1 passed-over ") << "its new row may be on the way";
  Report();
  EXPECT_EQ(Brought(), "2 mismatch ");
  history_.Write("a", 3);
  EXPECT_EQ(Brought(), "3 mismatch ");
}

TEST_F(RestorePlanTest, NoRowOfARetiredDatabaseIsOnItsWay) {
  history_.Write("a", 1);
  history_.Put(kNoPackage, kRetiredPrefix + history_.source, "");
  history_.Write("a", 2);
  State(1);
  EXPECT_EQ(Brought(), "2 mismatch ");
}

TEST_F(RestorePlanTest, NoOtherVersionStandsInForAReleasedOne) {
  history_.Write("a", 1);
  erased_[history_.Write("a", 1)] = "7";
  State(1);
  EXPECT_TRUE(Plan().files.found.documents.empty());
  EXPECT_EQ(KindsOfLosses(Plan().losses), "released ");
}

TEST_F(RestorePlanTest, AGapIsALossUntilItIsAcceptedAndLagIsNone) {
  const Alarm gap{.condition = Condition::kTablesNotCaptured,
                  .values = {"s.t"},
                  .source = history_.source,
                  .subjects = {"s.t"}};
  history_.Put(kNoPackage, kTroublePrefix + history_.source,
               EncodeTrouble({gap, {Condition::kCaptureFarBehind, {"900"}}}));
  EXPECT_EQ(KindsOfLosses(Plan().losses), "gap ");
  EXPECT_EQ(KindsOfLosses(Plan({.scope = {.rows = false}}).losses), "");
  history_.Put(kNoPackage, AcknowledgedItem("tebo", AcceptanceKey("tables-not-captured")),
               EncodeGapConsent({"it", "a cache", GapsOf(gap)}));
  EXPECT_EQ(KindsOfLosses(Plan().losses), "accepted-gap ");
  history_.damaged = kTroublePrefix;
  EXPECT_EQ(KindsOfLosses(Plan().losses), "not-known ");
}

TEST_F(RestorePlanTest, AFirstCopyHasNoMoment) {
  EXPECT_EQ(Plan().safe_until_us, 7);
  history_.Put(kNoPackage, "progress/documents/a", EncodeCaptureReport({}));
  EXPECT_EQ(KindsOfLosses(Plan().losses), "first-copy ");
  EXPECT_EQ(Plan().safe_until_us, 0);
}

TEST_F(RestorePlanTest, GoingBackIsCountedAndSurvivesTheJournal) {
  history_.Put("paket/1", "row/s.t/9", "{}");
  for (int i = 0; i < 30; ++i) Commit();
  const v1::AsOf then = history::AtIndex(history_.last());
  for (const char* row : {"row/s.t/1", "row/s.t/1", "row/s.t/2", "row/kembar.canary/1"})
    history_.Put("paket/2", row, "{}");
  history_.Write("a", 1);
  const Losses losses =
      LossesFrom(common::Json::parse(common::Dump(LossesJson(Plan({then}).losses))));
  EXPECT_EQ(CostMsg(losses.at(0).cost).English(),
            "2 rows and 1 file, in 2 packages (paket/1, paket/2)");
  EXPECT_EQ(Plan({then, {.packages = {"paket/1"}}}).losses.at(0).cost.rows, 0U);
}

TEST(FirstCopyPlan, AnUnreadTableIsNoMigration) {
  const auto losses = [](const CaptureReport& report) {
    FakeLogHistory history;
    const TableName name{"s", "t"};
    history.Put(kNoPackage, kPostDataItem, "\n");
    history.Put(kNoPackage, kProgressPrefix + history.source, EncodeCaptureReport(report));
    history.Put(kNoPackage, TableItem(name),
                capture::EncodeTable({.name = name, .root = name, .identity = {.table = 7}}));
    history.Put(kNoPackage, capture::UncopiedItem(history.source), capture::EncodeUncopied({name}));
    history.Put(kNoPackage, TransactionItem(history.source, true),
                capture::EncodeMarker({.lsn = 1}));
    PlanRequest request;
    request.last = history.last();
    return KindsOfLosses(PlanRestore(&history, request)->losses);
  };
  EXPECT_EQ(losses({}), "first-copy awaits-copy ");
  EXPECT_EQ(losses({.until_us = 1'000'000}), "awaits-copy unknown-values ");
}

TEST(Policies, NoRestoreAsksAndNoDrillPassesWhereTheLogStopsATakeover) {
  for (uint8_t number = 0; number <= static_cast<uint8_t>(LossKind::kFilesDiffer); ++number) {
    const auto kind = static_cast<LossKind>(number);
    EXPECT_NE(PolicyOf(kind, RestoreKind::kRestore), LossPolicy::kAsk);
    EXPECT_NE(PolicyOf(kind, RestoreKind::kTakeover), LossPolicy::kRefuse);
    if (PolicyOf(kind, RestoreKind::kTakeover) == LossPolicy::kNote) continue;
    EXPECT_NE(PolicyOf(kind, RestoreKind::kDryRun), LossPolicy::kNote);
    EXPECT_TRUE(kind > LossKind::kNotKnown ||
                PolicyOf(kind, RestoreKind::kDrill) != LossPolicy::kNote);
  }
}

TEST(FitPlan, NamesWhatTheTargetWouldLose) {
  const RestorePlan plan{.database = DatabaseCopy{.office = {.version = 150'000,
                                                             .encoding = "UTF8",
                                                             .collate = "C.UTF-8",
                                                             .ctype = "C.UTF-8",
                                                             .icu = "id-ID"},
                                                  .oldest_version = 130'000}};
  const auto kinds = [&plan](const TargetFacts& target) {
    return KindsOfLosses(LossesOnTarget(plan, target));
  };
  EXPECT_EQ(kinds({.version = 180'000, .locale = {{"UTF8", "C.utf8", "C.utf8", "id_ID"}}}), "");
  EXPECT_EQ(kinds({.locale = {{"UTF8", "C.UTF-8", "C.UTF-8", ""}}}), "locale ");
  EXPECT_EQ(kinds({.version = 130'000}), "former-server ");
  EXPECT_EQ(kinds({.version = 120'000}), "older-server ");
  EXPECT_EQ(kinds({.extensions = {.missing = {"postgis"}, .refused = {{"pg_cron", "no"}}}}),
            "extension extension ");
  EXPECT_EQ(kinds({.keeps = {.modes = false}, .bases = {{"/a"}}}), "file-access stored-paths ");
}

TEST(FitPlan, OnlyACoarseDiskMayCutATime) {
  constexpr int64_t kSecond = 1'000'000'000, kLogged = 7 * kSecond + 123;
  EXPECT_TRUE(files::HasTime({.mtime_ns = 7 * kSecond, .ctime_ns = 9 * kSecond}, kLogged));
  EXPECT_TRUE(files::HasTime({.mtime_ns = kLogged - 23, .ctime_ns = 900}, kLogged));
  EXPECT_FALSE(files::HasTime({.mtime_ns = 7 * kSecond, .ctime_ns = 9 * kSecond + 1}, kLogged));
  EXPECT_FALSE(files::HasTime({.mtime_ns = 6 * kSecond, .ctime_ns = 9 * kSecond}, kLogged));
}

}  // namespace
}  // namespace kembar::restore
