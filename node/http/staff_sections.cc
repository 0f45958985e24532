// SPDX-License-Identifier: Apache-2.0
#include "node/http/staff_sections.h"

#include <algorithm>
#include <vector>

#include "node/http/manual.h"
#include "node/view/outage.h"
#include "replicator/health/alarms/place_alarms.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/diagnosis/situation_sites.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

void AlarmForStaff(const Alarm& alarm, const PackageLabels& labels, HtmlPage* page) {
  bool cut = false;
  page->Html("<li>");
  const Msg sentence = Msg::Plain(page->StaffSentence(alarm, &cut));
  page->State(SeverityOf(alarm),
              TextIn(page->language, WithTendersOfExamples(sentence, alarm, labels)));
  page->Html("<small>");
  LinkToAlarm(alarm, page);
  if (cut) {
    page->Html(" ");
    page->Link("", {{"log", page->Asked("log")}, {"lang", "en"}},
               "Pesan programnya, dalam bahasa Inggris");
  }
  page->Html("</small>");
  // The sentence for officials says in plain words what an incident has cost.
  if (alarm.Has(trait::kIncident)) page->Paragraph(page->AlarmSentence(alarm, /*see_all=*/true));
}

// Steps with a condition are alternatives. Numbers would tell the reader to do them all.
void StepsForStaff(const std::vector<NextStep>& steps, HtmlPage* page) {
  const bool is_sequence = std::ranges::all_of(steps, &Msg::empty, &NextStep::when);
  page->Html(is_sequence ? "<ol class=steps>" : "<ul class=steps>");
  for (size_t i = 0; i < steps.size(); ++i) {
    page->Html("<li>{} ", {TextIn(page->language, Capitalised(StepSentence(steps[i])))});
    if (!steps[i].command.empty())
      page->Trusted("<pre>" + WithWholeOptions(EscapeHtml(steps[i].command)) + "</pre>");
    if (!steps[i].seen.empty()) page->Paragraph(TextIn(page->language, steps[i].seen));
    if (i + 1 == steps.size() || steps[i + 1].page != steps[i].page)
      LinkToRunbook(steps[i].page, page);
  }
  page->Html(is_sequence ? "</ol>\n" : "</ul>\n");
}

// `line` has one place, for the time and the result.
void LastCheckLine(const MsgPattern& line, int64_t time_us, bool passed, HtmlPage* page) {
  if (time_us == 0) return page->Paragraph(page->Say(line, {page->Say(MsgPattern("never"))}));
  const MsgPattern result = passed ? MsgPattern("passed") : MsgPattern("not passed");
  const std::string text = page->Say(line, {page->Timestamp(time_us) + ", " + page->Say(result)});
  if (passed) return page->Paragraph(text);
  page->Html("<p>");
  page->State(Severity::kWarning, text);
  page->Html("</p>\n");
}

void LastDrillAndAudit(const LogFacts& facts, const LogAccess* access, HtmlPage* page) {
  const Drill& drill = facts.drills.last;
  LastCheckLine(drill.kind == DrillKind::kSample
                    ? MsgPattern("Last restore drill: {}. It took only a sample of the files.")
                    : MsgPattern("Last restore drill: {}."),
                drill.time_us, drill.result == DrillResult::kPassed, page);
  if (access == nullptr || facts.sources.empty()) return;
  // Without a time to look back to, these are the newest audits of all sources.
  const auto audits = ReadPastChecks(*access->context.store, access->log(), facts.local_index(),
                                     kAuditPrefix, /*since_us=*/INT64_MAX);
  if (!audits.ok()) return page->Paragraph(page->Say(FailurePattern(audits.status())));
  LastCheckLine(MsgPattern("Last comparison with SPSE: {}."),
                audits->empty() ? 0 : audits->back().time_us,
                std::ranges::all_of(*audits, &PastCheck::passed), page);
}

void LastWrites(const LogFacts& facts, HtmlPage* page) {
  bool known = false;
  for (const PartProof& capture : facts.proof.captures) {
    const Msg write = LastWriteLine(capture, page->now_us);
    known = known || !write.empty();
    page->Paragraph(TextIn(page->language, write));
  }
  if (known || facts.proof.captures.empty()) return;
  page->Paragraph(page->Say(MsgPattern("The time of SPSE's last write is not known.")));
}

void DiskWithForecast(const NodeSnapshot& node, HtmlPage* page) {
  const uint64_t used = node.disk_fill.used_bytes, free_bytes = node.disk_free_bytes;
  if (used + free_bytes == 0) {
    return page->Paragraph(page->Say(MsgPattern("The free disk space of this site is not known.")));
  }
  page->Paragraph(page->Say(MsgPattern("Disk in {}: {} free. Kembar uses {}."),
                            {SiteName(node.node), BytesText(free_bytes, page->language),
                             BytesText(node.store_bytes + node.blob_disk_bytes, page->language)}));
  page->Html(R"(<span class=bar><i style="width:{}%"></i></span>)",
             {std::to_string(PercentUsed(used, free_bytes))});
  if (free_bytes <= node.disk_reserve_bytes) {
    page->Paragraph(page->Say(MsgPattern("Only the reserve is left on this disk.")));
  } else if (node.disk_full_us != 0) {
    page->Paragraph(page->Say(MsgPattern("At the recent rate, it will be full around {}."),
                              {page->Day(node.disk_full_us)}));
  } else {
    page->Html(
        "<small>{}</small>\n",
        {page->Say(MsgPattern("No forecast: too few days have been measured, or the space lasts "
                              "for more than ten years."))});
  }
}

}  // namespace

void NextStepsSection(const SituationFacts& facts, HtmlPage* page, const PackageLabels& labels) {
  const std::vector<Situation> situations = SituationsOf(facts);
  if (situations.empty()) return;
  const std::vector<NextStep> next = NextSteps(situations);
  page->Html("<section class=next><h2>{}</h2>\n", {page->Say(MsgPattern("Next steps"))});
  StepsForStaff(next, page);
  page->Html("<h3>{}</h3>\n", {page->Say(MsgPattern("Open alarms"))});
  for (const Situation& situation : situations) {
    page->Html("<ul class=alarms>");
    for (const size_t place : situation.alarms)
      AlarmForStaff(facts.alarms[place].alarm, labels, page);
    page->Html("</ul>\n");
    const std::vector<NextStep>& steps = situation.steps;
    const bool shown =
        std::search(next.begin(), next.end(), steps.begin(), steps.end()) != next.end();
    if (shown) continue;
    if (const std::string away = AwaitedSite(facts, situations, situation); away.empty()) {
      StepsForStaff(steps, page);
    } else {
      page->Html("<small>{}</small>\n",
                 {page->Say(MsgPattern("The steps for this must wait until {} responds."),
                            {SiteName(away)})});
    }
  }
  page->EndSection();
}

void ChecksSection(const NodeSnapshot& node, const std::string& log, const LogAccess* access,
                   bool with_disk, HtmlPage* page) {
  const LogFacts& facts = node.logs.at(log);
  page->Section(with_disk ? MsgPattern("Latest checks and disk space")
                          : MsgPattern("Latest checks"));
  if (facts.followed) LastDrillAndAudit(facts, access, page);
  LastWrites(facts, page);
  if (with_disk) DiskWithForecast(node, page);
  page->EndSection();
}

void SourcesSection(const NodeSnapshot& node, const std::string& log, HtmlPage* page) {
  const std::vector<SourceSeen>& sources = node.logs.at(log).sources;
  if (sources.empty()) return;
  page->Html("<section class=part>");
  page->BeginTable({MsgPattern("Source"), MsgPattern("Last heard"), MsgPattern("#Limit")});
  for (const SourceSeen& source : sources) {
    page->Html(
        "<tr><td>{}<td>{}<td class=\"n wide\">{}",
        {source.source,
         source.retired ? page->Say(MsgPattern("retired"))
                        : page->Say(MsgPattern("sent {} ago"), {page->Duration(source.silent_ms)}),
         node.source_silence_ms > 0 ? page->Duration(node.source_silence_ms) : "–"});
  }
  page->Html("</table>");
  page->EndSection();
}

}  // namespace kembar
