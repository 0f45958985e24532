// SPDX-License-Identifier: Apache-2.0
// setup.h — what the commands about this server share: `init`, `protect`, `doctor` and `support`.
#pragma once

#include <functional>
#include <string>

#include "tools/kembarctl/base/commands.h"
#include "tools/kembarctl/setup/doctor_text.h"
#include "tools/office/site/daemons.h"
#include "tools/office/site/protect.h"
#include "tools/office/site/site_files.h"

namespace kembar::ctl {

AddCommands AddProtectCommand, AddDoctorCommand, AddSupportCommand;
AddCommands AddSourceMoveCommands, AddInviteCommand;

struct JoinedSites {
  std::string site, other, other_institution, log, dir;

  common::Json Json() const;
  std::string Summary() const;
  std::string Text() const;  // the summary, and the next command for a site that runs already
};
// `init --join` on a server that is set up. `allowed` is the value of --allow-institution.
Result<JoinedSites> JoinFromRunningSite(Context* context, const std::string& dir,
                                        const std::string& address, const std::string& code,
                                        const std::string& allowed);

// The first questions of `protect`, for `kembar-try --here`.
Result<office::RecordedSources> AskWhatToTry(const Terminal& terminal,
                                             const office::RecordedSources& given);
// Runs `kembarctl --trial WORDS` (trial_steps.cc), and returns the exit code.
int RunTrialStep(const std::vector<std::string>& words);

// Finds or asks for what `given` leaves open, shows the plan, and asks whether to follow it. It
// changes nothing. kCancelled: the answer was no, or a question got no answer within `wait`.
Result<office::ProtectionPlan> AgreeOnProtection(Context* context, const client::LogHandle& handle,
                                                 const office::RecordedSources& given,
                                                 client::Millis wait);

struct ProtectionReport {
  office::RecordedSources recorded;
  bool restarted = false;  // PostgreSQL
  CheckReport checks;

  common::Json Json() const;
  std::string Text() const;
  int ExitCode() const { return checks.ExitCode(); }
};
// Follows the plan, settles the mapping, starts the agent, and waits for the initial sync. The
// checks come last, when nothing changes any more. `started` is as in StartProtection.
Result<ProtectionReport> ProtectAndCheck(Context* context, const office::ProtectionPlan& protection,
                                         const std::function<void()>& started = {});

}  // namespace kembar::ctl
