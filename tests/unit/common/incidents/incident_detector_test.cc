// SPDX-License-Identifier: Apache-2.0
// When the records of a log are an incident, when it ends, and what the log's items say about it.
#include "tools/common/incidents/incident_detector.h"

#include <gtest/gtest.h>

#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/diagnosis/steps.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/missing_files.h"
#include "replicator/schema/writer.h"
#include "tools/common/incidents/incident_reader.h"

namespace kembar::incidents {
namespace {

constexpr int64_t kJudgedSecond = 1'000'000;
constexpr char kJudgedSource[] = "postgres/epns";

class JudgeTest : public testing::Test {
 protected:
  JudgeTest() {
    Rows(0, 600, "old");
    Commit();
    Pass(10);
  }
  void Append(const std::string& item, const std::string& payload, bool put = true,
              bool ends = true) {
    v1::Record record;
    record.set_index(++index_);
    log_us_ = std::max(log_us_, time_us_);
    record.set_time_us(log_us_);
    if (log_us_ != time_us_) record.set_clock_us(time_us_);
    record.set_kind(put ? v1::RECORD_KIND_PUT : v1::RECORD_KIND_DELETE);
    record.set_source(item.starts_with(kIncidentItems) ? "kembarctl/siti@tebo" : kJudgedSource);
    record.set_package(item.starts_with(kRowPrefix) ? "paket/1" : "-");
    record.set_item(item);
    record.set_payload(payload);
    record.set_batch_end(ends);
    detector_.Take(record);
  }
  // An empty `content` deletes the rows.
  void Rows(int from, int count, const std::string& content) {
    for (int n = from; n < from + count; ++n) {
      const std::string key = std::to_string(n);
      Append("row/public.bids/" + key, content + key, !content.empty(), false);
    }
  }
  void Commit(int64_t seconds_ago = 0) {
    Append(TransactionItem(kJudgedSource, true),
           capture::EncodeMarker(
               {.lsn = index_, .committed_us = time_us_ - seconds_ago * kJudgedSecond}));
  }
  void Pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      time_us_ += kJudgedSecond;
      detector_.Wait(kJudgedSecond);
    }
  }
  // Empties the table, and writes the incident as the agent does.
  Incident Damage() {
    Rows(0, 600, "");
    Commit();
    Pass(12);
    const Incident incident = Newest().incident;
    Append(IncidentItem(incident), EncodeIncident(incident));
    return incident;
  }
  void Claims(bool plain) {
    Append(std::string(kIncidentAcceptPrefix) + kJudgedSource, EncodeAcceptance({}));
    Append(WriterItemName(kJudgedSource, WriterItem::kClaim),
           EncodeWriterClaim({.id = "new", .plain_move_us = plain ? time_us_ : 0}));
  }
  // Ends a copy that lacks one row, has another one in an older form, and has five of its own.
  void CopyDiffers() {
    Rows(0, 1, "");
    Rows(1, 1, "older");
    Rows(700, 5, "own");
    Commit();
    Pass(12);
  }
  DetectedIncident Newest() const {
    return detector_.findings().empty() ? DetectedIncident() : detector_.findings().back();
  }
  bool Restored() const { return Newest().loss.back; }

  uint64_t index_ = 1;
  int64_t log_us_ = 0;  // the time_us of the last record
  int64_t time_us_ = 1'800'000'000 * kJudgedSecond;
  IncidentDetector detector_{kJudgedSource, {}, {.point = {index_, time_us_}}};
};

TEST_F(JudgeTest, ALossThatLastsIsAnIncident) {
  const uint64_t good = index_;
  const Incident incident = Damage();
  EXPECT_EQ(incident.last_good_index, good);
  EXPECT_EQ(incident.id, std::to_string(good + 1));
  EXPECT_EQ(incident.kind, IncidentKind::kRowsLost);
  EXPECT_EQ(Newest().loss.lost, 600U);
}

TEST_F(JudgeTest, RowsThatCameBeforeTheCopyOfATableDoNotMakeUpForItsLoss) {
  const TableName bids{"public", "bids"};
  Append(TableItem(bids), capture::EncodeTable({bids, bids, {{"id", "text"}}, {"id"}, ""}), true,
         false);
  Commit();
  Rows(600, 400, "new");
  Commit();
  Pass(1);
  Rows(0, 350, "");
  Commit();
  Pass(70);
  EXPECT_EQ(Newest().loss.lost, 350U);
  EXPECT_EQ(Newest().loss.packages.size(), 1U);
}

TEST_F(JudgeTest, APlainMovePermitsNoLossEvenAfterARestart) {
  Claims(true);
  const uint64_t good = index_ - 1;
  Claims(false);
  CopyDiffers();
  const Incident incident = Newest().incident;
  EXPECT_EQ(incident.last_good_index, good);
  EXPECT_EQ(Newest().loss.lost, 2U);
  Append(IncidentItem(incident), EncodeIncident(incident));
  EXPECT_FALSE(Restored());
  Rows(0, 2, "old");
  Commit();
  Pass(2);
  EXPECT_TRUE(Restored());
}

TEST_F(JudgeTest, AMoveByATakeoverOpensNone) {
  Claims(false);
  CopyDiffers();
  EXPECT_TRUE(detector_.findings().empty());
}

TEST_F(JudgeTest, AMoveDuringAnIncidentOpensNone) {
  const Incident open{.id = "7",
                      .source = kJudgedSource,
                      .kind = IncidentKind::kSetBack,
                      .time_us = time_us_,
                      .last_good_index = index_,
                      .last_good_time_us = time_us_};
  Append(IncidentItem(open), EncodeIncident(open));
  Claims(true);
  CopyDiffers();
  EXPECT_TRUE(detector_.findings().empty());
}

TEST_F(JudgeTest, AMoveEndsWithItsCopy) {
  Claims(true);
  Commit();
  CopyDiffers();
  EXPECT_TRUE(detector_.findings().empty());
}

TEST_F(JudgeTest, ItemsThatOnlyLookLikeRowsAreNoTable) {
  for (const bool put : {true, false}) {
    for (int n = 0; n < 600; ++n) Append("row/kas/" + std::to_string(n), "", put, false);
    Commit();
    Pass(12);
  }
  EXPECT_TRUE(detector_.findings().empty());
}

TEST_F(JudgeTest, ATableThatIsFilledAgainWithinTenSecondsIsNone) {
  Rows(0, 600, "");
  Commit();
  for (int second = 0; second < 10; ++second) {
    Pass(1);
    ASSERT_TRUE(detector_.findings().empty());
  }
  Rows(0, 300, "with a new column");
  Pass(5);  // the transaction is slow to arrive
  ASSERT_TRUE(detector_.findings().empty());
  Rows(300, 300, "with a new column");
  Commit(5);
  Pass(100);
  EXPECT_TRUE(detector_.findings().empty());
}

TEST_F(JudgeTest, ALossInsideAnOpenIncidentHasItsOwn) {
  const Incident first = Damage();
  Rows(1'000, 300, "new");
  Commit();
  Pass(5);
  const uint64_t good = index_;
  Rows(1'000, 300, "");
  Commit();
  Pass(12);
  ASSERT_EQ(detector_.findings().size(), 2U);
  EXPECT_EQ(Newest().incident.last_good_index, good);
  EXPECT_EQ(Newest().loss.lost, 300U);
  Append(IncidentEndItem(first), EncodeIncidentEnd({.by = "siti", .reason = "intended"}));
  Pass(100);
  ASSERT_EQ(detector_.findings().size(), 1U);
  EXPECT_EQ(Newest().incident.last_good_index, good);
}

TEST_F(JudgeTest, AClockThatWasAheadProlongsNoAnnouncement) {
  for (const int64_t jump_s : {7 * 3'600, -7 * 3'600}) {
    time_us_ += jump_s * kJudgedSecond;
    Commit();
    Append(ExpectationItem(jump_s > 0 ? kJudgedSource : ""), EncodeExpectation(3, "siti", ""));
  }
  Pass(15);
  const Incident incident = Damage();
  EXPECT_EQ(Newest().loss.lost, 600U);
  EXPECT_LE(incident.time_us, time_us_);
}

TEST_F(JudgeTest, NewRowsDoNotHideALossWhileTheAgentWasAway) {
  Pass(90'000);
  Rows(0, 600, "");
  Commit(80'000);
  Rows(1'000, 700, "new");
  Commit(60'000);
  ASSERT_FALSE(detector_.findings().empty());
  EXPECT_LT(Newest().incident.last_good_time_us, time_us_ - 80'000 * kJudgedSecond);
}

TEST_F(JudgeTest, TheLastGoodMomentIsBeforeTheSchemaLostTheTable) {
  const uint64_t good = index_;
  const TableName table{"public", "bids"};
  Append(
      TableItem(table),
      capture::EncodeTable({.name = table, .root = table, .columns = {{"id", "int"}}, .key = {}}));
  Append(kPreDataItem, "no tables");
  Commit();
  Rows(0, 600, "");
  Append(TableItem(table), "", false);
  Commit();
  Pass(12);
  EXPECT_EQ(Newest().incident.last_good_index, good);
}

TEST_F(JudgeTest, AnAnnouncementCoversItsTimeOnly) {
  Append(ExpectationItem(""), EncodeExpectation(60, "siti", ""));
  Rows(0, 300, "");
  Commit();
  Pass(61);
  EXPECT_TRUE(detector_.findings().empty());
  Rows(300, 300, "");
  Commit();
  Pass(12);
  EXPECT_EQ(Newest().loss.lost, 300U);
}

TEST_F(JudgeTest, OnlyTheLostKeysEndIt) {
  Damage();
  Rows(1'000, 600, "other bids");
  Commit();
  Pass(12);
  EXPECT_FALSE(Restored());
  Rows(0, 600, "with a new timestamp");
  Commit();
  Pass(12);
  EXPECT_TRUE(Restored());
}

TEST_F(JudgeTest, ARestoredDatabaseThatWasAcceptedEndsIt) {
  Damage();
  Append(std::string(kIncidentAcceptPrefix) + kJudgedSource, EncodeAcceptance({}));
  Rows(0, 600, "old");
  Commit();
  Pass(12);
  EXPECT_TRUE(Restored());
}

TEST_F(JudgeTest, AClosedIncidentStaysClosedAfterALateUpdate) {
  const Incident incident = Damage();
  Append(IncidentEndItem(incident), EncodeIncidentEnd({.by = "siti", .reason = "intended"}));
  Append(IncidentItem(incident), EncodeIncident(incident));
  Pass(100);
  EXPECT_TRUE(detector_.findings().empty());
  EXPECT_TRUE(detector_.registry().Open().empty());
}

TEST_F(JudgeTest, AnAcceptedTableMayLoseAnyRowsUntilItIsEmpty) {
  Append(RoutineItem("public.bids"), EncodeRoutine(true, ""));
  const uint64_t good = index_;
  for (int from = 0; from < 600; from += 50) {
    ASSERT_TRUE(detector_.findings().empty()) << from;
    Rows(from, 50, "");
    Commit();
    Pass(12);
  }
  EXPECT_EQ(Newest().loss.lost, 600U);
  EXPECT_EQ(Newest().incident.last_good_index, good);
}

TEST_F(JudgeTest, ANewRowDoesNotHideThatAnAcceptedTableWasEmptied) {
  Append(RoutineItem("public.bids"), EncodeRoutine(true, ""));
  Rows(0, 600, "");
  Commit();
  Rows(600, 1, "new");
  Commit();
  Pass(12);
  EXPECT_EQ(detector_.findings().size(), 1U);
}

TEST_F(JudgeTest, AnAcceptanceCanBeTakenBack) {
  for (const bool accepted : {true, false}) {
    Append(RoutineItem("public.bids"), EncodeRoutine(accepted, ""));
    Rows(accepted ? 0 : 300, 200, "");
    Commit();
    Pass(12);
    EXPECT_EQ(Newest().loss.lost, accepted ? 0U : 200U);
  }
}

TEST_F(JudgeTest, AStoredIncidentInAnAcceptedTableStaysOpen) {
  Append(RoutineItem("public.bids"), EncodeRoutine(true, ""));
  const Incident stored{.id = "7", .source = kJudgedSource, .last_good_index = index_};
  Rows(0, 300, "");
  Commit();
  Append(IncidentItem(stored), EncodeIncident(stored));
  Pass(12);
  EXPECT_EQ(Newest().loss.lost, 300U);
  EXPECT_FALSE(Restored());
}

TEST_F(JudgeTest, AStoredExpiryIsOneWarningAndNoIncident) {
  const Incident stored{.id = "7",
                        .source = kJudgedSource,
                        .time_us = time_us_,
                        .last_good_index = index_,
                        .tables = {"public.bids"},
                        .expiry = true};
  Rows(0, 300, "");
  Commit();
  Append(IncidentItem(stored), EncodeIncident(stored));
  Pass(4'000);
  Rows(300, 1, "");
  Commit();
  Pass(12);
  EXPECT_TRUE(detector_.findings().empty());
  EXPECT_EQ(LastGoodIndex(detector_.registry().Open()), 0U);
  const std::vector<Alarm> alarms = IncidentAlarms(detector_.registry());
  ASSERT_EQ(alarms.size(), 1U);
  EXPECT_EQ(alarms[0].condition, Condition::kRowsExpired);
}

// The folders "mini", "minimal" and "surat" have 200 files each. Rows need those of "surat".
class FilesJudgeTest : public testing::Test {
 protected:
  FilesJudgeTest() {
    for (const char* folder : {"mini", "minimal", "surat"}) Files(folder, /*put=*/true);
  }
  static std::string ItemOf(const std::string& folder, int n) {
    return DocumentItem(folder + "/" + std::to_string(n));
  }
  static Result<std::unordered_set<uint64_t>> Needed(uint64_t /*index*/) {
    std::unordered_set<uint64_t> needed;
    for (int n = 0; n < 200; ++n) needed.insert(LossId(ItemOf("surat", n)));
    return needed;
  }
  void Append(const std::string& item, const std::string& payload, bool ends = true) {
    v1::Record record;
    record.set_index(++index_);
    record.set_time_us(kNowUs);
    record.set_kind(payload.empty() ? v1::RECORD_KIND_DELETE : v1::RECORD_KIND_PUT);
    record.set_source(item.starts_with(kRoutinePrefix) ? "kembarctl/siti@tebo" : source_);
    record.set_package("-");
    record.set_item(item);
    record.set_payload(payload);
    record.set_batch_end(ends);
    detector_.Take(record);
  }
  void Files(const std::string& folder, bool put) {
    for (int n = 0; n < 200; ++n) {
      Document file{.path = folder + "/" + std::to_string(n), .size = 1};
      file.chunks = {file.sha256 = Sha256({file.path})};
      Append(ItemOf(folder, n), put ? EncodeDocument(file) : "", n == 199);
    }
  }
  size_t IncidentsAfterDeleting(const std::string& folder) {
    Files(folder, /*put=*/false);
    detector_.Conclude();
    return detector_.findings().size();
  }

  static constexpr int64_t kNowUs = 1'800'000'000 * kJudgedSecond;
  const std::string source_ = "documents/files";
  uint64_t index_ = 1;
  IncidentDetector detector_{source_, {}, {.point = {1, kNowUs}, .find_needed = Needed}};
};

TEST_F(FilesJudgeTest, AnAcceptedFolderCoversNoOther) {
  Append(RoutineItem("mini/"), EncodeRoutine(true, ""));
  EXPECT_EQ(IncidentsAfterDeleting("mini"), 0U);
  ASSERT_EQ(IncidentsAfterDeleting("minimal"), 1U);
  EXPECT_EQ(detector_.findings()[0].loss.lost, 200U);
}

TEST_F(FilesJudgeTest, AnAcceptedFolderCoversNoFileThatAPackageNeeds) {
  Append(RoutineItem("surat/"), EncodeRoutine(true, ""));
  EXPECT_EQ(IncidentsAfterDeleting("surat"), 1U);
}

TEST_F(FilesJudgeTest, DeletionsThatAPersonHasConfirmedAreNoIncident) {
  Append(kIncidentAcceptPrefix + source_, EncodeAcceptance({.deletions = 200}));
  EXPECT_EQ(IncidentsAfterDeleting("mini"), 0U);
  EXPECT_EQ(IncidentsAfterDeleting("surat"), 1U);
}

TEST_F(FilesJudgeTest, TheLastGoodPointIsBeforeTheEncryptedCopies) {
  const uint64_t good = index_;
  Append(MissingFilesItem(source_), EncodeMissingState(MissingState::kMany));
  Files("locked", /*put=*/true);
  ASSERT_EQ(IncidentsAfterDeleting("surat"), 1U);
  EXPECT_EQ(detector_.findings()[0].incident.last_good_index, good);
}

TEST(FoldersOfLoss, AreTheDeepestOnesAndLeaveOutAFewFiles) {
  using Paths = std::vector<std::string>;
  const Paths paths = {"a/mini/1/x", "a/mini/12/x", "a/mini/y", "b/c/x", "b/c/y", "z"};
  EXPECT_EQ(FoldersOfLoss(paths, 4), Paths{"a/mini/"});
  EXPECT_EQ(FoldersOfLoss(paths, 2), (Paths{"a/mini/", "b/c/"}));
  EXPECT_EQ(FoldersOfLoss(paths, 1), Paths());
}

TEST(IncidentBook, ALossOutsideThePackagesOffersToAcceptItAndNoTakeover) {
  const auto advice = [](const Alarm& alarm) { return AdviceOf(alarm).English(); };
  Incident rows{.id = "9", .source = kJudgedSource, .tables = {"public.sesi"}};
  EXPECT_EQ(SeverityOf(IncidentAlarm(rows)), Severity::kCritical);
  EXPECT_TRUE(advice(IncidentAlarm(rows)).contains("incident accept --table public.sesi"));
  EXPECT_TRUE(advice(IncidentAlarm(rows)).contains("--table public.sesi --as-of last-good"));
  EXPECT_FALSE(advice(IncidentAlarm(rows)).contains("takeover"));
  rows.packages = 1;
  EXPECT_FALSE(advice(IncidentAlarm(rows)).contains("incident accept"));
  EXPECT_TRUE(advice(IncidentAlarm(rows)).contains("takeover"));
  const Alarm files = IncidentAlarm(
      {.id = "9", .source = "documents/a", .kind = IncidentKind::kFilesLost, .folders = {"mini/"}});
  EXPECT_TRUE(advice(files).contains("incident accept --folder mini "));
  EXPECT_TRUE(advice(files).contains("--path mini --as-of last-good"));
  EXPECT_FALSE(advice(WithoutFileNames(files)).contains("mini"));
}

// Overwrites so many of 5,000 files of packages, `rounds` times. Each version has this age.
size_t IncidentsAfterOverwriting(int files, int rounds, int64_t age_hours) {
  constexpr int64_t kNowUs = 1'800'000'000 * kJudgedSecond;
  IncidentDetector detector("documents/files", {}, {.point = {1, kNowUs}});
  v1::Record record;
  record.set_index(1);
  record.set_time_us(kNowUs);
  record.set_kind(v1::RECORD_KIND_PUT);
  record.set_source("documents/files");
  record.set_package("paket/1");
  for (int round = 0; round <= rounds; ++round) {
    const int count = round == 0 ? 5'000 : files;
    for (int n = 0; n < count; ++n) {
      const Digest content = Sha256({std::to_string(round * 5'000 + n)});
      const Document file{.path = std::to_string(n),
                          .size = 1,
                          .mtime_ns = (kNowUs - age_hours * 3'600 * kJudgedSecond) * 1'000,
                          .sha256 = content,
                          .chunks = {content}};
      record.set_index(record.index() + 1);
      record.set_item(DocumentItem(file.path));
      record.set_payload(EncodeDocument(file));
      record.set_batch_end(n + 1 == count);
      detector.Take(record);
    }
  }
  detector.Conclude();
  return detector.findings().size();
}

TEST(OverwrittenFiles, AHundredOldOnesAreAnIncidentWhateverTheirShare) {
  EXPECT_EQ(IncidentsAfterOverwriting(100, 1, 25), 1U);
  EXPECT_EQ(IncidentsAfterOverwriting(99, 3, 25), 0U);
  EXPECT_EQ(IncidentsAfterOverwriting(900, 1, 23), 0U);
}

TEST(IncidentBook, AnIncidentThatCannotBeReadStillRaisesItsAlarm) {
  for (const char* payload :
       {"", "[1]", "{\"kind\":7,\"value\":\"x\",\"examples\":3,\"lost\":-1}"}) {
    IncidentRegistry registry;
    registry.Take("incident/42/documents/berkas", payload, 50, 7, "");
    EXPECT_EQ(LastGoodIndex(registry.Open()), 41U);
    ASSERT_EQ(IncidentAlarms(registry).size(), 1U);
    EXPECT_EQ(IncidentAlarms(registry)[0].condition, Condition::kFilesLost);
  }
}

TEST(IncidentBook, TheAlarmNamesPackagesAndRupiahInBothLanguages) {
  const Incident incident{
      .id = "9", .source = kJudgedSource, .packages = 12, .value = "1500000.50"};
  IncidentRegistry registry;
  registry.Take(IncidentItem(incident), EncodeIncident(incident), 50, 7, "");
  const Alarm alarm = IncidentAlarms(registry).at(0);
  EXPECT_EQ(SeverityOf(alarm), Severity::kCritical);
  EXPECT_NE(AlarmText(alarm).find("12 packages worth Rp 1,500,000.50."), std::string::npos);
  EXPECT_NE(AlarmText(alarm, Language::kIndonesian).find("12 paket senilai Rp 1.500.000,50."),
            std::string::npos);
}

}  // namespace
}  // namespace kembar::incidents
