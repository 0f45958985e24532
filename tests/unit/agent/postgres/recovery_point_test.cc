// SPDX-License-Identifier: Apache-2.0
// recovery_point_test.cc — what holds back the recovery point of a database, and that of a
// directory.
#include "tools/agent/postgres/stream/recovery_point.h"

#include <gtest/gtest.h>

#include "tools/agent/documents/watermark.h"
#include "tools/agent/postgres/jobs/catalog_watch.h"
#include "tools/agent/postgres/jobs/side_jobs.h"

namespace kembar::agent {
namespace {

// The recovery point of a sample at this second is one second earlier.
CaptureRecoveryPoint::Sample SampleAtSecond(int64_t second, uint64_t written, uint64_t covered) {
  return {.time_us = second * 1'000'000,
          .confirmed_us = second * 1'000'000,
          .written = written,
          .covered = covered};
}

TEST(CaptureMoment, WaitsForTheStreamAndForTheLog) {
  CaptureRecoveryPoint recovery_point;
  EXPECT_EQ(recovery_point.Advance(SampleAtSecond(10, 100, 100)), 9'000'000);
  EXPECT_EQ(recovery_point.Advance(SampleAtSecond(12, 200, 150)), std::nullopt);
  EXPECT_EQ(recovery_point.Advance(SampleAtSecond(14, 300, 250)), 11'000'000)
      << "the server is always ahead";
  CaptureRecoveryPoint::Sample copying = SampleAtSecond(16, 300, 300);
  copying.batches_sent = 7;
  EXPECT_EQ(recovery_point.Advance(copying), 13'000'000) << "the copy of a table is on its way";
  EXPECT_EQ(recovery_point.Advance(copying), std::nullopt);
}

TEST(CaptureMoment, WaitsForWhatIsNotStreamed) {
  CaptureRecoveryPoint recovery_point;
  CaptureRecoveryPoint::Sample sample = SampleAtSecond(10, 100, 100);
  sample.confirmed_us = 0;
  EXPECT_EQ(recovery_point.Advance(sample), std::nullopt);
  sample.confirmed_us = 5'000'000;
  EXPECT_EQ(recovery_point.Advance(sample), 4'000'000);
  sample = SampleAtSecond(50, 100, 100);
  sample.has_large_objects = true;
  EXPECT_EQ(recovery_point.Advance(sample), 9'000'000) << "there was none at the last look";
  recovery_point.NoteLargeObjects(40'000'000);
  EXPECT_EQ(recovery_point.Advance(sample), 39'000'000);
}

TEST(CatalogWatch, TheMarkLastsFromTheHarmUntilTheCopy) {
  const std::set<TableName> tables = {{"public", "new"}}, none;
  CatalogWatch watch;
  watch.NoteChecked({"1", "a"}, {});
  EXPECT_FALSE(watch.NoteCatalogProbe({100, "1"}));
  EXPECT_FALSE(watch.NeedsCatalogProbe(99));
  EXPECT_TRUE(watch.NeedsCatalogProbe(100));
  EXPECT_EQ(watch.NoteHarm(7), std::nullopt);
  EXPECT_TRUE(watch.NoteCatalogProbe({200, "2"}));
  EXPECT_TRUE(watch.NeedsCatalogProbe(199)) << "the check may fail";
  watch.NoteChecked({"2", "b"}, tables);
  EXPECT_EQ(watch.Renew(), std::nullopt);
  EXPECT_EQ(watch.NoteHarm(8), tables);
  watch.NoteCopied({"1", "a"}, {});
  EXPECT_EQ(watch.Renew(), std::nullopt) << "that snapshot is older than the table";
  watch.NoteChecked({"2", "b"}, tables);
  watch.NoteCopied({"2", "c"}, {});
  EXPECT_EQ(watch.Renew(), none);
  EXPECT_EQ(capture::EncodeUncopied(tables), R"({"tables":[{"schema":"public","table":"new"}]})");
}

TEST(CatalogWatch, AHiddenCommitAndAFailedLookCountAsANewTable) {
  const std::set<TableName> unnamed = {{"public", "?"}}, none;
  CatalogWatch watch;
  watch.NoteCatalogProbe({100, "1", {{8, unnamed}}});
  EXPECT_EQ(watch.NoteHarm(7), std::nullopt);
  EXPECT_EQ(watch.NoteHarm(8), unnamed);
  watch.NoteChecked({"1", "a"}, {});
  EXPECT_EQ(watch.Renew(), std::nullopt);
  watch.NoteCatalogProbe({200, "1"});
  watch.NoteChecked({"1", "a"}, {});
  EXPECT_EQ(watch.Renew(), none);
  watch.NoteFailedProbe();
  EXPECT_TRUE(watch.NeedsCheck({"1", "a"}));
  EXPECT_NE(watch.NoteHarm(9), std::nullopt);
}

TEST(CatalogWatch, AnExcludedTableRestsAfterItHasSpoiltADump) {
  const TableName work{"s", "work"}, lasting{"s", "lasting"};
  const postgres::CatalogStamp stamp{"1", "a", {{work, "1"}}};
  CatalogWatch watch;
  EXPECT_FALSE(watch.ExcuseDump(stamp, 100)) << "the SQL of the log is not known";
  watch.NoteSql(stamp, {work}, 100);
  EXPECT_FALSE(watch.NeedsDump({"2", "a", {{work, "2"}}}, 99));
  EXPECT_TRUE(watch.NeedsDump({"2", "a", {{work, "2"}, {lasting, "1"}}}, 99));
  EXPECT_TRUE(watch.NeedsDump({"1", "b"}, 99));
  EXPECT_TRUE(watch.NeedsDump(stamp, 100)) << "its DROP was rolled back";
  EXPECT_FALSE(watch.ExcuseDump({"1", "b"}, 200));
  EXPECT_TRUE(watch.ExcuseDump(stamp, 200));
  EXPECT_FALSE(watch.NeedsDump(stamp, 199));
  watch.NoteSql(stamp, {}, 300);
  EXPECT_FALSE(watch.NeedsDump(stamp, 300));
}

TEST(CatalogWatch, OnlyACorrectedClockTakesAConfirmationBack) {
  CatalogWatch watch;
  watch.NoteConfirmed(20);
  watch.NoteConfirmed(10);
  EXPECT_EQ(watch.confirmed_us(), 20);
  watch.NoteTime(15);
  EXPECT_EQ(watch.confirmed_us(), 0);
}

TEST(CatalogWatch, ConstantChangesSpaceTheDumps) {
  SideJobs jobs({}, 0);
  int dumps = 0;
  for (int64_t now_ms = 0; now_ms < 100'000; now_ms += 100) {
    jobs.Want(SideJob::kDump);
    if (!jobs.IsDue(SideJob::kDump, {.now_ms = now_ms})) continue;
    jobs.NoteEnded(SideJob::kDump, {}, now_ms, now_ms);
    ++dumps;
  }
  EXPECT_EQ(dumps, 19);
}

TEST(Watermark, WaitsForEarlierFilesOnly) {
  documents::Watermark watermark;
  documents::Candidates files(1);
  EXPECT_EQ(watermark.Advance(10, 10, files, {}), 10);
  files.Add("open.pdf");
  EXPECT_EQ(watermark.Advance(20, 20, files, {}), 10);
  files.Add("later.pdf");
  files.Touch("open.pdf");
  EXPECT_EQ(watermark.Advance(30, 30, files, {}), 10);
  EXPECT_EQ(watermark.WaitsFor(files, 30), "") << "it has not waited long";
  EXPECT_EQ(watermark.WaitsFor(files, 60'000'000'000), "open.pdf");
  files.Erase("open.pdf");
  EXPECT_EQ(watermark.Advance(40, 40, files, {}), 20);
  files.Erase("later.pdf");
  EXPECT_EQ(watermark.Advance(0, 50, files, {}), 20) << "it may only be hidden";
  EXPECT_EQ(watermark.Advance(60, 60, files, {{"gone.pdf", 55}}), 20);
  EXPECT_EQ(watermark.Advance(70, 70, files, {}), 70);
}

}  // namespace
}  // namespace kembar::agent
