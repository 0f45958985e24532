// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/situation.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "replicator/base/escape.h"
#include "replicator/health/situation_table.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace situation_table {
namespace {

// An alarm names its site first. Otherwise it is about the site that raises it.
Case CaseOf(const SituationFacts& facts, const SituationFacts::Raised& cause) {
  Case seen{facts, cause};
  if (!cause.sites.empty()) seen.site = cause.sites.front();
  const Alarm& alarm = cause.alarm;
  if (!alarm.source.empty()) {
    seen.site = alarm.source.starts_with(kStandbyPrefix) ? "" : seen.Application();
  } else if (alarm.key.empty() && !alarm.values.empty() && seen.Find(alarm.values[0]) != nullptr) {
    seen.site = alarm.values[0];
  }
  return seen;
}

// Empty if the office has several.
std::string OnlyFolder(const SituationFacts& facts) {
  std::vector<std::string> folders;
  for (const auto& [source, place] : facts.places) {
    if (source.starts_with(kDocumentsSources)) folders.push_back(place);
  }
  return folders.size() == 1 ? folders.front() : "";
}

std::string CommandOf(const Case& seen, std::string_view pattern, const std::string& at) {
  const Alarm& alarm = seen.cause.alarm;
  const auto word = [](const std::string& value, const char* unknown) {
    return value.empty() ? unknown : ShellWord(value);
  };
  const std::string source = seen.Source();
  const auto place = seen.facts.places.find(source);
  const bool names_log = seen.facts.names_log || (seen.Find(at) != nullptr && seen.Find(at)->hub);
  std::string tables;
  for (const std::string& table : alarm.tables) tables += " --table " + ShellWord(table);
  const std::map<std::string_view, std::string> values = {
      {"site", word(seen.site, "SITE")},
      {"heir", word(seen.heir, "SITE")},
      {"spse", word(seen.Application(), "SITE")},
      {"source", word(source, "SOURCE")},
      {"place", word(place == seen.facts.places.end() ? "" : place->second,
                     source.starts_with(kDatabaseSources) ? "DSN" : "DIR")},
      {"uploads", word(OnlyFolder(seen.facts), "DIR")},
      {"id", std::string(InfoOf(alarm.condition).id)},
      {"value", word(alarm.values.empty() ? "" : alarm.values.front(), "NAME")},
      {"log", names_log ? " --log " + ShellWord(seen.facts.log) : ""},
      {"tables", tables}};
  return Fill(pattern, {}, [&values](std::string_view name) { return values.at(name); });
}

bool Has(const std::vector<Condition>& conditions, const Alarm& alarm) {
  return std::ranges::count(conditions, RemedyOf(alarm).condition) > 0;
}

// The trouble of one capture does not explain that of another.
bool IsEffect(const CauseRow& row, const Case& seen, const SituationFacts::Raised& other) {
  const std::string source = seen.Source(), its = Case{seen.facts, other}.Source();
  if (!source.empty() && !its.empty() && source != its) return false;
  return Has(row.effects, other.alarm) ||
         Explains(RemedyOf(seen.cause.alarm).condition, other.alarm.condition);
}

// Takes the alarms of this row's situations out of `open`.
void FindSituations(const CauseRow& row, const SituationFacts& facts, std::vector<size_t>* open,
                    std::vector<Situation>* found) {
  for (const size_t cause : std::vector(*open)) {
    if (!Has(row.causes, facts.alarms[cause].alarm) || std::ranges::count(*open, cause) == 0)
      continue;
    Case seen = CaseOf(facts, facts.alarms[cause]);
    Steps steps;
    row.add_steps(&seen, &steps);
    if (steps.empty()) continue;
    std::vector<size_t> alarms = {cause};
    for (const size_t other : *open) {
      if (other != cause && IsEffect(row, seen, facts.alarms[other])) alarms.push_back(other);
    }
    for (const size_t one : alarms) std::erase(*open, one);
    found->push_back({row.kind, seen.site, std::move(alarms), std::move(steps)});
  }
}

}  // namespace

const SituationFacts::Site* Case::Find(const std::string& name) const {
  const auto found = std::ranges::find(facts.sites, name, &SituationFacts::Site::name);
  return found == facts.sites.end() ? nullptr : &*found;
}

// An older node does not tell it.
const std::string& Case::Application() const {
  return Find(facts.office.application) != nullptr ? facts.office.application : facts.primary;
}

std::string Case::Source() const {
  const Alarm& alarm = cause.alarm;
  const bool names_it = !alarm.values.empty() && facts.places.contains(alarm.values.front());
  return alarm.source.empty() && names_it ? alarm.values.front() : alarm.source;
}

void Add(const Case& seen, const std::vector<StepRow>& rows, Steps* steps) {
  const std::string sites[] = {"", seen.site, seen.heir, seen.Application()};  // as At
  const auto filled = [](const Words& words, const std::string& site) {
    return PlacesIn(words.english) == 0 ? Msg(words) : Msg(words, {SiteName(site)});
  };
  for (const StepRow& row : rows) {
    const std::string& at = sites[static_cast<size_t>(row.at)];
    const Runbook before = steps->empty() ? RunbookOf(seen.cause.alarm) : steps->back().page;
    steps->push_back({filled(row.when, seen.heir), filled(row.text, seen.site), at,
                      CommandOf(seen, row.command, at),
                      row.page == Runbook::kNoSection ? before : row.page});
  }
}

}  // namespace situation_table

std::vector<Situation> SituationsOf(const SituationFacts& facts) {
  std::vector<size_t> open(facts.alarms.size());
  std::iota(open.begin(), open.end(), size_t{0});
  std::vector<Situation> found;
  for (const auto& row : situation_table::CauseRows()) {
    situation_table::FindSituations(row, facts, &open, &found);
  }
  for (const size_t alarm : open) {
    situation_table::Case seen = situation_table::CaseOf(facts, facts.alarms[alarm]);
    Situation& own = found.emplace_back(Situation{.site = seen.site, .alarms = {alarm}});
    situation_table::AddStepsOfAlarm(&seen, &own.steps);
  }
  const auto severity = [&facts](size_t alarm) { return SeverityOf(facts.alarms[alarm].alarm); };
  for (Situation& one : found) std::ranges::stable_sort(one.alarms, IsWorse, severity);
  std::ranges::stable_sort(found, IsWorse,
                           [&](const Situation& one) { return severity(one.alarms.front()); });
  return found;
}

std::vector<NextStep> NextSteps(const std::vector<Situation>& situations) {
  using enum Situation::Kind;
  std::vector<NextStep> steps;
  for (const Situation& one : situations) {
    steps.insert(steps.end(), one.steps.begin(), one.steps.end());
    if (one.kind == kStandstill) continue;
    // A mirror can be away for weeks, and that must hide no trouble of SPSE's server.
    const auto of_spse = std::ranges::find_if(situations, [&one](const Situation& other) {
      return (other.kind == kIncident || other.kind == kUnreadSource) &&
             other.steps.back().at != one.site;
    });
    if (one.kind == kMirrorAway && of_spse != situations.end())
      steps.insert(steps.end(), of_spse->steps.begin(), of_spse->steps.end());
    break;
  }
  return steps;
}

SituationFacts SituationAtNode(const NodeFacts& node, const std::string& log,
                               const std::vector<Alarm>& reasons) {
  const LogFacts& known = node.logs.at(log);
  const bool is_primary = known.role == Role::kPrimary;
  SituationFacts facts{
      .log = log,
      .primary = is_primary ? node.node : known.primary,
      .sites = {{.name = node.node, .hub = known.hub, .diverged = !known.hard.alarm.empty()}},
      .office = known.office,
      .captures = !known.sources.empty() || !known.followed,
      .names_log = node.logs.size() > 1};
  if (is_primary) {
    for (const PeerStatus& peer : known.peers) {
      facts.sites.push_back({peer.name, peer.connected, !peer.member});
    }
  } else if (!known.primary.empty() && known.primary != node.node) {
    facts.sites.push_back({known.primary, known.state != LogState::kNoPrimary});
  }
  for (const SourceSeen& source : known.sources) facts.places[source.source] = source.place;
  for (const Alarm& alarm : reasons) facts.alarms.push_back({alarm, {node.node}});
  return facts;
}

Msg StepSentence(const NextStep& step) {
  const Msg text = step.when.empty() ? step.text : Msg("if {}: {}", {step.when, step.text});
  if (step.command.empty()) return text + ".";
  return step.at.empty() ? text + ":" : Msg("{}. In {}:", {text, SiteName(step.at)});
}

std::vector<Msg> StepLines(const std::vector<NextStep>& steps) {
  std::vector<Msg> lines;
  for (size_t i = 0; i < steps.size(); ++i) {
    const NextStep& step = steps[i];
    lines.push_back(i == 0 ? StepSentence(step) : "- " + Capitalised(StepSentence(step)));
    if (!step.command.empty()) lines.push_back("    " + Msg::Plain(step.command));
    const RunbookEntry* const page = FindInRunbook(step.page);
    if (page != nullptr && (i + 1 == steps.size() || steps[i + 1].page != step.page))
      lines.push_back("  " + page->Reference());
  }
  return lines;
}

}  // namespace kembar
