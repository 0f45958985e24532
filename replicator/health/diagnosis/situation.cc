// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/diagnosis/situation.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "replicator/base/cause.h"
#include "replicator/health/alarms/site_contacts.h"
#include "replicator/health/conditions/causes.h"
#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/diagnosis/situation_sites.h"
#include "replicator/health/diagnosis/steps.h"

namespace kembar {
namespace {

// The steps for a site that cannot be reached begin with what was seen. An outage alone proves no
// cause, so only other evidence brings its own remedy. `doctor` gives that remedy itself.
void AddWhatWasSeen(const SituationFacts& facts, Situation* one) {
  using enum Condition;
  const bool is_about_reach = one->kind == Situation::Kind::kPrimaryAway ||
                              one->kind == Situation::Kind::kMirrorAway ||
                              one->cause == kNodeSilent || one->cause == kNeededNodeSilent ||
                              one->cause == kCertificateRefused;
  const SituationFacts::Site* const site = facts.Find(one->site);
  if (!is_about_reach || site == nullptr || site->unreached.ok() || one->steps.empty()) return;
  const Status& found = site->unreached;
  const bool is_outage = found.cause() == Cause::kNodeUnreachable ||
                         found.cause() == Cause::kNoRoute || found.cause() == Cause::kNone;
  // The steps after a break-in fill a screen, and a site that is left out may be gone for good.
  if (is_outage && (NewestIsSpoiled(facts) || site->left_out)) return;
  std::vector<NextStep>& steps = one->steps;
  if (!is_outage && !found.advice().empty() &&
      steps.front().command != condition_table::kTypeDoctor) {
    const Runbook page = steps.front().page;
    steps.insert(steps.begin(), NextStep{.text = found.advice(), .page = page});
  }
  steps.front().seen = Msg("Seen from here: {}", {found.what()});
}

// Each possible cause, without its effects yet, in the order of dependency. A silent primary site
// comes first: no fault of a third site may hide it.
std::vector<Situation> PossibleCauses(const SituationFacts& facts) {
  std::vector<Situation> causes = SituationsOfSites(facts);
  for (size_t i = 0; i < facts.alarms.size(); ++i) {
    const SituationFacts::Raised& raised = facts.alarms[i];
    causes.push_back({.layer = RemedyOf(raised.alarm).layer,
                      .site = ContextOf(facts, raised).site,
                      .alarms = {i},
                      .steps = StepsOfAlarm(facts, raised),
                      .cause = raised.alarm.condition});
  }
  for (Situation& one : causes) AddWhatWasSeen(facts, &one);
  std::ranges::stable_sort(causes, {}, [&facts](const Situation& one) {
    return std::tuple(one.kind != Situation::Kind::kPrimaryAway, one.layer, one.OnlyWaits(facts),
                      one.cause ? InfoOf(*one.cause).rank : 0);
  });
  return causes;
}

bool IsEffectOf(const SituationFacts& facts, const Situation& symptom, const Situation& cause) {
  if (!symptom.cause) return false;
  const Alarm& alarm = facts.alarms[symptom.alarms.front()].alarm;
  return cause.cause ? Explains(facts.alarms[cause.alarms.front()].alarm, alarm)
                     : SitesExplain(cause.kind, alarm);
}

// For each of `causes`, the index of the first cause in its chain, which may be its own. A symptom
// keeps the first parent that it gets, and none that would close a cycle. Alarms that only say that
// a site is silent claim theirs in the second pass, so that a real cause is preferred.
std::vector<size_t> FirstCauses(const SituationFacts& facts, const std::vector<Situation>& causes) {
  std::vector<size_t> parent(causes.size());
  for (size_t i = 0; i < causes.size(); ++i) parent[i] = i;
  const auto root_of = [&parent](size_t at) {
    while (parent[at] != at) at = parent[at];
    return at;
  };
  for (const bool only_signs : {false, true}) {
    for (size_t cause = 0; cause < causes.size(); ++cause) {
      if (causes[cause].Has(trait::kSiteSilent) != only_signs) continue;
      for (size_t symptom = 0; symptom < causes.size(); ++symptom) {
        if (parent[symptom] == symptom && root_of(cause) != symptom &&
            IsEffectOf(facts, causes[symptom], causes[cause]))
          parent[symptom] = cause;
      }
    }
  }
  for (size_t i = 0; i < causes.size(); ++i) parent[i] = root_of(i);
  return parent;
}

// Nobody can type on a server that is away. The steps for that site take the incident into account.
void LeadIncidentsPastSilentServer(const SituationFacts& facts, std::vector<Situation>* found) {
  const auto silent = std::ranges::find_if(*found, [&facts](const Situation& one) {
    return (one.kind == Situation::Kind::kPrimaryAway ||
            one.kind == Situation::Kind::kMirrorAway) &&
           one.site == facts.Application();
  });
  for (Situation& one : *found) {
    if (silent != found->end() && one.Has(trait::kIncident)) one.steps = silent->steps;
  }
}

// One act ends them both.
void JoinEqualRemedies(std::vector<Situation>* found) {
  for (auto one = found->begin(); one != found->end();) {
    const auto first = std::ranges::find(found->begin(), one, one->steps, &Situation::steps);
    if (first == one) {
      ++one;
      continue;
    }
    first->alarms.insert(first->alarms.end(), one->alarms.begin(), one->alarms.end());
    one = found->erase(one);
  }
}

}  // namespace

bool Situation::OnlyWaits(const SituationFacts& facts) const {
  return cause && std::ranges::all_of(alarms, [&facts](size_t place) {
           return IsBacklog(facts.alarms[place].alarm.cause);
         });
}

std::vector<Situation> SituationsOf(const SituationFacts& facts) {
  const std::vector<Situation> causes = PossibleCauses(facts);
  const std::vector<size_t> first_cause = FirstCauses(facts, causes);
  std::vector<Situation> found;
  for (size_t cause = 0; cause < causes.size(); ++cause) {
    if (first_cause[cause] != cause) continue;
    Situation one = causes[cause];
    for (size_t effect = 0; effect < causes.size(); ++effect) {
      if (effect != cause && first_cause[effect] == cause)
        one.alarms.push_back(causes[effect].alarms.front());
    }
    if (!one.alarms.empty()) found.push_back(std::move(one));
  }
  LeadIncidentsPastSilentServer(facts, &found);
  JoinEqualRemedies(&found);
  const auto severity = [&facts](size_t alarm) { return SeverityOf(facts.alarms[alarm].alarm); };
  for (Situation& one : found) std::ranges::stable_sort(one.alarms, IsWorse, severity);
  // The sorts are stable, so the last one takes precedence: what blocks SPSE, then the severity,
  // and then the order of PossibleCauses.
  std::ranges::stable_sort(found, IsWorse,
                           [&](const Situation& one) { return severity(one.alarms.front()); });
  std::ranges::stable_sort(found, {},
                           [](const Situation& one) { return !one.Has(trait::kBlocksSpse); });
  return found;
}

std::vector<NextStep> NextSteps(const std::vector<Situation>& situations) {
  std::vector<NextStep> steps;
  const auto add = [&steps](const Situation& one) { steps.append_range(one.steps); };
  auto first = situations.begin();
  while (first != situations.end() && first->Has(trait::kBlocksSpse)) add(*first++);
  if (first == situations.end()) return steps;
  add(*first);
  if (first->Has(trait::kIncident)) return steps;
  // A mirror can be away for weeks, and that must not hide what keeps the agent from recording.
  const auto is_hidden = [&first](const Situation& other) {
    const bool stops_capture = other.cause && other.layer >= Layer::kPostgres &&
                               (other.cause == Condition::kSourceInDoubt ||
                                (InfoOf(*other.cause).effects.traits & trait::kCaptureLag) != 0);
    return first->kind == Situation::Kind::kMirrorAway && stops_capture &&
           other.steps.back().at != first->site;
  };
  auto also = std::find_if(first + 1, situations.end(),
                           [](const Situation& one) { return one.Has(trait::kIncident); });
  if (also == situations.end()) also = std::find_if(first + 1, situations.end(), is_hidden);
  if (also != situations.end()) add(*also);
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
  for (const SiteContact& site : SiteContacts(node, known)) {
    facts.sites.push_back({site.name, site.responds, !site.member});
    if (const auto why = node.unreached.find(site.name); why != node.unreached.end())
      facts.sites.back().unreached = why->second;
    if (site.primary) facts.primary = site.name;
  }
  for (const SourceSeen& source : known.sources) facts.places[source.source] = source.place;
  for (const Alarm& alarm : reasons) facts.alarms.push_back({alarm, {node.node}});
  return facts;
}

}  // namespace kembar
