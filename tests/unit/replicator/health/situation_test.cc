// SPDX-License-Identifier: Apache-2.0
// situation_test.cc — which steps follow from the alarms of an office.
#include "replicator/health/diagnosis/situation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <regex>

#include "node/http/pages.h"
#include "node/service/wrap_text.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"

namespace kembar {
namespace {

using ::testing::Contains;
using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class SituationTest : public ::testing::Test {
 protected:
  Alarm& Raise(Condition condition, const std::string& source = {}) {
    const std::vector<std::string> values(PlacesIn(InfoOf(condition).sentence.english), "7");
    facts_.alarms.push_back({{condition, values, "lpse", source}, {"jambi"}});
    return facts_.alarms.back().alarm;
  }
  // "SITE: COMMAND"
  std::vector<std::string> Commands() const {
    std::vector<std::string> commands;
    for (const NextStep& step : NextSteps(SituationsOf(facts_))) {
      if (!step.command.empty()) commands.push_back(step.at + ": " + step.command);
    }
    return commands;
  }
  std::string Text() const {
    return Msg::Join(StepLines(NextSteps(SituationsOf(facts_))), "\n").English();
  }
  SituationFacts::Site& tebo() { return facts_.sites[1]; }
  SituationFacts::Site& jambi() { return facts_.sites[0]; }

  SituationFacts facts_{.log = "lpse",
                        .primary = "tebo",
                        .sites = {{"jambi"}, {"tebo"}},
                        .office = {"tebo", "tebo"},
                        .places = {{"postgres/epns", "port=5432 dbname=epns"},
                                   {"documents/files", "/home/$(id) {site}"}}};
};

TEST_F(SituationTest, ALostServerIsTakenOverOrFilledByItsHub) {
  EXPECT_EQ(Text(), "");
  tebo().answers = false;
  Raise(Condition::kSourceSilent);
  Raise(Condition::kNoPrimary);
  EXPECT_EQ(Commands().back(), "jambi: kembarctl takeover --to jambi --without tebo");
  Raise(Condition::kFilesLost, "documents/files").values.front() = "1200";
  Raise(Condition::kFilesLost, "documents/more").values.front() = "980";
  EXPECT_THAT(Text(),
              ContainsRegex("rows are unchecked.*change list --since 980\n.*you trust the "
                            "rows.*--as-of last-good-files\n.*you distrust the rows.*without "
                            "all later work.*--as-of last-good\n.*harmless.*--as-of newest"));
  Raise(Condition::kRowsLost, "postgres/epns");
  EXPECT_THAT(Text(), Not(HasSubstr("last-good-files")));
  EXPECT_THAT(Text(),
              ContainsRegex("spoiled.*tebo --as-of last-good.*harmless.*tebo --as-of newest"));
  jambi().hub = true;
  EXPECT_THAT(Commands(), ElementsAre("tebo: kembarctl doctor", "jambi: kembarctl invite tebo"));
}

TEST_F(SituationTest, ALossOutsideThePackagesCostsNoLaterBids) {
  tebo().answers = false;
  Raise(Condition::kNoPrimary);
  Raise(Condition::kRowsLost, "postgres/epns").values = {"7", "150", "0", "-", "-", "6"};
  EXPECT_THAT(Text(), HasSubstr("--without tebo --as-of newest"));
  EXPECT_THAT(Text(), Not(HasSubstr("last-good")));
}

TEST_F(SituationTest, TheStepsForASilentSiteBeginWithWhatWasSeen) {
  const Status seen(Code::kUnavailable, Msg::Plain("issued by Gateway"), Msg::Plain("exempt it"));
  tebo().answers = false;
  tebo().unreached = seen.Because(Cause::kNotKembar);
  Raise(Condition::kNoPrimary);
  EXPECT_THAT(Text(), StartsWith("exempt it.\n  Seen from here: issued by Gateway\n"));
  EXPECT_EQ(Commands().back(), "jambi: kembarctl takeover --to jambi --without tebo");
  tebo().unreached = seen.Because(Cause::kNoRoute);
  EXPECT_THAT(Text(), StartsWith("call the server room in Tebo.\n  Seen from here: "));
  facts_.here = "tebo";
  tebo().unreached = seen.Because(Cause::kNameUnresolved);
  EXPECT_THAT(Text(), ContainsRegex("^the node on this server.*doctor\n  Seen from here: "));
}

TEST_F(SituationTest, ADiskWithoutInodesIsNotCalledFull) {
  NodeFacts node;
  node.disk_free_bytes = uint64_t{15} << 30;
  node.disk_reserve_bytes = uint64_t{2} << 30;
  node.disk_full = true;
  node.disk_fill.free_inodes = 3;
  for (const Alarm& alarm : NodeAlarms(node)) facts_.alarms.push_back({alarm, {"tebo"}});
  const Alarm& first = facts_.alarms.front().alarm;
  EXPECT_EQ(first.condition, Condition::kDiskFull);
  EXPECT_THAT(AlarmText(first), StartsWith("the disk has run out of inodes"));
  EXPECT_THAT(Commands(), ElementsAre("tebo: df -i", StartsWith("tebo: du --inodes")));
  EXPECT_EQ(IdentityOf(first), IdentityOf({Condition::kDiskFull}));
}

TEST_F(SituationTest, ADiskThatCannotBeMeasuredHasItsErrorAndNoNumbers) {
  NodeFacts node;
  node.disk_full = true;
  node.disk_fill.unmeasured = "/data: Input/output error";
  const std::vector<Alarm> alarms = NodeAlarms(node);
  ASSERT_EQ(alarms.size(), 1U);
  EXPECT_THAT(AlarmText(alarms.front()), HasSubstr("measured: /data: Input/output error"));
  EXPECT_TRUE(IsUnhealthy(alarms));
}

TEST_F(SituationTest, ALostPrimarySiteWithoutSpseNeedsNoTakeover) {
  facts_.primary = "jambi";
  jambi().answers = false;
  Raise(Condition::kNoPrimary);
  EXPECT_EQ(Commands().at(1), "tebo: kembarctl failover --to tebo --without jambi");
}

TEST_F(SituationTest, OnlyATakeoverLeadsToTheWayHome) {
  facts_.primary = "jambi";
  tebo() = {.name = "tebo", .answers = false, .left_out = true};
  Raise(Condition::kOneCopy);
  EXPECT_EQ(Commands().back(), "jambi: kembarctl takeover --to jambi --without tebo");
  facts_.office.application = "jambi";
  EXPECT_THAT(Text(), ContainsRegex("do not start SPSE there.*page 9"));
  EXPECT_THAT(Text(), Not(HasSubstr("The mirror is lost")));
  Raise(Condition::kCaptureFails, "postgres/epns").cause = Cause::kServerDown;
  EXPECT_THAT(Text(), ContainsRegex("page 9.*PostgreSQL is only stopped"));
  Raise(Condition::kDatabaseSetBack, "postgres/epns");
  EXPECT_EQ(Commands().front(), "jambi: kembarctl takeover --to jambi --as-of last-good");
}

TEST_F(SituationTest, ACauseComesBeforeItsWorseEffectButNotBeforeAnotherTrouble) {
  Raise(Condition::kTablesNotCaptured, "postgres/epns");
  Raise(Condition::kCopyWaits, "postgres/epns");
  EXPECT_THAT(Text(), HasSubstr("pg_terminate_backend"));
  facts_.alarms.erase(facts_.alarms.begin());
  Raise(Condition::kDrillFailed);
  EXPECT_THAT(Text(), HasSubstr("kembarctl drill list"));
}

TEST_F(SituationTest, ADoubtedSourceAsksWhereSpseWorksAndHidesItsIncompletePackages) {
  Raise(Condition::kPackagesIncomplete);
  Raise(Condition::kSourceInDoubt, "documents/files");
  EXPECT_EQ(SituationsOf(facts_).size(), 1U);
  EXPECT_THAT(Text(), StartsWith("check which folder"));
  EXPECT_THAT(Commands(), ElementsAre("tebo: kembarctl protect --spse-is-here --documents DIR",
                                      "tebo: kembarctl protect --spse-is-here"));
  facts_.alarms.back().alarm.source = "postgres/epns";
  EXPECT_THAT(Commands(),
              ElementsAre("tebo: kembarctl protect --spse-is-here --dsn DSN",
                          "tebo: kembarctl doctor", "tebo: kembarctl protect --spse-is-here"));
}

TEST_F(SituationTest, AnUnreadSourceMayHaveMoved) {
  Raise(Condition::kCaptureFails, "postgres/epns").cause = Cause::kServerDown;
  EXPECT_THAT(Text(), ContainsRegex("^check which database.*--dsn DSN.*only stopped: start it"));
  for (const Condition condition : {Condition::kCaptureBlocked, Condition::kDirectoryHidden,
                                    Condition::kFilesLost, Condition::kPackagesIncomplete}) {
    facts_.alarms.clear();
    Raise(condition, "documents/files").cause = Cause::kFolderGone;
    EXPECT_THAT(Text(), HasSubstr("--spse-is-here --documents DIR"));
  }
}

TEST_F(SituationTest, TheOldServerIsSettledBeforeTheCommitteesGetTheList) {
  facts_.primary = facts_.office.application = "jambi";
  Raise(Condition::kPrimaryChanged);
  Raise(Condition::kQuarantine);
  Raise(Condition::kWriterReplaced, "postgres/epns");
  EXPECT_EQ(SituationsOf(facts_).size(), 1U);
  EXPECT_THAT(Commands(), ElementsAre("tebo: kembarctl source leave",
                                      "tebo: kembarctl protect --spse-is-here"));
  EXPECT_THAT(Text(), ContainsRegex("^find out where SPSE works.*in Jambi: stop SPSE in Tebo.*in "
                                    "Tebo, and nobody has broken in there: stop SPSE in Jambi"));
  facts_.office.application = "tebo";  // the host "7" is no site, so its site is not known
  EXPECT_THAT(Commands(),
              ElementsAre(": kembarctl source leave", ": kembarctl protect --spse-is-here"));
  facts_.alarms.back().alarm.values[0] = "jambi";
  EXPECT_EQ(Commands().front(), "jambi: kembarctl source leave");
}

TEST_F(SituationTest, NoTakeoverIsTakenBackWhileAnIncidentIsOpen) {
  facts_.primary = facts_.office.application = "jambi";
  tebo().diverged = true;
  Raise(Condition::kRowsLost, "postgres/epns");
  Raise(Condition::kLogStopped);
  Raise(Condition::kWriterReplaced, "documents/files");
  Raise(Condition::kWriterRefused, "documents/files");
  for (const Situation& one : SituationsOf(facts_)) {
    for (const NextStep& step : one.steps) EXPECT_THAT(step.command, Not(HasSubstr("is-here")));
  }
}

TEST_F(SituationTest, ATakeoverThatHasAnsweredAnIncidentIsNotTakenBack) {
  facts_.primary = facts_.office.application = "jambi";
  facts_.office.after_incident = true;
  Raise(Condition::kWriterReplaced, "postgres/epns");
  EXPECT_THAT(Commands(), ElementsAre("tebo: kembarctl source leave"));
}

TEST_F(SituationTest, EachSiteOfASplitBrainGetsItsOwnCommand) {
  facts_.primary = facts_.office.application = "jambi";
  for (const Condition condition : {Condition::kSolo, Condition::kPeerTrouble,
                                    Condition::kLogStopped, Condition::kTwoHistories})
    Raise(condition);
  EXPECT_THAT(Text(), Not(HasSubstr("repair")));  // a log also stops when its disk fails
  tebo().diverged = true;
  EXPECT_EQ(SituationsOf(facts_).size(), 1U);
  EXPECT_THAT(Text(),
              ContainsRegex("^find out where SPSE works.*in Jambi, and.*repair.*in Tebo, and"));
  EXPECT_THAT(Commands(), ElementsAre("tebo: kembarctl repair --node tebo --reason TEXT",
                                      "tebo: kembarctl protect --spse-is-here"));
  facts_.office.application = "tebo";
  EXPECT_EQ(Commands().back(), "tebo: kembarctl failover --to tebo");
  tebo().hub = true;
  EXPECT_EQ(Commands().size(), 1U);
}

TEST_F(SituationTest, ACauseHidesNeitherAnIncidentNorAnAlarmWithAnotherCause) {
  Raise(Condition::kDiskFull);
  Raise(Condition::kCanaryOld, "postgres/epns");
  EXPECT_EQ(SituationsOf(facts_).size(), 1U);
  Raise(Condition::kCaptureFails, "postgres/epns").cause = Cause::kServerDown;
  EXPECT_EQ(SituationsOf(facts_).size(), 2U);
  Raise(Condition::kFilesLost, "documents/files");
  Raise(Condition::kCommitsWait, "postgres/epns");
  facts_.places["postgres/epns"] = "host=/run/postgresql port=5433 dbname=epns";
  EXPECT_THAT(Text(), ContainsRegex("psql.* -p 5433 .*kembarctl space.*somebody has broken in"));
  facts_.places["postgres/epns"] = "host=db.local port=5433 dbname=epns";
  EXPECT_THAT(Text(), HasSubstr("own server, db.local"));
}

TEST_F(SituationTest, AFullQuotaExplainsOnlyWhatLacksSpace) {
  Raise(Condition::kQuotaFull);
  Raise(Condition::kCaptureFails, "documents/files").cause = Cause::kNoSpace;
  EXPECT_EQ(SituationsOf(facts_).size(), 1U);
  Raise(Condition::kCaptureFarBehind, "postgres/epns");
  EXPECT_EQ(SituationsOf(facts_).size(), 2U);
}

TEST_F(SituationTest, ARefusedThirdSiteDoesNotHideALostPrimary) {
  facts_.sites.push_back({.name = "padang", .answers = false});
  Raise(Condition::kCertificateRefused).values = {"padang"};
  Raise(Condition::kLagUnknown);
  EXPECT_EQ(SituationsOf(facts_).size(), 1U);
  tebo().answers = false;
  Raise(Condition::kNoPrimary);
  EXPECT_EQ(Commands().back(), "jambi: kembarctl takeover --to jambi --without tebo");
}

TEST_F(SituationTest, AFileOfAnAlarmIsNamedAsTheShellNeedsIt) {
  facts_.places["documents/files"] = "/srv/uploads";
  Raise(Condition::kUploadDamaged, "documents/files").subjects = {"2026/a%20b.pdf"};
  EXPECT_EQ(Commands().front(), "tebo: touch -c '/srv/uploads/2026/a b.pdf'");
}

TEST_F(SituationTest, ValuesOfTheLogAreQuoted) {
  Raise(Condition::kFilesLost, "documents/files");
  EXPECT_THAT(Commands(), Contains("tebo: kembarctl restore documents --to '/home/$(id) {site}' "
                                   "--overwrite --as-of last-good"));
  Raise(Condition::kRowsLost, "postgres/epns").tables = {"public.a;b", "public.c"};
  facts_.names_log = true;
  EXPECT_THAT(Commands(),
              Contains("tebo: kembarctl restore postgres --dsn 'port=5432 dbname=epns' --table "
                       "'public.a;b' --table public.c --as-of last-good --log lpse"));
}

TEST_F(SituationTest, AnyAlarmsHaveStepsOfWhichNoneAcceptsALossUnasked) {
  const std::string sources[] = {"", "postgres/epns", "documents/files", "standby/a/b"};
  for (uint32_t seed = 0; seed < 2'000; ++seed) {
    std::mt19937 chance(seed);
    facts_.alarms.clear();
    for (auto& site : facts_.sites)
      site = {site.name, chance() % 3 > 0, chance() % 4 == 0, chance() % 4 == 0, chance() % 4 == 0};
    facts_.primary_lost_data.reset();
    if (seed % 7 == 0) facts_.primary_lost_data = {{"jambi", chance() % 2 == 0}};
    for (uint32_t i = 0; i <= seed % 5; ++i) {
      const Condition condition = Conditions()[chance() % Conditions().size()].condition;
      Raise(condition, sources[chance() % 4]).cause = static_cast<Cause>(chance() % 44);
    }
    std::multiset<size_t> explained;
    for (const Situation& one : SituationsOf(facts_)) {
      explained.insert(one.alarms.begin(), one.alarms.end());
      ASSERT_FALSE(one.steps.empty()) << seed;
      for (const NextStep& step : one.steps) {
        if (!step.when.empty()) continue;
        for (const char* word : {"acknowledge", "close", "retire", "--without", "last-good",
                                 "repair --node", "--accept-loss", "--new-authority", "touch",
                                 "give-up", "takeover --to", "ALTER SYSTEM"})
          ASSERT_THAT(step.command, Not(HasSubstr(word))) << seed;
        if (IsNote(facts_.alarms[one.alarms.front()].alarm)) continue;
        ASSERT_THAT(step.command, Not(HasSubstr("--spse-is-here"))) << seed;
      }
    }
    for (size_t i = 0; i < facts_.alarms.size(); ++i) ASSERT_EQ(explained.count(i), 1U) << seed;
  }
}

TEST_F(SituationTest, EachAdviceNamesACommandOrWhomToCall) {
  for (const ConditionInfo& info : Conditions()) {
    if (info.demand == Demand::kNothing) continue;
    EXPECT_THAT(
        AdviceOf(Alarm{info.condition}).English(),
        ContainsRegex("(ctl|kembar-certificates|kembar-notify|psql:?|touch|: du|: ss|call) "))
        << info.id;
  }
}

TEST_F(SituationTest, EachCommandCanBePastedFromANarrowTerminal) {
  for (const ConditionInfo& info : Conditions()) {
    facts_.alarms.clear();
    Raise(info.condition, "documents/files");
    const std::string shown = WrapText(Text(), 60);
    const std::string pasted = std::regex_replace(shown, std::regex(R"( \\\n +)"), " ");
    for (const NextStep& step : NextSteps(SituationsOf(facts_)))
      EXPECT_THAT(pasted, HasSubstr(step.command)) << info.id;
  }
}

TEST_F(SituationTest, NoTakeoverLacksItsRecoveryPointWhileAnIncidentIsOpen) {
  Raise(Condition::kWriterRefused, "documents/files");
  Raise(Condition::kCaptureFails, "postgres/epns").cause = Cause::kServerDown;
  Raise(Condition::kDatabaseSetBack, "postgres/epns");
  for (const Situation& one : SituationsOf(facts_)) {
    for (const NextStep& step : one.steps) EXPECT_NE(step.command, "kembarctl takeover --to tebo");
  }
}

TEST_F(SituationTest, EachPageIsASectionOfTheRunbookInBothLanguages) {
  for (const RunbookEntry& entry : RunbookEntries()) {
    const std::string number = std::to_string(static_cast<int>(entry.number));
    for (const Language language : {Language::kEnglish, Language::kIndonesian}) {
      const HttpQuery query = {{"section", number},
                               {"lang", language == Language::kEnglish ? "en" : "id"}};
      EXPECT_THAT(RenderRunbook(query).body,
                  HasSubstr(EscapeHtml(TextIn(language, entry.title)) + "</h2>"));
    }
  }
}

}  // namespace
}  // namespace kembar
