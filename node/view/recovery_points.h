// SPDX-License-Identifier: Apache-2.0
// recovery_points.h — finds a log's recovery points: the time up to which each source is captured,
// and up to which each site could restore everything (docs/internals/operating-rules.md).
//
// An agent's report covers the records before it. So a site has the recovery point of the newest
// report up to which it holds all records and all documents.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/service/mutex.h"
#include "replicator/content/ledger.h"
#include "replicator/health/alarms/alarms.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/store.h"

namespace kembar {

// The records up to `as_of` hold all that the sources accepted before the time that this returns.
// For a log without captures it is the time of the last record with data. 0: there is no such time.
Result<int64_t> CapturedUntil(const Store& store, const std::string& log, uint64_t as_of);

// The contents of the document at `index` are at no site that answers. They are given up if they
// were an earlier primary's, and the file has been replaced or deleted. Returns a record up to
// `as_of` that does so, from which on no state needs them. 0: they are still awaited.
Result<uint64_t> GivenUpAt(const Store& store, const std::string& log, const EpochHistory& epochs,
                           uint64_t index, uint64_t as_of);

// How long a report of a capture stays fresh.
int64_t ReportStaleMs(int64_t source_silence_ms);

// What a node knows beside the log itself.
struct RecoveryPointFacts {
  std::string node;
  int64_t now_us = 0;
  int64_t source_silence_ms = 0;  // 0: no recovery point is too old
  DocumentsHere here = {};
  PeerHoldings holdings = {};
  std::map<std::string, int64_t> clocks_apart_ms = {};
  int64_t uptime_ms = INT64_MAX;
  std::vector<uint64_t> held_nowhere = {};  // see DocumentLedgers::HeldNowhere
};

// Remembers what it has read, so that the status of a log at rest needs no read from the store.
class RecoveryPoints {
 public:
  // The store must outlive this object.
  explicit RecoveryPoints(const Store* store) : store_(store) {}

  // Adds the captures, the sites and the last record to `facts->proof`. `facts` has the log's
  // status and its sources.
  Status Prove(const std::string& log, const RecoveryPointFacts& node, LogFacts* facts);

  struct DataRecord {
    uint64_t index = 0;  // 0: there is none
    int64_t time_us = 0;
    std::string source = {};
  };

 private:
  struct Log {
    std::string history;  // the rest is valid while this stays the same
    std::map<std::pair<uint64_t, std::string>, CaptureReport> readings;  // by record and by source
    uint64_t searched_to = 0;  // `last_data` is the newest up to this index
    DataRecord last_data;
    std::map<std::string, int64_t> clocks_apart_ms;
    std::map<uint64_t, uint64_t> given_up;  // the answers of GivenUpAt
  };
  class Prover;

  const Store* const store_;
  Mutex mutex_;
  std::map<std::string, Log> logs_ GUARDED_BY(mutex_);
};

}  // namespace kembar
