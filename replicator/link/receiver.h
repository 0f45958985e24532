// SPDX-License-Identifier: Apache-2.0
// receiver.h — makes messages of the bodies of a link's packets.
//
// These bytes come from another institution. What they can make the receiver hold is bounded, and
// a parcel is decompressed only when its message is asked for. After an error the link must end.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "replicator/link/packet.h"

namespace kembar::link {

class Receiver {
 public:
  // The limit for the bytes of all parcels that are not whole yet.
  static constexpr size_t kPartsBytesMax = 2 * kParcelBytesMax;

  explicit Receiver(Codec* codec) : codec_(codec) {}  // `codec` outlives this object

  Status Take(Body body, std::string_view bytes);
  bool has_message() const { return !whole_.empty(); }
  // Returns the next message; there must be one.
  Result<std::string> NextMessage();

  // The link has ended. Only the parcels that are not whole are kept.
  void Cut() { whole_.clear(); }
  Parts parts() const;
  size_t parts_bytes() const { return parts_bytes_; }
  // Drops all parcels except these, which must be kept here just so.
  Status Resume(const Parts& resumed);

 private:
  struct Parcel {
    std::string bytes;
    size_t size = 0;
    size_t plain_size = 0;  // 0: it is not compressed
  };

  Status TakeMessages(std::string_view bytes);
  Status TakePiece(const Piece& piece);

  Codec* const codec_;
  std::map<uint64_t, Parcel> open_;
  size_t parts_bytes_ = 0;  // Invariant: the sum of the bytes in open_
  std::deque<Parcel> whole_;
};

}  // namespace kembar::link
