// SPDX-License-Identifier: Apache-2.0
// invariants.h — what must hold for every replica after each step, whatever happened. A breach ends
// the process by CHECK: it is a defect of this program.
//
// The simulator checks this after every step, and so do debug builds of the node (see Pump). The
// idea is from LogCabin (Server/RaftConsensusInvariants.cc).
//
// Thread-safety: none. One object belongs to one replica.
#pragma once

#include <cstdint>

namespace kembar {

class Replica;

class Invariants {
 public:
  void Check(const Replica& r);

 private:
  static void CheckPrimary(const Replica& r);

  // As of the last call.
  bool recovering_ = true;
  uint64_t promised_epoch_ = 0;
  uint64_t seen_epoch_ = 0;
  uint64_t durable_promise_ = 0;
  uint64_t durable_index_ = 0;
  uint64_t commit_index_ = 0;
  uint64_t own_epoch_ = 0;  // the last epoch in which this node was primary
  bool was_primary_ = false;
};

}  // namespace kembar
