// SPDX-License-Identifier: Apache-2.0
// plan.h — what `protect --spse-is-here` finds and will do. Making the plan changes no database, no
// folder and no configuration. It may ask the agents whether they run, and to catch up.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "replicator/schema/writer.h"
#include "tools/common/settings/agent_file.h"
#include "tools/office/move/difference.h"
#include "tools/office/move/doubt_evidence.h"
#include "tools/office/move/named_database.h"

namespace kembar::office {

struct NamedPlaces {
  DatabaseOptions database = {};
  std::string folder = {};  // empty: that of agent.toml
  std::string site = {};    // of this server; empty: not known
};

struct PlannedSource {
  std::string source;
  std::string setting = {};  // its `dsn` or `dir` in agent.toml from now on
  std::string place = {};    // the same for people, without a password
  WriterItems items = {};
  MoveFacts facts = {};
  MoveVerdict verdict = MoveVerdict::kConfirm;
  uint64_t compared_at = 0;  // the record of the comparison; 0: the newest one
  LateFind displaced = {};   // if it returns: what the other site has accepted, and this one lacks

  bool is_database() const { return source.starts_with(kDatabaseSources); }
  bool moves() const { return verdict != MoveVerdict::kConfirm; }
  // A takeover has moved it away from this server, and this move takes that back.
  bool returns() const { return facts.writer == WriterSite::kTakenOver; }
};

struct MovePlan {
  client::LogHandle handle;  // of the agent's log
  std::string site;
  common::AgentFile file;
  std::string new_text = {};  // of agent.toml
  std::vector<PlannedSource> sources = {};
  std::optional<NamedDatabase> database = {};
  std::optional<OldDatabase> old_database = {};  // unset: the database stays
  std::vector<DoubtEvidence> doubts = {};
  // The command that switches synchronous commit off. Empty: no commit waits for the agent.
  Msg unblock_commits = {};
  // The site at which the log says that SPSE works, if that is not this one.
  std::string other_site = {};
  // After a split brain: the site whose log has stopped. No agent can record then, so the plan is
  // only a preview, made with the other site's log. It must be made again after RepairSite.
  std::string diverged = {};
  // The sources whose agents at the other site must still be stopped. The plan knows their work up
  // to record `seen_to`, which was the newest one at `seen_ms` of the monotonic clock.
  std::set<std::string> to_stop = {};
  uint64_t seen_to = 0;
  int64_t seen_ms = 0;

  bool DropsOldSlot() const {
    return old_database && old_database->server && !old_database->is_same;
  }
  TakeoverHistory Displaced() const;
};

// An error says why the sources cannot move there.
Result<MovePlan> PlanMove(const client::LogHandle& handle, const NamedPlaces& named);

}  // namespace kembar::office
