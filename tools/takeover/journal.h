// SPDX-License-Identifier: Apache-2.0
// journal.h — the file takeover.state, which says how far a takeover has come. With it, the same
// command continues after an interruption, and does nothing after the end. It keeps choices. That
// a step has ended does not prove that its result is still there.
//
// It is first written when the old agents are stopped and the moment is chosen. All steps before
// that can simply be repeated.
//
// Thread-safety: none. The last two functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/writer.h"
#include "tools/json/json.h"
#include "tools/plan/loss.h"

namespace kembar::admin {

inline constexpr char kStepDone[] = "done", kStepSkipped[] = "skipped";

// See repairs.h.
struct Repairs {
  Json shortfall = nullptr;  // null: an earlier release has begun this takeover
  std::vector<std::pair<Msg, std::string>> commands = {};  // each after what is spoiled
};

struct TakeoverJournal {
  std::string log, site;  // empty: there is no journal
  std::string as_of;      // as it was typed
  uint64_t index = 0;     // the moment that is restored
  bool site_lost = false;
  bool newest = false;
  bool later_is_suspect = true;  // as in PlanRequest
  int64_t safe_until_us = 0;
  std::string database, dir;
  std::string built;  // the name of the database until it gets its own
  bool warm_database = false, warm_dir = false;
  // For each source, the id and the run of its writer when it was stopped.
  std::map<std::string, std::pair<std::string, std::string>> writers;
  std::map<std::string, std::string> results;  // of the steps that have ended
  std::vector<Msg> remarks;
  std::vector<std::string> logins;
  std::vector<std::string> standbys;  // the names of the warm copies in the log
  std::string left_out;               // why the result is not complete; empty: it is
  bool finished = false;
  bool at_gate = false;  // the awaited agents may record again, and the gate is not passed
  Losses losses;         // those that were shown and agreed to
  Losses stopped_at;  // those of the result that have stopped a run. The next one may accept them
  std::string former_host;  // where the old agent runs; empty: here, or not known
  Repairs repairs;
  std::string aside;              // the name that the old database of this server gets
  std::string from;               // the site that hands over, or that is lost
  uint64_t stopped_index = 0;     // the last record when the old agents had stopped
  std::set<std::string> awaited;  // the sources that the gate asks again
  std::string aside_suffix;       // of the folder for the old files
};

Result<TakeoverJournal> ReadJournal(const std::string& config_dir);
Status WriteJournal(const std::string& config_dir, const TakeoverJournal& journal);
Status RemoveJournal(const std::string& config_dir);

// Whether nothing has happened to the sources since the journal was written, except that the agent
// of this machine has taken them. Otherwise the journal belongs to an earlier takeover.
bool IsCurrent(const TakeoverJournal& journal, const std::map<std::string, WriterItems>& writers,
               const std::string& host);

// False: a source has moved, so SPSE may run here, and nothing is looked at again.
bool IsBeforeGate(const TakeoverJournal& journal,
                  const std::map<std::string, WriterItems>& writers);

}  // namespace kembar::admin
