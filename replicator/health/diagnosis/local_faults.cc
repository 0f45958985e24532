// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/diagnosis/local_faults.h"

#include <algorithm>
#include <tuple>

#include "replicator/base/cause.h"
#include "replicator/health/conditions/causes.h"
#include "replicator/health/conditions/condition_table.h"
#include "replicator/health/diagnosis/steps.h"

namespace kembar {
namespace {

Layer LayerOfFault(const LocalFault& fault) {
  const Remedy* const remedy = RemedyOfCause(fault.found.cause());
  return remedy == nullptr ? fault.layer : remedy->layer;
}

bool IsDoctorHere(const SituationFacts& facts, const NextStep& step) {
  return step.command == condition_table::kTypeDoctor &&
         (step.at.empty() || facts.here.empty() || step.at == facts.here);
}

// The steps of its cause, unless they begin by asking for what has just been done. A check of the
// agent's access names `protect` itself where that can help.
std::vector<NextStep> StepsOfCause(const SituationFacts& facts, const LocalFault& fault) {
  const Remedy* const remedy = RemedyOfCause(fault.found.cause());
  if (remedy == nullptr || fault.found.cause() == Cause::kAccessLacking) return {};
  std::vector<NextStep> steps;
  const StepContext context{facts, {.source = fault.source}, facts.here, {}, remedy->page};
  context.Add(remedy->steps, &steps);
  if (!steps.empty() && IsDoctorHere(facts, steps.front())) return {};
  return steps;
}

// The steps of a probe answer the step of their cause that asks for `doctor`.
std::vector<NextStep> StepsOfProbe(const SituationFacts& facts, const LocalFault& fault) {
  std::vector<NextStep> own = fault.steps, steps = StepsOfCause(facts, fault);
  const auto asks =
      std::ranges::find_if(steps, [&](const NextStep& step) { return IsDoctorHere(facts, step); });
  for (NextStep& step : own) {
    step.at = facts.here;
    if (asks != steps.end()) step.page = asks->page;
  }
  if (asks == steps.end()) return own;
  steps.insert(steps.erase(asks), own.begin(), own.end());
  return steps;
}

// The check's own steps or command, or the steps of its cause, or else its hint.
std::vector<NextStep> StepsOfFault(const SituationFacts& facts, const LocalFault& fault) {
  if (!fault.steps.empty()) return StepsOfProbe(facts, fault);
  const Status& found = fault.found;
  const Remedy* const remedy = RemedyOfCause(found.cause());
  const Runbook page = remedy == nullptr ? Runbook::kNoSection : remedy->page;
  if (!found.command().empty())
    return {{{}, Msg("type this, and then test again"), facts.here, found.command(), page}};
  if (std::vector<NextStep> steps = StepsOfCause(facts, fault); !steps.empty()) return steps;
  return {{{},
           found.advice().empty() ? Msg("repair this: {}", {found.what()}) : found.advice(),
           facts.here,
           "",
           page}};
}

// The fault to repair first: that of the lowest layer (remedy.h). A service that is down is started
// after its server and its own certificate are repaired, so it counts as kCertificates at least. It
// needs no other site, so it comes before kMisfit, a peer's certificate that is not accepted.
// Otherwise a fault with the steps of a probe comes first, and then one with any repair.
const LocalFault* FirstFault(const SituationFacts& facts, const std::vector<LocalFault>& faults) {
  const auto order = [&facts](const LocalFault& fault) {
    const bool is_down = fault.found.cause() == Cause::kServiceDown;
    const bool has_repair = !fault.found.command().empty() || !StepsOfCause(facts, fault).empty();
    const Layer layer = LayerOfFault(fault);
    return std::tuple(is_down ? std::max(layer, Layer::kCertificates) : layer,
                      fault.found.cause() == Cause::kMisfit, is_down, fault.steps.empty(),
                      !has_repair);
  };
  return faults.empty() ? nullptr : &*std::ranges::min_element(faults, {}, order);
}

}  // namespace

// A finding does not name its site, so every site that is away must have been left out.
bool IsOfLeftOutSite(const SituationFacts& facts, const Status& found) {
  if (!IsUnreachable(found.cause())) return false;
  const std::vector<Situation> situations = SituationsOf(facts);
  const auto is_left_out = [](const Situation& one) {
    // MirrorAway gives a left-out mirror kUpkeep. Any other site that is away has kLink.
    return one.kind == Situation::Kind::kMirrorAway && one.layer == Layer::kUpkeep;
  };
  return std::ranges::any_of(situations, is_left_out) &&
         std::ranges::count(situations, Layer::kLink, &Situation::layer) == 0;
}

std::vector<NextStep> StepsAfterProbes(SituationFacts facts,
                                       const std::vector<LocalFault>& faults) {
  facts.probed = true;
  const std::vector<Situation> situations = SituationsOf(facts);
  std::vector<LocalFault> unexplained = faults;
  std::erase_if(unexplained,
                [&facts](const LocalFault& one) { return IsOfLeftOutSite(facts, one.found); });
  const LocalFault* const fault = FirstFault(facts, unexplained);
  // Situations that block SPSE are sorted to the front, and their steps always come first.
  const auto first = std::ranges::find_if(
      situations, [](const Situation& one) { return !one.Has(trait::kBlocksSpse); });
  // The probes know more of this server than an alarm of its agent, which may also be out of date.
  // But only the sites know of an incident, a takeover, or another site that is away.
  const auto outranks_fault = [&](const Situation& one) {
    if (one.OnlyWaits(facts)) return false;
    // An alarm with many possible causes, about this server, is what the probes have examined. It
    // comes first only if they have found nothing worse than upkeep.
    const bool was_probed = one.Has(trait::kHasCauses) && one.site == facts.here;
    const Layer layer = LayerOfFault(*fault);
    if (!fault->steps.empty() && one.layer == layer && one.site == facts.here) return false;
    return was_probed ? layer == Layer::kUpkeep : one.layer <= layer;
  };
  const bool sites_know_more = first != situations.end() &&
                               !IsDoctorHere(facts, first->steps.front()) &&
                               (fault == nullptr || outranks_fault(*first));
  if (fault != nullptr && !sites_know_more) {
    std::vector<NextStep> steps = NextSteps({situations.begin(), first});
    std::ranges::copy(StepsOfFault(facts, *fault), std::back_inserter(steps));
    const auto incident = std::find_if(
        first, situations.end(), [](const Situation& one) { return one.Has(trait::kIncident); });
    if (incident != situations.end() && !IsDoctorHere(facts, incident->steps.front()))
      std::ranges::copy(incident->steps, std::back_inserter(steps));
    return steps;
  }
  std::vector<NextStep> steps = NextSteps(situations);
  // `doctor` has just run here, so a step that asks for it is replaced by its result.
  for (NextStep& step : steps) {
    if (!IsDoctorHere(facts, step)) continue;
    const NextStep instead =
        fault != nullptr ? StepsOfFault(facts, *fault).front()
                         : NextStep{.text = Msg("ask for help, with the file that this writes"),
                                    .command = "kembarctl support --to support-$(date +%s).txt"};
    step.text = instead.text;
    step.command = instead.command;
  }
  return steps;
}

}  // namespace kembar
