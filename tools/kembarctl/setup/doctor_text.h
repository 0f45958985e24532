// SPDX-License-Identifier: Apache-2.0
// doctor_text.h — the answer of `doctor`, made from its checks and from what the sites say.
//
// Thread-safety: as in tools/kembarctl/terminal/format.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "node/service/awaiting.h"
#include "node/service/check_result.h"
#include "replicator/health/diagnosis/local_faults.h"
#include "tools/common/status/log_view.h"
#include "tools/kembarctl/terminal/layout.h"

namespace kembar::ctl {

// The line that shows what `doctor` is waiting for, in the reader's language. It is narrower than
// `columns`. `awaited` is not empty, and has the most important first.
std::string WaitingLine(const std::vector<Awaited>& awaited, int64_t waited_s, size_t columns);

// The answer for these checks alone, without a verdict.
Answer FaultsOf(const std::vector<CheckResult>& checks);

// `here` is the site of this server. `faults` are those that no check has.
std::vector<NextStep> DoctorSteps(const Result<common::LogView>& view, const std::string& here,
                                  const std::vector<CheckResult>& checks,
                                  std::vector<LocalFault> faults);
// Its steps become its hint, unless they are printed as the next steps.
CheckResult CheckOfServerFault(const LocalFault& fault, const std::vector<NextStep>& next);
// The exit code stays that of the checks, because `check` is the command that tests the verdict.
// `doubts` are lines in the reader's language.
Answer DoctorAnswer(const Result<common::LogView>& view, const std::vector<CheckResult>& checks,
                    const std::string& doubts, const std::vector<NextStep>& steps);

}  // namespace kembar::ctl
