// SPDX-License-Identifier: Apache-2.0
// The pictures of the status page: the delays of the last day, and the last 30 days.
#include <algorithm>
#include <array>
#include <cmath>
#include <optional>
#include <vector>

#include "node/http/log_pages.h"
#include "node/service/clock.h"
#include "node/view/disturbance.h"
#include "replicator/base/time.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr int64_t kPlotTopMs = 86'400'000;  // longer delays are clipped
constexpr int64_t kDaysOfStrip = 30;
constexpr int64_t kLineLateMs = 60'000;
constexpr int64_t kSourceLateMs = 600'000;  // where the configuration sets no limit

// Returns where a bar ends, in percent from the top. The scale is logarithmic.
int64_t HeightOf(int64_t ms) {
  const double part = std::log1p(static_cast<double>(ms) / 1'000) / std::log1p(kPlotTopMs / 1'000);
  return 100 - std::lround(100 * std::clamp(part, 0.02, 1.0));
}

// Draws a bar for each delay that is known. A sentence above the picture says what matters in it.
void PlotOfDay(const std::vector<Delays>& slots, HtmlPage* page) {
  const auto ago = [page](int64_t count) {
    if (count == 0) return page->Say(Words("now"));
    return page->Say(Words("{} ago"), {page->Duration(count * kOneDay.slot_s * 1'000)});
  };
  const auto longest = std::ranges::max_element(slots, {}, &Delays::other_site_ms);
  page->Section(Words("Delay to the other site, last 24 hours"),
                longest->other_site_ms < 0
                    ? page->Say(Words("Nothing is known yet."))
                    : page->Say(Words("At most {}, {}."), {page->Duration(longest->other_site_ms),
                                                           ago(slots.end() - longest - 1)}));
  std::string bars;
  for (size_t i = 0; i < slots.size(); ++i) {
    const int64_t ms = slots[i].other_site_ms;
    if (ms >= 0)
      bars += "M" + std::to_string(i) + " 100V" + std::to_string(HeightOf(ms)) + "h1V100";
  }
  page->Html(R"(<figure><svg class=plot aria-hidden=true><svg preserveAspectRatio=none )"
             R"(viewBox="0 0 {} 100"><path d="{}"/></svg>)",
             {std::to_string(slots.size()), bars});
  for (const int64_t ms : {0L, 10'000L, 60'000L, 3'600'000L, kPlotTopMs}) {
    const std::string y = std::to_string(ms == 0 ? 100 : HeightOf(ms)) + "%";
    page->Html(R"(<line x2="100%" y1="{}" y2="{}"/><text y="{}">{}</text>)",
               {y, y, y, ms == 0 ? "" : page->Duration(ms)});
  }
  page->Html("</svg><small class=ends><span>{}</span><span>{}</span></small></figure>\n",
             {ago(kOneDay.slots), ago(0)});
  page->EndSection();
}

// One bar for each of the last 30 days. A high one means trouble, and a flat one that nothing is
// known.
class DayStrip {
 public:
  explicit DayStrip(HtmlPage* page) : page_(page) {}

  void Note(int64_t time_us, bool fine) {
    const int64_t ago = std::max<int64_t>(page_->now_us - time_us, 0) / kDayUs;
    if (ago >= kDaysOfStrip) return;
    std::optional<bool>& day = days_[static_cast<size_t>(kDaysOfStrip - 1 - ago)];
    day = fine && day.value_or(true);
    if (!fine) troubled_us_ = std::max(troubled_us_, time_us);
  }

  void Write(const Words& name) const {
    std::string unknown, fine, troubled;
    for (size_t i = 0; i < days_.size(); ++i) {
      std::string& path = !days_[i] ? unknown : *days_[i] ? fine : troubled;
      const char* const top = !days_[i] ? "18" : *days_[i] ? "10" : "0";
      path += "M" + std::to_string(10 * i) + " 20V" + top + "h7V20";
    }
    std::string text = page_->Say(fine.empty() ? Words("nothing is known") : Words("no trouble"));
    if (troubled_us_ != 0) {
      text = page_->Say(Words("last trouble on {}"), {page_->Day(troubled_us_)});
    }
    page_->Html(R"(<div class=strip><div>{}<small>{}</small></div><svg aria-hidden=true )"
                R"(preserveAspectRatio=none viewBox="0 0 297 20"><path d="{}"/>)"
                "<path class=ok d=\"{}\"/><path class=warn d=\"{}\"/></svg></div>\n",
                {page_->Say(name), text, unknown, fine, troubled});
  }

 private:
  HtmlPage* const page_;
  std::array<std::optional<bool>, kDaysOfStrip> days_;  // whether all was fine; the oldest first
  int64_t troubled_us_ = 0;
};

void StripOfChecks(const LogAccess& access, const char* prefix, const Words& name, HtmlPage* page) {
  const auto checks = ReadPastChecks(*access.sight.store, access.log(), access.sight.scope.as_of,
                                     prefix, page->now_us - kDaysOfStrip * kDayUs);
  if (!checks.ok()) return page->Paragraph(page->Say(FailureWords(checks.status())));
  DayStrip strip(page);
  for (const PastCheck& check : *checks) strip.Note(check.time_us, check.passed);
  const bool sample = std::ranges::any_of(*checks, &PastCheck::sample);
  strip.Write(sample ? Words("Restore drill, with samples of the files") : name);
}

}  // namespace

void HistorySections(const NodeSnapshot& node, const std::string& log, const LogAccess* access,
                     HtmlPage* page) {
  if (node.delays == nullptr) return;
  page->Html("<div class=two>");
  PlotOfDay(node.delays->Of(log, kOneDay, node.wall_us), page);
  page->Section(Words("Last 30 days"),
                page->Say(Words("One bar is one day. A high bar means trouble.")));
  DayStrip line(page), recording(page);
  const int64_t late_ms = node.source_silence_ms > 0 ? node.source_silence_ms / 3 : kSourceLateMs;
  const std::vector<Delays> slots = node.delays->Of(log, kOneMonth, node.wall_us);
  for (size_t i = 0; i < slots.size(); ++i) {
    const auto ago = static_cast<int64_t>(slots.size() - 1 - i);
    const int64_t time_us = node.wall_us - ago * kOneMonth.slot_s * 1'000'000;
    if (slots[i].other_site_ms >= 0) line.Note(time_us, slots[i].other_site_ms <= kLineLateMs);
    if (slots[i].source_ms >= 0) recording.Note(time_us, slots[i].source_ms <= late_ms);
  }
  line.Write(Words("Line between the sites"));
  recording.Write(Words("Recording of SPSE"));
  if (access != nullptr && access->reader.SeesAll()) {
    StripOfChecks(*access, kAuditPrefix, Words("Audit of the content"), page);
    StripOfChecks(*access, kDrillPrefix, Words("Restore drill"), page);
  }
  page->EndSection();
  page->Html("</div>\n");
}

}  // namespace kembar
