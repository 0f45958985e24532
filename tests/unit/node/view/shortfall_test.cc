// SPDX-License-Identifier: Apache-2.0
// shortfall_test.cc — which half of a change spoils a package, and what brings it back.
#include "replicator/plan/shortfall.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "replicator/content/initial_syncs.h"
#include "replicator/content/local_log_history.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/plan/late_files.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class ShortfallTest : public ::testing::Test, protected MemoryLog {
 protected:
  using SentenceList = std::vector<std::string>;
  static constexpr char kRows[] = "postgres/db", kFiles[] = "documents/files", kTender[] = "p/1";

  void Put(const std::string& source, const std::string& item, const std::string& payload = {}) {
    AppendRecord({.source = source, .package = kNoPackage, .item = item, .payload = payload});
  }
  // Both are one transaction, and return its end.
  uint64_t Row(const std::string& key, const std::string& content, const std::string& path = {}) {
    Record row{
        .source = kRows, .package = kTender, .item = "row/s.bid/" + key, .payload = content + path};
    if (!path.empty()) row.documents = {DocumentItem(path)};
    AppendRecord(row);
    Put(kRows, TransactionItem(kRows, true));
    return last_;
  }
  uint64_t RowOfFile(const std::string& path, uint64_t size) {
    Put(kRows, "row/s.blob/7", path + std::to_string(size));
    Put(kRows, AttachmentItem({HolderOfPackage(kTender), 2}),
        EncodeAttachment({"row/s.bid/7", kTender, {{"s.blob", "7"}}}));
    Put(kRows, AttachmentItem({HolderOfNumber("s.blob", "7"), 1}),
        EncodeAttachment({"row/s.blob/7", kNoPackage, {}, DocumentItem(path), {size}}));
    return Row("7", "7");
  }
  void File(const std::string& path, const std::string& content, int64_t written_us = 0) {
    const Digest hash = Sha256({content});
    Put(kFiles, DocumentItem(path),
        EncodeDocument({.path = path,
                        .size = content.size(),
                        .sha256 = hash,
                        .chunks = std::vector(content.empty() ? 0 : 1, hash),
                        .ctime_ns = written_us * 1'000}));
  }
  void Delete(const std::string& path) {
    Record record{.source = kFiles, .package = kNoPackage, .item = DocumentItem(path)};
    record.kind = RecordKind::kDelete;
    AppendRecord(record);
  }
  void Report(int64_t until_us, const std::string& source = kFiles) {
    Put("agent/spse", kProgressPrefix + source, EncodeCaptureReport({.until_us = until_us}));
  }
  void Safe() { Report(time_us_); }

  SentenceList Unfinished(uint64_t as_of) {
    LocalLogHistory history(&store_, {.log = kLog});
    return FindCapturesAsOf(&history, as_of, last_)->unfinished;
  }
  // The commands, and then the files for which there is none.
  SentenceList Found(const DocumentsHere& here = {}) {
    LocalLogHistory history(&store_, {.log = kLog, .documents = here});
    const Shortfall found = FindShortfall(&history, {last_, last_, 0, {kTender}},
                                          *FindCapturesAsOf(&history, last_, last_));
    EXPECT_EQ(found.unknown.English(), "");
    doubtful_ = std::ranges::any_of(found.spoiled, &Spoiled::IsDoubtful);
    SentenceList sentences;
    for (const Spoiled& one : found.spoiled) sentences.push_back(one.Command());
    for (const LackedFiles& one : found.incomplete)
      sentences.insert(sentences.end(), one.files.begin(), one.files.end());
    return sentences;
  }
  static std::string RowsBack(uint64_t index) {
    return "restore package p/1 --as-of " + std::to_string(index) + " --overwrite";
  }
  static std::string FileBack(const std::string& path, uint64_t index) {
    return "restore documents --path " + path + " --as-of " + std::to_string(index) +
           " --overwrite";
  }

  bool doubtful_ = false;  // of the last call of Found
};

TEST_F(ShortfallTest, AFirstCopyEndsWithItsLastFileOnceAReportSaysSo) {
  Put(kFiles, "writer/documents/files/claim");
  EXPECT_EQ(Unfinished(last_), SentenceList{kFiles});
  Report(0);
  File("a", "1");
  File("b", "2");
  const uint64_t copied = last_;
  EXPECT_EQ(Unfinished(copied), SentenceList{kFiles});
  Safe();
  EXPECT_EQ(Unfinished(copied - 1), SentenceList{kFiles});
  EXPECT_EQ(Unfinished(copied), SentenceList());
  Report(0);  // an agent that starts with a wrong clock knows no recovery point
  EXPECT_EQ(Unfinished(last_), SentenceList());
  EXPECT_FALSE(UnfinishedInitialSyncs(store_, kLog, last_)->of_files);
}

TEST_F(ShortfallTest, ACountOfPackagesReadsNoMoreAsAnInitialSyncGoesOn) {
  const auto reads = [this] {
    for (int i = 0; i < 50; ++i) Report(0);
    store_.picked.clear();
    EXPECT_TRUE(UnfinishedInitialSyncs(store_, kLog, last_)->of_files);
    return store_.picked.size();
  };
  const size_t at_first = reads();
  EXPECT_EQ(reads(), at_first);
}

TEST_F(ShortfallTest, EachDatabaseHasItsOwnFirstTransactionAndPackagesNeedNoSchema) {
  Report(0, kRows);
  Row("1", "bid");
  EXPECT_EQ(Unfinished(last_), SentenceList{kRows});
  EXPECT_FALSE(UnfinishedInitialSyncs(store_, kLog, last_)->of_rows);
  Put(kRows, kPostDataItem, "SELECT");
  Put("postgres/new", "writer/postgres/new/claim");
  Put("postgres/new", TransactionItem("postgres/new", false));
  EXPECT_EQ(Unfinished(last_), SentenceList{"postgres/new"});
  Put("postgres/new", TransactionItem("postgres/new", true));
  EXPECT_EQ(Unfinished(last_), SentenceList());
}

TEST_F(ShortfallTest, ADamagedRecordEndsNoInitialSync) {
  Report(0, kRows);
  Put(kRows, "table/s.bid", "{}");
  ASSERT_TRUE(store_.CorruptFrame(kLog, last_));
  Report(0);
  Safe();
  ASSERT_TRUE(store_.CorruptFrame(kLog, last_));
  const InitialSyncs unfinished = *UnfinishedInitialSyncs(store_, kLog, last_);
  EXPECT_TRUE(unfinished.of_rows);
  EXPECT_TRUE(unfinished.of_files);
}

TEST_F(ShortfallTest, AFirstCopyOfRowsEndsWithItsLastTable) {
  capture::TableShape table{{"s", "bid"}, {"s", "bid"}, {}, {}};
  const auto expect = [&](const std::string& storage, const SentenceList& sources) {
    table.storage = storage;
    Put(kRows, "table/s.bid", capture::EncodeTable(table));
    Row("1", "bid");
    EXPECT_EQ(Unfinished(last_), sources) << last_;
  };
  Report(0, kRows);
  Put(kRows, kPostDataItem, "SELECT");
  expect("", {});  // the agent refuses this table
  table.identity.database = "1/2";
  table.identity.table = 7;
  expect("", {kRows});
  expect("1", {});
  Report(time_us_, kRows);
  expect("", {});  // a later migration is no initial sync
  Put("kembarctl/siti", WriterItemName(kRows, WriterItem::kMove),
      EncodeWriterOrder({.initial_sync_lost = true}));
  EXPECT_EQ(UnfinishedInitialSyncs(store_, kLog, last_)->lost_at, last_);
}

TEST_F(ShortfallTest, AnEarlierRecordLacksTheFilesThatWereOnTheirWay) {
  Report(10);
  const uint64_t chosen = Row("1", "bid");
  Report(20);
  File("before", "1", 25);
  const uint64_t arrived = last_;
  File("after", "2", 35);
  Report(40);
  File("wrong clock", "3", 5);
  LocalLogHistory history(&store_, {.log = kLog});
  EXPECT_FALSE(FindLateFiles(&history, {chosen, last_, 20})->possible);
  const LateFiles late = *FindLateFiles(&history, {chosen, last_, 30});
  EXPECT_TRUE(late.possible);
  ASSERT_EQ(late.known.size(), 1U);
  EXPECT_EQ(late.known[0].Command(), FileBack("before", arrived));
}

TEST_F(ShortfallTest, AnEarlierRecordLacksAMigrationThatWasSeenLater) {
  const uint64_t chosen = Row("1", "bid");
  Report(20, kRows);
  Put(kRows, "table/s.new", "{}");
  Report(40, kRows);
  LocalLogHistory history(&store_, {.log = kLog});
  EXPECT_FALSE(*MayLackMigration(&history, kRows, {chosen, last_, 20}));
  EXPECT_TRUE(*MayLackMigration(&history, kRows, {chosen, last_, 30}));
}

TEST_F(ShortfallTest, ACaptureCountsFromItsFirstSignUntilItIsRetired) {
  const auto expect = [this](const SentenceList& sources) {
    EXPECT_EQ(Unfinished(last_), sources) << last_;
  };
  Put(kFiles, "writer/documents/files/claim");
  expect({kFiles});
  Report(0);
  expect({kFiles});
  Safe();
  expect({});
  Put("documents/more", "writer/documents/more/claim");
  expect({"documents/more"});
  Put("kembarctl/siti", "retired/documents/more");
  expect({});
  Put("agent/spse", "trouble/documents/more");
  expect({"documents/more"});
  Put("kembarctl/siti", "retired/documents/more");
  expect({});
}

TEST_F(ShortfallTest, OnlyOlderPackagesMayLackTheFilesOfALostFirstCopy) {
  const auto move = [this](bool lost) {
    Put("kembarctl/siti", WriterItemName(kFiles, WriterItem::kMove),
        EncodeWriterOrder({.initial_sync_lost = lost}));
    Safe();
  };
  const auto may_lack = [this](const char* package) {
    return *MayHaveLostFiles(store_, kLog, *UnfinishedInitialSyncs(store_, kLog, last_), package);
  };
  Row("1", "bid");
  move(false);
  EXPECT_FALSE(may_lack(kTender));
  move(true);
  AppendRecord({.source = kRows, .package = "p/2", .item = "row/s.bid/2"});
  move(false);
  EXPECT_TRUE(may_lack(kTender));
  EXPECT_FALSE(may_lack("p/2"));
}

TEST_F(ShortfallTest, ALargeValueMayHaveLeftForAFileThatNoRuleKnows) {
  Row("1", std::string(5'000, 'b'));
  Row("2", "a short remark");
  Safe();
  const uint64_t whole = Row("2", "");
  EXPECT_EQ(Found(), SentenceList());
  Row("1", "a.pdf");
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole)});
  Safe();
  EXPECT_EQ(Found(), SentenceList());
}

TEST_F(ShortfallTest, RowsGoBackOnlyToJustBeforeTheChangeThatSpoils) {
  Row("1", "bid");
  Safe();
  const uint64_t late = Row("2", "accepted before the moment, and recorded after it");
  Row("1", "", "a.tmp");
  Row("1", "", "a.pdf");
  EXPECT_EQ(Found(), SentenceList{RowsBack(late)});
  File("a.pdf", "bid");
  EXPECT_EQ(Found(), SentenceList());
}

TEST_F(ShortfallTest, HalfOfATransactionNeitherSpoilsNorHides) {
  const auto half = [this](std::vector<std::string> documents) {
    Record row{.source = kRows, .package = kTender, .item = "row/s.bid/1"};
    row.documents = std::move(documents);
    AppendRecord(row);
  };
  Row("1", "bid");
  Safe();
  half({DocumentItem("a.pdf")});
  EXPECT_EQ(Found(), SentenceList());
  const uint64_t whole = Row("1", "bid");
  Safe();
  Row("1", "", "a.pdf");
  half({});
  Put(kRows, TransactionItem(kRows, false));
  File("other", "1");
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole)});
}

TEST_F(ShortfallTest, AReplacedFileMayFitOnlyHalfOfATransaction) {
  File("a", "bid");
  const uint64_t whole = RowOfFile("a", 3);
  Safe();
  File("a", "longer");
  Put(kRows, AttachmentItem({HolderOfNumber("s.blob", "7"), 1}),
      EncodeAttachment({"row/s.blob/7", kNoPackage, {}, DocumentItem("a"), {6}}));
  Put(kRows, TransactionItem(kRows, false));
  EXPECT_EQ(Found(), SentenceList{FileBack("a", whole + 1)});
}

TEST_F(ShortfallTest, TwoRowsThatWereWholeAtDifferentRecordsGetTwoCommands) {
  File("a0", "one");
  File("b0", "two");
  Row("1", "", "a0");
  Row("2", "", "b0");
  Safe();
  const uint64_t first = Row("2", "", "b1");
  Row("1", "", "a1");
  File("b2", "two");
  const uint64_t second = Row("2", "", "b2");
  Row("2", "", "b3");
  EXPECT_EQ(Found(), (SentenceList{RowsBack(second),
                                   RowsBack(first) + " --keep document/b1 --keep row/s.bid/2"}));
}

TEST_F(ShortfallTest, GoingBackDoesNotDoubleARowWithAnotherKey) {
  Row("2", "price");
  const uint64_t whole = Row("1", "bid");
  Safe();
  Row("1", "", "a.pdf");
  Record gone{.source = kRows, .package = kTender, .item = "row/s.bid/2"};
  gone.kind = RecordKind::kDelete;
  AppendRecord(gone);
  Row("3", "price");
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole) + " --keep row/s.bid/2"});
  EXPECT_FALSE(doubtful_);
}

TEST_F(ShortfallTest, ANewUploadAndAnOldGapSpoilNothing) {
  Row("1", "bid");
  Row("1", "", "old.pdf");
  Row("3", "one bid");
  Safe();
  Row("2", "", "new.pdf");
  Row("3", "two bids");
  EXPECT_EQ(Found(), (SentenceList{"new.pdf", "old.pdf"}));
}

TEST_F(ShortfallTest, AContentMayLeaveForTheFileOfANewRow) {
  const uint64_t whole = Row("1", "bid");
  Safe();
  Row("2", "", "a.pdf");
  Row("1", "");
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole)});
  EXPECT_TRUE(doubtful_);
}

TEST_F(ShortfallTest, ARenamedFileNeedsACommandOnlyIfItsRowIsAhead) {
  File("a", "bid");
  const uint64_t whole = Row("1", "", "a");
  Safe();
  Delete("a");
  EXPECT_EQ(Found(), SentenceList());
  Row("1", "", "b");
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole)});
  File("b", "converted");
  EXPECT_EQ(Found(), SentenceList());
}

TEST_F(ShortfallTest, EitherHalfOfAConversionInPlaceSpoils) {
  File("a", "bid");
  RowOfFile("a", 3);
  Safe();
  File("a", "larger");
  EXPECT_EQ(Found(), SentenceList{FileBack("a", last_ - 1)});
  const uint64_t whole = RowOfFile("a", 6);
  EXPECT_EQ(Found(), SentenceList());
  RowOfFile("a", 9);
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole)});
}

TEST_F(ShortfallTest, AnEmptiedFileIsNamedAndItsContentIsOffered) {
  File("empty", "");
  Row("2", "", "empty");
  File("a", "bid");
  Row("1", "", "a");
  Safe();
  const SentenceList sentences{FileBack("a", last_), "a"};
  File("a", "");
  File("a", "");
  EXPECT_EQ(Found(), sentences);
  Safe();
  EXPECT_EQ(Found(), sentences);
  EXPECT_TRUE(doubtful_);
  File("a", "again");
  EXPECT_EQ(Found(), SentenceList());
}

TEST_F(ShortfallTest, AnOldMismatchGetsTheNewestVersionThatFitsAndIsWhole) {
  File("a", "bid");
  const uint64_t first = RowOfFile("a", 3);
  File("a", "BID");
  File("a", "b");
  File("a", "");
  Safe();
  EXPECT_EQ(Found(), (SentenceList{FileBack("a", first + 1), "a"}));
  const DocumentsHere here{.missing = std::make_shared<const PackedIndices>(std::set{first + 1})};
  EXPECT_EQ(Found(here), (SentenceList{FileBack("a", first), "a"}));
  RowOfFile("a", 0);
  EXPECT_EQ(Found(), SentenceList());
}

TEST_F(ShortfallTest, AFileThatWasEmptiedInTheLastSecondIsNotSetBackUnasked) {
  File("a", "");
  File("a", "bid");
  const DocumentsHere lost{.missing = std::make_shared<const PackedIndices>(std::set{last_})};
  Row("1", "", "a");
  Report(time_us_, kRows);
  Safe();
  File("a", "", time_us_ + 1);
  EXPECT_EQ(Found(), (SentenceList{FileBack("a", last_ - 1), "a"}));
  EXPECT_EQ(Found(lost), SentenceList{"a"});
}

TEST_F(ShortfallTest, WhatAPathHeldForSomebodyElseIsNotOffered) {
  File("a", "another bid");
  Delete("a");
  File("a", "");
  Row("1", "", "a");
  Safe();
  EXPECT_EQ(Found(), SentenceList{"a"});
}

TEST_F(ShortfallTest, GoingBackKeepsWhatHasBecomeRightSince) {
  File("b", "withdrawn");
  Row("1", "bid");
  Row("2", "", "b");
  Safe();
  const uint64_t whole = Row("3", "", "c.tmp");
  Row("1", "", "a");
  File("b", "valid");
  File("c", "moved");
  Row("3", "", "c");
  EXPECT_EQ(Found(), SentenceList{RowsBack(whole) +
                                  " --keep document/b --keep document/c.tmp --keep row/s.bid/3"});
}

TEST_F(ShortfallTest, ALateDeletionIsNamedUnlessTheContentHasAnotherName) {
  for (const char* path : {"early", "-a", "b", "moved"}) File(path, path);
  Delete("early");
  Safe();
  const uint64_t whole = last_;
  for (const char* path : {"-a", "b", "moved"}) Delete(path);
  File("elsewhere", "moved");
  EXPECT_EQ(Found(), SentenceList{FileBack("document/-a --path b", whole)});
}

TEST_F(ShortfallTest, AFirstCopyIsUnfinishedUntilItsLastBatch) {
  Report(0, kRows);
  Put(kRows, kPostDataItem, "sql");
  Put(kRows, TransactionItem(kRows, false));
  EXPECT_EQ(Unfinished(last_), SentenceList{kRows});
  Put(kRows, TransactionItem(kRows, true));
  EXPECT_EQ(Unfinished(last_), SentenceList());
}

TEST_F(ShortfallTest, ADeletionIsNoLossWhileItsOwnPackageHasTheContent) {
  const auto record = [this](const char* package, const std::string& path, RecordKind kind) {
    Record one{.source = kFiles, .package = package, .item = DocumentItem(path)};
    one.kind = kind;
    if (kind == RecordKind::kPut)
      one.payload = EncodeDocument({.path = path, .mtime_ns = time_us_});
    AppendRecord(one);
  };
  for (const char* path : {"new", "archived"}) record(kTender, path, RecordKind::kPut);
  record("p/2", "form", RecordKind::kPut);
  Safe();
  record(kTender, "new", RecordKind::kDelete);
  EXPECT_EQ(Found(), SentenceList());
  record("p/3", "equal", RecordKind::kPut);
  record("p/2", "form", RecordKind::kDelete);
  EXPECT_EQ(Found(), SentenceList{FileBack("form", last_ - 1)});
}

TEST_F(ShortfallTest, ADeletionThatHasWaitedForItsCopiesIsRealOnceTheRowsHavePassedIt) {
  const auto report_rows = [this] {
    Put("agent/spse", "progress/postgres/db", EncodeCaptureReport({.until_us = time_us_}));
  };
  Put(kFiles, "document/a", EncodeDocument({.path = "a", .ctime_ns = 1}));
  report_rows();
  Safe();
  Delete("a");
  EXPECT_EQ(Found(), SentenceList{FileBack("a", last_ - 1)});
  report_rows();
  EXPECT_EQ(Found(), SentenceList());
}

TEST_F(ShortfallTest, AVersionWithoutItsContentHidesTheOneBefore) {
  File("a", "bid");
  Row("1", "", "a");
  Safe();
  File("a", "signed");
  const DocumentsHere here{.missing = std::make_shared<const PackedIndices>(std::set{last_})};
  EXPECT_EQ(Found(here), SentenceList{FileBack("a", last_ - 1)});
}

}  // namespace
}  // namespace kembar
