// SPDX-License-Identifier: Apache-2.0
// round.h — one scheduled archive run for one log: it renews the locks, sends what is new, and once
// a day proves the lock and reads a sample back.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "replicator/health/evidence/archive.h"
#include "tools/copies/archive/start.h"
#include "tools/copies/archive/writer.h"

namespace kembar::archive {

struct RoundOptions {
  StartOrders orders;
  WriteOptions write;        // its `locked_until_us` and `must_write` are found out here
  bool past_errors = false;  // an object for which the store gives an error counts as lost
  // Stores the report while locks are renewed, so that a run which is killed loses little. False:
  // it could not.
  std::function<bool(const ArchiveReport&)> keep = {};
  // New records wait at most so long for a renewal, unless locks end soon. The next run continues.
  int64_t renew_for_us = INT64_MAX;
};

struct ArchiveRoundResult {
  ArchiveWriteResult written;
  uint64_t new_records = 0;
  bool renewed = false;           // the locks of all older objects were renewed
  uint64_t steps_to_renew = 0;    // how many steps a renewal has left to the next run
  uint64_t left_not_renewed = 0;  // how many steps of histories that were left have failed in it
  uint64_t sampled_steps = 0;     // how many steps were read back
  Status failure;                 // why a part of the round was not done
  Status damage;                  // why the archive cannot be trusted
};

// `report` is the last report of this archive in the log, or a new one. It is brought up to date.
ArchiveRoundResult RunRound(ObjectStore* store, const ArchiveKey& key, const std::string& log,
                            ArchiveSource* source, const RoundOptions& options,
                            ArchiveReport* report);

// Adds the hint that says how the archive is written again from this step on.
Status WithRewriteHint(const Status& damage, uint64_t step);

}  // namespace kembar::archive
