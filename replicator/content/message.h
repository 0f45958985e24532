// SPDX-License-Identifier: Apache-2.0
// message.h — what two nodes say to each other about chunks of documents, on their link.
//
// A chunk belongs to a log and is named by its SHA-256. The node that lacks a chunk asks for it:
//
//   the primary has new chunks             a node lacks chunks that its records name
//     primary              mirror            node                 any node of that log
//       Offer        ──▶                       Request     ──▶
//                    ◀──   Held                            ◀──   Piece … or NotHeld
//                    ◀──   Request             PieceAck    ──▶
//       Piece …      ──▶
//                    ◀──   PieceAck …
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

struct Offer {  // "I hold these; do you?" The answer is Held for some and Request for others.
  std::string log;
  std::vector<Digest> digests;
  bool urgent = false;  // "Ask for these before all others."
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
// A part of a chunk. Parts are sent in order; offset 0 begins the chunk (again). A Piece without
// data is the end mark: all requested chunks were sent, so any that have not arrived are lost.
struct Piece {
  ChunkId id;
  uint64_t offset = 0;
  uint64_t total = 0;  // size of the chunk
  std::string data;
  uint64_t sent = 0;  // bytes of all pieces on this link so far, this one included
};
struct PieceAck {  // the highest Piece::sent that has arrived
  uint64_t sent = 0;
};
struct DiskFull {};  // the sender refuses chunks, because its disk is nearly full

using Message = std::variant<Offer, Request, NotHeld, Held, Piece, PieceAck, DiskFull>;

}  // namespace kembar::blob
