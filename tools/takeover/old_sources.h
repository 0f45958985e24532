// SPDX-License-Identifier: Apache-2.0
// old_sources.h — whether the sources that a takeover has stopped are still as it has restored them
// (docs/more/takeover.md, "The gate").
//
// Thread-safety: none.
#pragma once

#include <vector>

#include "tools/plan/loss.h"
#include "tools/switching/failover.h"
#include "tools/switching/handover.h"
#include "tools/takeover/journal.h"
#include "tools/takeover/survey.h"

namespace kembar::admin {

// One loss for each agent that was waited for in vain.
Losses LossesOfSilence(const std::vector<AwaitedSource>& sources);

// Whether the takeover itself ends that agent, or fills the very folder that it reads. Then it
// cannot be asked again.
bool EndsHere(const WriterItems& items, const TakeoverSetting& setting, const TakeoverFacts& facts);

// Refuses unless these losses of the old sources are accepted.
Status LeaveBehind(const Losses& losses, bool accept_loss, TakeoverJournal* journal);

// FailOverAsAgreed, after which the handle knows the new primary site.
Status SwitchAsAgreed(const client::LogHandle& handle, const failover::Request& request,
                      const Foreseen& shown);

struct GateFacts {
  bool target_has_work = false;
  bool may_repeat = false;
};
// Lets the awaited agents record what their sources have accepted meanwhile, and stops them again.
// Agents of every release can do that. False: a new plan must bring a change. That would replace
// work on the target. Unless the gate is passed, the agents record on.
Result<bool> PassGate(const TakeoverSetting& setting, const GateFacts& facts,
                      TakeoverJournal* journal);

}  // namespace kembar::admin
