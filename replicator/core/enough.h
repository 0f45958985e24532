// SPDX-License-Identifier: Apache-2.0
// enough.h — the one judgement on which every new epoch rests: are these promises enough to begin
// it with this candidate, and is nothing lost that was ever acknowledged? Nodes, kembarctl and the
// simulator all ask this function. docs/protocol.md says why it holds.
//
// The judgement is cautious. It never assumes that a silent node holds nothing more.
//
// Pure functions; no I/O, no clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "replicator/log/control.h"
#include "replicator/log/epoch_history.h"

namespace kembar {

// What one node can testify about a log: what it holds, and of whom it has heard.
struct Witness {
  std::string name;
  uint64_t directory = 0;      // the identity of its data directory
  uint64_t durable_index = 0;  // 0: it holds nothing
  uint64_t seen_epoch = 0;     // see HardState
  EpochHistory history;        // of the records that it holds
  ControlState control;        // of the last epoch in there
  std::string alarm;           // why its log is stopped; empty: it is not
};

struct Judgement {
  std::vector<std::string> doubts;  // each is a reason why something may be missing; empty: enough
  std::string better;               // a node that holds more than the candidate; empty: none does
  bool guest = false;               // the candidate is not one of the members that count
  // Not empty: the only doubt is whether one of these silent nodes was let go on alone. Somebody
  // may give his word that it was not, and will not be until the nodes have met.
  std::vector<std::string> silent;
};

// `promises` are the witnesses of the nodes that have promised, the candidate's among them. `own`:
// the candidate is the primary, and begins its own next epoch.
Judgement Enough(const std::vector<Witness>& promises, const std::string& candidate, bool own);

std::string Join(const std::vector<std::string>& names, const char* between);

// Null when nobody has this name.
template <class Node>
const Node* FindNode(const std::vector<Node>& nodes, const std::string& name) {
  const auto it =
      std::find_if(nodes.begin(), nodes.end(), [&](const Node& node) { return node.name == name; });
  return it == nodes.end() ? nullptr : &*it;
}
// The witness that holds the most: the later epoch counts first, then the longer log. Null if
// nobody holds anything.
const Witness* MostAdvanced(const std::vector<Witness>& witnesses);

}  // namespace kembar
