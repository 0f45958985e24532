// SPDX-License-Identifier: Apache-2.0
#include "node/http/manual.h"

#include <md4c-html.h>

#include <algorithm>
#include <filesystem>

#include "replicator/health/conditions/runbook.h"

namespace kembar {
namespace {

constexpr char kInstalledManual[] = "/usr/share/doc/kembar-tools/";

// Returns what stands before `end`, and removes both from `text`. Without `end`, that is all of it.
std::string_view CutOffAt(std::string_view end, std::string_view* text) {
  const std::string_view before = text->substr(0, text->find(end));
  text->remove_prefix(std::min(before.size() + end.size(), text->size()));
  return before;
}

// Two blanks between words are a gap between the columns of a printed table.
bool HasPrintedColumns(std::string_view output) {
  for (size_t at = output.find("  ", 1); at != std::string_view::npos;
       at = output.find("  ", at + 1)) {
    if (output[at - 1] != ' ' && output[at - 1] != '\n') return true;
  }
  return false;
}

std::string WithCodeForPhones(std::string_view html) {
  std::string out(CutOffAt("<code", &html));
  while (!html.empty()) {
    std::string kind(CutOffAt(">", &html));
    const std::string_view code = CutOffAt("</code>", &html);
    if (kind.ends_with("language-text\"") && HasPrintedColumns(code)) kind = " class=columns";
    out += "<code" + kind + ">" + WithWholeOptions(code) + "</code>";
    out += CutOffAt("<code", &html);
  }
  return out;
}

std::string WithSubheadingAnchors(std::string_view html) {
  std::string out(CutOffAt("<h3>", &html));
  while (!html.empty()) {
    const std::string_view part = CutOffAt("<h3>", &html);
    out += "<h3 id=\"" + RunbookAnchor(part.substr(0, part.find("</h3>"))) + "\">";
    out += part;
  }
  return out;
}

}  // namespace

std::string WithWholeOptions(std::string_view code) {
  std::string out;
  while (!code.empty()) {
    const std::string word(code.substr(0, std::max<size_t>(code.find_first_of(" \n"), 1)));
    out += word.starts_with('-') ? "<span class=w>" + word + "</span>" : word;
    code.remove_prefix(word.size());
  }
  return out;
}

std::vector<ManualSection> ManualPage::Sections(Language language) const {
  const ManualText& text = language == Language::kEnglish ? english : indonesian;
  std::string_view rest = text.markdown;
  CutOffAt("# ", &rest);
  std::vector<ManualSection> sections;
  while (!rest.empty()) {
    std::string_view body = CutOffAt("\n## ", &rest);
    const std::string_view title = CutOffAt("\n", &body);
    sections.push_back({std::string(title), {text.path, body}});
  }
  return sections;
}

bool ManualPage::InRunbook() const {
  return std::ranges::any_of(RunbookEntries(), [this](const RunbookEntry& entry) {
    return english.path.ends_with(entry.file);
  });
}

const ManualPage* FindManualPage(std::string_view name) {
  const std::span<const ManualPage> pages = ManualPages();
  const auto found = std::ranges::find(pages, name, &ManualPage::name);
  return found == pages.end() ? nullptr : &*found;
}

void ManualWriter::Begin(const std::string& title) {
  const HttpQuery query = {{"log", page_->Asked("log")}};
  page_->Head(title);
  page_->Html("<main class=runbook><nav>");
  page_->Link("./", query, page_->Say(MsgPattern("Back to the state")));
  page_->Link("guide", query, page_->Say(MsgPattern("Guide")));
}

void ManualWriter::Title(const std::string& title) {
  page_->Html("</nav>\n<h1 id=\"{}\">{}</h1>\n", {RunbookAnchor(title), title});
}

void ManualWriter::WarnOfExamples() {
  page_->Html("<p class=example>{}</p>\n",
              {page_->Say(MsgPattern("This guide is for the IT staff. Its names, times and numbers "
                                     "are examples: use those that your own commands print."))});
}

void ManualWriter::Section(const ManualSection& section) {
  page_->Html("<h2 id=\"{}\">{}</h2>\n", {RunbookAnchor(section.title), section.title});
  Text(section.body);
}

void ManualWriter::Text(const ManualText& text) {
  std::string html;
  const auto append = [](const MD_CHAR* part, MD_SIZE size, void* out) {
    static_cast<std::string*>(out)->append(part, size);
  };
  const int failed = md_html(text.markdown.data(), static_cast<MD_SIZE>(text.markdown.size()),
                             append, &html, MD_FLAG_TABLES | MD_FLAG_NOHTML, 0);
  if (failed != 0) return page_->Paragraph(std::string(text.markdown));  // only without memory
  html = WithSubheadingAnchors(WithCodeForPhones(html));
  for (std::string_view rest = html;;) {
    const size_t at = std::min(rest.find("<a href=\""), rest.find("<img src=\""));
    page_->Trusted(rest.substr(0, at));
    if (at == std::string_view::npos) return;
    rest.remove_prefix(at);
    std::string_view tag = CutOffAt(">", &rest);
    const bool picture = CutOffAt("\"", &tag).starts_with("<img");
    const std::string_view target = CutOffAt("\"", &tag);
    if (picture) {
      CutOffAt("alt=\"", &tag);
      page_->Html("{} ", {page_->Say(MsgPattern("Picture:"))});
    }
    Link(text.path, target, picture ? CutOffAt("\"", &tag) : CutOffAt("</a>", &rest));
  }
}

void ManualWriter::Link(std::string_view from, std::string_view target, std::string_view html) {
  const std::string_view file = target.substr(0, target.find('#'));
  const std::string anchor(target.substr(file.size()));
  std::filesystem::path place(from);
  if (!file.empty()) place.replace_filename(file);
  const std::string path = place.lexically_normal().string();
  for (const ManualPage& served : ManualPages()) {
    const bool english = path == served.english.path;
    if (!english && path != served.indonesian.path) continue;
    page_->Html(R"(<a href="{}">)",
                {AddressOf(served, english ? Language::kEnglish : Language::kIndonesian, anchor)});
    page_->Trusted(html);
    return page_->Html("</a>");
  }
  auto footnote = std::ranges::find(footnotes_, path + anchor);
  if (footnote == footnotes_.end()) footnote = footnotes_.insert(footnote, path + anchor);
  const std::string number = std::to_string(footnote - footnotes_.begin() + 1);
  page_->Html(R"(<a class=file href="#file-{}">)", {number});
  page_->Trusted(html);
  page_->Html("<sup>[{}]</sup></a>", {number});
}

std::string ManualWriter::AddressOf(const ManualPage& target, Language language,
                                    std::string anchor) const {
  HttpQuery query = {{"log", page_->Asked("log")},
                     {"lang", language == Language::kEnglish ? "en" : "id"}};
  if (edition_ == Edition::kRunbook && target.InRunbook()) {
    if (anchor.empty()) anchor = "#" + RunbookAnchor(target.Sections(language).front().title);
    return PageUrl("runbook", query) + anchor;
  }
  query.emplace("page", target.name);
  return PageUrl("guide", query) + anchor;
}

void ManualWriter::LinkToMentioned(std::string_view message) {
  for (const ManualPage& served : ManualPages()) {
    const std::string mention = "page " + std::string(served.name) + " of the guide";
    if (message.find(mention) == std::string_view::npos) continue;
    page_->Html("<p><a href=\"{}\">{}</a></p>\n", {AddressOf(served, page_->language, ""),
                                                   served.Sections(page_->language).front().title});
  }
  for (CutOffAt(" docs/", &message); !message.empty(); CutOffAt(" docs/", &message)) {
    footnotes_.push_back("docs/" + std::string(CutOffAt(".md", &message)) + ".md");
  }
}

HttpAnswer ManualWriter::End(const Account* account) {
  if (footnotes_.empty()) return page_->End({}, account);
  page_->Html("<aside class=part>");
  page_->Paragraph(page_->Say(MsgPattern(
      "These parts of the manual are not shown here. They are installed on the server:")));
  page_->Html("<ol>");
  for (size_t i = 0; i < footnotes_.size(); ++i) {
    std::string_view heading = footnotes_[i];
    const std::string path = kInstalledManual + std::string(CutOffAt("#", &heading));
    page_->Html("<li id=\"file-{}\"><code>{}</code>", {std::to_string(i + 1), path});
    if (!heading.empty()) page_->Html(" <span class=dim>#{}</span>", {std::string(heading)});
  }
  page_->Html("</ol></aside>\n");
  return page_->End({}, account);
}

}  // namespace kembar
