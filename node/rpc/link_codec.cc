// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/link_codec.h"

#include <zstd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "node/service/compression.h"
#include "replicator/base/check.h"

namespace kembar {
namespace {

constexpr int kStreamWindowLog = 15;  // it is a part of the protocol: a larger one is refused
constexpr std::pair<ZSTD_cParameter, int> kStreamSettings[] = {
    {ZSTD_c_compressionLevel, 3},
    {ZSTD_c_windowLog, kStreamWindowLog},
    {ZSTD_c_hashLog, 12},
    {ZSTD_c_chainLog, 12},
};
constexpr size_t kUnstreamedBytesFirst = size_t{4} << 10;

constexpr size_t kNoiseRuns = 16;
constexpr size_t kNoiseRunBytes = 64;

}  // namespace

// Two bytes of noise are equal once in 256 times. In data that is worth compressing, they are equal
// much more often.
bool LooksLikeNoise(std::string_view bytes) {
  constexpr size_t kSampled = kNoiseRuns * kNoiseRunBytes;
  if (bytes.size() < kSampled) return false;
  std::array<uint16_t, 256> seen{};
  size_t equal_pairs = 0;
  for (size_t run = 0; run < kNoiseRuns; ++run) {
    const size_t at = (run + 1) * (bytes.size() / kNoiseRuns) - kNoiseRunBytes;
    for (const char byte : bytes.substr(at, kNoiseRunBytes)) {
      equal_pairs += seen[static_cast<uint8_t>(byte)]++;
    }
  }
  constexpr size_t kEqualPairsOfNoise = kSampled * (kSampled - 1) / 2 / 256;
  return equal_pairs < kEqualPairsOfNoise * 5 / 4;
}

void LinkCodec::Free::operator()(ZSTD_CCtx* stream) const { ZSTD_freeCCtx(stream); }
void LinkCodec::Free::operator()(ZSTD_DCtx* stream) const { ZSTD_freeDCtx(stream); }

void LinkCodec::Stream(std::string_view plain, std::string* packet) {
  if (!out_) {
    out_.reset(ZSTD_createCCtx());
    CHECK_MSG(out_ != nullptr, "there is memory to compress");
    for (const auto& [name, value] : kStreamSettings) {
      CHECK(ZSTD_isError(ZSTD_CCtx_setParameter(out_.get(), name, value)) == 0);
    }
  }
  ZSTD_inBuffer from{plain.data(), plain.size(), 0};
  for (size_t left = 1; left != 0;) {
    const size_t used = packet->size();
    packet->resize(used + ZSTD_compressBound(plain.size()));
    ZSTD_outBuffer to{packet->data(), packet->size(), used};
    left = ZSTD_compressStream2(out_.get(), &to, &from, ZSTD_e_flush);
    CHECK_MSG(ZSTD_isError(left) == 0, "there is memory to compress");
    packet->resize(to.pos);
  }
}

// The packet does not state its plain size, so the buffer grows, but only to one byte beyond the
// limit: that stops a decompression bomb. A full buffer may hide more output, so the packet is done
// only when all input is read and space is left. A sender never ends its zstd frame (`hint == 0`).
Result<std::string> LinkCodec::Unstream(std::string_view packed) {
  if (!in_) {
    in_.reset(ZSTD_createDCtx());
    CHECK_MSG(in_ != nullptr, "there is memory to decompress");
    const size_t set = ZSTD_DCtx_setParameter(in_.get(), ZSTD_d_windowLogMax, kStreamWindowLog);
    CHECK(ZSTD_isError(set) == 0);
  }
  std::string plain(kUnstreamedBytesFirst, '\0');
  ZSTD_inBuffer from{packed.data(), packed.size(), 0};
  for (size_t used = 0;;) {
    ZSTD_outBuffer to{plain.data(), plain.size(), used};
    const size_t hint = ZSTD_decompressStream(in_.get(), &to, &from);
    if (ZSTD_isError(hint) != 0) {
      return Status(Code::kCorrupt, Msg("packet: {}", {ZSTD_getErrorName(hint)}));
    }
    used = to.pos;
    if (used > link::kStreamedBytesMax || hint == 0) {
      return Status(Code::kInvalid, Msg("packet: its stream gives too many bytes, or has ended"));
    }
    if (used == plain.size()) {
      plain.resize(std::min(4 * used, link::kStreamedBytesMax + 1));
    } else if (from.pos == from.size) {
      plain.resize(used);
      return plain;
    }
  }
}

void LinkCodec::EndStreams() {
  out_.reset();
  in_.reset();
}

bool LinkCodec::Pack(std::string_view plain, std::string* packed) {
  return !LooksLikeNoise(plain) && Compress(plain, packed);
}

Result<std::string> LinkCodec::Unpack(std::string_view packed, size_t size) {
  std::string plain;
  RETURN_IF_ERROR(Decompress(packed, size, &plain).Prepend(Msg("parcel")));
  return plain;
}

size_t LinkCodec::memory_bytes() const {
  return ZSTD_sizeof_CCtx(out_.get()) + ZSTD_sizeof_DCtx(in_.get());
}

}  // namespace kembar
