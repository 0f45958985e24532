// SPDX-License-Identifier: Apache-2.0
// link_codec.h — compresses the packets of one link with zstd (replicator/link/packet.h).
//
// A hub has hundreds of links, so a stream remembers only its last 32 KiB, and each direction gets
// its memory at its first use. Parcels need no memory of the link.
//
// Thread-safety: one thread uses an object.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "replicator/link/packet.h"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace kembar {

// Whether a sample of these bytes looks like noise, as those of a ZIP, a JPEG or an encrypted file
// do.
bool LooksLikeNoise(std::string_view bytes);

class LinkCodec final : public link::Codec {
 public:
  void Stream(std::string_view plain, std::string* packet) override;
  Result<std::string> Unstream(std::string_view packed) override;
  void EndStreams() override;
  bool Pack(std::string_view plain, std::string* packed) override;
  Result<std::string> Unpack(std::string_view packed, size_t size) override;

  size_t memory_bytes() const;  // of both streams

 private:
  struct Free {
    void operator()(ZSTD_CCtx_s* stream) const;
    void operator()(ZSTD_DCtx_s* stream) const;
  };

  std::unique_ptr<ZSTD_CCtx_s, Free> out_;
  std::unique_ptr<ZSTD_DCtx_s, Free> in_;
};

}  // namespace kembar
