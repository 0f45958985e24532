// SPDX-License-Identifier: Apache-2.0
// packet.h — the bytes of a packet, which is all that a link of protocol 3 carries after the hello.
// docs/internals/protocol.md describes them.
//
// A packet carries small messages whole, or pieces of large ones. A message that travels in pieces
// is a *parcel*. Packets arrive in order, and none is lost while the link lasts.
//
// Thread-safety: pure functions and values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::link {

inline constexpr size_t kParcelBytesMax = size_t{64} << 20;  // compressed or not
inline constexpr size_t kOpenParcelsMax = 16;                // parcels of which a part has arrived
inline constexpr size_t kItemsInPacketMax = 1'000;           // messages or pieces
inline constexpr size_t kStreamedBytesMax = size_t{256} << 10;  // of one packet, decompressed

// What a packet carries after its head.
enum class Body : uint8_t {
  kNone = 0,
  kMessages = 1,  // whole messages, each after its length
  kStream = 2,    // the same, as the next bytes of the link's compressed stream
  kPieces = 3,
};

// Some parcels, each with the number of its bytes that have arrived.
using Parts = std::map<uint64_t, uint64_t>;

struct Head {
  uint64_t acknowledged = 0;  // packets with a body that have arrived since the last head
  bool answer_now = false;    // the receiver is to acknowledge this packet at once
  // In the first packet of a link: what the sender has kept of the peer's parcels.
  std::optional<Parts> kept = {};
  // Once, in answer to `kept`: those of them that go on. The peer drops the others.
  std::optional<Parts> resumed = {};
  Body body = Body::kNone;
};

struct Piece {
  uint64_t parcel = 0;
  uint64_t size = 0;        // in the first piece: the parcel's bytes on the wire; otherwise 0
  uint64_t plain_size = 0;  // in the first piece of a compressed parcel: the message's size
  std::string_view data;
};

void AppendHead(const Head& head, std::string* packet);
// Changes these two fields in a packet, whose body has been appended meanwhile.
void SetBody(Body body, bool answer_now, std::string* packet);
void AppendPiece(const Piece& piece, std::string* packet);

// These return values within the limits above, or kInvalid. ReadHead leaves the body in `packet`.
Result<Head> ReadHead(std::string_view* packet);
Result<std::vector<std::string_view>> ReadMessages(std::string_view body);
Result<std::vector<Piece>> ReadPieces(std::string_view body);

// The compression of one link, in both directions. The node provides it (node/rpc/link_codec.h).
class Codec {
 public:
  virtual ~Codec() = default;
  // Appends the next bytes of the stream to `packet`. With them the peer can read all of `plain`.
  virtual void Stream(std::string_view plain, std::string* packet) = 0;
  // Reads the next bytes of the peer's stream. It fails if they give more than kStreamedBytesMax.
  virtual Result<std::string> Unstream(std::string_view packed) = 0;
  // Ends both streams, and frees their memory.
  virtual void EndStreams() = 0;
  // Compresses one parcel by itself. False: that is not worth it.
  virtual bool Pack(std::string_view plain, std::string* packed) = 0;
  // It fails unless the result has exactly `size` bytes.
  virtual Result<std::string> Unpack(std::string_view packed, size_t size) = 0;
};

}  // namespace kembar::link
