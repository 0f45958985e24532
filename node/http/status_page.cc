// SPDX-License-Identifier: Apache-2.0
// The status page of a node.
#include "node/http/pages.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "node/service/clock.h"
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
  bool silent = false;
  int64_t behind_ms = -1;  // the age of the newest data that it is known to hold; -1: not known
};

// The primary comes first.
std::vector<Site> SitesOf(const std::string& self, const ReplicaStatus& status) {
  if (status.role != Role::kPrimary) {
    const Site here{self, "mirror site", false, MirrorLagMs(status)};
    if (status.primary.empty()) return {here};
    const bool silent = status.state == LogState::kNoPrimary;
    return {{status.primary, "primary site", silent, silent ? -1 : 0}, here};
  }
  std::vector<Site> sites = {{self, "primary site", false, 0}};
  for (const PeerStatus& peer : status.peers) {
    // A disconnected mirror may hold everything, but is known to exist only up to the last contact.
    const int64_t lag_ms = PeerLagMs(status, peer);
    sites.push_back({peer.name, peer.member ? "mirror site" : "left out", !peer.connected,
                     lag_ms == 0 && !peer.connected ? peer.contact_ms_ago : lag_ms});
  }
  return sites;
}

// Like SitesOf, for the office's data: what a silent capture has not sent is at no site.
std::vector<Site> SitesOfData(const std::string& self, const LogFacts& facts) {
  std::vector<Site> sites = SitesOf(self, facts);
  for (const SourceSeen& source : facts.sources) {
    for (Site& site : sites) {
      if (source.retired || site.behind_ms < 0) continue;
      site.behind_ms = std::max(site.behind_ms, source.silent_ms);
    }
  }
  return sites;
}

// The mirror that is least behind. If none is known, behind_ms is -1.
Site BestMirror(const std::vector<Site>& sites) {
  Site best;
  for (const Site& site : sites) {
    if (site.role != "mirror site" || site.behind_ms < 0) continue;
    if (best.behind_ms < 0 || site.behind_ms < best.behind_ms) best = site;
  }
  return best;
}

constexpr int64_t kPlotTopMs = 86'400'000;  // longer delays are clipped

// Returns where a bar ends, in percent from the top. The scale is logarithmic.
int64_t HeightOf(int64_t ms) {
  const double part = std::log1p(static_cast<double>(ms) / 1'000) / std::log1p(kPlotTopMs / 1'000);
  return 100 - std::lround(100 * std::clamp(part, 0.02, 1.0));
}

class StatusPage : HtmlPage {
 public:
  StatusPage(const NodeSnapshot& node, const HttpQuery& query)
      : HtmlPage(query, node.wall_us), node_(node) {
    for (Alarm& alarm : NodeAlarms(node)) alarms_[alarm.log].push_back(std::move(alarm));
  }

  // A log's page also shows what is wrong with the node.
  HttpAnswer OfLog(const std::string& log, const PackageReader& packages) {
    std::vector<Alarm> alarms = alarms_[log];
    alarms.insert(alarms.end(), alarms_[""].begin(), alarms_[""].end());
    const LogFacts& facts = node_.logs.at(log);
    const std::vector<Site> sites = SitesOfData(node_.node, facts);
    Begin(WorstOf(alarms), SiteName(log),
          Say("as of {}, as {} sees it", {Now(), SiteName(node_.node)}));
    if (alarms.empty()) {
      SafeVerdict(sites);
    } else {
      AlarmVerdict(WorstFirst(alarms), BestMirror(sites));
    }
    SitesSection(sites);
    if (node_.delays != nullptr) DelaysSection(log);
    if (!facts.sources.empty()) SourcesSection(facts.sources);
    if (facts.followed) DrillSection(facts.drills.last);
    Heading("Packages");
    if (facts.packages) CountsLine(*facts.packages);
    PackagesSection(packages, log, this);
    if (node_.logs.size() > 1) Link("", {}, Say("all logs"));
    return End(NodeLine());
  }

  // Lists all logs, the worst one first.
  HttpAnswer OfAllLogs() {
    std::vector<std::pair<Severity, std::string>> logs;
    std::map<Severity, uint64_t> count;
    Severity worst = node_.logs.empty() ? Severity::kWarning : Severity::kOk;
    for (const auto& [log, alarms] : alarms_) worst = std::min(worst, WorstOf(alarms), IsWorse);
    for (const auto& [log, facts] : node_.logs) {
      ++count[logs.emplace_back(WorstOf(alarms_[log]), log).first];
    }
    std::ranges::stable_sort(logs, IsWorse, [](const auto& log) { return log.first; });
    Begin(worst, Say("Kembar at {}", {SiteName(node_.node)}), Say("as of {}", {Now()}));
    const uint64_t critical = count[Severity::kCritical];
    const uint64_t others = logs.size() - critical - count[Severity::kOk];
    std::string sentence = Say("of {} logs, {} are critical and {} need a look",
                               {Number(logs.size()), Number(critical), Number(others)});
    if (logs.empty()) sentence = Say("this server does not hold a log yet");
    Verdict(worst, SeverityWord(worst, language), SiteName(sentence) + ".", {});
    AlarmList(alarms_[""]);
    BeginTable({"Log", "State", "#Delay", "#Packages"});
    for (const auto& [severity, log] : logs) {
      const LogFacts& facts = node_.logs.at(log);
      const std::vector<Alarm>& alarms = alarms_[log];
      Html("<tr><td>");
      Link("", {{"log", log}}, log);
      Html("<td>");
      State(severity, alarms.empty() ? Say("Safe") : AlarmText(alarms.front(), language));
      Html("<td class=n>{}<td class=\"n wide\">{}",
           {Duration(BestMirror(SitesOfData(node_.node, facts)).behind_ms),
            facts.packages ? Number(facts.packages->complete) : "–"});
    }
    Html("</table>\n");
    return End(NodeLine());
  }

 private:
  std::string MomentAgo(int64_t ms) const { return Moment(node_.wall_us - ms * 1'000); }
  std::string Advice(const Alarm& alarm) const {
    return SiteName(InfoOf(alarm.condition).advice.In(language));
  }
  // Like AlarmText, but the date is left out if it is today.
  std::string Sentence(Alarm alarm) const {
    const int64_t since_us = std::exchange(alarm.since_us, 0);
    const std::string since = since_us == 0 ? "" : " " + Say("since {}", {Moment(since_us)});
    return SiteName(AlarmText(alarm, language)) + since + ".";
  }

  // Says up to which moment all data is stored, and at which sites.
  void SafeVerdict(const std::vector<Site>& sites) {
    std::vector<std::string> names;
    int64_t behind_ms = 0;
    for (const Site& site : sites) {
      if (site.behind_ms >= 0) names.push_back(site.name);
      behind_ms = std::max(behind_ms, site.behind_ms);
    }
    const std::string safe = Say("all tender data up to {} is stored in {}",
                                 {MomentAgo(behind_ms), InSites(names, language)});
    Verdict(Severity::kOk, Say("Safe"), SiteName(safe) + ".", {Say("There is nothing to do.")});
  }

  void AlarmVerdict(const std::vector<Alarm>& alarms, const Site& mirror) {
    const Alarm& worst = alarms.front();
    std::vector<std::string> more = {Advice(worst)};
    if (mirror.behind_ms >= 0) {
      more.push_back(Say("Data up to {} is safe in {}.",
                         {MomentAgo(mirror.behind_ms), SiteName(mirror.name)}));
    }
    Verdict(SeverityOf(worst), SeverityWord(SeverityOf(worst), language), Sentence(worst), more);
    LinkToRunbook(worst, this);
    AlarmList(std::span(alarms).subspan(1));
  }

  void AlarmList(std::span<const Alarm> alarms) {
    if (alarms.empty()) return;
    Html("<ul>");
    for (const Alarm& alarm : alarms) {
      Html("<li>");
      State(SeverityOf(alarm), Sentence(alarm));
      Html("<small>{}", {Advice(alarm)});
      LinkToRunbook(alarm, this);
      Html("</small>");
    }
    Html("</ul>\n");
  }

  // Shows the primary, then the age of the newest data at the other site, then the mirrors.
  void SitesSection(const std::vector<Site>& sites) {
    const int64_t behind_ms = BestMirror(sites).behind_ms;
    const bool fine = behind_ms >= 0 && std::ranges::none_of(sites, &Site::silent);
    Html("<section class=sites>");
    for (const Site& site : sites) {
      const std::string here = site.name == node_.node ? ", " + Say("this site") : "";
      Html("<div class={}>" + std::string(kServer) + "<b>{}</b><small>{}</small>",
           {site.silent ? "bad" : "ok", SiteName(site.name), Say(site.role) + here});
      State(site.silent ? Severity::kCritical : Severity::kOk,
            Say(site.silent ? "does not answer" : "connected"));
      Html("</div>");
      if (&site != &sites.front() || sites.size() < 2) continue;
      Html("<div class=\"between {}\"><b>{}</b><small>{}</small></div>",
           {fine ? "ok" : "bad", Duration(behind_ms),
            Say("age of the newest data that is proven at the other site")});
    }
    Html("</section>\n");
  }

  void DelaysSection(const std::string& log) {
    Heading("Delays");
    Html("<section class=plots>");
    for (const auto& [span, words] :
         {std::pair(kOneDay, Say("last 24 hours")), std::pair(kOneMonth, Say("last 30 days"))}) {
      std::vector<int64_t> other_site, silence;
      for (const Delays& slot : node_.delays->Of(log, span, node_.wall_us)) {
        other_site.push_back(slot.other_site_ms);
        silence.push_back(slot.source_ms);
      }
      Plot(Say("Data to the other site, {}", {words}), span, other_site, /*alarm_ms=*/0);
      Plot(Say("Silence of a source, {}", {words}), span, silence, node_.source_silence_ms);
    }
    Html("</section>\n");
  }

  // Draws a bar for each delay in `slots`; -1 is not known. Bars beyond `alarm_ms` are red, unless
  // that is 0. A sentence above the picture says what matters in it.
  void Plot(const std::string& title, const DelaySpan& span, const std::vector<int64_t>& slots,
            int64_t alarm_ms) {
    const auto ago = [&](int64_t count) {
      return count == 0 ? Say("now") : Say("{} ago", {Duration(count * span.slot_s * 1'000)});
    };
    const auto longest = std::ranges::max_element(slots);
    std::string most = Say("at most {}, {}", {Duration(*longest), ago(slots.end() - longest - 1)});
    if (*longest < 0) most = Say("nothing is known yet");
    Html("<figure><figcaption><b>{}</b><small>{}</small></figcaption>\n", {title, SiteName(most)});
    std::string fine, beyond;
    for (size_t i = 0; i < slots.size(); ++i) {
      if (slots[i] < 0) continue;
      std::string& path = alarm_ms > 0 && slots[i] > alarm_ms ? beyond : fine;
      path += "M" + std::to_string(i) + " 100V" + std::to_string(HeightOf(slots[i])) + "h1V100";
    }
    Html(R"(<svg class=plot aria-hidden=true><svg preserveAspectRatio=none viewBox="0 0 {} 100">)"
         R"(<path d="{}"/><path class=bad d="{}"/></svg>)",
         {std::to_string(slots.size()), fine, beyond});
    const auto line = [this](int64_t ms, const std::string& look) {
      const std::string y = std::to_string(HeightOf(ms)) + "%";
      Html(R"(<line class="{}" x2="100%" y1="{}" y2="{}"/><text y="{}">{}</text>)",
           {look, y, y, y, Duration(ms)});
    };
    if (alarm_ms > 0) line(alarm_ms, "bad");
    for (const int64_t ms : {10'000L, 60'000L, 3'600'000L, kPlotTopMs}) {
      // Two labels at one height cannot be read.
      if (alarm_ms == 0 || std::abs(HeightOf(ms) - HeightOf(alarm_ms)) > 10) line(ms, "");
    }
    Html("</svg><small class=ends><span>{}</span><span>{}</span></small></figure>\n",
         {ago(span.slots), ago(0)});
  }

  // Shows when each capture was last heard. This reveals a backup that has silently stopped.
  void SourcesSection(const std::vector<SourceSeen>& sources) {
    Heading("Sources");
    BeginTable({"Source", "Last heard", "#Limit"});
    for (const SourceSeen& source : sources) {
      Html("<tr><td>{}<small>{}</small><td>{}<td class=\"n wide\">{}",
           {Say(source.source.starts_with(kDocumentsSources) ? "Documents" : "Database"),
            source.source,
            source.retired ? Say("retired") : Say("sent {} ago", {Duration(source.silent_ms)}),
            node_.source_silence_ms > 0 ? Duration(node_.source_silence_ms) : "–"});
    }
    Html("</table>\n");
  }

  void DrillSection(const Drill& last) {
    Heading("Checks");
    const std::string result = Moment(last.time_us) + ", " + Say(DrillWord(last.result));
    Paragraph(Say("Last restore drill: {}", {last.time_us == 0 ? Say("never") : result}));
  }

  void CountsLine(const PackageCounts& counts) {
    std::string line = Say("{} packages whole", {Number(counts.complete)});
    for (const auto& [count, words] : {std::pair(counts.incomplete, "{} packages are incomplete"),
                                       std::pair(counts.at_risk, "{} perhaps at one site only")}) {
      if (count > 0) line += " · " + Say(words, {Number(count)});
    }
    Paragraph(line);
  }

  std::string NodeLine() const {
    std::string line = Say("version {}", {node_.version});
    line += " · " + Say("running for {}", {Duration(node_.uptime_ms)});
    line += " · " + Say("{} free on the disk", {BytesText(node_.disk_free_bytes, language)});
    if (node_.disk_full_us > 0) line += " · " + Say("full around {}", {Moment(node_.disk_full_us)});
    return line;
  }

  const NodeSnapshot& node_;
  std::map<std::string, std::vector<Alarm>> alarms_;  // by log; "": those of the node itself
};

}  // namespace

void NoteDelays(Engine* engine, const Sources& sources, DelayHistory* history) {
  const auto logs = engine->ReadStatus({});
  if (!logs.ok()) return;
  std::map<std::string, Delays> now;
  for (const auto& [log, status] : *logs) {
    Delays& delays = now[log];
    delays.other_site_ms = BestMirror(SitesOf({}, status)).behind_ms;
    for (const SourceSeen& source : sources.Of(log)) {
      if (!source.retired) delays.source_ms = std::max(delays.source_ms, source.silent_ms);
    }
  }
  history->Note(WallUs(), now);
}

HttpAnswer RenderStatusPage(const NodeSnapshot& snapshot, const HttpQuery& query,
                            const PackageReader& packages) {
  std::string log = Parameter(query, "log");
  if (log.empty() && snapshot.logs.size() == 1) log = snapshot.logs.begin()->first;
  StatusPage page(snapshot, query);
  return snapshot.logs.contains(log) ? page.OfLog(log, packages) : page.OfAllLogs();
}

}  // namespace kembar
