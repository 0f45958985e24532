// SPDX-License-Identifier: Apache-2.0
#include "node/http/statement.h"

#include <format>

#include "node/http/html.h"
#include "replicator/base/escape.h"

namespace kembar {
namespace {

constexpr MsgPattern kStatementNumber = MsgPattern("Number:");
constexpr MsgPattern kSignedAt = MsgPattern("Place and date:");
constexpr MsgPattern kSignedBy = MsgPattern("Name, office and signature:");

constexpr std::string_view kPaperStyle = R"(
@page{size:A4;margin:18mm 18mm 20mm;font:8.5pt Georgia,"Liberation Serif",serif}
*{box-sizing:border-box}
body{max-width:190mm;margin:auto;padding:1rem;background:#fff;color:#000;
font:11pt/1.4 Georgia,"Liberation Serif",serif;font-variant-numeric:lining-nums tabular-nums;
overflow-wrap:anywhere}
header{text-align:center;border-bottom:2px solid;padding-bottom:.6em;margin-bottom:1.2em}
h1{font-size:16pt;line-height:1.25;margin:.1em 0}h2{font-size:12pt;margin:1.3em 0 .3em}
h2{break-after:avoid}p{margin:.45em 0}
dl{display:grid;grid-template-columns:minmax(7em,27%) 1fr;gap:.25em 1em;margin:.5em 0}
dd{margin:0;font-weight:700}
table{width:100%;border-collapse:collapse;margin:.6em 0;font-size:9.5pt}
th,td{text-align:left;vertical-align:top;padding:.3em .7em .3em 0}th{overflow-wrap:normal}
th:last-child,td:last-child{padding-right:0}thead{border-bottom:1.5px solid}
tbody{border-bottom:.5px solid #777;break-inside:avoid}.n{text-align:right;white-space:nowrap}
.short{overflow-wrap:normal}.short:first-child{min-width:7em}.hash td{padding-top:0}
code{font:8.5pt "Liberation Mono",monospace}
.signing{display:flex;flex-wrap:wrap;gap:1em 3em;margin-top:2em;break-inside:avoid;
break-before:avoid}
.signing p{flex:1 1 14em;height:6em;border-bottom:1px solid}
footer{margin-top:1.5em;font-size:8.5pt;break-before:avoid;break-inside:avoid}
aside{font:1rem/1.5 system-ui,sans-serif;border-bottom:1px solid #d5dbe1;margin-bottom:1.5rem}
aside summary{margin-bottom:1rem;cursor:pointer}
aside a,aside summary{color:#174f8c}aside nav,aside form{display:flex;flex-wrap:wrap;
gap:.5rem 1.25rem;align-items:center;margin-bottom:1rem}aside form{align-items:end}
aside input{display:block}
aside button,aside input{font:inherit;min-height:2.75rem;padding:.4rem .9rem}
aside button{color:#fff;background:#174f8c;border:0;border-radius:.25rem}
aside nav>form{margin:0 0 0 auto}aside nav>form>*{color:#174f8c;background:none;border:1px solid}
@media screen and (max-width:40rem){dl,table,tbody,tr{display:block}dd{margin-bottom:.4em}
thead{display:none}tbody{padding:.4em 0}td,.n{display:block;padding:0;text-align:left}
td::before{content:attr(data-name);color:#444}.short{overflow-wrap:anywhere}}
@media print{body{max-width:none;padding:0;font-size:10pt;line-height:1.25}aside{display:none}
h2{font-size:11pt;margin-top:1em}table{font-size:9pt}}
)";

bool IsWordCharacter(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

// Text that does not begin a line. Only what could become markup or a link is escaped, so that the
// file can be read as it is.
std::string MarkdownText(std::string_view any) {
  const std::string text = PlainLine(any);
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i], next = text[i + 1], before = i > 0 ? text[i - 1] : ' ';
    if (c == '<' || c == '>' || (c == '&' && next != ' ')) {
      out += c == '&' ? "&amp;" : c == '<' ? "&lt;" : "&gt;";
      continue;
    }
    const bool marks = std::string_view("\\`*[]|~$#@").find(c) != std::string_view::npos ||
                       (c == '_' && !(IsWordCharacter(before) && IsWordCharacter(next)));
    const bool links = (c == ':' && next == '/') || (c == '.' && out.ends_with("www"));
    if (marks || links) out += '\\';
    out += c;
  }
  return out;
}

std::string ColumnName(const std::string& column) {
  return column.substr(column.starts_with('#') || column.starts_with('`') ? 1 : 0);
}

std::string MarkdownTable(const StatementPart& part) {
  std::string out = "\n|", rule = "|";
  for (const std::string& column : part.columns) {
    out += " " + MarkdownText(ColumnName(column)) + " |";
    rule += column.starts_with('#') ? " ---: |" : " --- |";
  }
  out += "\n" + rule + "\n";
  for (const std::vector<std::string>& row : part.rows) {
    out += "|";
    for (size_t i = 0; i < row.size(); ++i) {
      const bool hash = part.columns[i].starts_with('`') && !row[i].empty();
      out += hash ? " `" + MarkdownText(row[i]) + "` |" : " " + MarkdownText(row[i]) + " |";
    }
    out += "\n";
  }
  return out;
}

// Short cells, such as codes and times, are not broken inside a word.
std::string PaperTable(const StatementPart& part) {
  constexpr size_t kShortCellBytes = 32;
  std::string out = "<table><thead><tr>";
  for (const std::string& column : part.columns) {
    if (column.starts_with('`')) continue;
    out += (column.starts_with('#') ? "<th class=n>" : "<th>") + EscapeHtml(ColumnName(column));
  }
  out += "</thead>\n";
  for (const std::vector<std::string>& row : part.rows) {
    std::string hashes;
    out += "<tbody><tr>";
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string& column = part.columns[i];
      const std::string name = EscapeHtml(ColumnName(column)), cell = EscapeHtml(row[i]);
      if (!column.starts_with('`')) {
        const char* const css_class = row[i].size() <= kShortCellBytes ? "short" : "long";
        out += Fill(R"(<td class={} data-name="{}: ">{})",
                    {column.starts_with('#') ? "n" : css_class, name, cell});
      } else if (!cell.empty()) {
        hashes += Fill("<tr class=hash><td colspan={}>{} <code>{}</code>",
                       {std::to_string(row.size() - 1), name, cell});
      }
    }
    out += hashes + "</tbody>\n";
  }
  return out + "</table>\n";
}

// A string of CSS that fits a margin.
std::string MarginText(const std::string& text) {
  const std::string line = PlainLine(text), head = std::format("{:.160}", line);
  std::string out;
  for (const char c : head)
    out += std::string_view("\"\\<>").contains(c) ? std::format("\\{:x} ", int{c}) : std::string{c};
  return "\"" + out + (head == line ? "\"" : "…\"");
}

// The margins of each sheet name the statement, so that no sheet fits another one.
std::string SheetStyle(const PrintedStatement& statement, const PageWording& wording) {
  return std::format(
      R"(@page{{@top-left{{content:{}}}@bottom-left{{content:{}}}@bottom-right{{content:"{}"}}}})",
      MarginText(statement.subject), MarginText(statement.made),
      wording.Say(MsgPattern("Page {} of {}"), {"\" counter(page) \"", "\" counter(pages) \""}));
}

}  // namespace

std::string StatementMarkdown(const PrintedStatement& statement) {
  const auto blank = [&statement](const MsgPattern& pattern) {
    return "\n" + std::string(PatternIn(statement.language, pattern)) + " ____________\n";
  };
  // The office's name has a mark before it, so that it cannot begin a list or a block.
  std::string out = "# " + MarkdownText(statement.title) + "\n\n## " +
                    MarkdownText(statement.office) + "\n" + blank(kStatementNumber);
  for (const StatementPart& part : statement.parts) {
    if (!part.heading.empty()) out += "\n### " + MarkdownText(part.heading) + "\n";
    if (!part.facts.empty()) out += "\n";
    for (const auto& [name, value] : part.facts) {
      out += "- **" + MarkdownText(name) + ":** " + MarkdownText(value) + "\n";
    }
    for (const std::string& text : part.paragraphs) {
      if (!text.empty()) out += "\n" + MarkdownText(text) + "\n";
    }
    if (!part.rows.empty()) out += MarkdownTable(part);
  }
  return out + "\n" + MarkdownText(statement.origin) + "\n" + blank(kSignedAt) + blank(kSignedBy);
}

std::string StatementHtml(const PrintedStatement& statement, std::string_view controls) {
  HtmlPage page({{"lang", statement.language == Language::kEnglish ? "en" : "id"}}, /*now=*/0);
  page.Head(statement.subject, std::string(kPaperStyle) + SheetStyle(statement, page));
  page.Trusted(controls);
  page.Html("<header>{}<h1>{}</h1>{} ____________________</header>\n<main>\n",
            {statement.office, statement.title, page.Say(kStatementNumber)});
  for (const StatementPart& part : statement.parts) {
    if (!part.heading.empty()) page.Html("<h2>{}</h2>\n", {part.heading});
    if (!part.facts.empty()) page.Html("<dl>");
    for (const auto& [name, value] : part.facts) page.Html("<dt>{}<dd>{}\n", {name, value});
    if (!part.facts.empty()) page.Html("</dl>\n");
    for (const std::string& text : part.paragraphs) {
      if (!text.empty()) page.Html("<p>{}</p>\n", {text});
    }
    if (!part.rows.empty()) page.Trusted(PaperTable(part));
  }
  page.Html("<div class=signing><p>{}</p><p>{}</p></div>\n</main>\n<footer>{}</footer>",
            {page.Say(kSignedAt), page.Say(kSignedBy), statement.origin});
  return page.html() + "</body></html>\n";
}

}  // namespace kembar
