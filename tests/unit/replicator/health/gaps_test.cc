// SPDX-License-Identifier: Apache-2.0
// gaps_test.cc — what a person accepts becomes a note, and nothing else does.
#include "replicator/health/conditions/gaps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replicator/base/utf8.h"
#include "tests/unit/replicator/health/well_node.h"

namespace kembar {
namespace {

class GapsTest : public ::testing::Test {
 protected:
  void Lack(const std::vector<std::string>& subjects) {
    log_.packages = {.incomplete = SubjectNames(subjects).size(),
                     .lacks = std::make_shared<const std::vector<std::string>>(subjects)};
  }
  void AcceptAll(const std::string& reason) {
    GapConsent acceptance{.by = "siti", .reason = reason};
    for (const Alarm& alarm : NodeAlarms(node_)) {
      for (const std::string& gap : GapsOf(alarm)) acceptance.gaps.push_back(gap);
    }
    accepted_->Add(DecodeGapConsent(EncodeGapConsent(acceptance)).value());
    log_.accepted = accepted_;
  }
  // The alarms and the notes.
  std::string Shown() const {
    std::string text;
    for (const Alarm& alarm : NodeAlarms(node_))
      text += "alarm: " + NoteMsg(alarm).English() + "\n";
    for (const Alarm& note : NodeNotes(node_)) text += "note: " + NoteMsg(note).English() + "\n";
    return text;
  }
  bool IsSafe() const { return VerdictOf(node_, kLogId, NodeAlarms(node_)).safe; }

  NodeSnapshot node_ = WellNode();
  LogFacts& log_ = node_.logs[kLogId];
  std::shared_ptr<AcceptedGaps> accepted_ = std::make_shared<AcceptedGaps>();
};

TEST_F(GapsTest, ANewSubjectIsAnAlarmBesideTheNote) {
  const std::string old = MarkedSubject("paket/1", "a");
  Lack({old});
  EXPECT_FALSE(IsSafe());
  AcceptAll("lost in 2019");
  const std::string note =
      "note: 1 package is incomplete: paket/1; accepted by siti: lost in 2019\n";
  EXPECT_EQ(Shown(), note);
  EXPECT_TRUE(IsSafe());
  Lack({MarkedSubject("paket/2", "a"), old});
  EXPECT_EQ(Shown(), "alarm: 1 package is incomplete: paket/2\n" + note);
  Lack({MarkedSubject("paket/1", "b"), old});  // another file of the same package
  EXPECT_EQ(Shown(), "alarm: 1 package is incomplete: paket/1\n" + note);
  Lack({});
  EXPECT_EQ(Shown(), "");
}

TEST(NoteMsgTest, PeopleLearnTheTendersOfVanishedRowsAndProgramsKeepTheSentence) {
  const Alarm alarm{Condition::kRowsVanished,
                    {"7", "3", "9", "Rp 5", "paket/1, paket/2, …", "public.t", "dbname=epns"}};
  EXPECT_EQ(PackagesInNote(alarm), (std::vector<std::string>{"paket/1", "paket/2"}));
  EXPECT_EQ(NoteMsg(alarm).English(), AlarmText(alarm));
  EXPECT_EQ(NoteMsg(alarm, {{"paket/2", {"paket/2", "72", "Obat"}}}).English(),
            AlarmText(alarm) + ". The tenders include 72 Obat (paket/2)");
}

TEST_F(GapsTest, TheLackOfOneSourceCanBeAcceptedButNotThatOfBoth) {
  for (const size_t first : {0U, 1U}) {
    accepted_ = std::make_shared<AcceptedGaps>();
    log_.sources = {{"documents/a"}, {"postgres/a"}};
    EXPECT_TRUE(IsSafe());
    log_.sources[first].retired = true;
    EXPECT_EQ(NodeAlarms(node_).at(0).condition,
              first == 0 ? Condition::kNoDocuments : Condition::kNoDatabase);
    EXPECT_EQ(NodeAlarms(node_).at(0).key, "") << "it ends only with --id and a reason";
    LogVerdict half = VerdictOf(node_, kLogId, NodeAlarms(node_));
    half.safe_until_us = 1;
    EXPECT_EQ(half.SafeUntil(), 0);
    AcceptAll("on purpose");
    EXPECT_TRUE(IsSafe());
    log_.sources[1 - first].retired = true;
    AcceptAll("on purpose");
    const LogVerdict verdict = VerdictOf(node_, kLogId, NodeAlarms(node_));
    EXPECT_FALSE(verdict.safe || verdict.captures_nothing);
    EXPECT_EQ(SafeUntilSentence(verdict, 0, Language::kEnglish), "");
    EXPECT_TRUE(StaleRecoveryPoint(verdict, /*cut_off=*/false, /*alone=*/false));
    log_.sources[first].retired = false;
    EXPECT_FALSE(IsSafe()) << "nobody has accepted the lack of the other source";
  }
}

TEST_F(GapsTest, AnAcceptedLackDoesNotCoverASourceThatIsRetiredLater) {
  log_.sources = {{"postgres/a"}};
  accepted_->Add(
      {"siti", "as 0.9.0 has stored it", {"no-documents  " + ReadableText("\tpostgres/a")}});
  log_.accepted = accepted_;
  EXPECT_TRUE(IsSafe());
  log_.sources.push_back({.source = "documents/a", .index = 7, .retired = true});
  EXPECT_FALSE(IsSafe());
  AcceptAll("on purpose");
  EXPECT_TRUE(IsSafe());
  log_.sources.back().index = 9;
  EXPECT_FALSE(IsSafe());
}

TEST_F(GapsTest, ALogThatOnlyImportsNeedsNoCapture) {
  log_.sources = {{.source = "import/rup", .retired = true}};
  EXPECT_TRUE(IsSafe());
}

TEST_F(GapsTest, NobodyAcceptsThatDataIsAtOneSiteOnly) {
  Lack({MarkedSubject("paket/1", kLackedHere)});
  log_.state = LogState::kCatchingUp;
  AcceptAll("no matter");
  accepted_->Add({"siti", "forged", {"packages-incomplete  paket/1\there", "catching-up  \t"}});
  EXPECT_EQ(NodeAlarms(node_).size(), 2U);
  EXPECT_TRUE(NodeNotes(node_).empty());
}

TEST_F(GapsTest, AReturningMirrorRaisesNoAlarmOfOldReports) {
  log_.role = Role::kMirror;
  log_.state = LogState::kCatchingUp;
  log_.in_sync_ms_ago = -1;
  log_.incidents = {{Condition::kRowsLost}};
  log_.sources = {{.source = "postgres/epns", .alarms = {{Condition::kHistoryGap}}},
                  {"documents/epns"}};
  log_.proof.standbys = {{.name = "standby/a/database", .alarms = {{Condition::kStandbyFails}}}};
  EXPECT_THAT(NodeAlarms(node_),
              ::testing::ElementsAre(::testing::Field(&Alarm::condition, Condition::kCatchingUp)));
  EXPECT_FALSE(IsSafe());
  log_.in_sync_ms_ago = 9'000;
  EXPECT_EQ(NodeAlarms(node_).size(), 4U);
}

TEST_F(GapsTest, ASiteThatIsBeingFilledSaysSoAndOffersNoAcceptance) {
  Lack({MarkedSubject("paket/1", kLackedHere), MarkedSubject("paket/2", "a")});
  log_.filling = {.documents = 400, .coming = true};
  AcceptAll("no matter");
  EXPECT_EQ(Shown(),
            "alarm: site tebo is being filled with documents, the newest first\n"
            "alarm: 2 packages are incomplete: paket/1, paket/2\n");
  EXPECT_EQ(AdviceOf(NodeAlarms(node_).at(1)).English().find("accept"), std::string::npos);
  node_.documents_refused = true;
  EXPECT_EQ(Shown().find("being filled"), std::string::npos);
  node_.documents_refused = false;
  log_.filling.coming = false;  // the link is cut
  EXPECT_EQ(Shown(), "alarm: 2 packages are incomplete: paket/1, paket/2\n");
  EXPECT_EQ(AdviceOf(NodeAlarms(node_).at(0)).English().find("accept"), std::string::npos);
}

TEST_F(GapsTest, AFileOnItsWayIsNoFillingUntilItIsLate) {
  log_.filling = {.documents = 1, .coming = true};
  EXPECT_TRUE(IsSafe());
  log_.proof.sites.front().fresh = false;
  EXPECT_EQ(NodeAlarms(node_).at(0).condition, Condition::kBeingFilled);
}

TEST_F(GapsTest, TablesAreAcceptedByNameAndAlsoFromAnOlderAgent) {
  const auto report = [this](const std::string& text, const std::vector<std::string>& tables) {
    const Alarm alarm{
        .condition = Condition::kTablesNotCaptured, .values = {text}, .subjects = tables};
    log_.sources = {{.source = "p", .alarms = DecodeTrouble(EncodeTrouble({alarm}), "p")}};
  };
  report("s.a (no key)", {"s.a"});
  AcceptAll("a cache");
  EXPECT_TRUE(IsSafe());
  report("s.a (no key), s.b (no key)", {"s.a", "s.b"});
  EXPECT_THAT(Shown(), ::testing::StartsWith("alarm: p: tables are not captured: s.b\nnote: "));
  report("s.c (no key)", {});
  AcceptAll("a cache");
  EXPECT_TRUE(IsSafe());
  report("s.c (no key), s.d (no key)", {});
  EXPECT_FALSE(IsSafe());
}

TEST_F(GapsTest, ASiteWithoutANotifierCanBeAccepted) {
  node_.no_notifier = true;
  EXPECT_FALSE(IsSafe());
  AcceptAll("Prometheus watches it");
  EXPECT_TRUE(IsSafe());
}

TEST_F(GapsTest, TheAdviceForALostSiteIsThatOfTheRunbook) {
  log_.state = LogState::kNoPrimary;
  log_.primary = "jambi";
  EXPECT_EQ(NodeAlarms(node_).at(0).command, "kembarctl failover --to tebo --without jambi");
  log_.sources = {{.source = "postgres/epns"}};
  EXPECT_THAT(AdviceOf(NodeAlarms(node_).at(0)).English(),
              ::testing::EndsWith("kembarctl takeover --to tebo --without jambi"));
}

TEST(Subjects, ThatDoNotFitAreStillNews) {
  const std::vector<std::string> few = FewSubjects({"aa", "bb", "cc"}, 4);
  EXPECT_THAT(SubjectNames(few), ::testing::ElementsAre("aa", "bb"));
  EXPECT_NE(few, FewSubjects({"aa", "bb", "cc", "dd"}, 4));
  EXPECT_EQ(SubjectsMsg({"a", "b", "c"}, 2).English(), "a, b and 1 more");
  for (const char* odd : {"", "[]", "{}", R"({"by":"a","reason":"b","gaps":[1]})"}) {
    EXPECT_FALSE(DecodeGapConsent(odd)) << odd;
  }
}

}  // namespace
}  // namespace kembar
