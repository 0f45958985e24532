// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/bytes.h"

#include <algorithm>

#include "replicator/base/check.h"
#include "replicator/base/decimal.h"

namespace kembar {

// Reads exactly two hexadecimal digits, in upper or lower case.
static bool ReadHexByte(std::string_view digits, uint8_t* byte) {
  return digits.size() == 2 && ReadNumber(digits, byte, 16);
}

uint64_t ByteReader::LongVarint() {
  uint64_t v = 0;
  for (unsigned shift = 0; shift < 64; shift += 7) {
    uint8_t byte = U8();
    if (!ok_) return 0;
    uint64_t bits = byte & 0x7f;
    if (shift == 63 && bits > 1) break;  // would not fit into 64 bits
    v |= bits << shift;
    if ((byte & 0x80) == 0) {
      // Each number has exactly one encoding. A trailing group of zeros would make a second one.
      if (byte == 0 && shift != 0) break;
      return v;
    }
  }
  Fail();
  return 0;
}

void AppendBigEndian32(std::string* out, uint32_t v) { ByteWriter(out).U32(std::byteswap(v)); }
void AppendBigEndian64(std::string* out, uint64_t v) { ByteWriter(out).U64(std::byteswap(v)); }

uint64_t ReadBigEndian64(std::string_view in) {
  CHECK(in.size() >= 8);
  return std::byteswap(ByteReader(in).U64());
}

std::string ToHex(std::string_view bytes) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string out;
  out.reserve(bytes.size() * 2);
  for (char c : bytes) {
    auto byte = static_cast<unsigned char>(c);
    out.push_back(kDigits[byte >> 4]);
    out.push_back(kDigits[byte & 15]);
  }
  return out;
}

std::optional<std::string> FromHex(std::string_view hex) {
  if (hex.find_first_of("ABCDEF") != std::string_view::npos) return std::nullopt;
  std::string bytes;
  bytes.reserve(hex.size() / 2);
  for (size_t i = 0; i < hex.size(); i += 2) {
    uint8_t byte = 0;
    if (!ReadHexByte(hex.substr(i, 2), &byte)) return std::nullopt;
    bytes.push_back(static_cast<char>(byte));
  }
  return bytes;
}

void AppendPercent(char c, std::string* out) {
  constexpr char kDigits[] = "0123456789ABCDEF";
  const auto byte = static_cast<unsigned char>(c);
  *out += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
}

std::string PercentToBytes(std::string_view text) {
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    uint8_t byte = 0;
    const bool encoded = text[i] == '%' && ReadHexByte(text.substr(i + 1, 2), &byte);
    out.push_back(encoded ? static_cast<char>(byte) : text[i]);
    if (encoded) i += 2;
  }
  return out;
}

std::string FormToBytes(std::string_view text) {
  std::string plain(text);
  std::ranges::replace(plain, '+', ' ');
  return PercentToBytes(plain);
}

}  // namespace kembar
