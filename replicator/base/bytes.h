// SPDX-License-Identifier: Apache-2.0
// bytes.h — encoding of integers and strings into byte strings, and bounded decoding.
//
// Integers are little-endian in frames (ByteWriter/ByteReader) and big-endian in keys
// (AppendBigEndian), so that key order is number order. A reader never reads past its input: after
// the first failure ok() is false and every later read gives zero or empty.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace kembar {

static_assert(std::endian::native == std::endian::little);

class ByteWriter {
 public:
  explicit ByteWriter(std::string* out) : out_(out) {}
  void U8(uint8_t v) { out_->push_back(static_cast<char>(v)); }
  void U32(uint32_t v) { Number(v); }
  void U64(uint64_t v) { Number(v); }
  void I64(int64_t v) { U64(static_cast<uint64_t>(v)); }
  void Varint(uint64_t v) {  // LEB128, as in Protocol Buffers
    for (; v >= 0x80; v >>= 7) U8(static_cast<uint8_t>(v | 0x80));
    U8(static_cast<uint8_t>(v));
  }
  void Raw(std::string_view bytes) { out_->append(bytes); }
  void Str(std::string_view bytes) {  // varint length, then the bytes
    Varint(bytes.size());
    Raw(bytes);
  }

 private:
  template <class T>
  void Number(T v) {
    out_->append(reinterpret_cast<const char*>(&v), sizeof v);
  }

  std::string* out_;
};

// Most methods are inline, because each record passes through them some ten times.
class ByteReader {
 public:
  explicit ByteReader(std::string_view in) : in_(in) {}
  uint8_t U8() { return Number<uint8_t>(); }
  uint32_t U32() { return Number<uint32_t>(); }
  uint64_t U64() { return Number<uint64_t>(); }
  int64_t I64() { return static_cast<int64_t>(U64()); }
  uint64_t Varint() {
    if (in_.empty() || static_cast<uint8_t>(in_.front()) >= 0x80) return LongVarint();
    return U8();
  }
  std::string_view Raw(uint64_t size) {
    if (size > in_.size()) {
      Fail();
      return {};
    }
    const std::string_view out = in_.substr(0, size);
    in_.remove_prefix(size);
    return out;
  }
  std::string_view Str() { return Raw(Varint()); }

  bool ok() const { return ok_; }
  bool AtEnd() const { return ok_ && in_.empty(); }
  std::string_view rest() const { return in_; }
  void Fail() {
    ok_ = false;
    in_ = {};
  }

 private:
  template <class T>
  T Number() {
    const std::string_view raw = Raw(sizeof(T));
    T number = 0;
    if (!raw.empty()) std::memcpy(&number, raw.data(), sizeof(T));
    return number;
  }
  uint64_t LongVarint();

  std::string_view in_;  // empty after a failure
  bool ok_ = true;
};

void AppendBigEndian32(std::string* out, uint32_t v);
void AppendBigEndian64(std::string* out, uint64_t v);
// Reads the first eight bytes; the caller has checked that they are there.
uint64_t ReadBigEndian64(std::string_view in);

// Returns two lower-case hexadecimal digits for each byte.
std::string ToHex(std::string_view bytes);
// Accepts only text that ToHex can write.
std::optional<std::string> FromHex(std::string_view hex);

// Adds "%XX" for this byte, with upper-case digits.
void AppendPercent(char c, std::string* out);
// Replaces each "%XX" by its byte. Everything else stays.
std::string PercentToBytes(std::string_view text);
// The same for a name or value of a form, where '+' is a space.
std::string FormToBytes(std::string_view text);

}  // namespace kembar
