// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/digest.h"

#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>

#include "replicator/base/bytes.h"
#include "replicator/base/check.h"

namespace kembar {

Hasher::Hasher() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  CHECK(EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1);
}

void Hasher::Update(std::string_view part) {
  CHECK(EVP_DigestUpdate(context_.get(), part.data(), part.size()) == 1);
}

Digest Hasher::Finish() {
  Digest out;
  CHECK(EVP_DigestFinal_ex(context_.get(), out.data(), nullptr) == 1);
  CHECK(EVP_DigestInit_ex(context_.get(), nullptr, nullptr) == 1);
  return out;
}

// OpenSSL 3 prefers EVP to these functions. But EVP allocates and looks its provider up for each
// hash, which costs as much as hashing a small record. Both run the same code for the blocks.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
Digest Sha256(std::initializer_list<std::string_view> parts) {
  SHA256_CTX context;
  CHECK(SHA256_Init(&context) == 1);
  for (std::string_view part : parts) CHECK(SHA256_Update(&context, part.data(), part.size()) == 1);
  Digest out;
  CHECK(SHA256_Final(out.data(), &context) == 1);
  return out;
}
#pragma GCC diagnostic pop

Digest DigestFromBytes(std::string_view bytes) {
  Digest out;
  CHECK(bytes.size() == out.size());
  std::copy(bytes.begin(), bytes.end(), out.begin());
  return out;
}

std::string ToHex(const Digest& digest) { return ToHex(AsBytes(digest)); }

std::optional<Digest> DigestFromHex(std::string_view hex) {
  // A table, because no branch can predict the digits of a hash.
  static constexpr uint8_t kNoDigit = 0xff;
  static constexpr auto kValues = [] {
    std::array<uint8_t, 256> values{};
    values.fill(kNoDigit);
    for (uint8_t n = 0; n < 16; ++n) values[static_cast<uint8_t>("0123456789abcdef"[n])] = n;
    return values;
  }();
  Digest out;
  if (hex.size() != 2 * out.size()) return std::nullopt;
  for (size_t i = 0; i < out.size(); ++i) {
    const uint8_t high = kValues[static_cast<uint8_t>(hex[2 * i])];
    const uint8_t low = kValues[static_cast<uint8_t>(hex[2 * i + 1])];
    if (high == kNoDigit || low == kNoDigit) return std::nullopt;
    out[i] = static_cast<uint8_t>(high << 4 | low);
  }
  return out;
}

}  // namespace kembar
