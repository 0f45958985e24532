// SPDX-License-Identifier: Apache-2.0
// final_report_test.cc — what the last screen of a takeover has.
#include "tools/office/takeover/final_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "node/service/wrap_text.h"

namespace kembar::office {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

TakeoverJournal JournalAtItsEnd() {
  TakeoverJournal journal;
  journal.site = "tebo";
  journal.database = "epns_prod";
  journal.dir = "/home/file/file_prod";
  journal.logins = {"epns"};
  return journal;
}

TEST(LastLines, LongListsStayWholeAndComeBeforeTheResult) {
  TakeoverJournal journal = JournalAtItsEnd();
  journal.former_host = "jambi";
  journal.losses = {{restore::LossKind::kGap, Msg::Plain("a gap")}};
  TakeoverHistory history;
  for (int i = 1; i <= 30; ++i) {
    const std::string package = "paket/" + std::to_string(i);
    history.finds["old"].Add(package, /*is_file=*/true, "bid.pdf");
    if (i > 25)
      journal.repairs.commands.emplace_back(Msg::Plain(package), "kembarctl restore " + package);
  }
  const std::string text = TakeoverFinalReport(journal, history, {}, 0).text.English();
  EXPECT_THAT(text, HasSubstr("paket/30: 1 file"));
  EXPECT_THAT(text, HasSubstr("kembarctl restore paket/30"));
  const std::string screen = text.substr(text.find("Tebo has taken over."));
  EXPECT_LE(std::ranges::count(WrapText(screen, 80), '\n'), 22) << screen;
  for (const char* phrase : {"what does not come back", "30 files came too late", "commands above",
                             "password epns", "Send the letter"})
    EXPECT_THAT(screen, HasSubstr(phrase));
}

TEST(LastLines, ManyCommandsAreInAFileAndNothingIsToldThreeTimes) {
  TakeoverJournal journal = JournalAtItsEnd();
  journal.remarks = {Msg::Plain("of the plan"), Msg::Plain("of a step")};
  journal.repairs = {.commands = {{Msg::Plain("paket/1"), "kembarctl restore"}}, .shown = true};
  EXPECT_THAT(WhileAgentCompares(journal, {journal.remarks[0]}, {}).English(),
              AllOf(HasSubstr("of a step"), HasSubstr("commands above"),
                    Not(HasSubstr("of the plan")), Not(HasSubstr("kembarctl restore"))));
  journal.repairs.commands.assign(60, {Msg::Plain("paket/1"), "kembarctl restore"});
  EXPECT_THAT(TakeoverFinalReport(journal, {}, {}, 0).text.English(),
              AllOf(HasSubstr("sudo sh /etc/kembar/takeover-repairs.sh"),
                    Not(HasSubstr("kembarctl restore"))));
}

TEST(LastLines, FilesThatWereLeftOutAreNamedAgainIfThePlanHadFewer) {
  TakeoverJournal journal = JournalAtItsEnd();
  journal.shown =
      journal.losses = {{restore::LossKind::kFilesLeftOut, Msg::Plain("a.locked"), {"a"}}};
  EXPECT_THAT(TakeoverFinalReport(journal, {}, {}, 0).text.English(),
              AllOf(HasSubstr("Read above"), Not(HasSubstr(".locked"))));
  journal.losses[0].subjects.insert("b");
  EXPECT_THAT(TakeoverFinalReport(journal, {}, {}, 0).text.English(), HasSubstr(".locked"));
}

TEST(LastLines, TheRestIsCompleteUnlessALaterLossContradictsThat) {
  TakeoverJournal journal = JournalAtItsEnd();
  journal.site_lost = true;
  journal.safe_until_us = 11'000'000;
  const auto text = [&journal] { return TakeoverFinalReport(journal, {}, {}, 0).text.English(); };
  const auto asks_after = [](const std::string& second) {
    return ::testing::ContainsRegex("check what they sent after [^,]*:" + second);
  };
  EXPECT_THAT(text(), asks_after("11"));  // an earlier release has begun this takeover
  journal.recovery = {journal.safe_until_us, 47'000'000, FileProof::kFull};
  journal.recovery.AddMissing("paket/1", "large.rhs");
  EXPECT_THAT(text(),
              AllOf(HasSubstr("large.rhs"), HasSubstr(". 1 tender lacks"), asks_after("47")));
  journal.losses = {{restore::LossKind::kFilesDiffer, Msg::Plain("a file could not be written")}};
  EXPECT_THAT(text(),
              AllOf(HasSubstr("large.rhs"), HasSubstr("At least 1 tender"), asks_after("11")));
}

TEST(LastLines, ARebuiltServerKeepsItsAddress) {
  TakeoverJournal journal = JournalAtItsEnd();
  journal.rebuilds = true;
  EXPECT_THAT(TakeoverFinalReport(journal, {}, {}, 0).text.English(), Not(HasSubstr("letter")));
}

TEST(LastLines, ASiteThatIsBackIsStoppedBeforeSpseMayStart) {
  TakeoverJournal journal = JournalAtItsEnd();
  journal.returned = {"jambi"};
  EXPECT_THAT(TakeoverFinalReport(journal, {}, {}, 0).text.English(),
              HasSubstr("1. Stop SPSE in Jambi."));
  EXPECT_THAT(WhileAgentCompares(journal, {}, {}).English(), HasSubstr("Stop SPSE in Jambi."));
}

TEST(LastLines, ThePasswordComesBeforeTheStart) {
  EXPECT_THAT(WhileAgentCompares(JournalAtItsEnd(), {}, {}).English(),
              ::testing::EndsWith("password epns'\nAfter that, SPSE may be started."));
}

TEST(LastLines, OnlyWhatIsLostIsCalledLost) {
  const auto text = [](restore::LossKind kind, bool more_may_come) {
    return restore::LossesText({{kind, Msg::Plain("it")}}, more_may_come).English();
  };
  EXPECT_THAT(text(restore::LossKind::kLocale, false), StartsWith("Check this"));
  EXPECT_THAT(text(restore::LossKind::kMissingFiles, true),
              HasSubstr("unless it is still on its way"));
  EXPECT_THAT(text(restore::LossKind::kMissingFiles, false),
              StartsWith("Not everything comes back"));
  EXPECT_THAT(text(restore::LossKind::kLaterWork, true), StartsWith("Not everything comes back"));
}

}  // namespace
}  // namespace kembar::office
