// SPDX-License-Identifier: Apache-2.0
// start.h — compares an archive with its log, and finds the step after which a run goes on. All of
// it is read from the object store, so a run keeps nothing on its own server.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "tools/copies/archive/archive_reader.h"
#include "tools/copies/archive/plan.h"
#include "tools/copies/archive/source.h"

namespace kembar::archive {

// What a person has ordered.
struct StartOrders {
  bool new_history = false;  // leave the other histories, and go on where the log agrees
  uint64_t from_step = 0;    // write this step and all later ones again; 0: none
};

struct FoundStart {
  ArchiveRunStart start;
  bool leaves = false;        // `start.left` has new entries, so a step must be written
  uint64_t most_records = 0;  // of any end that lacks no head
};
// kDiverged: the log does not continue what is archived. kUnavailable: the node is behind.
Result<FoundStart> FindStart(const ArchiveReader& archive_reader, ArchiveSource* source,
                             const StartOrders& orders);

}  // namespace kembar::archive
