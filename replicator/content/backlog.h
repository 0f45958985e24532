// SPDX-License-Identifier: Apache-2.0
// backlog.h — the documents of one log that are not whole at this node, and which chunks to fetch
// next. It is a part of the ledger (ledger.h).
//
// A new site lacks all documents, and their chunks would not fit into memory. So each missing
// document is in one of two states:
// - *open*: its missing chunks are listed, and Stored counts them down. Only a few are open.
// - *closed*: only its index is kept. The backlog asks its owner to read the record (ToRead,
//   Review) when its turn comes, or when one of its chunks has arrived unasked.
// A closed document counts as missing until then. So a document may be called whole a little late,
// but never early.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/content/fetch_order.h"
#include "replicator/content/packed_indices.h"

namespace kembar {

// A document whose record cannot be read refers to this chunk, which nobody holds.
inline constexpr Digest kUnreadableRecord{};
// No further document is opened when the open ones have this many missing chunks.
inline constexpr size_t kOpenChunksMax = 1'024;

struct DocumentChunks {
  uint64_t index = 0;  // the index of the document's record
  std::vector<Digest> chunks;
  // The file's own size and time. Both are 0 unless all this was taken from the record.
  uint64_t size = 0;
  int64_t time_us = 0;
};

class Backlog {
 public:
  explicit Backlog(size_t open_max) : open_max_(open_max) {}

  // Takes new documents. `missing` are those of their chunks that this node does not hold.
  void Add(std::span<const DocumentChunks> documents, std::span<const Digest> missing);
  // Takes new documents that lack some chunks.
  void AddUnread(const PackedIndices& documents);
  void CutAfter(uint64_t last);
  void Drop(std::span<const DocumentChunks> documents);
  void Lost(const Digest& digest, uint64_t document);
  // After this, unless all_open, call Touch with the documents that refer to these chunks.
  void Stored(std::span<const Digest> digests);
  void Touch(std::span<const uint64_t> documents);
  bool all_open() const { return open_.size() == missing_.size(); }

  // The documents whose records the owner must read and give to Review, the most urgent first.
  std::vector<uint64_t> ToRead(size_t max) const;
  void Review(std::span<const DocumentChunks> documents, std::span<const Digest> missing);
  // Asks again for the records that could not be read, or for all.
  void RetryUnreadable();
  void ReadAllAgain();

  // Up to `max` missing chunks that this method has not returned since `since_us`, file by file. It
  // returns fewer if records must be read first.
  std::vector<Digest> Next(size_t max, int64_t since_us, int64_t now_us);

  const PackedIndices& missing() const { return missing_; }
  // A copy of `missing`. The pointer stays the same until the set changes.
  std::shared_ptr<const PackedIndices> Shared() const;
  size_t open_chunks() const { return chunks_.size(); }
  // At most so much must still come: equal contents count once for each document. 0: not known.
  uint64_t missing_bytes() const;

 private:
  struct OpenDocument {
    uint64_t size = 0;
    int64_t time_us = 0;
    std::vector<Digest> chunks = {};  // those that were missing, in the order of the file
    size_t given = 0;                 // how many of them Next has passed
    size_t left = 0;                  // how many are still missing
  };
  struct Chunk {
    std::set<uint64_t> documents;  // the open ones that refer to it
    uint64_t turn = 0;             // its key in `given_`; 0: Next has not returned it
  };
  struct Given {
    Digest digest{};
    int64_t time_us = 0;
  };

  void Enter(const DocumentChunks& document, const std::set<Digest>& missing, bool open);
  void Miss(uint64_t document, const Digest& digest);
  void Close(uint64_t document);
  // Takes a document out of everything but `missing_`.
  void Leave(uint64_t document, uint64_t size, int64_t time_us);
  void Erase(uint64_t document);
  void Unqueue(uint64_t document, std::optional<int64_t> time_us);
  void CloseSomeDocuments();
  bool KnowsAllTimes() const;
  std::optional<uint64_t> ClosedFront() const;
  void Give(const Digest& digest, int64_t now_us, std::vector<Digest>* out);
  void GiveNew(size_t max, int64_t now_us, std::vector<Digest>* out);

  size_t open_max_;
  PackedIndices missing_;
  mutable std::shared_ptr<const PackedIndices> shared_;  // null: outdated
  // These three are parts of `missing_`.
  PackedIndices unsized_;     // their sizes and times are not known
  PackedIndices to_read_;     // they are unsized, or a chunk of them has come
  PackedIndices unreadable_;  // their records could not be read
  uint64_t bytes_ = 0;        // the sizes of the missing documents, as far as they are known

  FetchOrder order_;  // the documents whose turn is still to come
  FetchOrder later_;  // closed ones that did not come in their turn
  std::map<uint64_t, OpenDocument> open_;
  size_t listed_ = 0;               // how many chunks the open documents list
  std::map<Digest, Chunk> chunks_;  // the missing chunks of the open documents
  // The chunks that Next has *given* out and that have not come, by turn. It is a retry queue: a
  // chunk that is given again moves to its end.
  std::map<uint64_t, Given> given_;
  uint64_t turns_ = 0;
};

}  // namespace kembar
