// SPDX-License-Identifier: Apache-2.0
// outage.h — reads from a log's history the latest outage, and the results of audits and
// drills (docs/reference/kembarctl.md, "The outage report").
//
// Thread-safety: pure functions over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/view/recording.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/log/store.h"

namespace kembar {

// Where outages overlap, they are one, and the later cause of this list names it.
enum class OutageCause : uint8_t {
  kNotRecorded,    // a capture's recovery point was held back (recording.h)
  kMirrorSilent,   // the primary hears too few mirrors
  kPrimarySilent,  // this mirror hears no primary
  kFailover,       // another site took over without the primary
  kIncident,       // the source lost much at once
  kStated,         // a person has given the times
};

struct Outage {
  OutageCause cause = OutageCause::kNotRecorded;
  int64_t start_us = 0;
  int64_t end_us = kOutageLasts;
  uint64_t as_of = 0;          // the last record before it
  int64_t safe_until_us = 0;   // the recovery point at its start; 0: there was none
  std::string site = {};       // the site that was silent or lost
  std::string successor = {};  // the site that took over
  int64_t taken_over_us = 0;   // and when it did
  // The last record that a lost or silent primary has left to this site; 0: none is lost.
  uint64_t left_at = 0;
};

// Nothing: no outage has ended after `since_us`. `node` has the facts of `log`.
// Without `recording`, all reports are searched again.
Result<std::optional<Outage>> FindLatestOutage(const Store& store, const NodeFacts& node,
                                               const std::string& log, int64_t since_us,
                                               RecordingHistory* recording = nullptr);
// The outage between two times that a person has given.
Result<Outage> StatedOutage(const Store& store, const std::string& log, uint64_t commit_index,
                            int64_t start_us, int64_t end_us);

Result<TakeoverHistory> ReadTakeovers(const Store& store, const std::string& log, uint64_t as_of);

// A takeover that may have left data behind.
struct PastTakeover {
  std::string site;  // SPSE runs there since
  int64_t time_us = 0;
  int64_t until_us = 0;  // it has brought all that SPSE accepted before; 0: not known
  std::optional<Outage> failover = {};  // set if the other site was lost
};
// The takeover by the present primary site. Nothing: there was none, or it has lost nothing.
Result<std::optional<PastTakeover>> FindTakeover(const Store& store, const NodeFacts& node,
                                                 const std::string& log);

struct PastCheck {
  int64_t time_us = 0;
  bool passed = false;
  bool sample = false;  // it is a drill with a sample of the files
};
// The results of audits (kAuditPrefix) or drills (kDrillPrefix), the oldest first: the newest of
// each source or site, and all since `since_us`.
Result<std::vector<PastCheck>> ReadPastChecks(const Store& store, const std::string& log,
                                              uint64_t as_of, const std::string& prefix,
                                              int64_t since_us);

}  // namespace kembar
