// SPDX-License-Identifier: Apache-2.0
// steps.h — turns the rows of a remedy into the steps for one office.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/health/diagnosis/situation.h"

namespace kembar {

// What the steps are about.
struct StepContext {
  const SituationFacts& facts;
  Alarm alarm = {};
  std::string site = {};   // At::kSite
  std::string other = {};  // At::kOther
  Runbook page = Runbook::kNoSection;

  // Adds the rows whose facts hold.
  void Add(const FixedList<StepRow, 7>& rows, std::vector<NextStep>* steps) const;
};

StepContext ContextOf(const SituationFacts& facts, const SituationFacts::Raised& raised);
std::vector<NextStep> StepsOfAlarm(const SituationFacts& facts,
                                   const SituationFacts::Raised& raised);
// Whether the newest state in the log has the harm of an open incident.
bool NewestIsSpoiled(const SituationFacts& facts);

}  // namespace kembar
