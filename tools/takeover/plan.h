// SPDX-License-Identifier: Apache-2.0
// plan.h — decides whether a takeover would work on this server, and what it would do.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/service/finding.h"
#include "replicator/base/status.h"

namespace kembar::admin {

// What this server has under the name, or at the place, that the office needs.
enum class Occupant : uint8_t {
  kNone,
  kEarlier,  // an earlier copy of this office, or an empty database; it is set aside
  kForeign,  // something else; it is never touched
};

struct DatabaseFacts {
  std::string name;
  int office_version = 0, oldest_version = 0;  // as in DatabaseCopy
  uint64_t bytes = 0;                          // an estimate; 0: not known
  std::vector<std::string> incomplete = {};    // tables that the agent had not read completely
  uint64_t complete_at = 0;                    // a record at which it had; 0: none

  Status trouble = {};  // why the server cannot be used at all; then the rest is not known
  int version = 0;
  bool can_be_recorded = true;  // its settings allow that
  bool can_be_restarted = false;
  std::optional<uint64_t> free_bytes = {};
  std::vector<std::string> missing_extensions = {};
  std::string missing_locale = {};
  std::vector<std::string> shared_roles = {}, powerful_roles = {};  // as in RolePlan
  Occupant occupant = Occupant::kNone;
  uint64_t sessions = 0;     // of other programs in the occupant
  std::string standby = {};  // the warm standby; empty: there is none
};

struct DirectoryFacts {
  std::string dir;
  std::string office_dir = {};  // where the office had its files; empty: not known
  Status trouble = {};          // why the directory cannot be used
  bool warm = false;
  uint64_t files = 0, lacking_bytes = 0, free_bytes = 0;
  Occupant occupant = Occupant::kNone;
  uint64_t other_files = 0;
  std::string owner = {};         // who gets the files; empty: the user who types the command
  std::string missing_user = {};  // the usual owner, if this machine does not have him
  bool can_add_user = false;
  std::vector<std::string> other_missing_users = {};
  std::vector<std::string> other_sources = {};  // further captured directories
};

struct TakeoverFacts {
  std::string site;
  std::vector<std::string> lost = {};  // the sites that are left out
  std::string leaving = {};            // the primary site that hands over; empty: none does
  bool switches = false;               // the primary site changes, or a site is left out
  bool waits = false;                  // for the last row and file of the old agent
  bool starts_agent = false;
  bool no_start = false;  // the operator has said that no service is to be started
  bool accept_loss = false;
  std::string unfinished_source = {};  // a database whose first copy is not finished
  std::optional<DatabaseFacts> database = {};
  std::optional<DirectoryFacts> directory = {};
  std::vector<Status> agent_lacks = {};  // why no agent could record here
  Status foreign_agent = {};             // agent.toml belongs to another office
};

struct PlannedStep {
  std::string name;  // for programs
  Msg text;          // empty: there is nothing to do
};

struct TakeoverPlan {
  std::vector<PlannedStep> steps;
  std::vector<Check> lacks;
  std::vector<Msg> warnings;
};

// The names of the steps, in their order.
inline constexpr char kFailoverStep[] = "failover", kDatabaseStep[] = "database",
                      kFilesStep[] = "files", kCompareStep[] = "compare",
                      kConfigurationStep[] = "configuration", kSourcesStep[] = "sources",
                      kAgentStep[] = "agent";

TakeoverPlan PlanTakeover(const TakeoverFacts& facts);

// The numbered steps and the warnings of a plan, for people. `done` names steps that have ended.
Msg TakeoverPlanText(const TakeoverPlan& plan, const std::map<std::string, std::string>& done);
// Each lack with its hint.
Msg LacksText(const std::vector<Check>& lacks);

}  // namespace kembar::admin
