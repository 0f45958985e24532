// SPDX-License-Identifier: Apache-2.0
// last_lines.h — the final report of a takeover, as text and as JSON.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::admin {

// `results` are those of the steps. `start_ns` is by the steady clock.
Json TakeoverJson(const TakeoverJournal& journal, const std::map<std::string, std::string>& results,
                  int64_t start_ns);
// `command` is the takeover as a hint prints it. `below_plan`: the screen still shows the plan,
// so the text leaves out what that has told.
TakenOver LastLines(const TakeoverJournal& journal, const TakeoverBook& late,
                    const TakeoverOptions& command, int64_t start_ns, bool below_plan = false);
// What people must do before SPSE starts, and then that it may. It does not repeat what the plan
// has `told`.
Msg WhileAgentCompares(const TakeoverJournal& journal, const std::vector<Msg>& told,
                       const TakeoverOptions& command);

}  // namespace kembar::admin
