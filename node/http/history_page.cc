// SPDX-License-Identifier: Apache-2.0
#include "node/http/history_page.h"

#include <algorithm>
#include <array>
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

// Returns where a bar ends, in percent from the top. The scale is logarithmic.
int64_t HeightOf(int64_t ms) {
  const double part = std::log1p(static_cast<double>(ms) / 1'000) / std::log1p(kPlotTopMs / 1'000);
  return 100 - std::lround(100 * std::clamp(part, 0.02, 1.0));
}

// One bar for each of the last 30 days: low if all was fine, and tall for trouble. A day of which
// nothing is expected is flat.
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

  void NoteDays(int64_t from_us, int64_t to_us, bool fine) {
    if (from_us <= to_us) Note(from_us, fine);
    for (; to_us > from_us; to_us -= kDayUs) Note(to_us, fine);
  }

  // The newest of each kind; 0: there is none.
  int64_t fine_us() const { return fine_us_; }
  int64_t troubled_us() const { return troubled_us_; }

  void Write(const MsgPattern& name, const std::string& summary) const {
    std::string flat, fine, troubled;
    for (size_t i = 0; i < days_.size(); ++i) {
      const Day& day = days_[i];
      const auto bar = [i](const std::string& top) {
        return "M" + std::to_string(10 * i) + " 20V" + top + "h7V20Z";
      };
      if (day.troubled) {
        troubled += bar("0");
      } else if (day.fine) {
        fine += bar("10");
      } else {
        flat += bar("18");
      }
    }
    page_->Html(
        R"(<div class=strip><div>{}<small{}>{}</small></div><svg aria-hidden=true )"
        R"(preserveAspectRatio=none viewBox="0 0 297 20"><path d="{}"/>)"
        R"(<path class=ok d="{}"/><path class=warn d="{}"/></svg></div>)"
        "\n",
        {page_->Say(name), troubled.empty() ? "" : " class=warn", summary, flat, fine, troubled});
  }

 private:
  struct Day {
    bool fine = false, troubled = false;  // each for some part of the day
  };

  Day* DayOf(int64_t time_us) {
    const int64_t ago = std::max<int64_t>(page_->now_us - time_us, 0) / kDayUs;
    return ago < kDaysOfStrip ? &days_[static_cast<size_t>(kDaysOfStrip - 1 - ago)] : nullptr;
  }

  HtmlPage* const page_;
  std::array<Day, kDaysOfStrip> days_;  // the oldest first
  int64_t fine_us_ = 0, troubled_us_ = 0;
};

// What a row says beside the outages. The verdict has other reasons too, so a row begins with the
// present if that is not fine.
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

// The days that an earlier release has measured. In a slot without a line, the node did not run.
DayStrip StripOfEarlier(const EarlierDelays& slots, size_t which, int64_t late_ms, HtmlPage* page) {
  DayStrip strip(page);
  constexpr int64_t kSlotUs = kEarlierSlotS * 1'000'000;
  for (const auto& [slot, ms] : slots) {
    if (ms.at(which) < 0) continue;
    strip.Note(slot * kSlotUs, ms.at(which) <= late_ms);
    if (const auto next = slots.upper_bound(slot); next != slots.end())
      strip.NoteDays((slot + 1) * kSlotUs, (next->first - 1) * kSlotUs, /*fine=*/false);
  }
  return strip;
}

// The days on which an outage had one of these causes are trouble. The others since `since_us` are
// fine; kOutageLasts: none is known to be.
void StripOfOutages(const std::vector<Outage>& outages, std::initializer_list<OutageCause> causes,
                    int64_t since_us, const MsgPattern& name, const RowRemarks& remarks,
                    DayStrip strip, HtmlPage* page) {
  const int64_t earlier_us = strip.troubled_us(), now_us = page->now_us,
                first_us = now_us - kDaysOfStrip * kDayUs;
  strip.NoteDays(std::max(since_us, first_us), now_us, /*fine=*/true);
  if (remarks.troubled) strip.Note(now_us, /*fine=*/false);
  std::string latest;
  for (const Outage& outage : outages) {
    for (const Outage& part : outage.parts) {
      if (!std::ranges::contains(causes, part.cause)) continue;
      const int64_t start_us = std::max(part.start_us, outage.start_us);
      strip.NoteDays(std::max(start_us, first_us), std::min(part.end_us, now_us), /*fine=*/false);
      if (!latest.empty()) continue;
      const std::string end =
          part.lasts() ? page->Say(MsgPattern("now")) : page->Timestamp(part.end_us);
      latest =
          page->Say(MsgPattern("last trouble from {} to {}"), {page->Timestamp(start_us), end});
    }
  }
  if (latest.empty() && earlier_us != 0)
    latest = page->Say(MsgPattern("last trouble on {}"), {page->Day(earlier_us)});
  if (latest.empty() && remarks.present.empty()) {
    latest = since_us == kOutageLasts ? page->Say(MsgPattern("nothing is known"))
             : since_us < first_us
                 ? page->Say(MsgPattern("no trouble"))
                 : page->Say(MsgPattern("no trouble since {}"), {page->Day(since_us)});
  }
  std::vector<std::string> findings = {remarks.present, latest, remarks.earlier};
  std::erase(findings, "");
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
                  const Result<OutageAccount>& account, const LogAccess* access, HtmlPage* page) {
  using enum OutageCause;
  if (node.delays == nullptr) return;
  page->Section(
      MsgPattern("Last 30 days"),
      page->Say(MsgPattern("One bar is one day. A high bar means trouble for a minute or more.")));
  if (!account.ok()) page->Paragraph(page->Say(FailurePattern(account.status())));
  const auto [outages, since_us, alone_us, backlog_us, interrupted_us] =
      account.ok() ? *account : OutageAccount();
  const LogFacts& facts = node.logs.at(log);
  const EarlierDelays earlier = node.delays->EarlierOf(log);
  const bool alone = facts.control.config.members.size() == 1;
  StripOfOutages(outages, {kMirrorBehind, kMirrorSilent, kPrimarySilent, kFailover},
                 alone ? kOutageLasts : std::max(since_us, alone_us),
                 MsgPattern("Network between the sites"), LinkRemarks(node, log, *page),
                 StripOfEarlier(earlier, 0, 60'000, page), page);
  RowRemarks remarks = PresentRecording(facts, verdict, *page);
  if (remarks.present.empty() && backlog_us > page->now_us - kDaysOfStrip * kDayUs)
    remarks.earlier =
        page->Say(MsgPattern("last backlog of uploads on {}"), {page->Day(backlog_us)});
  const bool captures = !facts.proof.captures.empty();
  StripOfOutages(captures ? outages : std::vector<Outage>(), {kNotRecorded, kFailover},
                 captures ? since_us : kOutageLasts, MsgPattern("Recording of SPSE"), remarks,
                 StripOfEarlier(earlier, 1, 600'000, page), page);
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
  const std::vector<int64_t> slots = node.delays->Of(log, node.wall_us);
  constexpr int64_t kSlotUs = kDelaySlotS * 1'000'000;
  const int64_t created_us = node.logs.at(log).drills.log_begun_us;
  int64_t begin_us = (node.wall_us / kSlotUs - kDelaySlots + 1) * kSlotUs, missing_us = 0;
  std::string bars, gaps;
  for (size_t i = 0; i < slots.size(); ++i, begin_us += kSlotUs) {
    const auto bar = [i](int64_t top) {
      return "M" + std::to_string(i) + " 100V" + std::to_string(top) + "h1V100";
    };
    if (slots[i] >= 0) bars += bar(HeightOf(slots[i]));
    // A measurement also shows that the log existed. The last slot is not over yet.
    const bool existed = !bars.empty() || (created_us != 0 && created_us <= begin_us);
    if (slots[i] >= 0 || !existed || i + 1 == slots.size()) continue;
    gaps += bar(0);
    missing_us += kSlotUs;
  }
  const auto ago = [page](int64_t count) {
    if (count == 0) return page->Say(MsgPattern("now"));
    return page->Say(MsgPattern("{} ago"), {page->Duration(count * kDelaySlotS * 1'000)});
  };
  const auto longest = std::ranges::max_element(slots);
  std::string summary = page->Say(MsgPattern("Nothing is known yet."));
  if (*longest >= 0) {
    const std::string delay = page->Duration(*longest), when = ago(slots.end() - longest - 1);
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
             {ago(kDelaySlots), ago(0)});
  page->EndSection();
}

}  // namespace kembar
