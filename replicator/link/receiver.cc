// SPDX-License-Identifier: Apache-2.0
#include "replicator/link/receiver.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace kembar::link {

Status Receiver::Take(Body body, std::string_view bytes) {
  if (body == Body::kMessages) return TakeMessages(bytes);
  if (body == Body::kStream) {
    ASSIGN_OR_RETURN(const std::string plain, codec_->Unstream(bytes));
    return TakeMessages(plain);
  }
  ASSIGN_OR_RETURN(const std::vector<Piece> pieces, ReadPieces(bytes));
  for (const Piece& piece : pieces) RETURN_IF_ERROR(TakePiece(piece));
  return {};
}

Status Receiver::TakeMessages(std::string_view bytes) {
  ASSIGN_OR_RETURN(const std::vector<std::string_view> messages, ReadMessages(bytes));
  for (const std::string_view message : messages) whole_.push_back({.bytes = std::string(message)});
  return {};
}

Status Receiver::TakePiece(const Piece& piece) {
  const bool is_first = piece.size != 0;
  if (is_first == open_.contains(piece.parcel)) {
    return {Code::kInvalid, Msg("packet: a parcel begins twice, or has no beginning")};
  }
  if ((is_first && open_.size() == kOpenParcelsMax) ||
      parts_bytes_ + piece.data.size() > kPartsBytesMax) {
    return {Code::kInvalid, Msg("packet: too much is under way at the same time")};
  }
  Parcel& parcel = open_[piece.parcel];
  if (is_first) parcel = {.bytes = {}, .size = piece.size, .plain_size = piece.plain_size};
  const size_t arrived = parcel.bytes.size() + piece.data.size();
  if (arrived > parcel.size)
    return {Code::kInvalid, Msg("packet: a parcel is longer than it said")};
  // Memory follows the bytes that have arrived, and not the size that the peer has announced.
  if (arrived > parcel.bytes.capacity()) parcel.bytes.reserve(std::min(parcel.size, 4 * arrived));
  parcel.bytes += piece.data;
  parts_bytes_ += piece.data.size();
  if (arrived < parcel.size) return {};
  parts_bytes_ -= arrived;
  whole_.push_back(std::move(parcel));
  open_.erase(piece.parcel);
  return {};
}

Result<std::string> Receiver::NextMessage() {
  Parcel parcel = std::move(whole_.front());
  whole_.pop_front();
  if (parcel.plain_size == 0) return std::move(parcel.bytes);
  return codec_->Unpack(parcel.bytes, parcel.plain_size);
}

Parts Receiver::parts() const {
  Parts arrived;
  for (const auto& [id, parcel] : open_) arrived[id] = parcel.bytes.size();
  return arrived;
}

Status Receiver::Resume(const Parts& resumed) {
  std::erase_if(open_, [&resumed](const auto& open) { return !resumed.contains(open.first); });
  parts_bytes_ = 0;
  for (const auto& [id, parcel] : open_) parts_bytes_ += parcel.bytes.size();
  if (parts() == resumed) return {};
  return {Code::kInvalid, Msg("packet: a parcel goes on that was not kept")};
}

}  // namespace kembar::link
