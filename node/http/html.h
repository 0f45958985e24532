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

#include "node/http/wording.h"
#include "node/service/http_server.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar {

// The result is safe as HTML text and inside a quoted attribute. It is one line of valid UTF-8.
std::string EscapeHtml(std::string_view text);

// The first value of a parameter; empty: there is none.
std::string Parameter(const HttpQuery& query, const std::string& name);
// `path` with the parameters that are not empty. The language comes last.
std::string PageUrl(const std::string& path, const HttpQuery& query);
// English if `query` has lang=en.
Language LanguageOfQuery(const HttpQuery& query);

// The class that gives an element the colour of a state: "ok", "warn" or "bad".
std::string CssClassOf(Severity severity);
std::string_view PageStyle();

class HtmlPage : public PageWording {
 public:
  HtmlPage(const HttpQuery& query, int64_t now)
      : PageWording(LanguageOfQuery(query), now), query_(query) {}

  std::string Asked(const std::string& name) const { return Parameter(query_, name); }

  // Begins a page that shows no state. Such a page does not turn grey with age.
  void Head(const std::string& title, std::string_view style = PageStyle());
  // Begins a page that shows a state: its title with the worst severity, a line below it, and a
  // field that searches in `log`. Without `search`, there is no such field.
  void Begin(Severity worst, const std::string& title, const std::string& below,
             const MsgPattern& search = {}, const std::string& log = {}) {
    Begin(SeverityWord(worst, language), title, below, search, log);
  }
  void Begin(const std::string& state, const std::string& title, const std::string& below,
             const MsgPattern& search, const std::string& log);
  // Makes the browser load the page again after a few seconds. Call it after Head or Begin.
  void ReloadSoon();
  // Ends the page with a line of facts and with links. `account`: who can log out; may be null.
  HttpAnswer End(const std::string& facts = {}, const Account* account = nullptr);
  void LogoutButton(const Account* account);
  // What was added so far, for a page that does not end with End.
  const std::string& html() const { return out_; }

  // Adds `html`, in which each "{}" stands for one of the texts. The texts are escaped.
  void Html(std::string_view html, std::vector<std::string> texts = {});
  // Adds HTML as it is: what a library has made of our own Markdown, or text that is escaped.
  void Trusted(std::string_view html) { out_ += html; }
  // Begins a section. It must be closed with EndSection.
  void Section(const MsgPattern& heading, const std::string& below = {});
  void EndSection() { Html("</section>\n"); }
  // Begins a part that is closed until the reader opens it. It must be ended with EndDetails.
  void BeginDetails(const std::string& summary) {
    Html("<details><summary>{}</summary>\n", {summary});
  }
  void EndDetails() { Html("</details>\n"); }
  void Paragraph(const std::string& text);  // an empty text adds nothing
  // Begins the most prominent part of the page: a word and a sentence. EndSection ends it.
  void Verdict(Severity severity, const std::string& word, const std::string& sentence);
  void State(Severity severity, const std::string& text);
  // The same two for a package.
  void Verdict(const PackageVerdict& verdict);
  void State(const PackageVerdict& verdict);
  // Like State, for something that is on its way.
  void Arriving(const std::string& text);
  // Says whom to call.
  void Calls(const std::vector<std::string>& calls);
  // The link keeps the language, unless `query` names one.
  std::string Url(const std::string& path, HttpQuery query) const;
  void Link(const std::string& path, const HttpQuery& query, const std::string& text);
  // Adds the hidden fields with which a form keeps the language, the log and these parameters.
  void KeepInForm(const std::string& log, const std::vector<std::string>& names = {});
  // Asks for the start and the end of an outage report.
  void TimesForm();
  // A leading '#' in the English heading marks a column of numbers. Their cells have the class "n".
  // Cells of the class "wide" are left out on phones, where headings have no space.
  void BeginTable(const std::vector<MsgPattern>& headings);

 private:
  const HttpQuery query_;
  std::string out_;
};

}  // namespace kembar
