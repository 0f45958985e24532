// SPDX-License-Identifier: Apache-2.0
// drill.h — a restore drill, as its result is stored in the log (item "drill/SITE"). `kembarctl
// drill run` writes it there, and the nodes of all sites show it and raise its alarms.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/health/conditions/conditions.h"

namespace kembar {

// kImpossible: nothing was found out, because the drill could not run.
enum class DrillResult : uint8_t { kPassed, kFailed, kImpossible };
std::string_view DrillResultName(DrillResult result);  // "passed", "failed", "could-not-run"

// kSample: it has restored the database and only some of the files. kRehearsal: people have tried
// SPSE on all restored data, but the site's queries and limits were not applied.
enum class DrillKind : uint8_t { kWhole, kSample, kRehearsal };

struct Drill {
  std::string site = {};  // the node from which everything was restored
  int64_t time_us = 0;    // when it began; 0: there was no drill
  DrillResult result = DrillResult::kPassed;
  double seconds = 0;                      // how long it took to restore and check everything
  double age_seconds = 0;                  // how old the restored recovery point was
  uint64_t as_of = 0;                      // the record up to which it restored
  uint64_t rows = 0;                       // rows that were restored and compared with the log
  uint64_t files = 0;                      // files that were restored and compared
  std::vector<std::string> troubles = {};  // the first few problems that were found
  DrillKind kind = DrillKind::kWhole;
};
// `result` for people, with the kind of a drill that is not a whole one.
Msg WithDrillKind(const Msg& result, DrillKind kind);
Msg DrillResultMsg(const Drill& drill);

// Decides which drill of a log counts. That is the newest one, unless it would hide a failure that
// it could not have found.
class DrillSelector {
 public:
  // The drills must come in the order of the log.
  void Take(const Drill& drill);
  const Drill& counting() const { return counting_; }
  // Whether a drill has failed, and no later one has shown that the cause is gone.
  bool has_failure() const { return failure_.has_value(); }

 private:
  Drill counting_;
  std::optional<Drill> failure_;
};

// Returns JSON; `kembarctl drill` prints the same.
std::string EncodeDrill(const Drill& drill);
// Never fails: an unreadable payload gives a failed drill. `recorded_us`: the time of its record.
Drill DecodeDrill(std::string_view payload, int64_t recorded_us);

// Whether a site that was set up to take over could do so (item "readiness/SITE").
std::string EncodeReadiness(const std::vector<std::string>& lacks);
// Returns what the site lacks; empty: it is ready. Never fails: an unreadable payload is a lack.
std::vector<std::string> DecodeReadiness(std::string_view payload);

// What a node knows about the drills of a log.
struct DrillsSeen {
  int64_t log_begun_us = 0;  // when the log's first record was appended; 0: not known
  Drill last;                // the one that counts
  // The sites that could not take over, each with the first thing that it lacks.
  std::map<std::string, std::string> unready = {};
};
// Whether the mirror should run a drill now. One is due `every_days` after the last drill or after
// the log began, and one day after a drill that did not pass.
bool IsDrillDue(const DrillsSeen& seen, int64_t every_days, int64_t now_us);
// Returns the alarms about a failed or late drill, and about sites that could not take over. A
// drill is never late without `holds_packages`.
std::vector<Alarm> DrillAlarms(const DrillsSeen& seen, bool holds_packages, int64_t now_us);

}  // namespace kembar
