// SPDX-License-Identifier: Apache-2.0
// archive_round_test.cc — runs and restores with broken links, thieves, lost objects, two
// histories, and the years going by.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <set>

#include "node/copy/log_copy.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/copies/archive/archive_world.h"
#include "tests/unit/erasure_records.h"
#include "tools/copies/archive/histories.h"
#include "tools/copies/archive/history_reader.h"
#include "tools/copies/archive/lock_renewal.h"
#include "tools/copies/archive/round.h"
#include "tools/copies/archive/turns.h"

namespace kembar::archive {
namespace {

using ::testing::HasSubstr;

class ArchiveRound : public ::testing::Test {
 protected:
  void SetUp() override {
    options_.write = {
        .now_us = [this] { return bucket_.now_us; }, .lock_us = 100 * kDayUs, .pack_bytes = 3'000};
    Grow(&log_, 12);
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  static void Grow(LogInMemory* log, int files) {
    for (int i = 0; i < files; ++i) {
      log->Append("row/a", RandomBytes(300), /*batch_end=*/false);
      log->AppendFile("f" + std::to_string(log->frames.size()), RandomBytes(700));
    }
  }
  ArchiveRoundResult Run(StartOrders orders = {}) { return RunAs(&log_, &report_, orders); }
  ArchiveRoundResult RunAs(LogInMemory* log, ArchiveReport* report, StartOrders orders = {}) {
    options_.orders = orders;
    return RunRound(&bucket_, key_, "tebo", log, options_, report);
  }
  ArchiveRoundResult Succeed(StartOrders orders = {}) {
    ArchiveRoundResult round = Run(orders);
    EXPECT_EQ(round.failure.ToString() + round.damage.ToString(), "okok");
    return round;
  }
  ArchiveReader OpenArchiveReader() {
    ArchiveReader archive_reader = *ArchiveReader::Open(&bucket_, &key_, "tebo");
    EXPECT_OK(archive_reader.ListPacks());
    return archive_reader;
  }
  ArchiveHistories Found() { return *FindHistories(OpenArchiveReader()); }
  ArchiveReadResult Restore(const HistoryEnd& end) {
    std::filesystem::remove_all(dir_);
    return *RestoreHistory(OpenArchiveReader(), end, dir_, {});
  }
  void ExpectCopyOf(const LogInMemory& log, const ArchiveReadResult& read) {
    EXPECT_EQ(read.damage.ToString(), "ok");
    EXPECT_EQ(read.signed_records, log.frames.size());
    const LogCopy copy = *LogCopy::Open(dir_, "tebo", /*write=*/false);
    EXPECT_TRUE(copy.CheckEnd().ok() && copy.gaps().empty() && copy.Missing().empty());
    EXPECT_EQ(copy.root(), log.TreeAt(log.frames.size()).Root());
  }
  void ExpectWhole() {
    const ArchiveHistories found = Found();
    ASSERT_EQ(found.best.size(), 1U);
    EXPECT_EQ(found.doubt.ToString(), "ok");
    ExpectCopyOf(log_, Restore(found.best[0]));
    const ArchiveReadResult verified = *VerifyHistory(OpenArchiveReader(), found.best[0], {});
    EXPECT_TRUE(verified.damage.ok() && verified.missing_chunks == 0);
  }

  // Both sites agree, and delete the content of this put.
  void ErasePut(uint64_t put) {
    const ErasureRecords erasure({put}, log_.frames.size());
    log_.Append(erasure.Order().first, erasure.Order().second);
    for (const char* site : {"jambi", "tebo"}) {
      const NoteSigner signer(site, NoteKeyType::kSigning, RandomBytes(kEd25519KeyBytes));
      log_.keys.push_back(signer.key());
      const ErasureRecords::Item seal = erasure.Seal(ErasureAct::kSigned, site, signer);
      log_.Append(seal.first, seal.second);
    }
    log_.erased.anywhere[put] = log_.erased.here[put] = erasure.Id();
    log_.erased.shown_at = log_.frames.size();
  }
  void ExpectNothingMissing() {
    const HistoryEnd end = Found().best[0];
    EXPECT_TRUE(end.head.owed.empty());
    for (const ArchiveReadResult& read :
         {*VerifyHistory(OpenArchiveReader(), end, {}), Restore(end)}) {
      EXPECT_EQ(read.damage.ToString(), "ok");
      EXPECT_EQ(read.missing_chunks, 0U);
    }
  }

  // The objects of steps whose lock ends within so many days.
  std::vector<std::string> LockedForLessThan(int64_t days) {
    std::vector<std::string> names = bucket_.Named(LogFolder(key_, "tebo"));
    std::erase_if(names, [&](const std::string& name) {
      return bucket_.objects[name][0].until_us >= bucket_.now_us + days * kDayUs;
    });
    return names;
  }
  // Writes an archive of some dozens of steps, and waits until its locks are due. Returns how many
  // objects it has.
  int MakeRenewalDue() {
    Grow(&log_, 120);
    Succeed();
    bucket_.now_us += 26 * kDayUs;
    bucket_.extensions = 0;
    report_.sampled_us = bucket_.now_us;
    return static_cast<int>(LockedForLessThan(90).size());
  }

  const ArchiveKey key_{RandomBytes(ArchiveKey::kBytes)};
  const std::string dir_ = ::testing::TempDir() + "archive-" + RandomUuid();
  BucketInMemory bucket_;
  LogInMemory log_;
  RoundOptions options_;
  ArchiveReport report_;
};

TEST_F(ArchiveRound, SendsOnlyWhatIsNew) {
  const std::string large = RandomBytes(2 * kChunkBytesMax + 5);
  log_.AppendFile("large", large);
  EXPECT_GT(Succeed().written.steps, 5U);
  ExpectWhole();
  log_.Append("archive/arsip", "its own report");
  EXPECT_EQ(Succeed().written.steps, 0U);
  log_.chunks_read = bucket_.gets = 0;
  log_.AppendFile("the same content", large);
  const ArchiveRoundResult again = Succeed();
  EXPECT_EQ(again.new_records, 2U);
  EXPECT_EQ(log_.chunks_read, 0U);
  EXPECT_EQ(bucket_.gets, 1U) << "only the last head";
  ExpectWhole();
  std::set<std::string> salts;
  for (const std::string& name : bucket_.Named(LogFolder(key_, "tebo"))) {
    EXPECT_TRUE(salts.insert(bucket_.objects[name][0].bytes.substr(8, kSaltBytes)).second);
  }
}

TEST_F(ArchiveRound, ContinuesAfterACutAtEveryRequest) {
  log_.AppendFile("large", RandomBytes(kChunkBytesMax + 5));
  for (int puts = 0;; ++puts) {
    bucket_.objects.clear();
    report_ = {};
    bucket_.puts_left = puts;
    const ArchiveRoundResult cut = Run();
    bucket_.puts_left = INT32_MAX;
    if (cut.failure.ok()) break;
    EXPECT_TRUE(report_.written_us == 0 && report_.damage.empty());
    const ArchiveHistories before = Found();
    ASSERT_LE(before.ends.size(), 1U);
    for (const HistoryEnd& end : before.ends) {
      const ArchiveReadResult read = Restore(end);
      EXPECT_EQ(read.damage.ToString(), "ok");
      EXPECT_TRUE(ViewRecord(log_.frames[read.records - 1])->batch_end);
    }
    Succeed();
    EXPECT_EQ(Found().ends.size(), 1U) << "it has not begun again";
    ExpectWhole();
  }
}

TEST_F(ArchiveRound, ADocumentThatNoSiteHasComesLater) {
  const auto lost = log_.chunks.extract(log_.chunks.begin());
  EXPECT_EQ(Succeed().written.end->head.owed, std::vector{lost.key()});
  EXPECT_EQ(Restore(Found().best[0]).missing_chunks, 1U);
  EXPECT_EQ(Succeed().written.steps, 0U);
  log_.chunks[lost.key()] = "something else";
  EXPECT_THAT(Run().failure.message(), HasSubstr("wrong part"));
  log_.chunks[lost.key()] = lost.mapped();
  Succeed();
  ExpectWhole();
}

TEST_F(ArchiveRound, ANewArchiveLeavesAReleasedContentOutUntilItIsUploadedAgain) {
  log_.AppendFile("dump", "secret");
  const uint64_t put = log_.frames.size();
  Grow(&log_, 24);
  ErasePut(put);
  bucket_.puts_left = 20;
  EXPECT_FALSE(Run().failure.ok());
  const HistoryEnd cut = Found().best[0];
  ASSERT_TRUE(put < cut.records() && cut.records() < log_.frames.size() - 3) << cut.records();
  const ArchiveReadResult before_order = *VerifyHistory(OpenArchiveReader(), cut, {});
  EXPECT_EQ(before_order.damage.ToString(), "ok");
  EXPECT_GT(before_order.missing_chunks, 0U);

  bucket_.puts_left = INT32_MAX;
  Succeed();
  ExpectNothingMissing();
  EXPECT_FALSE(LogCopy::Open(dir_, "tebo", /*write=*/false)->Holds(Sha256({"secret"})));
  log_.AppendFile("again", "secret");
  Succeed();
  ExpectWhole();
}

TEST_F(ArchiveRound, AnOwedContentIsForgivenOnlyByItsOwnOrder) {
  log_.AppendFile("dump", "secret");
  log_.AppendFile("bid", "offer");
  const uint64_t bid = log_.frames.size();
  log_.chunks.erase(Sha256({"secret"}));
  log_.chunks.erase(Sha256({"offer"}));
  EXPECT_EQ(Succeed().written.end->head.owed.size(), 2U);
  ErasePut(bid - 1);
  EXPECT_EQ(Succeed().written.end->head.owed, std::vector{Sha256({"offer"})});
  EXPECT_EQ(VerifyHistory(OpenArchiveReader(), Found().best[0], {})->missing_chunks, 1U);

  // One site alone writes an order, both signatures, and its end.
  const ErasureRecords forged({bid}, log_.frames.size());
  const NoteSigner tebo("tebo", NoteKeyType::kSigning, std::string(kEd25519KeyBytes, 's'));
  for (const ErasureRecords::Item& item :
       {forged.Order(), forged.Seal(ErasureAct::kSigned, "tebo", tebo),
        forged.Seal(ErasureAct::kSigned, "jambi", tebo),
        forged.Seal(ErasureAct::kDone, "tebo", tebo)}) {
    log_.Append(item.first, item.second);
  }
  Succeed();
  EXPECT_EQ(VerifyHistory(OpenArchiveReader(), Found().best[0], {})->missing_chunks, 1U);
  EXPECT_EQ(Restore(Found().best[0]).missing_chunks, 1U);
  ErasePut(bid);
  Succeed();
  ExpectNothingMissing();
}

TEST_F(ArchiveRound, RecordsThatTheNodeHasLostBecomeAGap) {
  log_.AppendFile("first", "only here");
  log_.unreadable = log_.frames.size();
  Grow(&log_, 1);
  Succeed();
  log_.AppendFile("second", "only here");
  Succeed();
  const ArchiveReadResult read = Restore(Found().best[0]);
  EXPECT_TRUE(read.damage.ok() && read.gaps == 1 && read.missing_chunks == 0);
  EXPECT_EQ(read.root, log_.TreeAt(log_.frames.size()).Root());
}

TEST_F(ArchiveRound, WhatAThiefAddsIsIgnoredAndNotLockedAgain) {
  Succeed();
  const std::vector<std::string> names = bucket_.Named(LogFolder(key_, "tebo"));
  for (size_t i = 0; i < names.size(); ++i) {
    auto& versions = bucket_.objects[names[i]];
    const std::string swapped = bucket_.objects[names[(i + 1) % names.size()]].back().bytes;
    // Also before the real one, as if the server had mixed up their times.
    versions.insert(versions.begin(), {"a", swapped + "!"});
    versions.push_back({"b", RandomBytes(versions.back().bytes.size())});
    bucket_.objects[names[i].substr(0, names[i].size() - 1) + "g"] = {versions[1]};
  }
  ExpectWhole();
  bucket_.now_us += 26 * kDayUs;
  Grow(&log_, 1);
  EXPECT_TRUE(Succeed().renewed);
  for (const std::string& name : names) {
    const auto& versions = bucket_.objects[name];
    EXPECT_EQ(versions[0].until_us + versions[2].until_us, 0);
    EXPECT_EQ(versions[1].until_us, bucket_.now_us + 100 * kDayUs);
  }
  ExpectWhole();
}

TEST_F(ArchiveRound, NoLockEndsInThreeYears) {
  int renewals = 0;
  for (int week = 0; week < 156; ++week, bucket_.now_us += 7 * kDayUs) {
    if (week % 20 == 0) Grow(&log_, 1);
    renewals += Succeed().renewed ? 1 : 0;
    ASSERT_GE(report_.locked_until_us, bucket_.now_us + 75 * kDayUs);
    for (const std::string& name : bucket_.Named(LogFolder(key_, "tebo"))) {
      ASSERT_GE(bucket_.objects[name][0].until_us, report_.locked_until_us) << week;
    }
  }
  EXPECT_EQ(renewals, 155 / 4);
}

// A lock is renewed by one request for each version, and each request can fail by itself.
TEST_F(ArchiveRound, BadObjectsDoNotStopTheRenewalOfTheOthers) {
  MakeRenewalDue();
  const std::vector<std::string> bad = {bucket_.Named("heads_0000000002_").at(0),
                                        bucket_.Named("packs_0000000020_").at(0)};
  bucket_.broken = {bad.begin(), bad.end()};
  Grow(&log_, 1);
  const ArchiveRoundResult first = Run();
  EXPECT_THAT(first.failure.ToString(), HasSubstr("renew the locks of 2 steps: step 2"));
  EXPECT_THAT(first.failure.hint(), HasSubstr("--from-step 2"));
  EXPECT_TRUE(first.new_records == 2 && !first.renewed);
  EXPECT_EQ(LockedForLessThan(90), bad);
  EXPECT_LT(report_.locked_until_us, bucket_.now_us + 90 * kDayUs);
  bucket_.extensions = 0;
  EXPECT_FALSE(Run().failure.ok());
  EXPECT_EQ(bucket_.extensions, 2) << "only the good objects of these two steps";

  const ArchiveRoundResult repaired = Succeed({.from_step = 2});
  EXPECT_TRUE(repaired.renewed && repaired.left_not_renewed == 2);
  bucket_.now_us += 26 * kDayUs;
  EXPECT_TRUE(Succeed().renewed);
  EXPECT_EQ(LockedForLessThan(90), bad);
}

TEST_F(ArchiveRound, ABadNewestHeadStopsNoRenewalAndCanBeLeft) {
  MakeRenewalDue();
  const std::string head = bucket_.Named("heads_").back();
  bucket_.broken = {head};
  EXPECT_THAT(Run().failure.hint(), HasSubstr("--past-damage"));
  EXPECT_EQ(LockedForLessThan(90), std::vector{head});
  options_.past_errors = true;
  EXPECT_EQ(Run().failure.ToString(), "ok");
  options_.past_errors = false;
  Grow(&log_, 1);
  EXPECT_EQ(Succeed().new_records, 2U);
  EXPECT_EQ(report_.locked_until_us, bucket_.now_us + 100 * kDayUs);
}

TEST_F(ArchiveRound, ARenewalGoesOnAfterACutAndAfterAKill) {
  const int objects = MakeRenewalDue();
  ArchiveReport kept;
  options_.keep = [&kept](const ArchiveReport& so_far) {
    kept = so_far;
    return true;
  };
  bucket_.extensions_max = 40;
  EXPECT_THAT(Run().failure.message(), HasSubstr("the line is cut"));
  bucket_.extensions_max = INT32_MAX;
  const BucketInMemory::Objects cut = bucket_.objects;
  for (const ArchiveReport& known : {ArchiveReport(report_), ArchiveReport(kept)}) {
    bucket_.objects = cut;
    bucket_.extensions = 0;
    report_ = known;
    EXPECT_TRUE(Succeed().renewed);
    EXPECT_LE(bucket_.extensions, objects - 32);
    EXPECT_THAT(LockedForLessThan(90), ::testing::IsEmpty());
    EXPECT_EQ(report_.renewal, "");
  }
}

TEST_F(ArchiveRound, NewRecordsDoNotWaitForALongRenewal) {
  const int objects = MakeRenewalDue();
  options_.keep = [](const ArchiveReport&) { return true; };
  options_.renew_for_us = 20;
  bucket_.extension_us = 1;
  int runs = 0;
  for (bool renewed = false; !renewed && runs < objects; ++runs) {
    Grow(&log_, 1);
    const ArchiveRoundResult round = Succeed();
    EXPECT_EQ(round.new_records, 2U);
    renewed = round.renewed;
    EXPECT_EQ(round.steps_to_renew == 0, renewed);
    EXPECT_EQ(report_.locked_until_us > bucket_.now_us + 90 * kDayUs, renewed);
  }
  EXPECT_GT(runs, 2);
  EXPECT_EQ(bucket_.extensions, objects);
  // A log that takes no report would never get to the end in this way.
  bucket_.now_us += 26 * kDayUs;
  options_.keep = [](const ArchiveReport&) { return false; };
  EXPECT_TRUE(Succeed().renewed);
}

TEST_F(ArchiveRound, AForgedReportSparesNoStepItsRenewal) {
  MakeRenewalDue();
  const std::string about = "tebo\nmemory\n" + std::to_string(100 * kDayUs);
  const LockRenewal done(bucket_.now_us + 100 * kDayUs, 0);
  report_.renewal = done.Encode(ArchiveKey(RandomBytes(ArchiveKey::kBytes)), about);
  EXPECT_TRUE(Succeed().renewed);
  EXPECT_THAT(LockedForLessThan(90), ::testing::IsEmpty());
}

TEST_F(ArchiveRound, ManyFailuresFitIntoAReport) {
  LockRenewal renewal(1, 10'000);
  for (const uint64_t step : renewal.Take(10'000)) {
    if (step % 2 == 0) renewal.PutBack(step);
  }
  const std::string text = renewal.Encode(key_, "a");
  EXPECT_LT(text.size(), 2'000U);
  const LockRenewal read = LockRenewal::Decode(key_, "a", text);
  for (uint64_t step = 2; step <= 10'000; step += 2) ASSERT_TRUE(read.Waits(step)) << step;
  EXPECT_EQ(LockRenewal::Decode(key_, "b", text).until_us(), 0);
}

TEST_F(ArchiveRound, TheDailyCheckBelievesNoServer) {
  EXPECT_GT(Succeed().sampled_steps, 0U);
  bucket_.enforces = false;
  bucket_.now_us += kDayUs / 2;
  EXPECT_EQ(Succeed().sampled_steps, 0U);
  bucket_.now_us += kDayUs / 2;
  EXPECT_THAT(Run().damage.message(), HasSubstr("does not refuse to delete"));
  EXPECT_THAT(report_.damage, HasSubstr("does not refuse to delete"));
  bucket_.enforces = true;
  for (auto& entry : bucket_.objects) {
    for (auto& version : entry.second) version.until_us = 0;
  }
  Succeed();
  EXPECT_EQ(report_.damage, "");
  EXPECT_EQ(bucket_.objects[bucket_.Named("packs_")[0]][0].until_us, report_.locked_until_us);
}

TEST_F(ArchiveRound, DamageIsToldRestoredAroundAndWrittenAgain) {
  log_.frames.resize(2);
  for (int run = 0; run < 6; ++run) {
    Grow(&log_, 2);
    Succeed();
  }
  bucket_.objects.erase(bucket_.Named("packs_0000000002_").at(0));
  const ArchiveReadResult read = Restore(Found().best[0]);
  EXPECT_EQ(read.damage.message(), "step 2: its pack is missing");
  EXPECT_TRUE(read.gaps == 1 && read.records == log_.frames.size());
  const ArchiveReadResult before = Restore(*FindEnd(OpenArchiveReader(), read.intact_to));
  EXPECT_TRUE(before.damage.ok() && before.gaps == 0 && before.records > 0);
  bucket_.now_us += kDayUs;
  for (int hour = 0; hour < 2; ++hour) EXPECT_THAT(Run().damage.hint(), HasSubstr("--from-step 2"));
  Succeed({.from_step = 2});
  ExpectWhole();
  // One wrong byte costs one block.
  for (const std::string& name : bucket_.Named("packs_"))
    bucket_.objects[name][0].bytes.back() ^= 1;
  const ArchiveReadResult corrupt = Restore(Found().best[0]);
  EXPECT_TRUE(corrupt.damaged_step == 1 && corrupt.bytes > 5'000);
}

TEST_F(ArchiveRound, ALostHeadOrALostEndIsToldAndSentAgain) {
  Succeed();
  bucket_.objects.erase(bucket_.Named("heads_0000000002_").at(0));
  const ArchiveHistories found = Found();
  ASSERT_EQ(found.best.size(), 1U);
  EXPECT_THAT(found.doubt.message(), HasSubstr("something before them is missing"));
  EXPECT_EQ(Restore(found.ends.back()).records, log_.frames.size());
  EXPECT_THAT(Run().damage.message(), HasSubstr("has lost some"));
  Succeed();
  ExpectWhole();
  Grow(&log_, 1);
  bucket_.objects[HeadObject(Succeed().written.end->name)][0].bytes = "rotten";
  EXPECT_THAT(Found().doubt.message(), HasSubstr("its head is damaged"));
  EXPECT_THAT(Run().damage.message(), HasSubstr("has lost some"));
  ExpectWhole();
}

TEST_F(ArchiveRound, TwoHistoriesAreNeverMixedOrChosen) {
  Succeed();
  LogInMemory forged = log_;
  forged.frames.resize(22);
  ArchiveReport theirs;
  EXPECT_EQ(RunAs(&forged, &theirs).damage.code(), Code::kDiverged) << "it is shorter";
  forged.is_primary = false;
  EXPECT_EQ(RunAs(&forged, &theirs).failure.code(), Code::kUnavailable) << "it may be behind";
  Grow(&forged, 20);
  const size_t objects = bucket_.objects.size();
  EXPECT_EQ(RunAs(&forged, &theirs).damage.code(), Code::kDiverged);
  EXPECT_EQ(bucket_.objects.size(), objects);
  const ArchiveRoundResult left = RunAs(&forged, &theirs, {.new_history = true});
  EXPECT_TRUE(left.failure.ok() && left.damage.ok());
  EXPECT_LT(left.new_records, forged.frames.size()) << "the common steps are not sent again";
  EXPECT_OK(RunAs(&forged, &theirs).failure);
  const ArchiveHistories found = Found();
  ASSERT_EQ(found.best.size(), 2U);
  ExpectCopyOf(log_, Restore(found.best[1]));
  ExpectCopyOf(forged, Restore(found.best[0]));
  EXPECT_EQ(RestoreHistory(OpenArchiveReader(), found.best[1], dir_, {}).status().code(),
            Code::kExists);
  // The honest site learns of it, and can go on.
  EXPECT_EQ(Run().damage.code(), Code::kDiverged);
  EXPECT_EQ(Succeed({.new_history = true}).new_records, 0U);
  Succeed();
  EXPECT_EQ(Found().best.size(), 2U);
}

TEST_F(ArchiveRound, NoHeadOfAnOwnerOfTheKeyHidesTheRealEnd) {
  const HistoryEnd real = *Succeed().written.end;
  const auto plant = [this](const StepName* parent, const StepHead& head, char format) {
    const std::string bytes = EncodeHead(head), salt = RandomBytes(kSaltBytes);
    StepName step = NameStep(key_, LogFolder(key_, "tebo"), parent, bytes);
    std::string object = std::string("KEMBARA") + format + salt;
    ObjectCipher(key_, object, HeadObject(step)).Seal(0, bytes, &object);
    bucket_.objects[HeadObject(step)] = {{"h", object}};
    bucket_.objects[PackObject(key_, step)] = {{"p", SealPack(key_, step, salt, {})}};
    return step;
  };
  // One gap over all records, and one more, with the right hashes.
  LogInMemory longer = log_;
  longer.Append("row/a", "");
  StepHead gap;
  gap.log = "tebo";
  gap.after = longer.TreeAt(longer.frames.size());
  gap.gaps = {{1, longer.frames.size()}};
  plant(nullptr, gap, 2);
  plant(&real.name, real.head, 3);
  const ArchiveHistories found = Found();
  ASSERT_EQ(found.best.size(), 2U) << "the gap cannot be compared, so a person chooses";
  EXPECT_THAT(found.doubt.message(), HasSubstr("has format 3"));
  ExpectCopyOf(log_, Restore(found.best[0]));
  EXPECT_EQ(*FindLogs(&bucket_, key_), std::vector<std::string>{"tebo"});
}

TEST_F(ArchiveRound, TwoRunsAtOnceMakeOneHistory) {
  Succeed();
  const auto before = bucket_.objects;
  Grow(&log_, 2);
  Succeed();
  auto first_run = std::exchange(bucket_.objects, before);
  Grow(&log_, 4);
  report_ = {};
  ++bucket_.now_us;
  Succeed();
  bucket_.objects.merge(first_run);
  ASSERT_EQ(Found().ends.size(), 2U);
  Grow(&log_, 1);
  EXPECT_EQ(Succeed().new_records, 2U);
  ExpectWhole();
}

TEST_F(ArchiveRound, AnInterruptedRestoreContinues) {
  Succeed();
  const HistoryEnd end = Found().best[0];
  const ArchiveReadResult whole = Restore(end);
  for (const char* file : {"/tebo.records", "/tebo.chunks"}) {
    std::filesystem::resize_file(dir_ + file, std::filesystem::file_size(dir_ + file) * 2 / 3);
  }
  std::filesystem::remove(dir_ + "/tebo.end");
  const ArchiveReadResult rest = *RestoreHistory(OpenArchiveReader(), end, dir_, {});
  EXPECT_LT(rest.bytes, whole.bytes * 3 / 4);
  ExpectCopyOf(log_, rest);
}

TEST_F(ArchiveRound, ATurnEndsAfterAStepAndIsNoFinishedRun) {
  options_.write.turn_us = 0;
  report_.place = bucket_.where();
  report_.damage = "found before";
  int turns = 0;
  for (; turns < 100 && Succeed().written.paused; ++turns) {
    EXPECT_EQ(report_.written_us, 0);
    EXPECT_EQ(report_.damage, "found before");
  }
  EXPECT_GT(turns, 2);
  EXPECT_NE(report_.written_us, 0);
  ExpectWhole();
}

TEST(ArchiveTurns, NoLogBecomesOverdueWhileOthersWrite) {
  for (const int64_t overdue_s : {600, 10'800, 691'200}) {
    LogTurns turns(overdue_s);
    EXPECT_EQ(turns.TurnUs(1), INT64_MAX);
    EXPECT_TRUE(turns.IsDue("tebo", 0));
    turns.Finish("tebo", 0);
    EXPECT_FALSE(turns.IsDue("tebo", 60'000'000));
    for (const int64_t logs : {2, 50}) {
      int64_t now_us = 0;
      while (!turns.IsDue("tebo", now_us)) now_us += (logs - 1) * turns.TurnUs(logs);
      EXPECT_LT(now_us, overdue_s * 1'000'000);
    }
  }
}

}  // namespace
}  // namespace kembar::archive
