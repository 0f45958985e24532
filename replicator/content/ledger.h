// SPDX-License-Identifier: Apache-2.0
// ledger.h — the ledger of one log's documents. It knows which of them are whole at this node, and
// what other nodes report about theirs. "Whole" means that the node holds all its chunks.
//
// It is a fold over the log (replicator/log/fold.h): it can be applied, rewound and rebuilt. Its
// position says up to which record it has come, and which Merkle root the log has there. StepOf
// makes the next step from the records after the position. StepBack goes back after the log was
// truncated. The owner first makes the step durable: the position, and which document refers to
// which chunk. Then it gives the step to the ledger, together with those of the step's chunks that
// are missing here.
//
// Between steps, chunks arrive and get lost: the owner reports that with Stored and Lost. No such
// report may come between looking up the missing chunks of a step and applying the step. After a
// start, the owner makes the ledger from what was saved, as one step from the beginning.
//
// If many documents are missing, the owner also reads records again for the backlog (backlog.h).
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"
#include "replicator/content/backlog.h"
#include "replicator/content/packed_indices.h"
#include "replicator/log/epoch_history.h"
#include "replicator/log/store.h"

namespace kembar {

// A snapshot of the documents of one log at this node.
struct DocumentsHere {
  uint64_t checked_to = 0;                       // records up to this index were checked; 0: none
  std::shared_ptr<const PackedIndices> missing;  // indices of documents that are not whole
  // The packages of records that this node cannot read; null: there are none. The empty name says
  // that any package may be among them.
  std::shared_ptr<const std::set<std::string>> damaged = nullptr;
  // The puts whose contents this node has erased, each with the id of its order; null: there are
  // none. They are not among `missing`.
  std::shared_ptr<const std::map<uint64_t, std::string>> erased = nullptr;
  bool operator==(const DocumentsHere&) const = default;  // compares the pointers
};

// What a node says about its documents of one log.
struct Holding {
  uint64_t known_to = 0;          // the report covers records up to this index; 0: none
  uint64_t epoch = 0;             // the epoch of record known_to
  std::vector<uint64_t> missing;  // indices of documents that are not whole there, ascending
  // The erasures that are cancelled there. So a cancel reaches the other sites without a record.
  std::vector<std::string> cancelled = {};

  // Whether the document of this record is known to be whole there.
  bool Holds(uint64_t index) const;
  bool operator==(const Holding&) const = default;
};
using SharedHolding = std::shared_ptr<const Holding>;
using PeerHoldings = std::map<std::string, SharedHolding>;  // what each node said, by its name

inline constexpr size_t kHoldingMissingMax = 4'096;  // documents listed in one Holding
inline constexpr size_t kHoldingCancelledMax = 256;

struct LedgerPosition {
  uint64_t index = 0;       // the ledger covers records up to here
  Digest root{};            // Merkle root of the log up to there
  EpochHistory epochs;      // the epochs of these records
  uint64_t unreadable = 0;  // the first damaged record; 0: none
};
std::string EncodeLedgerPosition(const LedgerPosition& position);
Result<LedgerPosition> DecodeLedgerPosition(std::string_view bytes);

// What the record at `index` names. If it is no readable document, that is kUnreadableRecord.
DocumentChunks DocumentChunksOf(uint64_t index, const RecordView& record);
// Reads the records that Backlog::ToRead has asked for. It leaves the last ones out if the first
// have many chunks.
std::vector<DocumentChunks> ReadDocumentChunks(const Store& store, const std::string& log,
                                               std::span<const uint64_t> documents);

struct LedgerStep {
  bool cut = false;         // goes back to `position` and forgets what came after it
  LedgerPosition position;  // the ledger's position after this step
  std::vector<DocumentChunks> documents;
  PackedIndices unread =
      {};  // only in a saved ledger: missing documents whose chunks are not listed

  std::vector<Digest> Chunks() const;  // returns the chunks of all its documents
};

// Returns the step for the records that follow `at`. `root` is the log's Merkle root after them. A
// record that this node cannot read has index 0.
LedgerStep StepOf(const LedgerPosition& at, std::span<const RecordView> records,
                  const Digest& root);
// For a log that was truncated before `at`: returns a step back to the last unchanged record.
Result<LedgerStep> StepBack(const Store& store, const std::string& log, const LedgerPosition& at);

class Ledger {
 public:
  Ledger() : Ledger(kOpenChunksMax) {}
  explicit Ledger(size_t open_max) : backlog_(open_max) {}

  const LedgerPosition& position() const { return position_; }
  Backlog& backlog() { return backlog_; }
  const Backlog& backlog() const { return backlog_; }

  // Applies a step. `missing` are the chunks of the step that this node does not hold.
  void Apply(const LedgerStep& step, std::span<const Digest> missing);
  // Notes that these chunks are durable here now.
  void Stored(std::span<const Digest> digests) { backlog_.Stored(digests); }
  // Notes that this chunk is not held any more. `documents` are the records that refer to it.
  void Lost(const Digest& digest, std::span<const uint64_t> documents);
  // Notes that these documents do not need their chunks any more, because they are erased.
  void Drop(std::span<const DocumentChunks> documents) { backlog_.Drop(documents); }

  DocumentsHere Documents() const { return {position_.index, backlog_.Shared()}; }
  size_t missing_documents() const { return backlog_.missing().size(); }
  // Up to `max` missing chunks that this method has not returned since `since_us`.
  std::vector<Digest> NextMissing(size_t max, int64_t since_us, int64_t now_us) {
    return backlog_.Next(max, since_us, now_us);
  }

  // Returns this node's report to the other nodes. It lists the first `missing_max` missing
  // documents. If the list is full, it covers no records after the last one listed.
  Holding OwnHolding(size_t missing_max = kHoldingMissingMax) const;
  // Replaces what `node` said before. It stays valid while that node is away. A node that comes
  // back may have lost its disk, so call Forget then.
  void Hear(const std::string& node, Holding holding);
  void Forget(const std::string& node) { peer_holdings_.erase(node); }
  // What the others said about records that they have in common with this log. After a failover
  // with loss, an index can mean another record. Two logs are equal up to a record if both have a
  // record with its index and epoch (docs/internals/protocol.md).
  PeerHoldings Others() const;
  // Whether one of `nodes` holds a document that is missing here. `erased` may be null.
  bool CanBeFilledBy(const std::set<std::string>& nodes, const std::set<uint64_t>* erased) const;

 private:
  LedgerPosition position_;
  Backlog backlog_;
  PeerHoldings peer_holdings_;
};

}  // namespace kembar
