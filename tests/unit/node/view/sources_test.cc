// SPDX-License-Identifier: Apache-2.0
// sources_test.cc — node/sources over a MemoryStore: which captures there are, when they last made
// progress, and what is wrong with them.
#include "node/view/sources.h"

#include <gtest/gtest.h>

#include <string>

#include "node/service/clock.h"
#include "replicator/health/conditions/conditions.h"
#include "replicator/health/evidence/reports.h"
#include "tests/unit/assert_ok.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

class SourcesTest : public ::testing::Test, protected MemoryLog {
 protected:
  void Put(const std::string& source, const std::string& item, const std::string& package = "-",
           const std::string& payload = {}, RecordKind kind = RecordKind::kPut) {
    Record record;
    record.kind = kind;
    record.payload = payload;
    record.source = source;
    record.position = last_ + 1;
    record.package = package;
    record.item = item;
    AppendRecord(std::move(record));
  }
  // "postgres/epns@3, postgres/lama@1 retired": as the index says it at `as_of`.
  std::string Rewound(uint64_t as_of) {
    SourceTracker sources(&store_, "tebo", "");
    EXPECT_EQ(sources.applied(kLog), Applied());
    const Applied committed{as_of, *store_.RootAt(kLog, as_of)};
    EXPECT_OK(sources.Rewind(kLog, committed));
    EXPECT_EQ(sources.applied(kLog), committed);
    return Show(sources);
  }
  // The same, followed record by record.
  std::string Followed(uint64_t as_of) {
    SourceTracker sources(&store_, "tebo", "");
    EXPECT_OK(sources.Rewind(kLog, {0, merkle::EmptyRoot()}));
    for (uint64_t index = 1; index <= as_of; ++index) {
      const FrameBatch one = *store_.Read(kLog, index, index, 1);
      EXPECT_OK(sources.Apply(kLog, *ViewRecords(one), {index, one.root}));
    }
    EXPECT_EQ(sources.applied(kLog), (Applied{as_of, *store_.RootAt(kLog, as_of)}));
    return Show(sources);
  }
  std::string Text(uint64_t as_of) {
    EXPECT_EQ(Rewound(as_of), Followed(as_of)) << as_of;
    return Rewound(as_of);
  }

 private:
  static std::string Show(const SourceTracker& sources) {
    std::string text;
    for (const SourceSeen& source : sources.Of(kLog)) {
      EXPECT_EQ(source.time_us, static_cast<int64_t>(source.index) * kSecond);
      EXPECT_GT(source.silent_ms, int64_t{365} * 86'400'000) << "the records are of 1970";
      text += (text.empty() ? "" : ", ") + source.source + "@" + std::to_string(source.index) +
              (source.retired ? " retired" : "");
      for (const Alarm& alarm : source.alarms)
        text += " " + std::string(InfoOf(alarm.condition).id);
    }
    LogFacts facts;
    EXPECT_OK(sources.Describe(kLog, &facts));
    const DrillsSeen& drills = facts.drills;
    if (drills.last.time_us != 0) text += "drill of " + drills.last.site;
    EXPECT_EQ(drills.log_begun_us, sources.applied(kLog).index == 0 ? 0 : kSecond);
    return text;
  }
};

TEST_F(SourcesTest, ACommittedDrillCountsBeforeTheFollowerReachesIt) {
  Put("agent/spse", "progress/postgres/epns");
  const Applied before{last_, *store_.RootAt(kLog, last_)};
  Put("kembarctl/root@jambi", "drill/jambi", "-",
      EncodeDrill({.site = "jambi", .time_us = kSecond}));
  for (const bool has_begun : {false, true}) {
    SourceTracker sources(&store_, "tebo", "");
    if (has_begun) {
      ASSERT_OK(sources.Rewind(kLog, before));
    }
    for (const uint64_t committed : {before.index, last_}) {
      LogFacts facts;
      facts.commit_index = committed;
      ASSERT_OK(sources.Describe(kLog, &facts));
      EXPECT_EQ(facts.drills.last.site, committed == last_ ? "jambi" : "") << has_begun;
    }
  }
}

// A read from the index makes it write its waiting entries, with several fsyncs.
TEST_F(SourcesTest, AStatusDoesNotReadTheIndex) {
  Put("agent/spse", "progress/postgres/epns");
  SourceTracker sources(&store_, "tebo", "");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  for (const int rows : {1, 1'000}) {
    for (int row = 0; row < rows; ++row) Put("postgres/epns", "row/s.t/" + std::to_string(row));
    LogFacts facts;
    facts.commit_index = last_;
    store_.visits = 0;
    store_.picked.clear();
    ASSERT_OK(sources.Describe(kLog, &facts));
    EXPECT_EQ(facts.sources.size(), 1U);
    EXPECT_EQ(store_.visits, 0U);
    EXPECT_LE(store_.picked.size(), 1U);
  }
}

TEST_F(SourcesTest, OnlyProgressCounts) {
  Put("agent/spse", "progress/postgres/epns");
  Put("postgres/epns", "transaction/postgres/epns");  // a session that begins writes one, too
  Put("agent/spse", "progress/documents/file_prod");
  Put("import/rup", "rup/1", "rup/1");
  Put("agent/spse", "progress/postgres/epns");
  Put("documents/file_prod", "document/.kembar-canary");
  EXPECT_EQ(Text(last_), "documents/file_prod@3, postgres/epns@5");
  EXPECT_EQ(Text(4), "documents/file_prod@3, postgres/epns@1");
  EXPECT_EQ(Text(0), "");
}

TEST_F(SourcesTest, SilenceEndsAtTheTimeOfTheStatus) {
  Put("agent/spse", "progress/postgres/epns");
  const StatusTime began{.wall_us = 3 * kSecond};
  SourceTracker sources(&store_, "tebo", "");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  EXPECT_EQ(sources.Of(kLog, began).at(0).silent_ms, 2'000);
  EXPECT_EQ(sources.Of(kLog, {0, began.mono_ms - 500}).at(0).silent_ms, 0);
}

TEST_F(SourcesTest, ACaptureThatHasLeftOnlyItsClaimIsShown) {
  Put("documents/f", "writer/documents/f/claim");
  Put("agent/spse", "writer/documents/g/question");
  Put("agent/claim", "writer/refused/documents/f/claim");
  EXPECT_EQ(Text(last_), "documents/f@1");
}

TEST_F(SourcesTest, ACarriedReportCountsOnlyFromTheAgentOfThatDatabase) {
  const std::string both =
      R"({"until":"1970-01-01T00:00:01.000000Z","behind_ms":9,"slack_s":0,"with":{"postgres/epns":)"
      R"({"until":"1970-01-01T00:00:01.000000Z","behind_ms":9,"slack_s":60}}})";
  Put("agent/spse", "progress/documents/f", "-", both);
  EXPECT_EQ(Text(last_), "documents/f@1") << "the database has never reported";
  Put("agent/spse", "progress/postgres/epns");
  Put("agent/spse", "progress/documents/f", "-", both);
  Put("agent/spse", "progress/documents/f");
  EXPECT_EQ(Text(last_), "documents/f@4, postgres/epns@3");
  Put("agent/other", "progress/documents/f", "-", both);
  Put("agent/spse", "progress/documents/f", "-", R"({"with":{"postgres/epns":7}})");
  EXPECT_EQ(Text(last_), "documents/f@6, postgres/epns@3");
}

TEST_F(SourcesTest, NobodyCanMakeTheStatusLargeWithCapturesOrTheirAlarms) {
  for (int i = 0; i < 100; ++i) Put("agent/x", "progress/postgres/" + std::to_string(i));
  Put("agent/spse", "progress/postgres/epns");
  const std::vector<Alarm> many(100, {Condition::kCanaryOff, {"no right"}});
  Put("agent/spse", "trouble/postgres/epns", "-", EncodeTrouble(many));
  SourceTracker sources(&store_, "tebo", "");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  const std::vector<SourceSeen> seen = sources.Of(kLog);
  ASSERT_EQ(seen.size(), 64u);
  EXPECT_EQ(seen.back().source, "postgres/epns");
  EXPECT_EQ(seen.back().alarms.size(), 32u);
}

TEST_F(SourcesTest, AllReportsOfALogTogetherStaySmall) {
  const std::string large(60'000, 'x');
  const std::vector<Alarm> alarms = {{Condition::kCaptureFails, {large}}};
  for (int i = 0; i < 64; ++i) {
    const std::string name = std::to_string(i);
    Put("agent/x", "trouble/postgres/" + name, "-", EncodeTrouble(alarms));
    Put("agent/x", "standby/x/" + name, "-", EncodeStandbyHeartbeat({30, alarms}));
  }
  const Drill drill{.site = large,
                    .time_us = kSecond,
                    .result = DrillResult::kFailed,
                    .troubles = std::vector<std::string>(12, large)};
  Put("kembarctl/root@hub", "drill/hub", "-", EncodeDrill(drill));
  SourceTracker sources(&store_, "tebo", "");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  LogFacts facts;
  ASSERT_OK(sources.Describe(kLog, &facts));
  EXPECT_LT(EncodeDrill(facts.drills.last).size(), 16'000U);
  EXPECT_EQ(facts.drills.last.result, DrillResult::kFailed);
  size_t bytes = 0, reported = 0;
  const auto count = [&](const std::vector<Alarm>& some) {
    bytes += EncodeTrouble(some).size();
    reported += some.size();
  };
  for (const SourceSeen& source : facts.sources) count(source.alarms);
  for (const PartProof& standby : facts.proof.standbys) count(standby.alarms);
  EXPECT_LT(bytes, 300'000U);
  EXPECT_EQ(reported, 128U) << "no capture and no standby loses its alarm";
}

// A node that follows the log and one that starts from scratch must agree.
TEST_F(SourcesTest, WhatItsSourceMayNotWriteChangesNothing) {
  Put("agent/spse", "progress/postgres/epns");
  Put("agent/spse", "retired/postgres/epns");
  Put("kembarctl/spiffe://jambi.go.id/agent/drill", "retired/postgres/epns");
  Put("kembarctl/spiffe://jambi.go.id/agent/drill", "progress/postgres/epns");
  Put("postgres/lain", "progress/postgres/epns");
  Put("kembarctl/root@tebo", "retired/postgres/epns", "-", {}, RecordKind::kNote);
  EXPECT_EQ(Text(last_), "postgres/epns@1");
}

// An agent that dies in its first seconds must be missed, too.
TEST_F(SourcesTest, OneIsKnownFromItsFirstSession) {
  Put("postgres/epns", "source/postgres/epns");
  EXPECT_EQ(Text(last_), "postgres/epns@1");
  Put("agent/spse", "progress/postgres/epns");
  Put("postgres/epns", "source/postgres/epns");  // the server has another timeline
  EXPECT_EQ(Text(last_), "postgres/epns@2");
}

TEST_F(SourcesTest, WhatIsWrongIsKnownUntilItIsOver) {
  const std::string trouble =
      EncodeTrouble({{Condition::kCaptureFails, {"no space"}, {}, {}, kSecond}});
  Put("agent/spse", "progress/postgres/epns");
  Put("agent/spse", "trouble/postgres/epns", "-", trouble);
  EXPECT_EQ(Text(last_), "postgres/epns@1 capture-fails");
  Put("agent/spse", "trouble/postgres/epns", "-", {}, RecordKind::kDelete);
  EXPECT_EQ(Text(last_), "postgres/epns@1");
}

TEST_F(SourcesTest, OneThatNeverMadeProgressIsAsOldAsItsTrouble) {
  const std::string trouble = EncodeTrouble({{Condition::kNotCopied, {}, {}, {}, 2 * kSecond}});
  for (int i = 0; i < 5; ++i) Put("agent/spse", "trouble/postgres/epns", "-", trouble);
  SourceTracker sources(&store_, "tebo", "");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  ASSERT_EQ(sources.Of(kLog).size(), 1U);
  EXPECT_EQ(sources.Of(kLog)[0].time_us, 2 * kSecond);
}

TEST_F(SourcesTest, OfDrillsTheNewestCounts) {
  for (const char* site : {"tebo", "jambi", "bungo"}) {
    Put("kembarctl/spiffe://jambi.go.id/agent/drill", "drill/" + std::string(site), "-",
        EncodeDrill({.site = site, .time_us = kSecond}));
  }
  EXPECT_EQ(Text(last_), "drill of bungo");
  EXPECT_EQ(Text(2), "drill of jambi");
  EXPECT_EQ(Text(0), "");
}

TEST_F(SourcesTest, ASampleHidesNoFailedDrillAfterARestart) {
  for (const Drill& drill :
       {Drill{.site = "whole", .time_us = kSecond, .result = DrillResult::kFailed},
        Drill{.site = "sample", .time_us = kSecond, .kind = DrillKind::kSample}}) {
    Put("kembarctl/spiffe://jambi.go.id/agent/drill", "drill/jambi", "-", EncodeDrill(drill));
  }
  EXPECT_EQ(Text(last_), "drill of whole");
}

TEST_F(SourcesTest, AWrongClockHidesNoSilence) {
  time_us_ = WallUs() + int64_t{1'000'000} * kSecond;  // the primary's clock is ahead
  Put("agent/spse", "progress/postgres/epns");
  SourceTracker sources(&store_, "tebo", "");
  ASSERT_OK(sources.Rewind(kLog, {last_, *store_.RootAt(kLog, last_)}));
  EXPECT_GE(sources.Of(kLog).at(0).silent_ms, 0);
}

TEST_F(SourcesTest, ARetiredOneCountsAgainWhenItIsHeard) {
  Put("agent/spse", "progress/postgres/epns");
  Put("kembarctl/retire/postgres/epns", "retired/postgres/epns");
  Put("kembarctl/retire/postgres/x", "retired/postgres/x");
  EXPECT_EQ(Text(last_), "postgres/epns@1 retired, postgres/x@3 retired");
  Put("agent/spse", "progress/postgres/epns");
  EXPECT_EQ(Text(last_), "postgres/epns@4, postgres/x@3 retired");
}

}  // namespace
}  // namespace kembar
