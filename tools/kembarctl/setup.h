// SPDX-License-Identifier: Apache-2.0
// setup.h — what the commands about this server share: `init`, `protect`, `doctor` and `support`.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "tools/kembarctl/commands.h"
#include "tools/site/postgres_plan.h"
#include "tools/site/site_files.h"

namespace kembar::ctl {

AddCommands AddProtectCommand, AddDoctorCommand, AddSupportCommand;
AddCommands AddSourceMoveCommands, AddInviteCommand;

// `init --join` on a server that is set up. `allowed` is the value of --allow-institution.
Result<Answer> JoinFromRunningSite(Context* context, const std::string& dir,
                                   const std::string& address, const std::string& code,
                                   const std::string& allowed);

// The daemons of a server, each with the name of its configuration file.
inline constexpr std::pair<const char*, const char*> kDaemons[] = {{"kembard", "kembard.toml"},
                                                                   {"kembar-agent", "agent.toml"}};

// Lets the daemons that are configured in `dir` test themselves, and looks whether they run.
// Returns [{program, what, ok, fault, hint}]. kNotFound: none is configured.
Result<Json> CheckDaemons(const std::string& dir);
// Returns the answer of `doctor` for these checks.
Answer FaultsOf(const Json& checks);

// What `protect` will do. A person has agreed to it.
struct Protection {
  Recorded recorded;
  bool writes_agent_file = false;
  bool proposes_mapping = false;
  std::optional<PostgresFacts> postgres;  // unset: no database of this server is prepared
  PostgresPlan plan;
};

// Whether this server has what `protect` needs: systemd, the agent, and root at the keyboard.
Status CanProtect();
// Finds or asks for what `given` leaves open, shows the plan, and asks whether to follow it. It
// changes nothing. kCancelled: the answer was no, or a question got no answer within `wait`.
Result<Protection> AgreeOnProtection(const Context& context, const Recorded& given,
                                     client::Millis wait);
// Follows the plan, starts the agent, and returns when the first copy is finished.
Result<Answer> Protect(const Protection& protection);

}  // namespace kembar::ctl
