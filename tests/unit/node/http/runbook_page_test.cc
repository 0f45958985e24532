// SPDX-License-Identifier: Apache-2.0
// runbook_page_test.cc — the guide, the runbook, and the links to them, in both languages.
#include "node/http/pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/http/manual.h"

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
  EXPECT_THAT(LinkFor(Condition::kSolo, Language::kIndonesian), HasSubstr(": Jaringan putus</a>"));
  EXPECT_THAT(LinkFor(Condition::kDiskFull, Language::kEnglish), HasSubstr(": The disk is full<"));
  EXPECT_THAT(LinkFor(Condition::kPackagesIncomplete, Language::kEnglish),
              HasSubstr(": A package is missing<"));
  EXPECT_THAT(LinkFor(Condition::kDrillFailed, Language::kEnglish), HasSubstr(": A drill did not"));
  EXPECT_THAT(LinkFor(Condition::kCertificateExpires, Language::kIndonesian),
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
      {"24", "The mirror is lost", "Server cadangan rusak total"}};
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

std::string GuideHtmlOf(std::string_view markdown,
                        ManualWriter::Edition edition = ManualWriter::Edition::kGuide) {
  HtmlPage page({{"lang", "en"}, {"log", "tebo"}}, 0);
  ManualWriter writer(edition, &page);
  writer.Text({"docs/guide/08-take-over.md", markdown});
  return writer.End().body;
}

TEST(GuidePage, ANumberNamesTheSamePageInBothLanguages) {
  EXPECT_THAT(RenderGuide({{"lang", "en"}}).body, HasSubstr(">The guide</h1>"));
  EXPECT_THAT(RenderGuide({{"page", "3"}, {"lang", "en"}}).body, HasSubstr(">3. Install</h1>"));
  EXPECT_THAT(RenderGuide({{"page", "3"}}).body, HasSubstr(">3. Memasang</h1>"));
  EXPECT_THAT(RenderGuide({{"page", "10"}}).body, HasSubstr(">10. Mengembalikan data</h1>"));
  EXPECT_THAT(RenderRunbook({}).body, Not(HasSubstr(">3. Memasang</h")));
}

TEST(GuidePage, AnUnknownPageGivesTheIndex) {
  for (const char* name : {"0", "99", "3x", "../more/hub.md", "<b>"}) {
    const HttpAnswer answer = RenderGuide({{"page", name}, {"lang", "en"}});
    EXPECT_EQ(answer.status, 404);
    EXPECT_THAT(answer.body, HasSubstr("The guide has no such page."));
    EXPECT_THAT(answer.body, HasSubstr(">3. Install</a>"));
    EXPECT_THAT(answer.body, Not(HasSubstr("<b>")));
  }
}

TEST(GuidePage, ALinkKeepsTheLogAndHasTheLanguageOfItsTarget) {
  EXPECT_THAT(GuideHtmlOf("[*a*](03-install.md#b) c"),
              HasSubstr("\"guide?log=tebo&amp;page=3&amp;lang=en#b\"><em>a</em></a> c"));
  EXPECT_THAT(GuideHtmlOf("[a](#b)"), HasSubstr("page=8&amp;lang=en#b\""));
  EXPECT_THAT(GuideHtmlOf("[a](../more/move.id.md)"), HasSubstr("page=move&amp;lang=id\""));
}

TEST(GuidePage, ASubheadingCanBeLinkedTo) {
  EXPECT_THAT(
      GuideHtmlOf("### A person leaves\na\n### B\n"),
      HasSubstr("<h3 id=\"a-person-leaves\">A person leaves</h3>\n<p>a</p>\n<h3 id=\"b\">"));
}

TEST(GuidePage, OnlyALinkToAnEarlierPageLeavesTheRunbook) {
  const std::string html =
      GuideHtmlOf("[a](09-go-home.md) [b](03-install.md)", ManualWriter::Edition::kRunbook);
  EXPECT_THAT(html, HasSubstr("\"runbook?log=tebo&amp;lang=en#9-fail-back\">a<"));
  EXPECT_THAT(html, HasSubstr("\"guide?log=tebo&amp;page=3&amp;lang=en\">b<"));
  EXPECT_THAT(html, Not(HasSubstr("installed")));
}

TEST(GuidePage, AFootnoteSaysWhereAnyOtherFileIsInstalled) {
  const std::string html =
      GuideHtmlOf("[a](../more/hub.md#x) ![b > \"c\"](../images/d.png) [e](../more/hub.md#x)");
  EXPECT_THAT(html, HasSubstr("\"#file-1\">a<"));
  EXPECT_THAT(html, HasSubstr("\"#file-2\">b &gt; &quot;c&quot;<"));
  EXPECT_THAT(html, HasSubstr("\"#file-1\">e<"));
  EXPECT_THAT(html, HasSubstr("\"file-1\"><code>/usr/share/doc/kembar-tools/docs/more/hub.md<"));
  EXPECT_THAT(html, Not(HasSubstr("<img")));
}

TEST(GuidePage, NoLineEndsWithinAnOptionOrAPrintedTable) {
  EXPECT_THAT(GuideHtmlOf("`a --as-of <b` --c"),
              HasSubstr("<code>a <span class=w>--as-of</span> &lt;b</code> --c"));
  EXPECT_THAT(GuideHtmlOf("```text\nSITE  ROWS\n```"), HasSubstr("class=columns>SITE  ROWS\n<"));
  EXPECT_THAT(GuideHtmlOf("```text\nType:\n   this\n```"), Not(HasSubstr("class=columns")));
}

TEST(GuidePage, ThePagesThatAnAdviceNamesCanBeFound) {
  HtmlPage page({}, 0);
  ManualWriter writer(ManualWriter::Edition::kGuide, &page);
  writer.LinkToMentioned("do as docs/more/upgrade.md says, or see page 10 of the guide");
  const std::string html = writer.End().body;
  EXPECT_THAT(html, HasSubstr("\"guide?page=10&amp;lang=id\">10. Mengembalikan data<"));
  EXPECT_THAT(html, Not(HasSubstr("page=1&")));
  EXPECT_THAT(html, HasSubstr("/kembar-tools/docs/more/upgrade.md<"));
}

}  // namespace
}  // namespace kembar
