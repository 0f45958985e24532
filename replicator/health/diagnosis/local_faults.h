// SPDX-License-Identifier: Apache-2.0
// local_faults.h — the one next action with which `doctor` ends. It weighs what its probes have
// found on this server against what the sites show, in the order of dependency.
//
// Pure.
#pragma once

#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/health/diagnosis/situation.h"

namespace kembar {

struct LocalFault {
  Status found;                      // with its cause and its command, if the check knows them
  Layer layer;                       // of what was checked; a known cause has its own
  std::string source = {};           // the capture that was checked; may be empty
  std::vector<NextStep> steps = {};  // of a probe that knows more than the cause tells
};

// Whether this finding only says that a site is away which has been left out. Then the steps of the
// sites say how to bring it back, and the finding's own hint does not apply.
bool IsOfLeftOutSite(const SituationFacts& facts, const Status& found);

// `facts` has no alarms if the log is safe, and nothing but `here` if no site can be asked. No step
// leads back to `doctor` on this server without a repair before it. Empty: nothing is to be done.
std::vector<NextStep> StepsAfterProbes(SituationFacts facts, const std::vector<LocalFault>& faults);

}  // namespace kembar
