// SPDX-License-Identifier: Apache-2.0
// erasure.h — the simulation of erasures. Two or three sites run the real ErasureCoordinator while
// files are uploaded, replaced and deleted, and while people order, sign and cancel. The same
// contents are uploaded again and again. Sites crash between any two writes, get new disks, lose
// chunks and links, and fail over with a loss. One site may lie: it forges orders, signatures and
// ends, hides cancels, and sets its clock.
//
//   L1  a site decides to delete only after its own person and all honest sites have signed, after
//       its own running time, with a cosigned order, and without a cancel that it was told
//   L2  then no incident is open, no put is living or young, and no row names a deleted file
//   L3  it deletes no chunk that another put, a quarantined record or an upload needs
//   L4  its ledger forgets no put that it has not let go, also after a failover
//   L5  in the end, what all have signed is gone, a cancel has reached the primary, and a new disk
//       does not wait for what was gone before
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/trace.h"

namespace kembar::sim {

struct ErasureRun {
  std::string failure = {};  // empty: the run has passed
  uint64_t orders = 0, done = 0, deleted = 0, forged = 0, failovers = 0;
};
ErasureRun RunErasureSeed(uint64_t seed, Trace* trace);

// `--release N [BASE]` runs N seeds, and `--release-seed S` shows one. Returns the exit code.
int ErasureMain(const std::vector<std::string>& args);

}  // namespace kembar::sim
