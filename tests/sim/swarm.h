// SPDX-License-Identifier: Apache-2.0
// swarm.h — what kind of world a seed makes and which faults it has, at which rates.
#pragma once

#include <cstdint>

#include "tests/sim/random.h"
#include "tests/sim/world.h"

namespace kembar::sim {

// How often each fault happens, in this run, per mille of the times at which one may.
struct Faults {
  // Nodes and the network.
  uint32_t crash = 0, flicker = 0, pause = 0, cut = 0, break_link = 0, clients_cut = 0, clock = 0;
  // Disks: slow, full, failing, replaced by an empty one, an old one, one that had forgotten the
  // last writes; with a flipped bit; without the contents of documents.
  uint32_t slow_disk = 0, disk_full = 0, write_error = 0;
  uint32_t wipe = 0, old_disk = 0, lying_disk = 0, corruption = 0, documents = 0;
  // People, and a peer that lies.
  uint32_t failover = 0, switchover = 0, change = 0, note = 0, repair = 0, lie = 0;
  // The worst timings.
  uint32_t weaken = 0, half_way = 0;
  int64_t down_us = 2'000'000;  // how long a fault lasts, about
  bool accept_loss = false;
};

WorldOptions DrawWorld(Random* random);
Faults DrawFaults(Random* random, const WorldOptions& world);

}  // namespace kembar::sim
