// SPDX-License-Identifier: Apache-2.0
// protect.h — the work of `protect`: it prepares PostgreSQL, starts the agent, and waits for the
// initial sync. It can be repeated at any point.
//
// Thread-safety: none.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tools/common/client/log_handle.h"
#include "tools/common/settings/agent_file.h"
#include "tools/office/site/postgres_plan.h"
#include "tools/office/site/site_files.h"

namespace kembar::office {

// The answer for "no database" or "no folder".
inline constexpr char kNoSourceAnswer[] = "-";

// What `protect` will do. A person has agreed to it.
struct ProtectionPlan {
  RecordedSources recorded;
  RecordedSources added;  // the part of `recorded` that is appended to an agent.toml in use
  bool writes_agent_file = false;
  bool proposes_mapping = false;
  std::optional<PostgresFacts> postgres;  // unset: no database of this server is prepared
  PostgresPlan plan;
};

// Whether this server has what `protect` needs: systemd, the agent, and root at the keyboard.
Status CanProtect();

// Whether a source has ever written to the log. From then on it must keep its name.
Result<bool> LogHasSources(const client::LogHandle& handle);
// kPrecondition: the database is missing or empty, and the log has one. That needs a takeover.
Result<PostgresFacts> ReadFactsForProtection(const client::LogHandle& handle,
                                             const RecordedSources& recorded);
// Takes what agent.toml says. A database counts only if it is reached as `init` sets it up.
Result<RecordedSources> KeepAgentFile(const common::AgentFile& file, const RecordedSources& given);

// kFull: the initial sync does not fit at a site. Otherwise it subtracts its size from the free
// space in `protection->postgres`. It changes nothing else.
Status CheckSpaceForProtection(const client::LogHandle& handle, ProtectionPlan* protection);

// Follows the plan, and proposes the mapping.
Status PrepareProtection(const ProtectionPlan& protection, client::Audience* audience);
// Unmasks, enables and starts the service. One that runs is left alone.
Status StartInstalledAgent();
// Starts the agent, and returns when the initial sync is finished. It calls `started`, if there is
// one, as soon as the agent works.
Status StartProtection(const ProtectionPlan& protection, client::Audience* audience,
                       const std::function<void()>& started);

}  // namespace kembar::office
