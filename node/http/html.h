// SPDX-License-Identifier: Apache-2.0
// html.h — writes the pages that people read in a browser, in Bahasa Indonesia or English.
//
// A page needs no script and no other file. Everything that is added as text is escaped. A state is
// always shown by a word and by a shape; colours only repeat it.
// Thread-safety: a page belongs to one thread. Nothing here does input or output.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/service/http_server.h"
#include "replicator/health/conditions.h"

namespace kembar {

// The result is safe as HTML text and inside a quoted attribute.
std::string EscapeHtml(std::string_view text);

// The first value of a parameter; empty: there is none.
std::string Parameter(const HttpQuery& query, const std::string& name);

class HtmlPage {
 public:
  // The page is English if `query` has lang=en. `now_us` is the moment that the page shows.
  HtmlPage(const HttpQuery& query, int64_t now_us)
      : language(Parameter(query, "lang") == "en" ? Language::kEnglish : Language::kIndonesian),
        query_(query),
        now_us_(now_us) {}

  std::string Asked(const std::string& name) const { return Parameter(query_, name); }

  // Begins a page that shows a state: its title with the worst severity, and a line below it.
  void Begin(Severity worst, const std::string& title, const std::string& below);
  // Begins a page that shows no state. Such a page does not turn grey with age.
  void Head(const std::string& title);
  // Ends the page with a line of facts and a link to the other language.
  HttpAnswer End(const std::string& facts = {});

  // Adds `html`, in which each "{}" stands for one of the texts. The texts are escaped.
  void Html(std::string_view html, std::vector<std::string> texts = {});
  void Heading(std::string_view english) { Html("<h2>{}</h2>\n", {Say(english)}); }
  void Paragraph(const std::string& text) { Html("<p>{}</p>\n", {text}); }
  // Adds the most prominent part of the page: a word, a sentence, and what to do.
  void Verdict(Severity severity, const std::string& word, const std::string& sentence,
               const std::vector<std::string>& more);
  void State(Severity severity, const std::string& text);
  // The link keeps the language, unless `query` names one. Empty values are left out.
  void Link(const std::string& path, const HttpQuery& query, const std::string& text);
  // The headings are in English; a leading '#' marks a column of numbers. Their cells have the
  // class "n". Cells of the class "wide" are left out on phones, where headings have no room.
  void BeginTable(const std::vector<std::string_view>& headings);

  // Translates the text into the reader's language, and fills in the values.
  std::string Say(std::string_view english, const std::vector<std::string>& values = {}) const {
    return Fill(Translate(english, language), values);
  }
  std::string Number(uint64_t value) const { return GroupDigits(std::to_string(value), language); }
  // The date is left out if it is today.
  std::string Moment(int64_t time_us) const { return MomentText(time_us, now_us_, language); }
  std::string Now() const { return MomentText(now_us_, 0, language); }
  // A negative duration is shown as "never".
  std::string Duration(int64_t ms) const {
    return ms < 0 ? Say("never") : DurationText(ms, language);
  }

  const Language language;

 private:
  const HttpQuery query_;
  const int64_t now_us_;
  std::string out_;
};

}  // namespace kembar
