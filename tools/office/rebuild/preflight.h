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
#include "tools/office/rebuild/server.h"
#include "tools/office/switching/failover.h"
#include "tools/restore/plan/ask.h"
#include "tools/restore/plan/moment.h"

namespace kembar::admin {

// The command line, completed by the files of this server.
struct TakeoverSetting {
  TakeoverOptions options;
  client::LogHandle handle = {};  // it reads at the site that takes over
  TakeoverConfig config = {};
  LocalAgent local = {};
  std::optional<documents::Owner> owner = {};  // of --owner
  bool starts_agent = false;
  bool lacks_files = false;           // it is a new server, and they are still on their way
  TakeoverOptions typed = {};         // before they were completed
  RestoreTarget restore_target = {};  // of --as-of

  std::string Reason() const { return options.reason.empty() ? "takeover" : options.reason; }
  failover::Request SwitchoverTo(const std::string& site) const;
};
// Connects, and spells the sites as they do themselves.
Result<TakeoverSetting> CompleteOptions(const client::LogHandle& handle, TakeoverOptions options);

// The writer of each source that is not retired. It needs no primary.
Result<std::map<std::string, WriterItems>> ReadWriters(const client::LogHandle& handle);

// The request for the plan of a takeover. `open` are the open incidents.
Result<PlanRequest> RequestOfTakeover(const TakeoverSetting& setting,
                                      const std::vector<Incident>& open);

struct OfficePlaces {
  std::string database, dir;
  std::optional<TargetStateReport> rows = {}, files = {};  // unset: the log has no such source
};

struct Preflight {
  RestorePlan plan = {};
  TargetFacts target = {};
  DatabasePlace place = {};  // where the database was recorded last
  std::optional<TargetServer> server = {};
  TakeoverFacts facts = {};
  std::optional<OfficePlaces> runs_here = {};  // SPSE can work here as it is (own_office.h)

  // How the place stands into which this source would be restored; null: there is none.
  const TargetStateReport* LookOf(const std::string& source) const;
  Losses AllLosses() const { return FitPlan(plan, target); }
};
// The command of kembarctl with these words, as it is typed on this server after the takeover.
std::string RepairCommand(const TakeoverSetting& setting, const std::string& words);
// Looks at this server. `resumed`: an earlier run has chosen the
// database and the directory, and what is there now is its work.
Result<Preflight> RunPreflight(const TakeoverSetting& setting, RestorePlan plan, bool resumed);
struct PlannedSwitch {
  failover::Request request = {};
  Foreseen foreseen = {};
  Losses losses = {};
};
// Asks the nodes whether the primary could change, and what that could lose.
Result<PlannedSwitch> PlanSwitch(const TakeoverSetting& setting, const TakeoverFacts& facts);

// Asks the server again which old values it accepts, after the plan has changed.
Status ProbeValues(restore::LogReader* log, Preflight* preflight);

// Who gets the files of the directory `dir`.
documents::Arrangement ArrangementHere(const TakeoverSetting& setting, const FilesCopy& files,
                                       const std::string& dir);

}  // namespace kembar::admin
