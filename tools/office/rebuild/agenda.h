// SPDX-License-Identifier: Apache-2.0
// agenda.h — the steps of a takeover, and whether this server is free and prepared for them. What
// comes back is decided in tools/restore/plan.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "node/service/check_result.h"
#include "replicator/base/status.h"
#include "tools/common/settings/takeover_options.h"
#include "tools/common/target/occupant.h"
#include "tools/common/target/target_state_report.h"
#include "tools/restore/plan/target_losses.h"

namespace kembar::office {

// A file system that gets files.
struct DiskFacts {
  std::string dir;
  uint64_t device = 0;
  uint64_t files = 0, bytes = 0;  // that it must take
  uint64_t free_files = UINT64_MAX, free_bytes = 0;
  restore::PreservedAttributes keeps = {};
  uint64_t node_bytes = 0;  // that this site's node has yet to fetch onto it
};

// The zones are named as in replicator/schema/office_zone.h.
struct ZoneFacts {
  std::string here = {};
  std::string office = {};    // of SPSE's last server; empty: an older agent has not recorded it
  std::string database = {};  // of the setting `timezone`
  bool was_office = false;    // SPSE has also run in this server's zone
  // Of /etc/timezone, which Java before 17.0.18 prefers, and which timedatectl leaves alone on
  // Debian 12. A zone that is neither Indonesian nor `here` keeps its name. Empty: it does not
  // count.
  std::string java = {};
};

struct DatabaseFacts {
  std::string name;
  int office_version = 0;
  uint64_t bytes = 0;  // an estimate; 0: not known

  Status trouble = {};  // why the server cannot be used at all; then the rest is not known
  int version = 0;
  bool can_be_recorded = true;  // its settings allow that
  bool can_be_restarted = false;
  std::vector<Msg> blocking_settings = {};  // SPSE could save nothing with them
  std::optional<uint64_t> free_bytes = {};
  uint64_t device = 0;                                              // of its disk; 0: not known
  std::vector<std::string> not_agreed = {};                         // as in ExtensionFacts
  std::vector<std::string> shared_roles = {}, powerful_roles = {};  // as in RolePlan
  common::Occupant occupant = common::Occupant::kNone;
  Status refusal = {};        // says who has it, if it is in use
  bool can_set_aside = true;  // false: PostgreSQL itself needs the occupant
  uint64_t sessions = 0;      // of other programs in the occupant
  uint64_t prepared = 0;      // its prepared transactions, which prevent a new name
  std::string standby = {};   // the warm standby; empty: there is none
  std::optional<common::TargetOffice> target_office = {};
  common::TargetStateReport state_report = {};
  ZoneFacts zones = {};
};

// What this server has at the path where the office had its files.
enum class OfficePath : uint8_t {
  kReady,  // an empty folder that belongs to the owner of the files
  kMissing,
  kOtherOwner,
  kHasHiddenFiles,  // and no others
  kHasFiles,
  kUnusable,  // the path is not plain and absolute, or leads to no folder that can be read
};

struct DirectoryFacts {
  std::string dir;              // empty: a person must name it with --dir
  std::string office_dir = {};  // where the office had its files; empty: not known
  OfficePath office_path = OfficePath::kUnusable;  // it says why `dir` is empty
  bool warm = false;
  Status trouble = {};  // why the directory cannot be used
  uint64_t files = 0, lacking_bytes = 0;
  uint64_t later_files = 0, later_bytes = 0;  // those of them that a fill will bring
  std::vector<DiskFacts> disks = {};
  std::string in_the_way = {};  // a link or a mount where the log has a file or a directory
  common::Occupant occupant = common::Occupant::kNone;
  bool shared = false;  // it is the very folder that the office's agent reads, or has read last
  Status refusal = {};  // says who has it, if it is in use or shared
  uint64_t other_files = 0;
  std::string owner = {};         // who gets the files; empty: the user who types the command
  std::string missing_user = {};  // the usual owner, if this machine does not have him
  bool can_add_user = false;
  std::optional<common::TargetOffice> target_office = {};
  std::vector<std::string> other_missing_users = {};
  std::vector<std::string> other_sources = {};  // further captured directories
  common::TargetStateReport state_report = {};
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
  bool lacks_notifier = false;
  // A person has asked to replace what SPSE may work on: by --set-aside, or by an earlier --as-of.
  bool may_replace = false;
  // The command to which a hint adds an option. In a dry run it writes that into takeover.toml.
  common::TakeoverOptions again = {.dry_run = true, .remember = true};
  common::TakeoverOptions real = {};  // the takeover itself, for a choice that is never remembered
  std::optional<DatabaseFacts> database = {};
  std::optional<DirectoryFacts> directory = {};
  std::vector<Status> agent_lacks = {};  // why no agent could record here
  Status foreign_agent = {};             // agent.toml belongs to another office
  Status empty_log = {};                 // the log has never held any data
};

struct PlannedStep {
  std::string name;  // for programs
  Msg text;          // empty: there is nothing to do
};

struct TakeoverAgenda {
  std::vector<PlannedStep> steps;
  std::vector<CheckResult> lacks;
  std::vector<Msg> warnings;
};

// The names of the steps, in their order.
inline constexpr char kFailoverStep[] = "failover", kDatabaseStep[] = "database",
                      kFilesStep[] = "files", kCompareStep[] = "compare",
                      kConfigurationStep[] = "configuration", kSourcesStep[] = "sources",
                      kAgentStep[] = "agent";

// `losses` are those of LossesOnTarget. The ones that stop the command are the first lacks.
TakeoverAgenda MakeAgenda(const TakeoverFacts& facts, const restore::Losses& losses = {},
                          restore::RestoreKind command = restore::RestoreKind::kTakeover);

// Empty, unless this server is known to have another time zone than the office.
Msg ZoneWarning(const ZoneFacts& zones);

// The numbered steps, for people. `done` names steps that have ended.
Msg AgendaText(const TakeoverAgenda& agenda, const std::map<std::string, std::string>& done);
// Each lack with its hint.
Msg LacksText(const std::vector<CheckResult>& lacks);

}  // namespace kembar::office
