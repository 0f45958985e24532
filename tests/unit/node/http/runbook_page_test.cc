// SPDX-License-Identifier: Apache-2.0
// runbook_page_test.cc — each alarm leads to its section of the runbook, in both languages.
#include "node/http/pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kembar {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string LinkFor(Condition condition, Language language) {
  HtmlPage page({{"lang", language == Language::kEnglish ? "en" : "id"}}, 0);
  LinkToRunbook(RunbookOf({.condition = condition}), &page);
  return page.End().body;
}

TEST(RunbookPage, AnAlarmLeadsToItsSection) {
  EXPECT_THAT(LinkFor(Condition::kNoPrimary, Language::kEnglish),
              HasSubstr("section=1&amp;lang=en\">Runbook: The server room is lost</a>"));
  EXPECT_THAT(LinkFor(Condition::kSolo, Language::kIndonesian), HasSubstr(": Saluran putus</a>"));
  EXPECT_THAT(LinkFor(Condition::kDiskFull, Language::kEnglish), HasSubstr(": The disk is full<"));
  EXPECT_THAT(LinkFor(Condition::kPackagesIncomplete, Language::kEnglish),
              HasSubstr(": A package is missing<"));
  EXPECT_THAT(LinkFor(Condition::kDrillFailed, Language::kEnglish), HasSubstr(": A drill did not"));
  EXPECT_THAT(LinkFor(Condition::kCertificateEnds, Language::kIndonesian),
              HasSubstr(": Sertifikat<"));
  EXPECT_THAT(LinkFor(Condition::kPaused, Language::kEnglish), Not(HasSubstr("section")));
}

TEST(RunbookPage, TheReleasedNumbersKeepTheirSections) {
  const std::vector<std::string> released = {"The server room is lost",
                                             "The server comes back",
                                             "The line is down",
                                             "The disk is full",
                                             "A package is missing",
                                             "A source has sent nothing",
                                             "Two sites contradict each other",
                                             "wrong data directory",
                                             "A disk with errors",
                                             "A drill did not pass",
                                             "The agent raises an alarm",
                                             "Stop and start",
                                             "Certificates",
                                             "Much was lost at once",
                                             "Both sites are lost"};
  for (size_t i = 0; i < released.size(); ++i) {
    EXPECT_THAT(RenderRunbook({{"section", std::to_string(i + 1)}, {"lang", "en"}}).body,
                HasSubstr(released[i] + "</h2>"));
  }
  EXPECT_THAT(LinkFor(Condition::kArchiveLate, Language::kIndonesian),
              HasSubstr("section=15&amp;lang=id\">Panduan operasi: Arsip memberi alarm<"));
}

TEST(RunbookPage, ANumberNamesTheSameSectionInBothLanguages) {
  const std::vector<std::vector<std::string>> rows = {
      {"21", "A planned move", "Pindah server terencana"},
      {"22", "An address changes", "Alamat berubah"},
      {"23", "An office behind a router", "Kantor di belakang router"},
      {"24", "The mirror is lost", "Cermin rusak total"}};
  for (const std::vector<std::string>& row : rows) {
    EXPECT_THAT(RenderRunbook({{"section", row[0]}, {"lang", "en"}}).body,
                HasSubstr(row[1] + "</h2>"));
    EXPECT_THAT(RenderRunbook({{"section", row[0]}, {"lang", "id"}}).body,
                HasSubstr(row[2] + "</h2>"));
  }
}

TEST(RunbookPage, ALinkToAnotherOfItsPagesStaysALink) {
  EXPECT_THAT(RenderRunbook({{"section", "1"}, {"lang", "en"}}).body,
              HasSubstr("#the-line-is-down\">"));
}

TEST(RunbookPage, ShowsOneSectionOrAll) {
  const std::string line = RenderRunbook({{"section", "3"}, {"lang", "en"}}).body;
  EXPECT_THAT(line, HasSubstr("<h2 id=\"the-line-is-down\">The line is down</h2>"));
  EXPECT_THAT(line, Not(HasSubstr(">The disk is full</h2>")));
  EXPECT_THAT(line, HasSubstr("numbers are examples"));
  for (const char* language : {"en", "id"}) {
    const std::string all = RenderRunbook({{"lang", language}}).body;
    EXPECT_THAT(all, HasSubstr("kembarctl status</code>"));
    EXPECT_THAT(all, HasSubstr("<li><a href=\"runbook?section=3&amp;"));
    EXPECT_THAT(all, HasSubstr("<table>"));
    EXPECT_THAT(all, Not(HasSubstr(".md\""))) << "the node does not have these pages";
    EXPECT_THAT(all, Not(HasSubstr("**")));
    EXPECT_THAT(all, Not(HasSubstr("](")));
  }
}

}  // namespace
}  // namespace kembar
