// SPDX-License-Identifier: Apache-2.0
// digest.h — SHA-256 (FIPS 180-4, by OpenSSL) as a value type.
#pragma once

#include <array>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct evp_md_ctx_st;  // OpenSSL defines it

namespace kembar {

using Digest = std::array<uint8_t, 32>;

// SHA-256 of the parts, one after the other.
Digest Sha256(std::initializer_list<std::string_view> parts);

// Computes the SHA-256 of parts that arrive one by one.
class Hasher {
 public:
  Hasher();
  void Update(std::string_view part);
  Digest Finish();  // returns the digest of all parts since the last Finish

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

inline std::string_view AsBytes(const Digest& digest) {
  return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}
// `bytes` must be 32 long; the caller has checked.
Digest DigestFromBytes(std::string_view bytes);

std::string ToHex(const Digest& digest);
// Accepts only text that ToHex can write.
std::optional<Digest> DigestFromHex(std::string_view hex);

}  // namespace kembar
