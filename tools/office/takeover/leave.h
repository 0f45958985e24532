// SPDX-License-Identifier: Apache-2.0
// leave.h — retires the old server's agent after a takeover. Its agent.toml names sources that
// another agent records now.
//
// Thread-safety: none. IsRecordedElsewhere is pure.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replicator/health/recovery/takeovers.h"
#include "replicator/schema/writer.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/settings/agent_file.h"

namespace kembar::office {

// One source of this server's agent.toml, and what is known of its writer.
struct OwnSourceFacts {
  std::string machine;  // of this server, as in a WriterInstance
  std::string place;    // the directory, or the DSN
  bool is_database = false;
  bool writer_lives = false;    // it has reported lately, and its process is not known to be gone
  bool writer_is_ours = false;  // its process is the one that runs with this agent.toml
  // It is on this machine, but its process cannot be looked up: it had an earlier boot, or a
  // sandbox.
  bool writer_is_hidden = false;
};
// Whether the source has moved away from this server, or another agent is at work on it. False
// while a person has offered it to the next agent.
bool IsRecordedElsewhere(const WriterItems& items, const OwnSourceFacts& own, int64_t now_us);

struct SourceElsewhere {
  std::string source, host;
};
struct Departure {
  std::vector<SourceElsewhere> elsewhere;
  std::string still_here;    // a source or standby that this agent must go on with; empty: none
  bool shares_slot = false;  // the other agent may read the same database, with the same slot
  bool IsComplete() const { return !elsewhere.empty() && still_here.empty(); }
};
// Without an agent.toml, nothing is elsewhere.
Result<Departure> FindDeparture(const client::LogHandle& handle, const std::string& config_dir);

// Whether an agent still reports to this log, apart from the one that runs with this server's
// agent.toml. It may wait some seconds for the answer of a silent one.
Result<bool> HasAgentElsewhere(const client::LogHandle& handle, const std::string& config_dir);

// kNotFound: the installed agent of this machine is a source's writer, but agent.toml is gone,
// although nobody has put it aside with `source leave` or `unprotect`.
Status CheckAgentFileKept(const client::LogHandle& handle);

// Whether a planned takeover has moved all sources of this server's agent away, and a person has
// agreed there that it is retired. Only root on this server can do that, so a service asks this.
Result<bool> IsLeaveDue(const client::LogHandle& handle, const std::string& config_dir);

struct LeaveResult {
  std::vector<SourceElsewhere> sources;  // empty: there was no agent
  std::string slot = {};                 // that was dropped; empty: there was none
  TakeoverHistory late = {};             // what its database and folder hold beyond the log
};
// Asks, stops the agent, looks for late data, drops the replication slot, and puts agent.toml
// aside. The database and the files stay. It may be repeated after an interruption. `site`: as in
// OldPlaces.
Result<LeaveResult> LeaveSources(const client::LogHandle& handle, const std::string& config_dir,
                                 const std::string& site);

// ---- The steps that `unprotect` and `protect --spse-is-here` take, too

// The handle of the log that this file names, whatever --log says.
client::LogHandle HandleOfAgent(const client::LogHandle& handle, const common::AgentFile& file);
// Enters `database` as the user postgres, if LocalPortOf allows it, or else as the DSN says.
Result<std::unique_ptr<postgres::Connection>> ConnectToAgentsServer(const std::string& dsn,
                                                                    const std::string& database);
// kPrecondition: SPSE would be blocked without the agent.
Status CheckNoCommitWaits(postgres::Connection* connection, const common::PostgresConfig& config);
Status StopOwnAgent(const std::string& config_dir, const client::Deadline& deadline);
// Renames agent.toml. The guard needs that file, so the slot must be gone.
Status RetireAgentFile(const std::string& config_dir, client::Audience* audience);

}  // namespace kembar::office
