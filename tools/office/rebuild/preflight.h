// SPDX-License-Identifier: Apache-2.0
// preflight.h — finds out everything that the plan of a takeover needs. It changes nothing.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/schema/writer.h"
#include "tools/common/status/log_view.h"
#include "tools/common/target/evidence.h"
#include "tools/office/rebuild/agenda.h"
#include "tools/office/rebuild/local_files.h"
#include "tools/office/rebuild/target_server.h"
#include "tools/office/switching/failover.h"
#include "tools/restore/plan/remote_plan.h"
#include "tools/restore/plan/restore_target.h"

namespace kembar::office {

// The command line, completed by the files of this server.
struct TakeoverSetting {
  common::TakeoverOptions options;
  client::LogHandle handle = {};  // it reads at the site that takes over
  common::TakeoverConfig config = {};
  LocalAgent local = {};
  std::optional<files::Owner> owner = {};  // of --owner
  bool starts_agent = false;
  bool lacks_files = false;            // it is a new server, and they are still on their way
  common::TakeoverOptions typed = {};  // before they were completed
  restore::RestoreTarget restore_target = {};  // of --as-of
  std::string holder = {};                     // as in RestoreScope

  bool WaitsForOpen() const { return options.wait_for == "open"; }
  restore::RestoreScope Scope() const { return {.to_run = true, .holder = holder}; }
  std::string Reason() const { return options.reason.empty() ? "takeover" : options.reason; }
  failover::Request SwitchoverTo(const std::string& site) const;
};
// Connects, and spells the sites as they do themselves.
Result<TakeoverSetting> CompleteOptions(const client::LogHandle& handle,
                                        common::TakeoverOptions options);

// The writer of each source that is not retired. It needs no primary.
Result<std::map<std::string, WriterItems>> ReadWriters(const client::LogHandle& handle);

// The request for the plan of a takeover. `open` are the open incidents.
Result<restore::PlanRequest> RequestOfTakeover(const TakeoverSetting& setting,
                                               const std::vector<Incident>& open);

struct OfficePlaces {
  std::string database, dir;
  std::optional<common::TargetStateReport> rows = {},
                                           files = {};  // unset: the log has no such source
};

struct Preflight {
  restore::RestorePlan plan = {};
  restore::TargetFacts target = {};
  common::DatabasePlace place = {};  // where the database was recorded last
  std::optional<TargetServer> server = {};
  TakeoverFacts facts = {};
  std::optional<OfficePlaces> runs_here = {};  // SPSE can work here as it is (own_office.h)

  // How the place stands into which this source would be restored; null: there is none.
  const common::TargetStateReport* StateReportOf(const std::string& source) const;
  restore::Losses AllLosses() const { return restore::LossesOnTarget(plan, target); }
};
// The command of kembarctl with these words, as it is typed on this server after the takeover.
std::string RepairCommand(const TakeoverSetting& setting, const std::string& arguments);
// Looks at this server. `resumed`: an earlier run has chosen the
// database and the directory, and what is there now is its work.
Result<Preflight> RunPreflight(const TakeoverSetting& setting, restore::RestorePlan plan,
                               bool resumed);
struct PlannedSwitch {
  failover::Request request = {};
  FailoverPreview foreseen = {};
  restore::Losses losses = {};
};
// Asks the nodes whether the primary could change, and what that could lose.
Result<PlannedSwitch> PlanSwitch(const TakeoverSetting& setting, const TakeoverFacts& facts);

// Asks the server again which old values it accepts, after the plan has changed.
Status ProbeValues(history::LogReader* log, Preflight* preflight);

// Who gets the files of the directory `dir`.
files::OwnershipPlan ArrangementHere(const TakeoverSetting& setting,
                                     const restore::FilesCopy& files, const std::string& dir);

}  // namespace kembar::office
