// SPDX-License-Identifier: Apache-2.0
// status_page.cc — see pages.h.
#include "node/http/pages.h"

#include <algorithm>
#include <utility>

#include "replicator/schema/items.h"

namespace kembar {
namespace {

// The picture of a site.
constexpr std::string_view kServer =
    "<svg aria-hidden=true viewBox=\"0 0 48 52\"><path d=\"M3 1h42v50H3ZM3 18h42M3 34h42M10 10h2"
    "M10 26h2M10 42h2M24 10h14M24 26h14M24 42h14\"/></svg>";

// Another node of the log, or this one.
struct Site {
  std::string name;
  std::string_view role;
  bool here = false;
  bool silent = false;
  int64_t behind_ms = -1;  // the age of the newest data that it is known to hold; -1: not known
};

std::vector<Site> SitesOf(const std::string& self, const ReplicaStatus& status) {
  std::vector<Site> sites;
  if (status.role == Role::kPrimary) {
    sites.push_back({.name = self, .role = "primary site", .here = true, .behind_ms = 0});
    for (const PeerStatus& peer : status.peers) {
      sites.push_back({.name = peer.name,
                       .role = peer.member ? "mirror site" : "left out",
                       .silent = !peer.connected,
                       .behind_ms = PeerDelayMs(status, peer)});
    }
    return sites;
  }
  if (!status.primary.empty()) {
    const bool silent = status.state == LogState::kNoPrimary;
    sites.push_back({.name = status.primary,
                     .role = "primary site",
                     .silent = silent,
                     .behind_ms = silent ? -1 : 0});
  }
  sites.push_back(
      {.name = self, .role = "mirror site", .here = true, .behind_ms = MirrorLagMs(status)});
  return sites;
}

// The mirror that is least behind.
const Site* BestMirror(const std::vector<Site>& sites) {
  const Site* best = nullptr;
  for (const Site& site : sites) {
    if (site.role != "mirror site" || site.behind_ms < 0) continue;
    if (best == nullptr || site.behind_ms < best->behind_ms) best = &site;
  }
  return best;
}

std::string Sentence(const std::string& text) { return SiteName(text) + "."; }

// Says up to which moment all data is stored, and at which sites.
std::string WhatIsSafe(const std::vector<Site>& sites, int64_t now_us, const HtmlPage& page) {
  std::vector<std::string> names;
  int64_t behind_ms = 0;
  for (const Site& site : sites) {
    if (site.behind_ms < 0) continue;
    names.push_back(site.name);
    behind_ms = std::max(behind_ms, site.behind_ms);
  }
  return page.Say("all tender data up to {} is stored in {}",
                  {page.Moment(now_us - behind_ms * 1'000), InSites(names, page.language)});
}

// Like AlarmText, but the date is left out if it is today.
std::string AlarmSentence(Alarm alarm, const HtmlPage& page) {
  const int64_t since_us = std::exchange(alarm.since_us, 0);
  const std::string text = AlarmText(alarm, page.language);
  if (since_us == 0) return Sentence(text);
  return Sentence(text + " " + page.Say("since {}", {page.Moment(since_us)}));
}

void AlarmList(std::span<const Alarm> alarms, HtmlPage* page) {
  if (alarms.empty()) return;
  page->Html("<ul>");
  for (const Alarm& alarm : alarms) {
    page->Html("<li>");
    page->State(SeverityOf(alarm), AlarmSentence(alarm, *page));
    page->Html("<small>").Text(SiteName(InfoOf(alarm.condition).advice.In(page->language)));
    LinkToRunbook(alarm, page);
    page->Html("</small>");
  }
  page->Html("</ul>\n");
}

void LogVerdict(const std::vector<Site>& sites, const std::vector<Alarm>& alarms, int64_t now_us,
                HtmlPage* page) {
  const Severity worst = WorstOf(alarms);
  const std::string word = SeverityWord(worst, page->language);
  if (alarms.empty()) {
    page->Verdict(worst, word, Sentence(WhatIsSafe(sites, now_us, *page)),
                  {page->Say("There is nothing to do.")});
    return;
  }
  const Alarm& alarm = alarms.front();
  std::vector<std::string> more = {SiteName(InfoOf(alarm.condition).advice.In(page->language))};
  if (const Site* mirror = BestMirror(sites)) {
    more.push_back(
        page->Say("Data up to {} is safe in {}.",
                  {page->Moment(now_us - mirror->behind_ms * 1'000), SiteName(mirror->name)}));
  }
  page->Verdict(worst, word, AlarmSentence(alarm, *page), more);
  LinkToRunbook(alarm, page);
  AlarmList(std::span(alarms).subspan(1), page);
}

// The primary, then how old the newest data at the other site is, then the mirrors.
void SitesSection(const std::vector<Site>& sites, HtmlPage* page) {
  page->Html("<section class=sites>");
  for (const Site& site : sites) {
    page->Html(site.silent ? "<div class=bad>" : "<div class=ok>").Html(kServer);
    page->Html("<b>").Text(SiteName(site.name)).Html("</b><small>").Text(page->Say(site.role));
    if (site.here) page->Text(", " + page->Say("this site"));
    page->Html("</small>");
    page->State(site.silent ? Severity::kCritical : Severity::kOk,
                page->Say(site.silent ? "does not answer" : "connected"));
    page->Html("</div>");
    if (&site != &sites.front() || sites.size() < 2) continue;
    const Site* mirror = BestMirror(sites);
    const bool fine = mirror != nullptr && std::none_of(sites.begin(), sites.end(),
                                                        [](const Site& s) { return s.silent; });
    page->Html(fine ? "<div class=\"between ok\"><b>" : "<div class=\"between bad\"><b>");
    page->Text(page->Duration(mirror == nullptr ? -1 : mirror->behind_ms)).Html("</b><small>");
    page->Text(page->Say("age of the newest data that is proven at the other site"));
    page->Html("</small></div>");
  }
  page->Html("</section>\n");
}

// When each capture was last heard. This shows a backup that has silently stopped.
void SourcesSection(const NodeSnapshot& snapshot, const std::string& log, HtmlPage* page) {
  const std::vector<SourceSeen>& sources = snapshot.logs.at(log).sources;
  if (sources.empty()) return;
  page->Heading("Sources");
  page->BeginTable({"Source", "Last heard", "#Limit"});
  for (const SourceSeen& source : sources) {
    page->BeginRow();
    page->Html("<td>").Text(
        page->Say(source.source.starts_with(kDocumentsSources) ? "Documents" : "Database"));
    page->Html("<small>").Text(source.source).Html("</small>");
    page->Cell(source.retired ? page->Say("retired")
                              : page->Say("sent {} ago", {page->Duration(source.silent_ms)}));
    page->NumberCell(
        snapshot.source_silence_ms > 0 ? page->Duration(snapshot.source_silence_ms) : "–", false);
  }
  page->EndTable();
}

void DrillLine(const LogFacts& log, HtmlPage* page) {
  if (!log.followed) return;
  const Drill& last = log.drills.last;
  page->Heading("Checks");
  page->Paragraph(page->Say(
      "Last restore drill: {}",
      {last.time_us == 0 ? page->Say("never")
                         : page->Moment(last.time_us) + ", " + page->Say(DrillWord(last.result))}));
}

void CountsLine(const PackageCounts& counts, HtmlPage* page) {
  std::string line = page->Say("{} packages whole", {page->Number(counts.complete)});
  if (counts.incomplete > 0) {
    line += " · " + page->Say("{} packages are incomplete", {page->Number(counts.incomplete)});
  }
  if (counts.at_risk > 0) {
    line += " · " + page->Say("{} perhaps at one site only", {page->Number(counts.at_risk)});
  }
  page->Paragraph(line);
}

std::vector<std::string> NodeFactsLine(const NodeSnapshot& snapshot, const HtmlPage& page) {
  std::vector<std::string> facts = {
      page.Say("version {}", {snapshot.version}),
      page.Say("running for {}", {page.Duration(snapshot.uptime_ms)}),
      page.Say("{} free on the disk", {BytesText(snapshot.disk_free_bytes, page.language)})};
  if (snapshot.disk_full_us > 0) {
    facts.push_back(page.Say("full around {}", {page.Moment(snapshot.disk_full_us)}));
  }
  return facts;
}

using AlarmsByLog = std::map<std::string, std::vector<Alarm>>;

// A log's page also shows what is wrong with the node.
std::string LogPage(const NodeSnapshot& snapshot, const std::string& log, AlarmsByLog alarms,
                    const HttpQuery& query, const PackageReader& packages, HtmlPage* page) {
  std::vector<Alarm> all = std::move(alarms[log]);
  all.insert(all.end(), alarms[""].begin(), alarms[""].end());
  all = WorstFirst(std::move(all));
  const LogFacts& facts = snapshot.logs.at(log);
  const std::vector<Site> sites = SitesOf(snapshot.node, facts);
  page->Begin(WorstOf(all), SiteName(log),
              page->Say("as of {}, as {} sees it", {MomentText(snapshot.wall_us, 0, page->language),
                                                    SiteName(snapshot.node)}));
  LogVerdict(sites, all, snapshot.wall_us, page);
  SitesSection(sites, page);
  DelayPlots(snapshot, log, page);
  SourcesSection(snapshot, log, page);
  DrillLine(facts, page);
  page->Heading("Packages");
  if (facts.packages) CountsLine(*facts.packages, page);
  PackagesSection(packages, log, query, page);
  if (snapshot.logs.size() > 1) page->Link("", {}, page->Say("all logs"));
  return page->End(NodeFactsLine(snapshot, *page), {{"log", log}});
}

void LogRow(const NodeSnapshot& snapshot, const std::string& log, const std::vector<Alarm>& alarms,
            HtmlPage* page) {
  const LogFacts& facts = snapshot.logs.at(log);
  const std::vector<Site> sites = SitesOf(snapshot.node, facts);
  const Site* mirror = BestMirror(sites);
  page->BeginRow();
  page->Html("<td>").Link("", {{"log", log}}, log);
  page->Html("<td>").State(WorstOf(alarms), alarms.empty()
                                                ? SeverityWord(Severity::kOk, page->language)
                                                : AlarmText(alarms.front(), page->language));
  page->NumberCell(page->Duration(mirror == nullptr ? -1 : mirror->behind_ms));
  page->NumberCell(facts.packages ? page->Number(facts.packages->complete) : "–", false);
}

// All logs, the worst first.
std::string HubPage(const NodeSnapshot& snapshot, AlarmsByLog alarms, HtmlPage* page) {
  std::vector<std::pair<Severity, std::string>> order;
  std::map<Severity, uint64_t> count;
  for (const auto& [log, status] : snapshot.logs) {
    order.emplace_back(WorstOf(alarms[log]), log);
    ++count[order.back().first];
  }
  std::stable_sort(order.begin(), order.end(),
                   [](const auto& a, const auto& b) { return IsWorse(a.first, b.first); });
  const std::vector<Alarm>& own = alarms[""];
  Severity worst = WorstOf(own);
  if (!order.empty() && IsWorse(order.front().first, worst)) worst = order.front().first;
  if (order.empty() && own.empty()) worst = Severity::kWarning;
  page->Begin(worst, page->Say("Kembar at {}", {SiteName(snapshot.node)}),
              page->Say("as of {}", {MomentText(snapshot.wall_us, 0, page->language)}));
  const std::string sentence =
      order.empty()
          ? page->Say("this server does not hold a log yet")
          : page->Say(
                "of {} logs, {} are critical and {} need a look",
                {page->Number(order.size()), page->Number(count[Severity::kCritical]),
                 page->Number(order.size() - count[Severity::kCritical] - count[Severity::kOk])});
  page->Verdict(worst, SeverityWord(worst, page->language), Sentence(sentence), {});
  AlarmList(own, page);
  page->BeginTable({"Log", "State", "#Delay", "#Packages"});
  for (const auto& [severity, log] : order) LogRow(snapshot, log, alarms[log], page);
  page->EndTable();
  return page->End(NodeFactsLine(snapshot, *page), {});
}

}  // namespace

Language LanguageFrom(std::string_view code) {
  return code == "en" ? Language::kEnglish : Language::kIndonesian;
}

std::string RenderStatusPage(const NodeSnapshot& snapshot, const HttpQuery& query,
                             const PackageReader& packages) {
  HtmlPage page(LanguageFrom(Parameter(query, "lang")), snapshot.wall_us);
  AlarmsByLog alarms;
  for (Alarm& alarm : NodeAlarms(snapshot)) alarms[alarm.log].push_back(std::move(alarm));
  std::string log = Parameter(query, "log");
  if (log.empty() && snapshot.logs.size() == 1) log = snapshot.logs.begin()->first;
  if (!snapshot.logs.contains(log)) return HubPage(snapshot, std::move(alarms), &page);
  return LogPage(snapshot, log, std::move(alarms), query, packages, &page);
}

}  // namespace kembar
