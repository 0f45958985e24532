// SPDX-License-Identifier: Apache-2.0
// find_account_test.cc — what is proven about the rows and files after the recovery point.
#include "replicator/plan/find_account.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "replicator/content/local_log_history.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/health/recovery/recovery_text.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/plan/package_links.h"
#include "replicator/schema/items.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Counts the queries, each of which is a call to a node for a tool.
struct QueryCounter final : LogHistory {
  explicit QueryCounter(LogHistory* log_in) : log(log_in) {}
  Status Versions(const HistoryQuery& query, const Each& each) override {
    ++queries;
    return log->Versions(query, each);
  }
  Status Records(uint64_t after, uint64_t to, const Each& each) override {
    ++queries;
    return log->Records(after, to, each);
  }
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override {
    ++queries;
    return log->Documents(package, as_of);
  }
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override {
    ++queries;
    return log->IndexAt(time_us, last);
  }

  LogHistory* log;
  size_t queries = 0;
};

class PackageLinksTest : public ::testing::Test, protected MemoryLog {
 protected:
  void Put(const std::string& item, const std::string& payload) {
    Record record;
    record.package = kNoPackage;
    record.item = item;
    record.payload = payload;
    record.kind = RecordKind::kPut;
    record.batch_end = true;
    AppendRecord(std::move(record));
  }
  // Gives the package further files, and counts the queries for all of them.
  size_t QueriesWith(uint64_t files) {
    for (; files_ < files; ++files_) {
      const std::string number = std::to_string(files_), document = "document/" + number;
      Put(document, "");
      Put(AttachmentItem({HolderOfPackage("p/1"), 2 * files_}),
          EncodeAttachment({"row/s.t/" + number, "p/1", {{"s.f", number}}}));
      Put(AttachmentItem({HolderOfNumber("s.f", number), 2 * files_ + 1}),
          EncodeAttachment({"row/s.f/" + number, kNoPackage, {}, document}));
    }
    LocalLogHistory log(&store_, {.log = kLog});
    QueryCounter counter(&log);
    const auto read = PackageLinks::Read(&counter, "p/1", last_, PackageLinks::With::kContents);
    EXPECT_EQ(read->links().documents.size(), files);
    EXPECT_EQ(read->versions().size(), 3 * files);
    return counter.queries;
  }

  uint64_t files_ = 0;
};

TEST_F(PackageLinksTest, MoreFilesNeedNoMoreQueries) {
  const size_t few = QueriesWith(2);
  EXPECT_EQ(QueriesWith(200), few);
}

class FindAccountTest : public ::testing::Test, protected MemoryLog {
 protected:
  using Missing = std::map<std::string, MissingFiles>;
  static constexpr char kRows[] = "postgres/db", kFiles[] = "documents/files";
  const std::string by_rows_ =
      "# The lines that begin with #+ are rules, too.\n\n#+ [[files]]\n#+ path = \"path\"\n";
  const std::string by_hash_ = by_rows_ + "#+ hash = \"sum\"\n";

  void SetUp() override {
    Put(kRows, kPostDataItem, "SELECT");
    Map(by_rows_);
    File("old", "first version");
    Bid("p/1", "old");
    scope_.safe_until_us = Report(kFiles);
    Report(kRows);
  }
  void Put(const std::string& source, const std::string& item, const std::string& payload = {}) {
    AppendRecord({.source = source, .package = kNoPackage, .item = item, .payload = payload});
  }
  void Map(const std::string& rules) { Put(kRows, kMappingPrefix + std::string(kRows), rules); }
  int64_t Report(const std::string& source) {
    const int64_t until_us = time_us_;
    Put("agent/spse", kProgressPrefix + source, EncodeCaptureReport({.until_us = until_us}));
    return until_us;
  }
  void File(const std::string& path, const std::string& content) {
    const Digest hash = Sha256({content});
    Put(kFiles, DocumentItem(path),
        EncodeDocument({.path = path, .size = content.size(), .sha256 = hash, .chunks = {hash}}));
  }
  // One transaction. The path is also the key of its rows.
  void Bid(const std::string& package, const std::string& path, const StatedFile& stated = {}) {
    const std::string blob = "row/s.blob/" + path, bid = "row/s.bid/" + path;
    Put(kRows, blob, path + stated.hash);
    Put(kRows, AttachmentItem({HolderOfNumber("s.blob", path), IdOfRow(blob, true)}),
        EncodeAttachment({blob, kNoPackage, {}, DocumentItem(path), stated}));
    if (package != kNoPackage) {
      Put(kRows, AttachmentItem({HolderOfPackage(package), IdOfRow(bid, false)}),
          EncodeAttachment({bid, package, {{"s.blob", path}}}));
      AppendRecord({.source = kRows, .package = package, .item = bid, .payload = path});
    }
    Put(kRows, TransactionItem(kRows, true));
  }
  // A small bid passes a large one. Returns the recovery point of the rows.
  int64_t Rush() {
    Bid("p/1", "large");
    Bid("p/2", "small");
    File("small", "bid");
    return Report(kRows);
  }
  RecoveryAccount Account(uint64_t as_of = 0) {
    scope_.as_of = as_of == 0 ? last_ : as_of;
    scope_.last = last_;
    LocalLogHistory history(&store_, {.log = kLog});
    Shortfall shortfall =
        FindShortfall(&history, {scope_.as_of, last_, scope_.safe_until_us, {"p/1", "p/2"}},
                      *FindCapturesAsOf(&history, scope_.as_of, last_));
    EXPECT_EQ(shortfall.unknown.English(), "");
    shortfall.unknown = unknown_;
    return *FindRecoveryAccount(&history, scope_, shortfall);
  }
  std::string Text() {
    return (RecoveryLines(DescribeRecovery(Account(), {}, {}), {}) +
            Msg::Join(ProofSentences(Account()), "\n"))
        .English();
  }

  AccountScope scope_{.captures = {{kRows, 1'000 * kSecond}, {kFiles, kSecond}}};
  Msg unknown_;
};

TEST_F(FindAccountTest, OnlyTheBidWithoutItsFileIsNamed) {
  const int64_t rows_us = Rush();
  const RecoveryAccount account = Account();
  EXPECT_EQ(account.safe_until_us, scope_.safe_until_us);
  EXPECT_EQ(account.CompleteUntilUs(), rows_us);
  EXPECT_EQ(account.missing, (Missing{{"p/1", {1, {"large"}}}}));
  EXPECT_THAT(Text(), ::testing::AllOf(HasSubstr(". 1 tender lacks files.\np/1 lacks large\n"),
                                       HasSubstr("Everything else")));
  EXPECT_THAT(AskBiddersMsg(account, 0).English(),
              HasSubstr("missing in p/1. Ask the bidders to check"));
}

TEST_F(FindAccountTest, NothingIsCalledCompleteUnlessTheRowsNameAllFiles) {
  const int64_t rows_us = Rush();
  const auto expect = [&](FileProof proof) {
    EXPECT_EQ(Account().proof, proof) << last_;
    EXPECT_EQ(Account().rows_until_us, rows_us);
    EXPECT_EQ(Account().CompleteUntilUs(), scope_.safe_until_us);
    EXPECT_THAT(Text(), ::testing::AllOf(HasSubstr("may be missing"), Not(HasSubstr("complete"))));
  };
  for (const std::string& rules :
       {std::string(), std::string("[[document]]\n"), by_rows_ + std::string(kNoRowLeadsToFiles),
        by_rows_ + "#[0.4] [[files]]\n#[0.4] folder = \"{id}\"\n"}) {
    Map(rules);
    expect(FileProof::kNone);
  }
  for (const std::string& more : {std::string("[[document]]\n"), std::string(kDoubtfulFiles)}) {
    Map(by_rows_ + more);
    expect(FileProof::kPartial);
  }
  Map(by_rows_);
  scope_.has_unassigned = true;
  expect(FileProof::kPartial);
  unknown_ = Msg::Plain("a damaged record");
  expect(FileProof::kNone);
}

// The clock advances each time that it is read, so the deadline comes at each point of the search.
TEST_F(FindAccountTest, AnAccountIsWholeOrSaysThatItIsLate) {
  const int64_t rows_us = Rush();
  const RecoveryAccount whole = Account();
  size_t late_with_rows = 0;
  for (int64_t limit_ms = 0;; ++limit_ms) {
    ASSERT_LT(limit_ms, 10'000);
    int64_t left_ms = limit_ms;
    const ReadRules rules{.left_ms = [&left_ms] { return left_ms--; }};
    LocalLogHistory history(&store_, {.log = kLog}, rules);
    const auto found = FindAccountInTime(&history, rules, scope_, [&](const CapturesAsOf&) {
      const ShortfallScope search{last_, last_, scope_.safe_until_us, {"p/1", "p/2"}};
      return FindRecoveryAccount(&history, scope_, FindShortfall(&history, search, {}));
    });
    ASSERT_OK(found.status());
    if (!found->late) {
      EXPECT_EQ(found->account, whole);
      break;
    }
    EXPECT_EQ(found->account.CompleteUntilUs(), scope_.safe_until_us);
    EXPECT_EQ(found->account.missing, Missing());
    if (found->account.rows_until_us == rows_us) ++late_with_rows;
  }
  EXPECT_GT(late_with_rows, 0U);
}

TEST_F(FindAccountTest, APackageIsNotReadAgainForEachOfItsNewBids) {
  const auto picked_for = [this](int first, int end) {
    for (int bid = first; bid < end; ++bid) Bid("p/1", "bid" + std::to_string(bid));
    Report(kRows);
    store_.picked.clear();
    EXPECT_EQ(Account().missing.at("p/1").count, static_cast<uint64_t>(end));
    return store_.picked.size();
  };
  const size_t for_ten = picked_for(0, 10);
  EXPECT_GT(for_ten, 0U);
  EXPECT_LT(picked_for(10, 40), 6 * for_ten);
}

TEST_F(FindAccountTest, MoreEncryptedFilesNeedNoMoreQueries) {
  Map(by_hash_);
  const auto queries_for = [this](size_t first, size_t end) {
    const auto path = [](size_t bid) { return "bid" + std::to_string(bid); };
    for (size_t bid = first; bid < end; ++bid) {
      File(path(bid), "offer");
      Bid("p/2", path(bid), {{}, HashKind::kSha256, ToHex(Sha256({"offer"}))});
    }
    for (size_t bid = first; bid < end; ++bid) File(path(bid), "encrypted");
    scope_.safe_until_us = Report(kFiles);
    Report(kRows);
    LocalLogHistory history(&store_, {.log = kLog});
    QueryCounter counter(&history);
    const Shortfall shortfall =
        FindShortfall(&counter, {last_, last_, scope_.safe_until_us, {"p/2"}},
                      *FindCapturesAsOf(&history, last_, last_));
    size_t offered = 0;
    for (const Spoiled& one : shortfall.spoiled) offered += one.files.size();
    EXPECT_EQ(offered, end);
    scope_.as_of = scope_.last = last_;
    const MissingFiles files = FindRecoveryAccount(&counter, scope_, shortfall)->missing.at("p/2");
    EXPECT_EQ(files.count, end);
    EXPECT_EQ(files.overwritten, Overwritten::kAll);
    return counter.queries;
  };
  const size_t for_few = queries_for(0, 70);
  EXPECT_LT(queries_for(70, 210), for_few + 10);
}

TEST_F(FindAccountTest, AnUnfinishedInitialSyncProvesNoFile) {
  Rush();
  scope_.safe_until_us = 0;
  EXPECT_EQ(Account().CompleteUntilUs(), 0);
  EXPECT_THAT(Text(), HasSubstr("Files of any age may be missing."));
}

TEST_F(FindAccountTest, TheRowsKeepTheLimitOfADoubt) {
  Rush();
  const int64_t limit_us = scope_.safe_until_us + kSecond;
  Put("agent/spse", kProgressPrefix + std::string(kFiles),
      EncodeCaptureReport({.until_us = scope_.safe_until_us, .doubt = {.limit_us = limit_us}}));
  Report(kRows);
  EXPECT_EQ(Account().rows_until_us, limit_us);
}

TEST_F(FindAccountTest, TheRowsKeepTheSitesCorrectionOfAClock) {
  scope_.captures[0].time_us = Rush() - 2 * kSecond;
  EXPECT_EQ(Account().rows_until_us, scope_.captures[0].time_us);
  scope_.captures.erase(scope_.captures.begin());
  EXPECT_EQ(Account().rows_until_us, 0);
}

TEST_F(FindAccountTest, TheRowsNeverPassTheRestoredPoint) {
  Bid("p/2", "late");
  const uint64_t restored = last_;
  scope_.restored_us = time_us_;
  File("late", "a restore takes it from after that point");
  Rush();
  EXPECT_EQ(Account(restored).rows_until_us, scope_.restored_us);
  EXPECT_EQ(Account(restored).missing, Missing());
}

TEST_F(FindAccountTest, OnlyAHashShowsAReplacedFile) {
  Report(kRows);
  EXPECT_THAT(Text(), HasSubstr("may be its older version"));
  Map(by_hash_ + by_rows_);
  EXPECT_FALSE(Account().hashed);
  Map(by_hash_);
  Bid("p/1", "old", {{}, HashKind::kSha256, ToHex(Sha256({"other version"}))});
  EXPECT_EQ(Account().missing, (Missing{{"p/1", {1, {"old"}}}}));
  EXPECT_THAT(Text(), Not(HasSubstr("older version")));
  Bid("p/2", "without-hash");
  EXPECT_FALSE(Account().hashed);
}

TEST_F(FindAccountTest, AnOverwrittenFileIsNotSaidToBeLost) {
  Map(by_hash_);
  File("bid", "offer");
  Bid("p/2", "bid", {{}, HashKind::kSha256, ToHex(Sha256({"offer"}))});
  File("bid", "encrypted");
  scope_.safe_until_us = Report(kFiles);
  Report(kRows);
  EXPECT_THAT(Text(), HasSubstr("p/2 lacks bid (overwritten)\nThe log still has"));
  EXPECT_THAT(AskBiddersMsg(Account(), 0).English(), Not(HasSubstr("Ask again")));
  EXPECT_EQ(RecoveryFromJson(RecoveryJson(Account())).missing, Account().missing);

  Bid("p/2", "large");
  EXPECT_THAT(Text(), HasSubstr("p/2 lacks bid, large (some were overwritten)"));
  EXPECT_THAT(AskBiddersMsg(Account(), 0).English(), HasSubstr("missing in p/2."));
  EXPECT_EQ(RecoveryFromJson(RecoveryJson(Account())).missing, Account().missing);
}

TEST_F(FindAccountTest, NewRowsOutsideThePackagesNameTheirFilesToo) {
  File("arrived", "1");
  for (const char* path : {"licence", "arrived", "old"}) Bid(kNoPackage, path);
  EXPECT_EQ(Account().missing, (Missing{{kNoPackage, {1, {"licence"}}}}));
  EXPECT_EQ(Account().proof, FileProof::kPartial);

  Bid(kNoPackage, "half", {.size = 9});
  File("half", "1234");
  AppendRecord({.source = kRows,
                .package = kNoPackage,
                .item = "row/s.vendor/1",
                .documents = {DocumentItem("deed")}});
  Put(kRows, TransactionItem(kRows, true));
  Map(by_rows_ + std::string(kNoRowLeadsToFiles));
  EXPECT_EQ(Account().missing, (Missing{{kNoPackage, {3, {"deed", "half", "licence"}}}}));
}

TEST_F(FindAccountTest, EarlierAndAcceptedGapsAreNoLossesOfTheDisaster) {
  for (const char* path : {"accepted", "open", "again"}) Bid("p/1", path);
  File("short", "1234");
  Bid("p/2", "short", {.size = 9});
  File("again", "it came back with another size");
  Bid("p/1", "again", {.size = 9});
  // The gaps as a node names them, before the last file came back.
  Alarm alarm{Condition::kPackagesIncomplete};
  for (const char* path : {"accepted", "again"})
    alarm.subjects.push_back(SubjectOfLack("p/1", MarkOfFile(DocumentItem(path), 0)));
  const Result<PackageInfo> second =
      FindPackage(store_, {.log = kLog, .as_of = last_, .mark_lacks = true}, "p/2");
  alarm.subjects.push_back(SubjectOfLack("p/2", second->lacks.at(0)));
  Put("kembarctl/siti", AcknowledgedItem("tebo", AcceptanceKey("packages-incomplete")),
      EncodeGapConsent({"siti", "lost in 2019", GapsOf(alarm)}));
  scope_.safe_until_us = Report(kFiles);
  Rush();
  const RecoveryAccount account = Account();
  EXPECT_EQ(account.missing, (Missing{{"p/1", {1, {"large"}}}}));
  EXPECT_EQ(account.earlier, (Missing{{"p/1", {2, {"again", "open"}}}}));
  EXPECT_EQ(account.accepted, (Missing{{"p/1", {1, {"accepted"}}}, {"p/2", {1, {"short"}}}}));
  EXPECT_EQ(account.proof, FileProof::kFull);
  EXPECT_EQ(RecoveryFromJson(RecoveryJson(account)), account);

  scope_.captures.pop_back();  // nothing has copied the uploads, so SPSE may have had all of them
  EXPECT_EQ(Account().earlier, Missing());
}

TEST_F(FindAccountTest, ARowThatCameJustBeforeItsFileIsNoEarlierGap) {
  Bid("p/2", "large");
  scope_.safe_until_us = Report(kFiles);
  Put("agent/spse", kProgressPrefix + std::string(kFiles),
      EncodeCaptureReport({.until_us = scope_.safe_until_us, .waits_for = "large"}));
  Report(kRows);
  EXPECT_EQ(Account().missing, (Missing{{"p/2", {1, {"large"}}}}));
}

TEST_F(FindAccountTest, TheRecordOfATakeoverKeepsTheAccountAndStaysSmall) {
  Rush();
  TakeoverRecord record{.stopped_at = 9, .until_us = scope_.safe_until_us};
  const auto read = [&record] {
    TakeoverHistory takeover_history;
    takeover_history.Take(record.Item(), record.Encode(), 5, "kembarctl/siti");
    return takeover_history.takeovers.at(9).Account();
  };
  EXPECT_EQ(read(), RecoveryAccount{.safe_until_us = scope_.safe_until_us});
  record.recovery = Account();
  EXPECT_EQ(read(), Account());
  record.recovery->RemoveMissing("large");
  EXPECT_EQ(read().missing, Missing());
  for (int i = 0; i < 5'000; ++i) record.recovery->AddMissing("p/3", std::to_string(i));
  EXPECT_LT(read().missing.at("p/3").paths.size(), 5'000U);
  EXPECT_EQ(read().missing.at("p/3").count, 5'000U);
}

}  // namespace
}  // namespace kembar
