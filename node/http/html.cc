// SPDX-License-Identifier: Apache-2.0
#include "node/http/html.h"

#include <utility>

#include "replicator/schema/percent.h"

namespace kembar {
namespace {

// Each state sets the colour --c for everything inside it. Worse states stand out more: pale green,
// pale amber, solid red. After five minutes the page turns grey and says that it is old.
constexpr std::string_view kStyle = R"(
:root{color-scheme:light dark;--bg:#fff;--ink:#17202a;--dim:#545f6b;--rule:#d5dbe1;--link:#174f8c;
--ok:#1b6a41;--warn:#875000;--bad:#ae1f1a;--pale-ok:#eef6f1;--pale-warn:#fdf4e3;--full:#a51d18}
@media(prefers-color-scheme:dark){:root{--bg:#11161b;--ink:#e4e9ed;--dim:#9daab5;--rule:#2f3942;
--link:#8fbcf2;--ok:#72c596;--warn:#e8b25e;--bad:#ff938a;--pale-ok:#14251c;--pale-warn:#2b2212;
--full:#8c1a16}}
.ok{--c:var(--ok)}.warn{--c:var(--warn)}.bad{--c:var(--bad)}
*{box-sizing:border-box}
body{margin:auto;max-width:72rem;padding:1rem;background:var(--bg);color:var(--ink);
font:1rem/1.5 system-ui,sans-serif;font-variant-numeric:tabular-nums}
h1{font-size:1.25rem;margin:0}h2{font-size:1.125rem;margin:2rem 0 .25rem}p{margin:.4rem 0}
a{color:var(--link)}:focus-visible{outline:3px solid var(--link);outline-offset:2px}
small,th,footer,.dim{color:var(--dim);font-size:.875rem;font-weight:400}small{display:block}
.verdict{margin:1rem 0;padding:1rem 1.5rem;border-left:.5rem solid var(--c);
background:var(--pale-ok)}
.verdict.warn{background:var(--pale-warn)}
.verdict.bad{background:var(--full);border-color:var(--full);color:#fff;--c:#fff;--link:#fff}
.verdict h2{font-size:clamp(1.375rem,1.1rem + 1.2vw,1.875rem);line-height:1.25;
margin:.2rem 0 .5rem}
ul{list-style:none;padding:0}li{margin:.4rem 0}
.state{color:var(--c);font-weight:600}.state.ok{font-weight:400}
svg{width:1em;height:1em;margin-right:.4em;vertical-align:-.1em;fill:var(--c)}
td .state{display:flex}td svg{flex:none;margin-top:.3em}
.sites{display:flex;flex-wrap:wrap;gap:1rem;padding:1rem 0}.sites>div{flex:0 1 auto}
.sites>.between{flex:1 1 16rem;text-align:center;color:var(--c)}
.sites div>svg{display:block;width:2.75rem;height:3rem;margin:0 0 .25rem;fill:none;
stroke:var(--c);stroke-width:2}
.sites>:last-child{text-align:right}.sites>:last-child>svg{margin-left:auto}
.between b{display:flex;align-items:center;gap:1rem;white-space:nowrap;line-height:3rem;
font-size:clamp(2rem,1.4rem + 2.4vw,3rem)}
.between b::before,.between b::after{content:"";flex:1;border-top:2px solid}
.between.bad b::before,.between.bad b::after{border-top-style:dashed}
.plots{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(100%,26rem),1fr));
gap:1.5rem 3rem}figure{margin:0}
.plot{display:block;width:100%;height:10rem;margin:1rem 0 0;padding:.5rem 0 0 4.5rem;
fill:var(--link);overflow:visible}.ends{padding-left:4.5rem}
.plot svg{width:100%;height:100%}.plot .bad{fill:var(--bad)}
.plot line{stroke:var(--rule)}.plot line.bad{stroke:var(--bad);stroke-dasharray:4}
.plot text{font-size:.8125rem;fill:var(--dim);transform:translate(-4.5rem,.3em)}
.ends{display:flex;justify-content:space-between}
table{width:100%;border-collapse:collapse;margin:.5rem 0}
th,td{text-align:left;vertical-align:top;padding:.5rem 1rem .5rem 0;
border-bottom:1px solid var(--rule)}
.n{text-align:right;white-space:nowrap}td code{font-size:.8rem;word-break:break-all}
pre{white-space:pre-wrap}code,pre{word-break:break-word}
form,nav{display:flex;flex-wrap:wrap;gap:.5rem 1.25rem;align-items:end;margin:.75rem 0}
input,button{font:inherit;padding:.4rem .6rem;min-height:2.5rem;color:var(--ink);
background:var(--bg);
border:1px solid var(--dim);border-radius:.25rem}label input{display:block;max-width:100%}
button{color:var(--bg);background:var(--link)}[aria-current]{color:var(--ink);font-weight:600}
footer{border-top:1px solid var(--rule);margin-top:2rem;padding:1rem 0}
.old+main{animation:old 0s 300s forwards}@keyframes old{to{filter:grayscale(1)}}
.old{visibility:hidden;height:0;margin:0;font-weight:600;animation:seen 0s 300s forwards}
@keyframes seen{to{visibility:visible;height:auto}}
@media(max-width:40rem){.sites>.between{order:-1;flex-basis:100%}.sites>div{flex:1 1 8rem}
table,tbody{display:block}tr{display:flex;flex-wrap:wrap;gap:0 1rem;
border-bottom:1px solid var(--rule);padding:.5rem 0}td,th{border:0;padding:0}
td:first-child{flex:1 0 100%}thead,.wide{display:none}}
@media print{form,nav,.old{display:none}.verdict,.verdict.bad{background:none;color:#000;
border:2pt solid}}
)";

constexpr std::string_view kIcon =
    R"(<svg aria-hidden=true viewBox="0 0 16 16" fill-rule=evenodd><path d="{}"/></svg>)";

struct Look {
  std::string name;   // the name of its class
  std::string shape;  // the path of its icon
};

Look LookOf(Severity severity) {
  if (severity == Severity::kOk) {
    return {"ok", "M8 0a8 8 0 1 0 .1 0ZM7 11.6 3.6 8.2 4.9 6.9 7 9l4.2-4.2 1.3 1.3Z"};
  }
  if (severity == Severity::kWarning)
    return {"warn", "M8 1 16 15H0ZM7 6v4.5h2V6Zm0 5.6v1.8h2v-1.8Z"};
  return {"bad",
          "M5 0h6l5 5v6l-5 5H5l-5-5V5Zm.5 4.2L4.2 5.5 6.7 8l-2.5 2.5 1.3 1.3L8 9.3l2.5 2.5 "
          "1.3-1.3L9.3 8l2.5-2.5-1.3-1.3L8 6.7Z"};
}

std::string CodeOf(Language language) { return language == Language::kEnglish ? "en" : "id"; }

}  // namespace

std::string EscapeHtml(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '&': out += "&amp;"; break;
      case '<': out += "&lt;"; break;
      case '>': out += "&gt;"; break;
      case '"': out += "&quot;"; break;
      case '\'': out += "&#39;"; break;
      default: out += c != '\n' && static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
    }
  }
  return out;
}

std::string Parameter(const HttpQuery& query, const std::string& name) {
  const auto found = query.find(name);
  return found == query.end() ? "" : found->second;
}

void HtmlPage::Html(std::string_view html, std::vector<std::string> texts) {
  for (std::string& text : texts) text = EscapeHtml(text);
  out_ += Fill(html, texts);
}

void HtmlPage::Begin(Severity worst, const std::string& title, const std::string& below) {
  Head(SeverityWord(worst, language) + ": " + title);
  Html("<header><h1>{}</h1><p class=dim>{}</p></header>\n", {title, SiteName(below)});
  Html("<p class=old role=status>{}</p>\n<main>\n",
       {Say("This page is more than 5 minutes old. Load it again before you decide anything.")});
}

void HtmlPage::Head(const std::string& title) {
  Html("<!doctype html>\n<html lang={}><head><meta charset=utf-8>", {CodeOf(language)});
  Html(R"(<meta name=viewport content="width=device-width,initial-scale=1">)");
  Html("<title>{}</title><style>" + std::string(kStyle) + "</style></head><body>\n", {title});
}

HttpAnswer HtmlPage::End(const std::string& facts) {
  Html("</main>\n<footer>{}", {facts.empty() ? "" : facts + " · "});
  const bool english = language == Language::kEnglish;
  HttpQuery other = query_;
  other.erase("lang");
  other.emplace("lang", english ? "id" : "en");
  Link("", other, english ? "Bahasa Indonesia" : "English");
  Html("</footer></body></html>\n");
  return {.body = std::move(out_), .type = "text/html; charset=utf-8"};
}

void HtmlPage::Verdict(Severity severity, const std::string& word, const std::string& sentence,
                       const std::vector<std::string>& more) {
  const Look look = LookOf(severity);
  Html(R"(<section class="verdict {}"><span class=state>)", {look.name});
  Html(kIcon, {look.shape});
  Html("{}</span>\n<h2>{}</h2>\n", {word, sentence});
  for (const std::string& line : more) Paragraph(line);
  Html("</section>\n");
}

void HtmlPage::State(Severity severity, const std::string& text) {
  const Look look = LookOf(severity);
  Html(R"(<span class="state {}">)", {look.name});
  Html(kIcon, {look.shape});
  Html("{}</span>", {SiteName(text)});
}

void HtmlPage::Link(const std::string& path, const HttpQuery& query, const std::string& text) {
  std::string url = path + "?";
  for (const auto& [name, value] : query) {
    if (value.empty() || name == "lang") continue;
    url += PercentEncode(name, {}) + "=" + PercentEncode(value, ".") + "&";
  }
  url += "lang=" + (query.contains("lang") ? Parameter(query, "lang") : CodeOf(language));
  Html(R"(<a href="{}">{}</a>)", {url, text});
}

void HtmlPage::BeginTable(const std::vector<std::string_view>& headings) {
  Html("<table><thead><tr>");
  for (const std::string_view heading : headings) {
    const bool number = heading.starts_with('#');
    Html(number ? "<th scope=col class=n>{}" : "<th scope=col>{}",
         {Say(heading.substr(number ? 1 : 0))});
  }
  Html("</thead>\n");
}

}  // namespace kembar
