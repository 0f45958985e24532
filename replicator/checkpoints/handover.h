// SPDX-License-Identifier: Apache-2.0
// handover.h — a node on a new disk fetches the earlier signed checkpoints and public keys
// (docs/internals/operating-rules.md, "A new disk").
//
// Each node asks each other site once, page by page. That site could make all of it up. So what was
// handed over serves only for proofs, which an auditor checks with his own keys. The node decides
// nothing by it.
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "replicator/checkpoints/message.h"

namespace kembar {

// The answer to a `question`. The notes of `kept` are ordered by size.
std::string PageToHand(const KeptCheckpoints& kept, const CheckpointMessage& question);

// What a node has got from one site.
struct Handover {
  uint64_t wants_from = 1;  // as in CheckpointMessage; 0: it has all
  std::vector<NoteKey> keys = {};
};
// Returns the notes of the page that the node must store. `own_from` is the size of its own oldest
// note: nobody may state other times for what came later. `notes_max` is how many notes it may add.
std::vector<CheckpointNote> TakeHandedPage(const KeptCheckpoints& page, uint64_t own_from,
                                           size_t notes_max, Handover* handover);

}  // namespace kembar
