// SPDX-License-Identifier: Apache-2.0
// manual.h — the pages of the manual that are compiled into a node, and how they become HTML.
//
// A link to one of these pages stays a link. A link to any other file, and a picture, leads to a
// footnote that says where the file is installed.
//
// Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/http/html.h"

namespace kembar {

struct ManualText {
  std::string_view path;  // "docs/guide/id/03-install.md"
  std::string_view markdown;
};

struct ManualSection {
  std::string title;
  ManualText body;
};

struct ManualPage {
  std::string_view name;  // as in /guide?page=3; the index has none
  ManualText english;
  ManualText indonesian;

  // The first has the title of the page. Both languages have the same sections in the same order.
  std::vector<ManualSection> Sections(Language language) const;
  bool InRunbook() const;
};

// In the order of reading. CMake generates this function from docs/.
std::span<const ManualPage> ManualPages();
// Null: there is none.
const ManualPage* FindManualPage(std::string_view name);

// Keeps each option of a command on one line. A browser may end a line after any hyphen, and a
// reader would then type "-- site". `code` is escaped already.
std::string WithWholeOptions(std::string_view code);

class ManualWriter {
 public:
  // In the runbook, a link to another of its sections stays in the runbook.
  enum class Edition : uint8_t { kGuide, kRunbook };

  ManualWriter(Edition edition, HtmlPage* page) : edition_(edition), page_(page) {}

  // Begins the page, and leaves its <nav> open for more links.
  void Begin(const std::string& title);
  // Ends the <nav>.
  void Title(const std::string& title);
  void WarnOfExamples();
  void Section(const ManualSection& section);
  void Text(const ManualText& text);
  // Leads to what an English message names as "page 10 of the guide", or by a path in docs/.
  void LinkToMentioned(std::string_view message);
  HttpAnswer End(const Account* account = nullptr);

 private:
  void Link(std::string_view from, std::string_view target, std::string_view html);
  std::string AddressOf(const ManualPage& target, Language language, std::string anchor) const;

  const Edition edition_;
  HtmlPage* const page_;
  std::vector<std::string> footnotes_;
};

}  // namespace kembar
