// SPDX-License-Identifier: Apache-2.0
// message.h — what two nodes say to each other about chunks of documents, on their link.
//
// A chunk belongs to a log and is named by its SHA-256. The node that lacks a chunk asks for it:
//
//   the primary has new chunks             a node lacks chunks that its records name
//     primary              mirror            node                 any node of that log
//       Offer        ──▶                       Request     ──▶
//                    ◀──   Held                            ◀──   Piece … or NotHeld
//                    ◀──   Request
//       Piece …      ──▶
//                    ◀──   Held, or DiskFull
//
// Pieces arrive in the order in which they were sent. Any message may get lost.
// On the wire: proto/kembar/v1/replication.proto.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "replicator/base/digest.h"

namespace kembar::blob {

inline constexpr size_t kPieceBytesMax = size_t{32} << 10;
inline constexpr size_t kDigestsInMessageMax = 4'096;

struct ChunkId {
  std::string log;
  Digest digest{};
  auto operator<=>(const ChunkId&) const = default;
};

// Says who asks for a chunk. blob.proto explains the fields.
struct UploadClaim {
  uint64_t uploader = 0;  // 0: anybody, so nobody can give the chunk up
  uint64_t run = 0;
  uint64_t round = 0;
  auto operator<=>(const UploadClaim&) const = default;
};

struct Offer {  // "I hold these; do you?" The answer is Held for some and Request for others.
  std::string log;
  std::vector<Digest> digests;
  bool urgent = false;  // "Ask for these before all others."
  UploadClaim claim = {};
};
struct Request {  // "Send me these."
  std::string log;
  std::vector<Digest> digests;
  uint64_t offset = 0;  // for one chunk: its bytes before this one have arrived already
};
struct NotHeld {  // the answer to a Request that cannot be served
  std::string log;
  std::vector<Digest> digests;
};
struct Held {  // these chunks are durable at the sender
  std::string log;
  std::vector<Digest> digests;
};
// A part of a chunk. Parts are sent in order; offset 0 begins the chunk (again).
struct Piece {
  ChunkId id;
  uint64_t offset = 0;
  uint64_t total = 0;  // size of the chunk
  std::string data;
  uint64_t sent = 0;  // bytes of all pieces on this link so far, this one included
};
struct PieceAck {  // from the own link: the highest Piece::sent that has left
  uint64_t sent = 0;
};
struct DiskFull {  // the sender refuses chunks
  // Both are set if this lasts until somebody frees disk space.
  std::string log = {};
  std::string why = {};
};
// From the primary: an uploader has given up what it asked for before `claim` (chunk_rule.h).
struct Abandon {
  std::string log;
  UploadClaim claim;
  std::vector<Digest> kept;  // it still needs these; ascending
  uint64_t epoch = 0;        // the primary's epoch and its last record, when it heard of this
  uint64_t last_index = 0;
};

using Message = std::variant<Offer, Request, NotHeld, Held, Piece, PieceAck, DiskFull, Abandon>;

}  // namespace kembar::blob
