// SPDX-License-Identifier: Apache-2.0
// delay_plots.cc — see pages.h.
#include "node/http/pages.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

namespace kembar {
namespace {

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kHourMs = 60 * kMinuteMs;
constexpr int64_t kTopMs = 24 * kHourMs;  // longer delays are clipped

// One value for each slot in milliseconds (-1: not known), and the limit for an alarm.
struct Plot {
  std::string title;
  std::vector<int64_t> values = {};
  int64_t slot_ms = 0;
  int64_t alarm_ms = 0;  // 0: there is no such limit
};

// In percent, from the top. The scale is logarithmic, so that both seconds and days are visible.
int64_t HeightOf(int64_t ms) {
  const double part = std::log1p(static_cast<double>(ms) / 1'000) / std::log1p(kTopMs / 1'000);
  return 100 - std::lround(100 * std::clamp(part, 0.02, 1.0));
}

std::string Percent(int64_t value) { return "\"" + std::to_string(value) + "%\""; }

void Line(int64_t ms, std::string_view look, HtmlPage* page) {
  const std::string y = Percent(HeightOf(ms));
  page->Html("<line class=\"").Html(look).Html("\" x2=\"100%\" y1=" + y + " y2=" + y);
  page->Html("/><text y=" + y + ">").Text(page->Duration(ms)).Html("</text>");
}

// The bars below the limit, or those beyond it.
void Bars(const Plot& plot, bool beyond, HtmlPage* page) {
  std::string path;
  for (size_t i = 0; i < plot.values.size(); ++i) {
    const int64_t ms = plot.values[i];
    if (ms < 0 || (plot.alarm_ms > 0 && ms > plot.alarm_ms) != beyond) continue;
    path += "M" + std::to_string(i) + " 100V" + std::to_string(HeightOf(ms)) + "h1V100";
  }
  if (!path.empty()) page->Html(beyond ? "<path class=bad d=\"" : "<path d=\"").Html(path + "\"/>");
}

std::string Longest(const Plot& plot, const HtmlPage& page) {
  const auto longest = std::max_element(plot.values.begin(), plot.values.end());
  if (*longest < 0) return page.Say("nothing is known yet");
  const int64_t ago_ms = (plot.values.end() - longest - 1) * plot.slot_ms;
  return page.Say("at most {}, {}",
                  {page.Duration(*longest),
                   ago_ms == 0 ? page.Say("now") : page.Say("{} ago", {page.Duration(ago_ms)})});
}

void Draw(const Plot& plot, HtmlPage* page) {
  const auto slots = static_cast<int64_t>(plot.values.size());
  page->Html("<figure><figcaption><b>").Text(plot.title).Html("</b><small>");
  page->Text(SiteName(Longest(plot, *page))).Html("</small></figcaption>\n");
  page->Html("<svg class=plot aria-hidden=true><svg preserveAspectRatio=none viewBox=\"0 0 " +
             std::to_string(slots) + " 100\">");
  Bars(plot, false, page);
  Bars(plot, true, page);
  page->Html("</svg>");
  if (plot.alarm_ms > 0) Line(plot.alarm_ms, "bad", page);
  for (const int64_t ms : {10'000L, kMinuteMs, kHourMs, kTopMs}) {
    // Two labels at one height cannot be read.
    const int64_t apart = HeightOf(ms) - HeightOf(plot.alarm_ms);
    if (plot.alarm_ms == 0 || std::abs(apart) > 10) Line(ms, "", page);
  }
  page->Html("</svg><small class=ends><span>");
  page->Text(page->Say("{} ago", {page->Duration(slots * plot.slot_ms)})).Html("</span><span>");
  page->Text(page->Say("now")).Html("</span></small></figure>\n");
}

}  // namespace

void DelayPlots(const NodeSnapshot& snapshot, const std::string& log, HtmlPage* page) {
  if (snapshot.delays == nullptr) return;
  page->Heading("Delays");
  page->Html("<section class=plots>");
  const std::pair<DelaySpan, std::string_view> spans[] = {{kOneDay, "last 24 hours"},
                                                          {kOneMonth, "last 30 days"}};
  for (const auto& [span, words] : spans) {
    Plot other_site{.title = page->Say("Data to the other site, {}", {page->Say(words)}),
                    .slot_ms = span.slot_s * 1'000};
    Plot sources{.title = page->Say("Silence of a source, {}", {page->Say(words)}),
                 .slot_ms = span.slot_s * 1'000,
                 .alarm_ms = snapshot.source_silence_ms};
    for (const Delays& slot : snapshot.delays->Of(log, span, snapshot.wall_us)) {
      other_site.values.push_back(slot.other_site_ms);
      sources.values.push_back(slot.source_ms);
    }
    Draw(other_site, page);
    Draw(sources, page);
  }
  page->Html("</section>\n");
}

}  // namespace kembar
