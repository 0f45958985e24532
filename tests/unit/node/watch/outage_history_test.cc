// SPDX-License-Identifier: Apache-2.0
// outage_history_test.cc — an outage has the same cause, start and recovery point during and after
// it, also after a restart.
#include "node/watch/outage_history.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <tuple>

#include "node/service/files.h"
#include "replicator/health/evidence/reports.h"
#include "tests/unit/node/memory_log.h"

namespace kembar {
namespace {

using enum OutageCause;
using testing::ElementsAre;
using testing::IsEmpty;

// Tebo is the primary site, and Jambi the mirror. All times are seconds. The agent reports every
// 30, and the node looks every 15.
class OutageHistoryTest : public testing::Test, protected MemoryLog {
 protected:
  // The cause, the start, the end (-1: it lasts) and the recovery point.
  using Told = std::tuple<OutageCause, int64_t, int64_t, int64_t>;

  OutageHistoryTest() {
    std::string name = testing::TempDir() + "outagesXXXXXX";
    dir_ = mkdtemp(name.data());
    Restart();
  }
  ~OutageHistoryTest() override { std::filesystem::remove_all(dir_); }

  void Restart() {
    history_.emplace(&store_, dir_);
    started_s_ = now_s_;
  }

  void Stop() {
    NodeFacts node = Facts();
    node.stopping = true;
    history_->Note(node);
  }

  NodeFacts Facts() const {
    NodeFacts node{.node = site_, .wall_us = now_s_ * kSecond, .source_silence_ms = 1'800'000};
    LogFacts& log = node.logs[kLog];
    const bool linked = contact_s_ == now_s_;
    const int64_t contact_ms_ago = contact_s_ < started_s_ ? -1 : (now_s_ - contact_s_) * 1'000;
    log.primary = log.control.primary = "tebo";
    log.control.config.members = {{"tebo", "tebo:1"}, {"jambi", "jambi:1"}};
    log.commit_index = log.last_index = last_;
    log.state = linked ? LogState::kProtected : LogState::kNoPrimary;
    log.primary_contact_ms_ago = contact_ms_ago;
    if (site_ == "tebo") {
      log.role = Role::kPrimary;
      if (!linked) log.state = LogState::kStalled;
      log.peers = {{.name = "jambi",
                    .member = !left_out_,
                    .connected = linked,
                    .durable_index = behind_s_ == 0 ? last_ : 0,
                    .in_sync_ms_ago = (now_s_ - behind_s_) * 1'000,
                    .contact_ms_ago = contact_ms_ago}};
    }
    const int64_t until_us = reported_s_ * kSecond;
    log.proof = {.captures = {{kRows, until_us, now_s_ - reported_s_ <= 90}},
                 .sites = {{"tebo", until_us, 0, true}, {"jambi", until_us, 0, true}}};
    return node;
  }

  enum Down { kNothing, kLink, kAgent, kThisNode };
  void Until(int64_t second, Down down = kNothing) {
    while (now_s_ < second) {
      ++now_s_;
      if (down == kNothing || down == kAgent) contact_s_ = now_s_;
      if (down == kNothing && (now_s_ % 30 == 0 || now_s_ - reported_s_ > 30)) Report();
      if (down != kThisNode && now_s_ % 15 == 0) history_->Note(Facts());
    }
  }
  void Report() {
    Record record;
    record.source = "agent/spse";
    record.position = last_ + 1;
    record.package = "-";
    record.item = std::string("progress/") + kRows;
    record.payload = EncodeCaptureReport({now_s_ * kSecond, 0});
    time_us_ = (now_s_ - 1) * kSecond;
    AppendRecord(std::move(record));
    reported_s_ = now_s_;
  }

  std::vector<Told> Account() {
    const OutageAccount account = *history_->Of(Facts(), kLog, 0);
    std::vector<Told> told;
    for (const Outage& one : account.outages) {
      told.emplace_back(one.cause, one.start_us / kSecond, one.lasts() ? -1 : one.end_us / kSecond,
                        one.safe_until_us / kSecond);
    }
    return told;
  }

  static constexpr char kRows[] = "postgres/epns";
  std::string dir_, site_ = "tebo";
  int64_t now_s_ = 1'000, started_s_ = 0, contact_s_ = 1'000, reported_s_ = 1'000, behind_s_ = 0;
  bool left_out_ = false;
  std::optional<OutageHistory> history_;
};

TEST_F(OutageHistoryTest, AStopOfTheMirrorIsTheSameDuringAndAfterIt) {
  Until(1'210);
  EXPECT_THAT(Account(), IsEmpty());
  Until(1'330, kLink);
  const Told first{kMirrorSilent, 1'210, 1'331, 1'200};
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'210, -1, 1'200}));
  Until(1'331);
  EXPECT_THAT(Account(), ElementsAre(first));

  // The log shows a gap of its own for this one, which begins before the first outage has ended.
  Until(1'335);
  Until(1'800, kLink);
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'335, -1, 1'331}, first));
  Until(1'801);
  const Told second{kMirrorSilent, 1'335, 1'801, 1'331};
  EXPECT_THAT(Account(), ElementsAre(second, first));
  Restart();
  Until(2'000);
  EXPECT_THAT(Account(), ElementsAre(second, first));
}

TEST_F(OutageHistoryTest, AShortOutageIsNotListedButEndsTheUndisturbedTime) {
  Until(1'210);
  Until(1'240, kLink);
  Until(1'241);
  EXPECT_THAT(Account(), IsEmpty());
  EXPECT_EQ(history_->Of(Facts(), kLog, 0)->interrupted_us, 1'241 * kSecond);
}

TEST_F(OutageHistoryTest, ARestartDuringAnOutageKeepsItsStart) {
  Until(1'210);
  Until(1'290, kLink);
  Until(1'300, kThisNode);
  Restart();
  Until(1'340, kLink);
  left_out_ = true;
  Until(1'400, kLink);
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'210, -1, 1'200}));
}

TEST_F(OutageHistoryTest, AMirrorSaysThatItWasOffAndDoesNotBlameThePrimary) {
  site_ = "jambi";
  Until(1'215);
  Stop();
  Until(1'335, kThisNode);
  Restart();
  history_->Note(Facts());
  Until(1'336);
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'215, 1'336, 1'200}));
  // A process that was suspended remembers its last contact.
  Until(1'500);
  Until(1'620, kThisNode);
  history_->Note(Facts());
  Until(1'621);
  EXPECT_EQ(Account().at(0), (Told{kMirrorSilent, 1'500, 1'621, 1'500}));
}

TEST_F(OutageHistoryTest, APrimarySaysThatItWasOff) {
  Until(1'215);
  Stop();
  Until(1'335, kThisNode);
  Restart();
  history_->Note(Facts());
  Until(1'336);
  EXPECT_THAT(Account(), ElementsAre(Told{kPrimarySilent, 1'215, 1'336, 1'200}));
}

TEST_F(OutageHistoryTest, ACrashKeepsTheLastLookAndTheRecoveryPointOfTheLastWrite) {
  Until(1'215);
  Until(1'335, kThisNode);
  Restart();
  history_->Note(Facts());
  Until(1'336);
  EXPECT_THAT(Account(), ElementsAre(Told{kPrimarySilent, 1'215, 1'336, 1'170}));
}

TEST_F(OutageHistoryTest, ACrashInTheFirstMinuteOfALogIsKept) {
  history_->Note({.wall_us = now_s_ * kSecond});
  Until(1'020);
  Until(1'200, kThisNode);
  Restart();
  history_->Note(Facts());
  Until(1'201);
  EXPECT_THAT(Account(), ElementsAre(Told{kPrimarySilent, 1'020, 1'201, 1'000}));
}

TEST_F(OutageHistoryTest, APrimaryThatIsBackHasLeftNothing) {
  site_ = "jambi";
  Until(1'210);
  Until(1'330, kLink);
  EXPECT_EQ(history_->Of(Facts(), kLog, 0)->outages.at(0).left_at, last_);
  Until(1'331);
  EXPECT_THAT(Account(), ElementsAre(Told{kPrimarySilent, 1'210, 1'331, 1'200}));
  EXPECT_EQ(history_->Of(Facts(), kLog, 0)->outages.at(0).left_at, 0U);
}

TEST_F(OutageHistoryTest, AStopOfTheAgentForTwoMinutesIsKept) {
  Until(1'210);
  Until(1'330, kAgent);
  EXPECT_THAT(Account(), ElementsAre(Told{kNotRecorded, 1'200, -1, 1'200}));
  Until(1'331);
  EXPECT_THAT(Account(), ElementsAre(Told{kNotRecorded, 1'200, 1'331, 1'200}));
}

TEST_F(OutageHistoryTest, AStopOfTheAgentSoonAfterAnOutageIsAnotherOne) {
  Until(1'210);
  Until(1'330, kLink);
  Until(1'340);
  Until(1'460, kAgent);
  EXPECT_THAT(Account(), ElementsAre(Told{kNotRecorded, 1'331, -1, 1'331},
                                     Told{kMirrorSilent, 1'210, 1'335, 1'200}));
}

TEST_F(OutageHistoryTest, AMirrorThatFallsBehindIsAnOutage) {
  Until(behind_s_ = 1'200);
  Until(1'400);
  behind_s_ = 0;
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorBehind, 1'200, 1'400, 1'260}));
}

TEST_F(OutageHistoryTest, AShortInterruptionDoesNotHideTheLastOutage) {
  Until(1'210);
  Until(1'330, kLink);
  Until(1'500);
  Until(1'520, kLink);
  EXPECT_EQ(Account().size(), 2U);
  Until(1'600);
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'210, 1'335, 1'200}));
}

TEST_F(OutageHistoryTest, AnIdleNodeWritesNothingAndStillKnowsWhenItStopped) {
  Until(1'210);
  Until(1'400, kAgent);
  const std::string text = *ReadFileIfAny(dir_ + "/outages");
  Until(3'000, kAgent);
  EXPECT_EQ(*ReadFileIfAny(dir_ + "/outages"), text);
  Until(3'200, kThisNode);
  Restart();
  const Outage outage = history_->Of(Facts(), kLog, 0)->outages.at(0);
  const auto own = std::ranges::find(outage.parts, kPrimarySilent, &Outage::cause);
  ASSERT_NE(own, outage.parts.end());
  EXPECT_EQ(own->start_us, 3'000 * kSecond);
}

TEST_F(OutageHistoryTest, ReadsTheFrozenExample) {
  Until(1'500, kThisNode);
  std::filesystem::copy_file(KEMBAR_SOURCE_DIR "/tests/formats/bytes/outages-1.txt",
                             dir_ + "/outages");
  Restart();
  Until(1'501);
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'210, 1'331, 1'200}));
}

TEST_F(OutageHistoryTest, LeavesAFileOfALaterFormatAlone) {
  const std::string text = "kembar-outages 2\n\"tebo/\" 1 0 0 1 0 0\n-1\n";
  std::ofstream(dir_ + "/outages") << text;
  Restart();
  Until(1'210);
  Until(1'330, kLink);
  EXPECT_THAT(Account(), ElementsAre(Told{kMirrorSilent, 1'210, -1, 1'200}));
  EXPECT_EQ(*ReadFileIfAny(dir_ + "/outages"), text);
}

TEST_F(OutageHistoryTest, BeginsAnewAfterAFileThatCannotBeRead) {
  Until(1'210);
  std::ofstream(dir_ + "/outages") << "kembar-outages 1\n\"tebo/\" 1 x";
  Restart();
  EXPECT_EQ(history_->Of(Facts(), kLog, 0)->watched_since_us, 1'210 * kSecond);
}

}  // namespace
}  // namespace kembar
