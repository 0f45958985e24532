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
#include "tools/kembarctl/base/context.h"
#include "tools/office/move/doubt_evidence.h"

namespace kembar::ctl {

// The line that shows what `doctor` is waiting for, in the reader's language. It is narrower than
// `columns`. `awaited` is not empty, and has the most important first.
std::string WaitingLine(const std::vector<Awaited>& awaited, int64_t waited_s, size_t columns);

// Checks alone, without a verdict. A check that passes may still name a risk, which becomes a note.
struct CheckReport {
  std::vector<CheckResult> checks;

  size_t Faults() const;
  size_t Passed() const { return checks.size() - Faults(); }
  common::Json Json() const;
  // How many have failed and passed.
  std::string CountLine(bool is_critical) const;
  // The faults and notes. A hint that has become one of `steps` is printed only there.
  std::string Findings(const std::vector<NextStep>& steps) const;
  int ExitCode() const { return Faults() == 0 ? kExitOk : kExitFailed; }
};

// `here` is the site of this server. `faults` are those that no check has.
std::vector<NextStep> DoctorSteps(const Result<common::LogView>& view, const std::string& here,
                                  const std::vector<CheckResult>& checks,
                                  std::vector<LocalFault> faults);
// Its steps become its hint, unless they are printed as the next steps.
CheckResult CheckOfServerFault(const LocalFault& fault, const std::vector<NextStep>& next);

class DoctorReport {
 public:
  DoctorReport(Result<common::LogView> view, std::vector<CheckResult> checks,
               std::vector<NextStep> steps, std::vector<office::DoubtEvidence> doubts = {});

  common::Json Json() const;
  std::string Text() const;
  // Only the checks count, because `check` is the command that tests the verdict.
  int ExitCode() const { return checks_.ExitCode(); }

 private:
  std::string Headline() const;

  Result<common::LogView> view_;
  CheckReport checks_;
  std::vector<NextStep> steps_;
  std::vector<office::DoubtEvidence> doubts_;
};

}  // namespace kembar::ctl
