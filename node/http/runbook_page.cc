// SPDX-License-Identifier: Apache-2.0
// The pages that show the guide, and its sections for emergencies as the runbook.
#include "node/http/pages.h"

#include <vector>

#include "node/http/manual.h"

namespace kembar {
namespace {

struct NumberedSection {
  int number = 0;  // 0: the beginning of a page
  ManualSection section;
};

int RunbookNumber(std::string_view english_title) {
  for (const RunbookEntry& entry : RunbookEntries()) {
    if (entry.title.english == english_title) return static_cast<int>(entry.number);
  }
  return 0;
}

std::vector<NumberedSection> RunbookSections(Language language) {
  std::vector<NumberedSection> all;
  for (const ManualPage& page : ManualPages()) {
    if (!page.InRunbook()) continue;
    const std::vector<ManualSection> english = page.Sections(Language::kEnglish);
    const std::vector<ManualSection> shown = page.Sections(language);
    for (size_t i = 0; i < shown.size(); ++i) {
      all.push_back({i < english.size() ? RunbookNumber(english[i].title) : 0, shown[i]});
    }
  }
  return all;
}

void WriteContents(const std::vector<NumberedSection>& sections, HtmlPage* page) {
  page->Html("<ol>");
  for (const auto& [number, section] : sections) {
    if (number == 0) continue;
    page->Html("<li>");
    page->Link("runbook", {{"log", page->Asked("log")}, {"section", std::to_string(number)}},
               section.title);
  }
  page->Html("</ol>\n");
}

}  // namespace

HttpAnswer RenderGuide(const HttpQuery& query, const Account* account) {
  HtmlPage page(query, /*now=*/0);
  ManualWriter writer(ManualWriter::Edition::kGuide, &page);
  const ManualPage* const asked = FindManualPage(page.Asked("page"));
  const std::vector<ManualSection> sections =
      (asked != nullptr ? *asked : ManualPages().front()).Sections(page.language);
  writer.Begin(sections.front().title);
  page.Link("runbook", {{"log", page.Asked("log")}}, page.Say(MsgPattern("Runbook")));
  writer.Title(sections.front().title);
  if (asked == nullptr) {
    page.Html("<p class=example role=alert>{}</p>\n",
              {page.Say(MsgPattern("The guide has no such page. Choose one below."))});
  } else if (!asked->name.empty()) {
    writer.WarnOfExamples();  // the index says that itself
  }
  writer.Text(sections.front().body);
  for (size_t i = 1; i < sections.size(); ++i) writer.Section(sections[i]);
  HttpAnswer answer = writer.End(account);
  if (asked == nullptr) answer.status = 404;
  return answer;
}

HttpAnswer RenderRunbook(const HttpQuery& query, const Account* account) {
  HtmlPage page(query, /*now=*/0);
  ManualWriter writer(ManualWriter::Edition::kRunbook, &page);
  const std::string asked = page.Asked("section"), title = page.Say(MsgPattern("Runbook"));
  const std::vector<NumberedSection> sections = RunbookSections(page.language);
  writer.Begin(title);
  if (!asked.empty()) {
    page.Link("runbook", {{"log", page.Asked("log")}}, page.Say(MsgPattern("All sections")));
  }
  writer.Title(title);
  writer.WarnOfExamples();
  if (asked.empty()) WriteContents(sections, &page);
  for (const auto& [number, section] : sections) {
    if (asked.empty() || asked == std::to_string(number)) writer.Section(section);
  }
  return writer.End(account);
}

void LinkToRunbook(Runbook section, HtmlPage* page) {
  const RunbookEntry* const entry = FindInRunbook(section);
  if (entry == nullptr) return;
  page->Html(" ");
  page->Link("/runbook", {{"section", std::to_string(static_cast<int>(section))}},
             page->Say(MsgPattern("Runbook")) + ": " + page->Say(entry->title));
}

}  // namespace kembar
