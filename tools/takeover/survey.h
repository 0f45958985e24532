// SPDX-License-Identifier: Apache-2.0
// survey.h — finds out everything that the plan of a takeover needs. It changes nothing.
//
// Thread-safety: none.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "replicator/schema/writer.h"
#include "tools/plan/ask.h"
#include "tools/status/log_view.h"
#include "tools/switching/failover.h"
#include "tools/takeover/agenda.h"
#include "tools/takeover/local_files.h"
#include "tools/takeover/server.h"
#include "tools/target/evidence.h"

namespace kembar::admin {

struct TakeoverOptions {
  std::string to;
  std::vector<std::string> without;
  std::string dsn, database, dir, owner, config_dir;
  std::string as_of, reason;
  std::string set_aside;
  std::vector<std::string> extensions;
  std::string here;  // the node of this server; empty: not known
  TlsFiles tls;      // of this program
  bool dry_run = false, due = false, remember = false, no_start = false;
  bool trust_schema = false, accept_loss = false, emergency = false;
};

// The command line, completed by the files of this server.
struct TakeoverSetting {
  TakeoverOptions options;
  client::LogHandle handle = {};  // it reads at the site that takes over
  TakeoverConfig config = {};
  LocalAgent local = {};
  std::optional<documents::Owner> owner = {};  // of --owner
  bool starts_agent = false;
  bool lacks_files = false;                   // it is a new server, and they are still on their way
  std::optional<TakeoverOptions> typed = {};  // only for a real takeover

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

struct Survey {
  RestorePlan plan = {};
  TargetFacts target = {};
  DatabasePlace place = {};  // where the database was recorded last
  std::optional<TargetServer> server = {};
  TakeoverFacts facts = {};
  bool runs_here = false;  // the agent of this server has recorded the office last

  Losses AllLosses() const { return FitPlan(plan, target); }
};
// Looks at this server. `resumed`: an earlier run has chosen the
// database and the directory, and what is there now is its work.
Result<Survey> MakeSurvey(const TakeoverSetting& setting, RestorePlan plan, bool resumed);
struct PlannedSwitch {
  failover::Request request = {};
  Foreseen foreseen = {};
  Losses losses = {};
};
// Asks the nodes whether the primary could change, and what that could lose.
Result<PlannedSwitch> PlanSwitch(const TakeoverSetting& setting, const TakeoverFacts& facts);

// Asks the server again which old values it accepts, after the plan has changed.
Status ProbeValues(restore::LogReader* log, Survey* survey);

// Who gets the files of the directory `dir`.
documents::Arrangement ArrangementHere(const TakeoverSetting& setting, const FilesCopy& files,
                                       const std::string& dir);

}  // namespace kembar::admin
