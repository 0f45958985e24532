// SPDX-License-Identifier: Apache-2.0
// rehearsal.h — lets people start SPSE on restored data, while production keeps running
// (docs/internals/recovery.md). It appends only its result, and whether this site is ready.
//
//   rehearsal_plan.*   the places, the refusals, and the tasks for people
//   rehearsal_state.*  what it has changed, and its lock
//   rehearsal_end.*    takes that back, with rehearsal_database.* and rehearsal_folder.*
//
// Thread-safety: none. The program may be killed at any point.
#pragma once

#include <functional>
#include <optional>

#include "tools/common/json/json.h"
#include "tools/office/rebuild/preflight.h"

namespace kembar::office {

struct RehearsalOutcome {
  common::Json json;  // null: it was not due
  Msg text;
  bool passed = true;
  Status trouble = {};  // it was not answered, not recorded, or not taken back
};
// Asks whether SPSE has worked. nullopt: no answer will come.
using AskPeople = std::function<std::optional<bool>()>;
Result<RehearsalOutcome> Rehearse(const client::LogHandle& handle,
                                  const common::TakeoverOptions& options, const AskPeople& ask);

}  // namespace kembar::office
