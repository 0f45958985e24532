// SPDX-License-Identifier: Apache-2.0
// rehearsal_plan.h — where a rehearsal restores to, when it refuses, and what it asks of people.
//
// Thread-safety: none.
#pragma once

#include <string>
#include <vector>

#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

struct RehearsalPlan {
  Preflight preflight;  // of the places that the rehearsal uses
  // What a takeover would use, if a warm standby is there. Empty: the rehearsal uses the same.
  std::string warm_database = {}, warm_dir = {};
  restore::Losses losses = {};
};
// Shows its warnings, and changes nothing but what AskAboutPlaces does.
Result<RehearsalPlan> PlanRehearsal(TakeoverSetting* asked);

// What people do when the data is ready.
Msg RehearsalTasks(const client::LogHandle& handle, const RehearsalPlan& plan,
                   const std::vector<Msg>& password_tasks);
// What they undo afterwards.
Msg TasksAfterRehearsal(const RehearsalPlan& plan);

}  // namespace kembar::office
