// SPDX-License-Identifier: Apache-2.0
// corruption.h — the simulation of disk corruption. Two or three nodes run the real Pump and
// RecordRepairer (replicator/core/record_repairer.h) while a source appends. Blocks are corrupted
// at any node at any time. Nodes crash, one gets new disks, messages are lost, repeated and
// reordered, and one node may send wrong frames whenever it is asked for a repair. Then the faults
// end.
//
//   R1  a repair writes exactly the true records and tree nodes, and a gap has the true edge
//   R2  a node calls no sound record damaged, and a pass of its scrub misses no damaged one
//   R3  whoever reads past damage gets every record that the disk gives, and no wrong one
//   R4  appends go on, and every node reaches the end of the log, also past lost records
//   R5  in the end each record is whole at each node. In the runs in which the last copy may fail,
//       this excepts only records that no root separates from one that is lost everywhere
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/trace.h"

namespace kembar::sim {

struct CorruptionResult {
  std::string failure = {};                                  // empty: the run has passed
  uint64_t corrupted = 0, repaired = 0, gaps = 0, lost = 0;  // these count records, at all nodes
};
CorruptionResult RunCorruptionSeed(uint64_t seed, Trace* trace);

// `--rot N [BASE]` runs N seeds, `--rot-regressions` those that once failed, and `--rot-seed S`
// shows one. Returns the exit code.
int CorruptionMain(const std::vector<std::string>& args);

}  // namespace kembar::sim
