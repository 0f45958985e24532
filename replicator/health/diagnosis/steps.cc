// SPDX-License-Identifier: Apache-2.0
// steps.cc — see steps.h. It also has what situation.h and conditions.h print of steps.
#include "replicator/health/diagnosis/steps.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "replicator/base/bytes.h"
#include "replicator/base/cause.h"
#include "replicator/base/escape.h"
#include "replicator/base/postgres_command.h"
#include "replicator/health/alarms/incident_alarms.h"
#include "replicator/health/conditions/causes.h"
#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/conditions/gaps.h"
#include "replicator/health/diagnosis/takeover_steps.h"
#include "replicator/schema/items.h"
#include "replicator/text/commands_in_text.h"

namespace kembar {
namespace {

// The folder or database address of the only source whose name begins with `kind`. Empty if the
// office has none or several.
std::string OnlyPlace(const SituationFacts& facts, std::string_view kind) {
  std::vector<std::string> places;
  for (const auto& [source, place] : facts.places) {
    if (source.starts_with(kind)) places.push_back(place);
  }
  return places.size() == 1 ? places.front() : "";
}

std::string PlaceOfAlarm(const StepContext& context) {
  const auto place = context.facts.places.find(CaptureOf(context.alarm));
  return place == context.facts.places.end() ? "" : place->second;
}

// An alarm names a file below the uploads, percent-encoded. It cuts a very long name short.
std::string FirstFileOfAlarm(const StepContext& context) {
  constexpr size_t kCutAtBytes = 300;
  const std::vector<std::string> names = SubjectNames(context.alarm.subjects);
  const std::string folder = PlaceOfAlarm(context);
  if (names.empty() || folder.empty() || names.front().size() >= kCutAtBytes) return "";
  return folder + "/" + PercentToBytes(names.front());
}

std::string PsqlCommandOf(const StepContext& context, std::string_view statements) {
  std::vector<std::string> each;
  for (size_t from = 0; from < statements.size();) {
    const size_t end = std::min(statements.find(';', from), statements.size());
    each.emplace_back(statements.substr(from, end - from));
    from = end + 1;
  }
  return PsqlCommand(PlaceOfAlarm(context), each);
}

std::string CommandOfRow(const StepContext& context, const StepRow& row, const std::string& at) {
  if (row.for_psql) return PsqlCommandOf(context, row.command);
  const SituationFacts& facts = context.facts;
  const Alarm& alarm = context.alarm;
  const auto word = [](const std::string& value, const char* unknown) {
    return value.empty() ? unknown : ShellWord(value);
  };
  const std::string source = CaptureOf(alarm);
  const std::string& incident = alarm.Get(Field::kIncident);
  const bool names_log = facts.names_log || (facts.Find(at) != nullptr && facts.Find(at)->hub);
  // A folder's name can give a bidder away, like that of a file.
  const auto options = [&alarm](const char* option, size_t count) {
    std::string text;
    for (const std::string& name : alarm.tables | std::views::take(count)) {
      if (!name.ends_with('/')) {
        text += " --table " + ShellWord(PercentToBytes(name));
      } else if (alarm.without_files) {
        return option + std::string("PATH");
      } else {
        text += option + ShellWord(PercentToBytes(name.substr(0, name.size() - 1)));
      }
    }
    return text;
  };
  const std::string places = options(" --path ", alarm.tables.size());
  const bool is_of_database = source.starts_with(kDatabaseSources) ||
                              (source.empty() && row.command.find("--dsn") != row.command.npos);
  const std::map<std::string_view, std::string> values = {
      {"site", word(context.site, "SITE")},
      {"other", word(context.other, "SITE")},
      {"spse", word(facts.Application(), "SITE")},
      {"source", word(source, "SOURCE")},
      {"place", word(PlaceOfAlarm(context), is_of_database ? "DSN" : "DIR")},
      {"uploads", word(OnlyPlace(facts, kDocumentsSources), "DIR")},
      {"file", word(FirstFileOfAlarm(context), "FILE")},
      {"id", std::string(InfoOf(alarm.condition).id)},
      {"name", word(incident.empty() ? alarm.Get(Field::kName) : incident, "NAME")},
      {"database", word(alarm.Get(Field::kDatabase), "DSN")},
      {"table", word(alarm.Get(Field::kTable), "TABLE")},
      {"given", alarm.command.empty() ? "kembarctl takeover" : alarm.command},
      {"change", std::to_string(facts.shared_change)},
      {"log", names_log ? " --log " + ShellWord(facts.log) : ""},
      {"tables", places},
      {"paths", places},
      {"clean_up", options(" --folder ", 1)}};
  return Fill(row.command, {}, [&values](std::string_view name) { return values.at(name); });
}

// `needed` is a set of flags, each a precondition of a step. All of them must hold.
bool FactsShow(const StepContext& context, Only needed) {
  const SituationFacts& facts = context.facts;
  const SituationFacts::Site* const primary = facts.Find(facts.primary);
  const bool of_uploads = CaptureOf(context.alarm).starts_with(kDocumentsSources);
  const bool lacked_here = std::ranges::any_of(context.alarm.subjects, IsLackedHere);
  const std::pair<Only, bool> shown[] = {
      {Only::kWithTables, !context.alarm.tables.empty()},
      {Only::kInPackages, !TouchesNoPackage(context.alarm)},
      {Only::kOutsidePackages, TouchesNoPackage(context.alarm)},
      {Only::kForUploads, of_uploads},
      {Only::kNotForUploads, !of_uploads},
      // An incident may be a break-in, and a takeover was then the way out of it.
      {Only::kNoBreakIn, !NewestIsSpoiled(facts) && !facts.office.after_incident},
      {Only::kNoIncident, !NewestIsSpoiled(facts)},
      {Only::kSiteKnown, !context.site.empty()},
      {Only::kSiteUnknown, context.site.empty()},
      {Only::kMayBeLost, primary == nullptr || !primary->answers},
      {Only::kLackedHere, lacked_here},
      {Only::kLackedEverywhere, !lacked_here}};
  Only holds = Only::kAlways;
  for (const auto& [fact, is_so] : shown) holds = is_so ? holds | fact : holds;
  return (holds | needed) == holds;
}

// Empty: the site of this host is not known, or SPSE has stayed at that site.
std::string SiteLeftBySpse(const SituationFacts& facts, const std::string& host) {
  const auto* const site =
      facts.Find(facts.Find(host) != nullptr ? host : facts.office.original_site);
  return site == nullptr || site->name == facts.Application() ? "" : site->name;
}

Msg WithSite(const MsgPattern& words, const std::string& site, const MsgPattern& unknown) {
  if (PlacesIn(words.english) == 0) return words;
  return Msg(words, {site.empty() ? Msg(unknown) : Msg::Plain(SiteName(site))});
}

Msg StepWithCondition(const NextStep& step) {
  return step.when.empty() ? step.text : Msg("if {}: {}", {step.when, step.text});
}

}  // namespace

const SituationFacts::Site* SituationFacts::Find(const std::string& name) const {
  const auto found = std::ranges::find(sites, name, &Site::name);
  return found == sites.end() ? nullptr : &*found;
}

// If no site is known to run SPSE, the primary site is assumed.
const std::string& SituationFacts::Application() const {
  return Find(office.application) != nullptr ? office.application : primary;
}

bool NewestIsSpoiled(const SituationFacts& facts) {
  return std::ranges::any_of(facts.alarms, [](const SituationFacts::Raised& one) {
    return one.alarm.Has(trait::kSpoilsNewest);
  });
}

void StepContext::Add(const FixedList<StepRow, 7>& rows, std::vector<NextStep>* steps) const {
  std::vector<StepRow> shown(rows.begin(), rows.end());
  if (alarm.without_files) {
    std::erase_if(shown, [](const StepRow& row) {
      return row.command.contains("{file}") || row.command.contains("--path");
    });
    if (!InfoOf(alarm.condition).public_sentence.english.empty())
      shown.insert(shown.begin(),
                   {{}, MsgPattern("see the details"), At::kSite, "kembarctl status{log}"});
  }
  for (const StepRow& row : shown) {
    if (!FactsShow(*this, row.only)) continue;
    StepContext own = *this;
    MsgPattern unknown_site("that site"), unknown_other("this site");
    if (row.swapped) std::swap(own.site, own.other), std::swap(unknown_site, unknown_other);
    const std::string sites[] = {"", own.site, own.other, facts.Application()};  // as At
    const std::string& at = sites[static_cast<size_t>(row.at)];
    const Runbook before = steps->empty() ? page : steps->back().page;
    Msg text = WithSite(row.text, own.site, unknown_site);
    if (const std::string host = row.for_psql ? RemoteHostOf(PlaceOfAlarm(own)) : "";
        !host.empty()) {
      text = Msg("{}. Type this on PostgreSQL's own server, {}", {text, host});
    } else if (row.at == At::kSpse && at.empty() && !row.command.empty()) {
      text = Msg("{}. On SPSE's server", {text});
    }
    steps->push_back({WithSite(row.when, own.other, unknown_other), std::move(text), at,
                      CommandOfRow(own, row, at),
                      row.page == Runbook::kNoSection ? before : row.page});
  }
}

// An alarm that names no site is about SPSE's server if an agent reports it, and otherwise about
// the site that raises it.
StepContext ContextOf(const SituationFacts& facts, const SituationFacts::Raised& raised) {
  const Alarm& alarm = raised.alarm;
  const std::string raiser = raised.sites.empty() ? "" : raised.sites.front();
  StepContext context{facts, alarm, raiser, facts.primary, RunbookOf(alarm)};
  if (const std::string& host = alarm.Get(Field::kHost); !host.empty()) {
    context.site = SiteLeftBySpse(facts, host);
    context.other = facts.Application();
  } else if (!alarm.source.empty()) {
    context.site = CaptureOf(alarm).empty() ? "" : facts.Application();
  } else if (const std::string& named = alarm.Get(Field::kSite); !named.empty()) {
    context.site = named;
    if (!raiser.empty()) context.other = raiser;
  } else if (raiser.empty() && alarm.Has(trait::kOfKembarctl)) {
    context.site = facts.here;
  }
  return context;
}

std::vector<NextStep> StepsOfAlarm(const SituationFacts& facts,
                                   const SituationFacts::Raised& raised) {
  std::vector<NextStep> steps;
  const FixedList<StepRow, 7>* known = StepsAfterTakeover(facts, raised.alarm);
  if (facts.shared_change != 0 && raised.alarm.condition == Condition::kPackagesIncomplete &&
      std::ranges::none_of(raised.alarm.subjects, IsLackedHere))
    known = &condition_table::kUndoSharedChange;
  ContextOf(facts, raised).Add(known != nullptr ? *known : RemedyOf(raised.alarm).steps, &steps);
  return steps;
}

Runbook RunbookOf(const Alarm& alarm) {
  const Runbook own = RemedyOf(alarm).page;
  const bool is_agent_fault = !alarm.source.empty() && !IsBacklog(alarm.cause);
  return own == Runbook::kNoSection && is_agent_fault ? Runbook::kAgentAlarm : own;
}

Msg AdviceOf(const Alarm& alarm) { return AdviceOf(StepsOfAlarm({}, {alarm})); }

Msg StepSentence(const NextStep& step) {
  const Msg text = StepWithCondition(step);
  if (step.command.empty()) return WithFullStop(text);
  return step.at.empty() ? text + ":" : Msg("{}. In {}:", {text, SiteName(step.at)});
}

std::vector<Msg> StepLines(const std::vector<NextStep>& steps) {
  std::vector<Msg> lines;
  for (size_t i = 0; i < steps.size(); ++i) {
    const NextStep& step = steps[i];
    lines.push_back(i == 0 ? StepSentence(step) : "- " + Capitalised(StepSentence(step)));
    if (!step.command.empty()) lines.push_back("    " + Msg::Plain(step.command));
    if (!step.seen.empty()) lines.push_back("  " + step.seen);
    const RunbookEntry* const page = FindInRunbook(step.page);
    if (page != nullptr && (i + 1 == steps.size() || steps[i + 1].page != step.page))
      lines.push_back("  " + page->Reference());
  }
  return lines;
}

Msg AdviceOf(const std::vector<NextStep>& steps) {
  std::vector<Msg> parts;
  parts.reserve(steps.size());
  for (const NextStep& step : steps) {
    parts.push_back(step.command.empty() ? StepWithCondition(step)
                                         : StepSentence(step) + " " + Msg::Plain(step.command));
  }
  return Msg::Join(parts, "; ");
}

}  // namespace kembar
