// SPDX-License-Identifier: Apache-2.0
// enough.h — the quorum check of every new epoch: are these promises enough to begin the epoch with
// this candidate, and is every acknowledged record kept? Nodes, kembarctl and the simulator all
// call this function. docs/internals/protocol.md says why it is correct.
//
// The judgement is cautious. It never assumes that a silent node holds nothing more.
//
// A guest is a node that copies the log, but whose acknowledgements and promises do not count yet.
//
// Pure functions; no I/O, no clock.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/base/msg.h"
#include "replicator/log/control.h"
#include "replicator/log/epoch_history.h"

namespace kembar {

// What one node reports about a log: the records that it holds, and the epochs that it has seen.
struct Witness {
  std::string name;
  uint64_t directory = 0;      // the identity of its data directory
  uint64_t durable_index = 0;  // 0: it holds nothing
  uint64_t seen_epoch = 0;     // the highest epoch whose primary has spoken to it; see HardState
  EpochHistory history;        // the epochs of the records that it holds
  ControlState control;        // the state of the last epoch in `history`
  std::string alarm;           // why its log is stopped; empty: it is not
};

struct QuorumJudgement {
  std::vector<Msg> doubts;  // each is a reason why something may be missing; empty: enough
  std::string better;       // a node that holds more than the candidate; empty: none does
  bool guest = false;       // the candidate is not one of the members that count
  // If this is not empty, the only doubt is whether one of these silent nodes continued alone. An
  // operator may give an assurance that they did not, and will not until they are linked again.
  std::vector<std::string> silent;
};

// `promises` are the witnesses of the nodes that have promised, including the candidate. `own`: the
// candidate is already primary, and begins its own next epoch.
QuorumJudgement Enough(const std::vector<Witness>& promises, const std::string& candidate,
                       bool own);

// The witness that holds the most: the later epoch counts first, then the longer log. Null if
// nobody holds anything.
const Witness* MostAdvanced(const std::vector<Witness>& witnesses);

}  // namespace kembar
