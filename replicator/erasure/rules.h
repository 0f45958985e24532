// SPDX-License-Identifier: Apache-2.0
// rules.h — a node's own state of an erasure order, and when it may delete
// (docs/internals/copies.md).
//
// The primary can write or hide any record, and can set its clock. So a node counts only the
// signature that was given at the node itself, its own running time, and its own cosignatures.
//
// Pure functions and values.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/content/ledger.h"
#include "replicator/core/replica.h"
#include "replicator/erasure/survey.h"
#include "replicator/log/erasure_orders.h"

namespace kembar {

// An order for several files takes only versions that were superseded so long ago.
inline constexpr int64_t kErasureAgeDays = 90;

// What a node stores about one order (docs/internals/formats.md).
struct LocalErasure {
  Digest digest{};
  std::string person;  // who has signed at this node; empty: nobody
  int64_t waited_ms = 0;
  std::string cancelled_by;  // empty: it is not cancelled
  uint64_t bytes = 0;        // the disk space that it frees
  bool done = false;         // the node has decided to delete. Nothing takes that back
  bool swept = false;        // it has deleted
  // The puts that it has erased, in the log that has `root` at `size`. Without `done`, these are
  // the ones that were gone before this node came.
  std::vector<uint64_t> puts;
  uint64_t size = 0;
  Digest root{};
  bool unnamed = false;  // the ledger may lack these puts
  bool operator==(const LocalErasure&) const = default;
};
std::string EncodeLocalErasure(const LocalErasure& own);
Result<LocalErasure> DecodeLocalErasure(std::string_view bytes);

// What a node knows about one log and about itself.
struct ErasureFacts {
  std::string node;
  int64_t wall_s = 0;
  int64_t wait_ms = 0;
  ReplicaStatus status;
  std::vector<NoteKey> keys;
  uint64_t cosigned_to = 0;    // a checkpoint that two sites have signed covers these records
  uint64_t ledger_to = 0;      // the ledger knows the chunks of these records; 0: it is in doubt
  bool recovering = false;     // chunks may be here that count as missing
  PeerHoldings peer_holdings;  // what the other nodes have said since their links came up
  std::string dispute;         // an alarm about the log's history or its primary; empty: none
};

// The nodes that must sign, and have not, as far as this node can prove it.
std::vector<std::string> UnsignedSites(const ErasureEntry& entry, const LocalErasure& own,
                                       const ErasureFacts& facts);
// A name that is never empty, because an empty one says that nobody has cancelled.
inline std::string CancellerName(std::string name) { return name.empty() ? "-" : std::move(name); }
// Who has cancelled, by a record or over a link; empty: nobody.
std::string CancellerOf(const ErasureEntry& entry, const ErasureFacts& facts);
// Whether the contents were gone before this node could hold them, so that it need not ask for
// them. `joined_at` is how long the log was when this node first saw it.
bool WasErasedBefore(const ErasureEntry& entry, const LocalErasure& own, const ErasureFacts& facts,
                     uint64_t joined_at);

// All these return kPrecondition with the reason.

// What must hold for a deletion, beside the signatures, the wait and the checks of survey.h.
Status CheckNodeMayDelete(const ErasureEntry& entry, const ErasureFacts& facts);

struct OwnCosignature {
  uint64_t size = 0;
  int64_t time_s = 0;
};
// The records up to the result were here at this time, by this node's own clock. `cosignatures` are
// ordered by size.
uint64_t HeldAt(std::span<const OwnCosignature> cosignatures, int64_t time_s);
// Ransomware supersedes all files at once. So an order for a folder, or for more than one file,
// must pass this.
Status CheckOldVersions(const ErasureSurvey& survey, std::span<const OwnCosignature> cosignatures,
                        int64_t now_s);

}  // namespace kembar
