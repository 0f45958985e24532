// SPDX-License-Identifier: Apache-2.0
#include "node/http/html.h"

#include <algorithm>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/base/time.h"
#include "replicator/schema/percent.h"

namespace kembar {
namespace {

constexpr std::string_view kIcon =
    R"(<svg aria-hidden=true viewBox="0 0 16 16" fill-rule=evenodd><path d="{}"/></svg>)";

// The path of a state's icon.
std::string ShapeOf(Severity severity) {
  if (severity == Severity::kOk) {
    return "M8 0a8 8 0 1 0 .1 0ZM7 11.6 3.6 8.2 4.9 6.9 7 9l4.2-4.2 1.3 1.3Z";
  }
  if (severity == Severity::kWarning) return "M8 1 16 15H0ZM7 6v4.5h2V6Zm0 5.6v1.8h2v-1.8Z";
  return "M5 0h6l5 5v6l-5 5H5l-5-5V5Zm.5 4.2L4.2 5.5 6.7 8l-2.5 2.5 1.3 1.3L8 9.3l2.5 2.5 "
         "1.3-1.3L9.3 8l2.5-2.5-1.3-1.3L8 6.7Z";
}

// The class that gives a state its colour, and the path of its icon.
struct StateMark {
  std::string css_class, shape;
};

StateMark MarkOfSeverity(Severity severity) { return {CssClassOf(severity), ShapeOf(severity)}; }

// The icon is an hourglass.
StateMark MarkOfArrival() {
  return {"arriving", "M2 0h12v3.5L9.7 8l4.3 4.5V16H2v-3.5L6.3 8 2 3.5Zm2 2v.7l4 4.2 4-4.2V2Z"};
}

StateMark MarkOfPackage(PackageSign sign) {
  switch (sign) {
    case PackageSign::kGood: return MarkOfSeverity(Severity::kOk);
    case PackageSign::kNeutral:  // a ring
      return {"neutral", "M8 1a7 7 0 1 0 .1 0Zm0 2a5 5 0 1 0 .1 0Z"};
    case PackageSign::kArriving: return MarkOfArrival();
    case PackageSign::kWarning: break;
  }
  return MarkOfSeverity(Severity::kWarning);
}

std::string CodeOf(Language language) { return language == Language::kEnglish ? "en" : "id"; }

// Adds text in which "Rp" is not parted from its number at the end of a line.
void AddWithAmounts(std::string_view text, HtmlPage* page) {
  constexpr std::string_view kRupiah = "Rp ";
  for (size_t at = text.find(kRupiah); at != std::string_view::npos; at = text.find(kRupiah)) {
    const size_t end =
        std::min(text.find_first_not_of("0123456789.,:", at + kRupiah.size()), text.size());
    page->Html("{}<span class=w>{}</span>",
               {std::string(text.substr(0, at)), std::string(text.substr(at, end - at))});
    text.remove_prefix(end);
  }
  page->Html("{}", {std::string(text)});
}

void AddVerdict(const StateMark& mark, const std::string& word, const std::string& sentence,
                HtmlPage* page) {
  page->Html(R"(<section class="verdict {}"><span class=state>)", {mark.css_class});
  page->Html(kIcon, {mark.shape});
  page->Html("{}</span>\n<h2>", {word});
  AddWithAmounts(sentence, page);
  page->Html("</h2>\n");
}

void AddState(const StateMark& mark, const std::string& text, HtmlPage* page) {
  page->Html(R"(<span class="state {}">)", {mark.css_class});
  page->Html(kIcon, {mark.shape});
  page->Html("{}</span>", {text});
}

}  // namespace

std::string EscapeHtml(std::string_view text) {
  std::string out;
  for (const char c : PlainLine(text)) {
    switch (c) {
      case '&': out += "&amp;"; break;
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      case '"': out += "&quot;"; break;
      case '\'': out += "&#39;"; break;
      default: out += c;
    }
  }
  return out;
}

std::string Parameter(const HttpQuery& query, const std::string& name) {
  const auto found = query.find(name);
  return found == query.end() ? "" : found->second;
}

Language LanguageOfQuery(const HttpQuery& query) {
  return Parameter(query, "lang") == "en" ? Language::kEnglish : Language::kIndonesian;
}

std::string PageUrl(const std::string& path, const HttpQuery& query) {
  std::string url = path + "?";
  for (const auto& [name, value] : query) {
    if (value.empty() || name == "lang") continue;
    url += PercentEncode(name, {}) + "=" + PercentEncode(value, ".") + "&";
  }
  return url + "lang=" + CodeOf(LanguageOfQuery(query));
}

std::string CssClassOf(Severity severity) {
  if (severity == Severity::kOk) return "ok";
  return severity == Severity::kWarning ? "warn" : "bad";
}

void HtmlPage::Html(std::string_view html, std::vector<std::string> texts) {
  for (std::string& text : texts) text = EscapeHtml(text);
  out_ += Fill(html, texts);
}

void HtmlPage::Head(const std::string& title, std::string_view style) {
  Html("<!doctype html>\n<html lang={}><head><meta charset=utf-8>", {CodeOf(language)});
  Html(R"(<meta name=viewport content="width=device-width,initial-scale=1">)");
  Html("<title>{}</title>", {title});
  Trusted("<style>" + std::string(style) + "</style></head><body>\n");
}

void HtmlPage::ReloadSoon() {
  out_.insert(out_.find("<title>"), "<meta http-equiv=refresh content=5>");
}

void HtmlPage::Begin(const std::string& state, const std::string& title, const std::string& below,
                     const MsgPattern& search, const std::string& log) {
  Head(state + ": " + title);
  Html("<header><div><h1>{}</h1><p class=dim>{}</p></div>\n", {title, below});
  if (!search.english.empty()) {
    Html(R"(<form role=search action="./"><label>{}<input type=search name=q value="{}"></label>)",
         {Say(search), Asked("q")});
    KeepInForm(log, {"unit", "min"});
    Html("<button>{}</button></form>", {Say(MsgPattern("Search"))});
  }
  Html("</header>\n<p class=old role=status>{}</p>\n<main>\n",
       {Say(MsgPattern(
           "This page is more than 5 minutes old. Load it again before you decide anything."))});
}

HttpAnswer HtmlPage::End(const std::string& facts, const Account* account) {
  Html("</main>\n<footer>");
  if (!facts.empty()) Html("<span>{}</span>", {facts});
  const bool english = language == Language::kEnglish;
  HttpQuery other = query_;
  other.erase("lang");
  other.emplace("lang", english ? "id" : "en");
  Link("", other, english ? "Bahasa Indonesia" : "English");
  LogoutButton(account);
  Html("</footer></body></html>\n");
  return {.body = std::move(out_), .type = "text/html; charset=utf-8"};
}

void HtmlPage::LogoutButton(const Account* account) {
  if (account == nullptr) return;
  Html(R"(<form method=post action="{}"><button>{}</button></form>)",
       {Url("/logout", {}), Say(MsgPattern("Log out ({})"), {account->name})});
}

void HtmlPage::Section(const MsgPattern& heading, const std::string& below) {
  Html("<section class=part><h2>{}</h2>\n", {Say(heading)});
  if (below.empty()) return;
  Html("<small>");
  AddWithAmounts(below, this);
  Html("</small>\n");
}

void HtmlPage::Paragraph(const std::string& text) {
  if (text.empty()) return;
  Html("<p>");
  AddWithAmounts(text, this);
  Html("</p>\n");
}

void HtmlPage::Verdict(Severity severity, const std::string& word, const std::string& sentence) {
  AddVerdict(MarkOfSeverity(severity), word, sentence, this);
}

void HtmlPage::State(Severity severity, const std::string& text) {
  AddState(MarkOfSeverity(severity), text, this);
}

void HtmlPage::Verdict(const PackageVerdict& verdict) {
  AddVerdict(MarkOfPackage(verdict.sign), TextIn(language, verdict.word),
             TextIn(language, verdict.sentence), this);
}

void HtmlPage::State(const PackageVerdict& verdict) {
  AddState(MarkOfPackage(verdict.sign), TextIn(language, verdict.word), this);
}

void HtmlPage::Arriving(const std::string& text) { AddState(MarkOfArrival(), text, this); }

void HtmlPage::Calls(const std::vector<std::string>& calls) {
  if (calls.empty()) {
    return Paragraph(Say(MsgPattern("Tell the IT staff of the LPSE.")));
  }
  for (const std::string& call : calls) Paragraph(Say(MsgPattern("Call: ")) + call);
}

std::string HtmlPage::Url(const std::string& path, HttpQuery query) const {
  if (!query.contains("lang")) query.emplace("lang", CodeOf(language));
  return PageUrl(path, query);
}

void HtmlPage::Link(const std::string& path, const HttpQuery& query, const std::string& text) {
  Html(R"(<a href="{}">{}</a>)", {Url(path, query), text});
}

void HtmlPage::KeepInForm(const std::string& log, const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (!Asked(name).empty())
      Html(R"(<input type=hidden name={} value="{}">)", {name, Asked(name)});
  }
  if (!log.empty()) Html(R"(<input type=hidden name=log value="{}">)", {log});
  Html("<input type=hidden name=lang value={}>", {CodeOf(language)});
}

void HtmlPage::TimesForm() {
  constexpr std::string_view kField =
      R"(<label>{}<input type=datetime-local name={} value="{}"></label>)";
  Html("<form>");
  Html(kField, {Say(MsgPattern("Start ({})"), {FormatTime(now_us, "%Z")}), "from", Asked("from")});
  Html(kField, {Say(MsgPattern("End")), "to", Asked("to")});
  KeepInForm(Asked("log"));
  Html("<button>{}</button></form>", {Say(MsgPattern("Show"))});
}

void HtmlPage::BeginTable(const std::vector<MsgPattern>& headings) {
  Html("<table><thead><tr>");
  for (const MsgPattern& heading : headings) {
    const bool number = heading.english.starts_with('#');
    const std::string text = Say(heading);
    Html(number ? "<th scope=col class=n>{}" : "<th scope=col>{}",
         {text.substr(text.starts_with('#') ? 1 : 0)});
  }
  Html("</thead>\n");
}

}  // namespace kembar
