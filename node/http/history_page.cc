// SPDX-License-Identifier: Apache-2.0
#include "node/http/history_page.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <vector>

#include "node/view/outage.h"
#include "replicator/base/cause.h"
#include "replicator/base/join.h"
#include "replicator/base/time.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr int64_t kPlotTopMs = 86'400'000;  // longer delays are clipped
constexpr int64_t kDaysOfStrip = 30;
constexpr int64_t kLinkLateMs = 60'000;
constexpr int64_t kSourceLateMs = 600'000;  // where the configuration sets no limit
constexpr int64_t kQuarterHourUs = kOneDay.slot_s * 1'000'000;

// One of the delays of SlotDelays.
struct DelayKind {
  int64_t Delays::*longest_ms;
  uint32_t SlotDelays::*quarters;
};
constexpr DelayKind kLinkDelay{&Delays::other_site_ms, &SlotDelays::other_site_quarters};
constexpr DelayKind kSourceDelay{&Delays::source_ms, &SlotDelays::source_quarters};
constexpr DelayKind kBacklogDelay{&Delays::backlog_ms, &SlotDelays::source_quarters};

struct MeasuredSlot {
  int64_t begin_us = 0;
  int64_t longest_ms = -1;        // -1: nothing was measured
  int64_t first_measured_us = 0;  // exact to a quarter of an hour
  int64_t missing_us = 0;         // how long nothing was measured, although the log existed
  int64_t last_missing_us = 0;    // the beginning of the last such quarter of an hour
};

// The oldest slot comes first. The quarter of an hour that is not over yet is never missing.
std::vector<MeasuredSlot> MeasuredSlots(const NodeSnapshot& node, const std::string& log,
                                        const DelaySpan& span, const DelayKind& kind) {
  const int64_t slot_us = span.slot_s * 1'000'000;
  int64_t begin_us = (node.wall_us / slot_us - span.slots + 1) * slot_us;
  const int64_t created_us = node.logs.at(log).drills.log_begun_us;
  bool existed = false;  // a measurement also shows that the log existed
  std::vector<MeasuredSlot> slots;
  for (const SlotDelays& delays : node.delays->Of(log, span, node.wall_us)) {
    MeasuredSlot& slot = slots.emplace_back(MeasuredSlot{begin_us, delays.*kind.longest_ms});
    uint32_t quarters = delays.*kind.quarters;
    slot.first_measured_us = begin_us;
    if (quarters != 0) slot.first_measured_us += std::countr_zero(quarters) * kQuarterHourUs;
    const int64_t end_us = std::min(begin_us + slot_us, node.wall_us);
    for (int64_t at_us = begin_us; at_us + kQuarterHourUs <= end_us; at_us += kQuarterHourUs) {
      const bool measured = (quarters & 1U) != 0;
      quarters >>= 1U;
      existed = existed || measured || (created_us != 0 && created_us <= at_us);
      if (measured || !existed) continue;
      slot.missing_us += kQuarterHourUs;
      slot.last_missing_us = at_us;
    }
    begin_us += slot_us;
  }
  return slots;
}

// Returns where a bar ends, in percent from the top. The scale is logarithmic.
int64_t HeightOf(int64_t ms) {
  const double part = std::log1p(static_cast<double>(ms) / 1'000) / std::log1p(kPlotTopMs / 1'000);
  return 100 - std::lround(100 * std::clamp(part, 0.02, 1.0));
}

// One bar for each of the last 30 days: low if all was fine, tall for trouble, and an outline
// where data is missing. A day of which nothing is expected is flat.
class DayStrip {
 public:
  explicit DayStrip(HtmlPage* page) : page_(page) {}

  void Note(int64_t time_us, bool fine) {
    Day* const day = DayOf(time_us);
    if (day == nullptr) return;
    (fine ? day->fine : day->troubled) = true;
    int64_t& last_us = fine ? fine_us_ : troubled_us_;
    last_us = std::max(last_us, time_us);
  }

  void NoteMissing(int64_t time_us) {
    if (Day* const day = DayOf(time_us)) day->missing = true;
  }

  // The newest of each kind; 0: there is none.
  int64_t fine_us() const { return fine_us_; }
  int64_t troubled_us() const { return troubled_us_; }

  void Write(const MsgPattern& name, const std::string& summary) const {
    std::string flat, fine, troubled, missing;
    for (size_t i = 0; i < days_.size(); ++i) {
      const Day& day = days_[i];
      const auto bar = [i](const std::string& top) {
        return "M" + std::to_string(10 * i) + " 20V" + top + "h7V20Z";
      };
      if (day.troubled) {
        troubled += bar("0");
      } else if (day.missing) {
        missing += bar("0");
        if (day.fine) flat += bar("10");
      } else if (day.fine) {
        fine += bar("10");
      } else {
        flat += bar("18");
      }
    }
    page_->Html(R"(<div class=strip><div>{}<small{}>{}</small></div><svg aria-hidden=true )"
                R"(preserveAspectRatio=none viewBox="0 0 297 20"><path d="{}"/>)"
                R"(<path class=ok d="{}"/><path class=warn d="{}"/><path class=gap d="{}"/>)"
                "</svg></div>\n",
                {page_->Say(name), troubled.empty() && missing.empty() ? "" : " class=warn",
                 summary, flat, fine, troubled, missing});
  }

 private:
  struct Day {
    bool fine = false, troubled = false, missing = false;  // each for some part of the day
  };

  Day* DayOf(int64_t time_us) {
    const int64_t ago = std::max<int64_t>(page_->now_us - time_us, 0) / kDayUs;
    return ago < kDaysOfStrip ? &days_[static_cast<size_t>(kDaysOfStrip - 1 - ago)] : nullptr;
  }

  HtmlPage* const page_;
  std::array<Day, kDaysOfStrip> days_;  // the oldest first
  int64_t fine_us_ = 0, troubled_us_ = 0;
};

// What a row says beside its measurements. The verdict does not wait for the thresholds of the
// history, so a row begins with the present if that is not fine.
struct RowRemarks {
  std::string present = {};
  bool troubled = false;  // the present is trouble
  std::string earlier = {};
};

RowRemarks LinkRemarks(const NodeSnapshot& node, const std::string& log, const HtmlPage& page) {
  const std::vector<SiteContact> sites = SiteContacts(node, node.logs.at(log));
  if (sites.empty() || std::ranges::any_of(sites, &SiteContact::responds)) return {};
  return {page.Say(MsgPattern("no contact now")), true};
}

RowRemarks PresentRecording(const LogFacts& log, const LogVerdict& verdict, const HtmlPage& page) {
  using enum RecordingState;
  // The worst state, and among equals the oldest recovery point.
  const auto worst = std::ranges::max_element(log.proof.captures, {}, [](const PartProof& one) {
    return std::pair(RecordingStateOf(one), -one.time_us);
  });
  if (worst == log.proof.captures.end()) return {};
  const RecordingState state = RecordingStateOf(*worst);
  if (state == kInterrupted)
    return {page.Say(MsgPattern("confirmed only up to {}"), {page.Timestamp(worst->time_us)}),
            true};
  if (state == kNoRecoveryPoint) return {page.Say(MsgPattern("no recovery point is known"))};
  if (!TakesRecords(log.state)) return {page.Say(MsgPattern("nothing is confirmed now")), true};
  const auto is_fault = [](const Alarm& alarm) {
    return MeansDataIsLacking(alarm.condition) && !IsBacklog(alarm.cause);
  };
  if (std::ranges::any_of(verdict.reasons, is_fault))
    return {page.Say(MsgPattern("an alarm is open")), true};
  return {state == kBacklog ? page.Say(MsgPattern("uploads have a backlog now")) : ""};
}

RowRemarks RecordingRemarks(const NodeSnapshot& node, const std::string& log,
                            const LogVerdict& verdict, int64_t late_ms, const HtmlPage& page) {
  RowRemarks remarks = PresentRecording(node.logs.at(log), verdict, page);
  if (!remarks.present.empty()) return remarks;
  const std::vector<MeasuredSlot> slots = MeasuredSlots(node, log, kOneMonth, kBacklogDelay);
  for (const MeasuredSlot& slot : slots) {
    if (slot.longest_ms <= late_ms) continue;
    const int64_t time_us = page.now_us - (slots.back().begin_us - slot.begin_us);
    remarks.earlier = page.Say(MsgPattern("last backlog of uploads on {}"), {page.Day(time_us)});
  }
  return remarks;
}

void StripOfDelays(const std::vector<MeasuredSlot>& slots, int64_t late_ms, const MsgPattern& name,
                   const RowRemarks& remarks, HtmlPage* page) {
  DayStrip strip(page);
  int64_t first_us = 0, missing_us = 0, last_missing_us = 0;
  for (const MeasuredSlot& slot : slots) {
    // Each bar gets four whole slots.
    const int64_t time_us = page->now_us - (slots.back().begin_us - slot.begin_us);
    if (slot.longest_ms >= 0) strip.Note(time_us, slot.longest_ms <= late_ms);
    if (slot.longest_ms >= 0 && first_us == 0) first_us = slot.first_measured_us;
    if (slot.missing_us == 0) continue;
    strip.NoteMissing(time_us);
    missing_us += slot.missing_us;
    last_missing_us = slot.last_missing_us;
  }
  // A log without a source or without a second site never has this delay.
  if (first_us == 0 && remarks.present.empty())
    return DayStrip(page).Write(name, page->Say(MsgPattern("nothing is known")));
  std::vector<std::string> findings;
  if (!remarks.present.empty()) findings.push_back(remarks.present);
  if (strip.troubled_us() != 0) {
    findings.push_back(
        page->Say(MsgPattern("last trouble on {}"), {page->Day(strip.troubled_us())}));
  }
  if (missing_us != 0) {
    findings.push_back(page->Say(MsgPattern("no data for {} in total, last on {}"),
                                 {page->Duration(missing_us / 1'000), page->Day(last_missing_us)}));
  }
  if (findings.empty()) {
    findings.push_back(slots.front().longest_ms >= 0
                           ? page->Say(MsgPattern("no trouble"))
                           : page->Say(MsgPattern("no trouble since {}"), {page->Day(first_us)}));
  }
  if (!remarks.earlier.empty()) findings.push_back(remarks.earlier);
  if (remarks.troubled) strip.Note(page->now_us, /*fine=*/false);
  strip.Write(name, Join(findings, "; "));
}

// A check says nothing about the days without one, so the summary names a date.
void StripOfChecks(const LogAccess& access, const char* prefix, const MsgPattern& name,
                   HtmlPage* page) {
  const auto checks =
      ReadPastChecks(*access.context.store, access.log(), access.context.scope.as_of, prefix,
                     page->now_us - kDaysOfStrip * kDayUs);
  if (!checks.ok()) return page->Paragraph(page->Say(FailurePattern(checks.status())));
  DayStrip strip(page);
  for (const PastCheck& check : *checks) strip.Note(check.time_us, check.passed);
  std::vector<std::string> findings;
  if (strip.troubled_us() != 0) {
    findings.push_back(
        page->Say(MsgPattern("last trouble on {}"), {page->Day(strip.troubled_us())}));
  }
  if (strip.fine_us() != 0) {
    findings.push_back(page->Say(MsgPattern("last passed on {}"), {page->Day(strip.fine_us())}));
  }
  if (findings.empty()) findings.push_back(page->Say(MsgPattern("none in these 30 days")));
  const bool sample = std::ranges::any_of(*checks, &PastCheck::sample);
  strip.Write(sample ? MsgPattern("Restore drill, with samples of the files") : name,
              Join(findings, "; "));
}

}  // namespace

void MonthSection(const NodeSnapshot& node, const std::string& log, const LogVerdict& verdict,
                  const LogAccess* access, HtmlPage* page) {
  if (node.delays == nullptr) return;
  page->Section(MsgPattern("Last 30 days"),
                page->Say(MsgPattern("One bar is one day. A high bar means trouble.")) + " " +
                    page->Say(MsgPattern("An outline means missing data.")));
  // A silent source raises its warning after a third of the limit, too.
  const int64_t late_ms = node.source_silence_ms > 0 ? node.source_silence_ms / 3 : kSourceLateMs;
  StripOfDelays(MeasuredSlots(node, log, kOneMonth, kLinkDelay), kLinkLateMs,
                MsgPattern("Network between the sites"), LinkRemarks(node, log, *page), page);
  StripOfDelays(MeasuredSlots(node, log, kOneMonth, kSourceDelay), late_ms,
                MsgPattern("Recording of SPSE"),
                RecordingRemarks(node, log, verdict, late_ms, *page), page);
  if (access != nullptr && access->reader.SeesAll()) {
    StripOfChecks(*access, kAuditPrefix, MsgPattern("Audit of the content"), page);
    StripOfChecks(*access, kDrillPrefix, MsgPattern("Restore drill"), page);
  }
  page->EndSection();
}

// Draws a bar for each delay that is known, and shades the times without data. A sentence above the
// picture says what matters in it.
void DaySection(const NodeSnapshot& node, const std::string& log, HtmlPage* page) {
  if (node.delays == nullptr) return;
  const std::vector<MeasuredSlot> slots = MeasuredSlots(node, log, kOneDay, kLinkDelay);
  std::string bars, gaps;
  int64_t missing_us = 0;
  for (size_t i = 0; i < slots.size(); ++i) {
    const auto bar = [i](int64_t top) {
      return "M" + std::to_string(i) + " 100V" + std::to_string(top) + "h1V100";
    };
    if (slots[i].longest_ms >= 0) bars += bar(HeightOf(slots[i].longest_ms));
    if (slots[i].missing_us != 0) gaps += bar(0);
    missing_us += slots[i].missing_us;
  }
  const auto ago = [page](int64_t count) {
    if (count == 0) return page->Say(MsgPattern("now"));
    return page->Say(MsgPattern("{} ago"), {page->Duration(count * kOneDay.slot_s * 1'000)});
  };
  const auto longest = std::ranges::max_element(slots, {}, &MeasuredSlot::longest_ms);
  std::string summary = page->Say(MsgPattern("Nothing is known yet."));
  if (longest->longest_ms >= 0) {
    const std::string delay = page->Duration(longest->longest_ms),
                      when = ago(slots.end() - longest - 1);
    summary =
        missing_us == 0
            ? page->Say(MsgPattern("At most {}, {}."), {delay, when})
            : page->Say(
                  MsgPattern("No data for {} (shaded). The longest measured delay was {}, {}."),
                  {page->Duration(missing_us / 1'000), delay, when});
  }
  page->Section(MsgPattern("Delay to the other site, last 24 hours"), summary);
  page->Html(R"(<figure><svg class=plot aria-hidden=true><svg preserveAspectRatio=none )"
             R"(viewBox="0 0 {} 100"><path class=gap d="{}"/><path d="{}"/></svg>)",
             {std::to_string(slots.size()), gaps, bars});
  for (const int64_t ms : {0L, 10'000L, 60'000L, 3'600'000L, kPlotTopMs}) {
    const std::string y = std::to_string(ms == 0 ? 100 : HeightOf(ms)) + "%";
    page->Html(R"(<line x2="100%" y1="{}" y2="{}"/><text y="{}">{}</text>)",
               {y, y, y, ms == 0 ? "" : page->Duration(ms)});
  }
  page->Html("</svg><small class=ends><span>{}</span><span>{}</span></small></figure>\n",
             {ago(kOneDay.slots), ago(0)});
  page->EndSection();
}

bool LinkHasTroubleOrGapAfter(const NodeSnapshot& node, const std::string& log, int64_t time_us) {
  if (node.delays == nullptr) return false;
  const auto is_later = [time_us](const MeasuredSlot& slot) {
    return slot.last_missing_us > time_us ||
           (slot.longest_ms > kLinkLateMs && slot.begin_us > time_us);
  };
  return std::ranges::any_of(MeasuredSlots(node, log, kOneMonth, kLinkDelay), is_later);
}

}  // namespace kembar
