// SPDX-License-Identifier: Apache-2.0
// takeover.h — `takeover`: makes this site run the office (docs/takeover.md).
//
//   survey.*            looks at the log and at this server       plan.*     judges that (pure)
//   cmd_takeover.cc     asks, fails over, and runs the steps      journal.*  how far it has come
//   steps.*             the steps, on database_builder.* and directory_builder.*
//   readiness.cc        the dry run, and what a site prepares before the day
//
// A drill uses office_copy.* and the two builders, too.
//
// Thread-safety: none; kembarctl runs one command on one thread.
#pragma once

#include <string>

#include "tools/kembarctl/commands.h"
#include "tools/takeover/survey.h"

namespace kembar::ctl {

AddCommands AddTakeoverCommand;

// `takeover --dry-run`. At a site that was set up to take over, the log gets the result.
Result<Answer> RunTakeoverDryRun(Context* context, const TakeoverOptions& options);
// The same after a drill by root, if this site was set up to take over. It prints only what is
// wrong.
void CheckReadinessIfSetUp(const Context& context);
// Records what this site lacks, if the log says something else.
Status RecordReadiness(Context* context, const std::string& site,
                       const std::vector<std::string>& lacks);

// Sets this server up to take over the office of `log`, if it has an agent. It changes PostgreSQL
// only if that has no databases yet. What it cannot do is left to the takeover.
void PrepareTakeover(const std::string& config_dir, const std::string& log);

// The numbered steps and the warnings of a plan, for people. `done` names steps that have ended.
std::string TakeoverPlanText(const TakeoverPlan& plan,
                             const std::map<std::string, std::string>& done);
// Each lack with its hint.
std::string LacksText(const std::vector<Lack>& lacks);
// The last record that the site has.
Result<uint64_t> NewestIndexAt(Context* context, const std::string& site);

}  // namespace kembar::ctl
