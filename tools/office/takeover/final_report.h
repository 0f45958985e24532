// SPDX-License-Identifier: Apache-2.0
// final_report.h — the final report of a takeover, as text and as JSON.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "replicator/text/package_label.h"
#include "tools/office/takeover/journal.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::office {

Msg OldDatabaseRemark(const TakeoverJournal& journal);

// `results` are those of the steps. `start_ns` is by the steady clock.
common::Json TakeoverJson(const TakeoverJournal& journal,
                          const std::map<std::string, std::string>& results, int64_t start_ns);
// `command` is the takeover as a hint prints it. `below_plan`: the screen still shows the plan,
// so the text leaves out what that has told.
TakeoverResult TakeoverFinalReport(const TakeoverJournal& journal, const TakeoverHistory& late,
                                   const common::TakeoverOptions& command, int64_t start_ns,
                                   bool below_plan = false, const PackageLabels& labels = {});
// What people must do before SPSE starts, and then that it may. It does not repeat what the plan
// has `told`.
Msg WhileAgentCompares(const TakeoverJournal& journal, const std::vector<Msg>& already_shown,
                       const common::TakeoverOptions& command);

}  // namespace kembar::office
