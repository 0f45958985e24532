// SPDX-License-Identifier: Apache-2.0
#include "replicator/link/packet.h"

#include "replicator/base/bytes.h"

namespace kembar::link {
namespace {

// The first byte of a packet. Its two lowest bits are the Body.
constexpr unsigned kBodyBits = 3;
constexpr unsigned kAnswerNowBit = 4;
constexpr unsigned kAcknowledgedBit = 8;
constexpr unsigned kKeptBit = 16;
constexpr unsigned kResumedBit = 32;
constexpr unsigned kUnknownBits = 64 | 128;

Status BadPacket(const Msg& what) { return {Code::kInvalid, Msg("packet: {}", {what})}; }

void WriteParts(const Parts& parts, ByteWriter* out) {
  out->Varint(parts.size());
  for (const auto& [parcel, bytes] : parts) {
    out->Varint(parcel);
    out->Varint(bytes);
  }
}

Parts ReadParts(ByteReader* in) {
  Parts parts;
  const uint64_t count = in->Varint();
  if (count > kOpenParcelsMax) in->Fail();
  for (uint64_t i = 0; in->ok() && i < count; ++i) {
    const uint64_t parcel = in->Varint();
    parts[parcel] = in->Varint();
  }
  return parts;
}

}  // namespace

void AppendHead(const Head& head, std::string* packet) {
  ByteWriter out(packet);
  out.U8(static_cast<uint8_t>((head.acknowledged != 0 ? kAcknowledgedBit : 0) |
                              (head.kept ? kKeptBit : 0) | (head.resumed ? kResumedBit : 0)));
  if (head.acknowledged != 0) out.Varint(head.acknowledged);
  if (head.kept) WriteParts(*head.kept, &out);
  if (head.resumed) WriteParts(*head.resumed, &out);
  SetBody(head.body, head.answer_now, packet);
}

void SetBody(Body body, bool answer_now, std::string* packet) {
  const unsigned others = static_cast<uint8_t>(packet->front()) & ~(kBodyBits | kAnswerNowBit);
  packet->front() =
      static_cast<char>(others | static_cast<unsigned>(body) | (answer_now ? kAnswerNowBit : 0));
}

void AppendPiece(const Piece& piece, std::string* packet) {
  ByteWriter out(packet);
  out.Varint(piece.parcel);
  out.Varint(piece.size);
  if (piece.size != 0) out.Varint(piece.plain_size);
  out.Str(piece.data);
}

Result<Head> ReadHead(std::string_view* packet) {
  ByteReader in(*packet);
  const unsigned bits = in.U8();
  Head head{.answer_now = (bits & kAnswerNowBit) != 0, .body = static_cast<Body>(bits & kBodyBits)};
  if ((bits & kAcknowledgedBit) != 0) head.acknowledged = in.Varint();
  if ((bits & kKeptBit) != 0) head.kept = ReadParts(&in);
  if ((bits & kResumedBit) != 0) head.resumed = ReadParts(&in);
  if (!in.ok() || (bits & kUnknownBits) != 0) return BadPacket(Msg("its head is malformed"));
  if (in.AtEnd() != (head.body == Body::kNone))
    return BadPacket(Msg("its body does not fit its head"));
  *packet = in.rest();
  return head;
}

Result<std::vector<std::string_view>> ReadMessages(std::string_view body) {
  std::vector<std::string_view> messages;
  for (ByteReader in(body); !in.AtEnd();) {
    if (messages.size() == kItemsInPacketMax) return BadPacket(Msg("it has too many messages"));
    messages.push_back(in.Str());
    if (!in.ok()) return BadPacket(Msg("a message is cut short"));
  }
  return messages;
}

Result<std::vector<Piece>> ReadPieces(std::string_view body) {
  std::vector<Piece> pieces;
  for (ByteReader in(body); !in.AtEnd();) {
    if (pieces.size() == kItemsInPacketMax) return BadPacket(Msg("it has too many pieces"));
    Piece& piece = pieces.emplace_back();
    piece.parcel = in.Varint();
    piece.size = in.Varint();
    if (piece.size != 0) piece.plain_size = in.Varint();
    piece.data = in.Str();
    if (!in.ok() || piece.data.empty()) return BadPacket(Msg("a piece is empty or cut short"));
    if (piece.size > kParcelBytesMax || piece.plain_size > kParcelBytesMax) {
      return BadPacket(Msg("a parcel is too large"));
    }
  }
  return pieces;
}

}  // namespace kembar::link
