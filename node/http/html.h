// SPDX-License-Identifier: Apache-2.0
// html.h — writes the pages that people read in a browser, in Bahasa Indonesia or English.
//
// A page needs no script and no other file. Everything that is added as text is escaped. A state is
// always shown by a word and by a shape; colours only repeat it.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions.h"

namespace kembar {

// Safe as HTML text and inside a quoted attribute.
std::string EscapeHtml(std::string_view text);

class HtmlPage {
 public:
  // What a link asks for: {"log", "tebo"}. Empty values are left out.
  using Query = std::vector<std::pair<std::string_view, std::string>>;

  // `now_us` is the moment that the page shows.
  HtmlPage(Language chosen, int64_t now_us) : language(chosen), now_us_(now_us) {}

  // Begins the page: its title, with the worst severity, and a line below the title.
  void Begin(Severity worst, const std::string& title, const std::string& below);
  // Ends it with facts in one line and a link to the other language. `self` is this page's query.
  std::string End(const std::vector<std::string>& facts, const Query& self);

  HtmlPage& Html(std::string_view html) {
    out_ += html;
    return *this;
  }
  HtmlPage& Text(std::string_view text) { return Html(EscapeHtml(text)); }
  // Translates the text into the reader's language, and fills in the values.
  std::string Say(std::string_view english, const std::vector<std::string>& values = {}) const {
    return Fill(Translate(english, language), values);
  }

  void Heading(std::string_view english);  // of a section
  void Paragraph(const std::string& text);
  // The most prominent part of the page: a word, a sentence, and what to do.
  void Verdict(Severity severity, const std::string& word, const std::string& sentence,
               const std::vector<std::string>& more);
  void State(Severity severity, const std::string& text);
  void Link(std::string_view path, Query query, const std::string& text);

  // Begins a table. The headings are in English; a leading '#' marks a column of numbers.
  void BeginTable(const std::vector<std::string_view>& headings);
  void BeginRow() { Html("<tr>"); }
  void Cell(const std::string& text) { Html("<td>").Text(text); }
  // On phones there is no room for headings, so numbers that need one are left out.
  void NumberCell(const std::string& text, bool on_phones = true);
  void EndTable() { Html("</table>\n"); }

  std::string Number(uint64_t value) const { return GroupDigits(std::to_string(value), language); }
  std::string Moment(int64_t time_us) const { return MomentText(time_us, now_us_, language); }
  // Negative: never, or not known.
  std::string Duration(int64_t ms) const {
    return ms < 0 ? Say("never") : DurationText(ms, language);
  }

  const Language language;

 private:
  const int64_t now_us_;
  std::string out_;
};

}  // namespace kembar
