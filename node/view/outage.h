// SPDX-License-Identifier: Apache-2.0
// outage.h — reads from a log's history its outages, and the results of audits and
// drills (docs/reference/kembarctl.md, "The outage report").
//
// Thread-safety: pure functions over a store, which may be read from any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/view/recording.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/recovery/takeovers.h"
#include "replicator/log/store.h"

namespace kembar {

// Where outages overlap, they are one, and the later cause of this list names it. The numbers of
// the first four are stored (node/watch/outage_history.h).
enum class OutageCause : uint8_t {
  kNotRecorded,    // a capture's recovery point was held back (recording.h)
  kMirrorBehind,   // no mirror has kept up with the records
  kMirrorSilent,   // the primary hears no mirror, or this mirror did not run
  kPrimarySilent,  // this mirror hears no primary, or this primary did not run
  kFailover,       // another site took over without the primary
  kIncident,       // the source lost much at once
  kStated,         // a person has given the times
};

// A shorter interruption, such as a restart, is an outage only while it lasts.
inline constexpr int64_t kOutageMinUs = 60'000'000;

struct Outage {
  OutageCause cause = OutageCause::kNotRecorded;
  int64_t start_us = 0;
  int64_t end_us = kOutageLasts;
  uint64_t as_of = 0;          // the last record before it
  int64_t safe_until_us = 0;   // the recovery point at its start; 0: there was none
  std::string site = {};       // the site that was silent or lost, or the source of a gap
  std::string successor = {};  // the site that took over
  int64_t taken_over_us = 0;   // and when it did
  // The last record that a lost or silent primary has left to this site; 0: none is lost.
  uint64_t left_at = 0;
  std::vector<Outage> parts = {};  // those that make this one, the one that ends last first

  bool lasts() const { return end_us == kOutageLasts; }
  bool IsOfSilentSite() const {
    return cause == OutageCause::kMirrorSilent || cause == OutageCause::kPrimarySilent;
  }
};

// 0 means unknown, so then the other one counts.
constexpr int64_t EarlierRecoveryPoint(int64_t a, int64_t b) {
  return a == 0 || b == 0 ? std::max(a, b) : std::min(a, b);
}

// Joins what this node has `seen` with what the log shows: failovers, incidents, and the latest
// long gap of each capture. Returns the outages that had not ended before `since_us`, the latest
// first. `node` has the facts of `log`.
Result<std::vector<Outage>> FindOutages(const Store& store, const NodeFacts& node,
                                        const std::string& log, int64_t since_us,
                                        const std::vector<Outage>& seen,
                                        RecordingHistory* recording);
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
