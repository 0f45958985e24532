// SPDX-License-Identifier: Apache-2.0
// ed25519.h — Ed25519 signatures (RFC 8032), by OpenSSL. A signature needs no random numbers.
//
// Pure; any thread may use a key.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

struct evp_pkey_st;  // OpenSSL defines it

namespace kembar {

inline constexpr size_t kEd25519KeyBytes = 32;  // of a seed, and of a public key
inline constexpr size_t kEd25519SignatureBytes = 64;

class Ed25519Key {
 public:
  // `seed` is the private key: kEd25519KeyBytes random bytes (CHECKed).
  explicit Ed25519Key(std::string_view seed);
  std::string PublicKey() const;
  std::string Sign(std::string_view message) const;

 private:
  std::shared_ptr<evp_pkey_st> key_;
};

// Accepts any bytes.
bool Ed25519Verifies(std::string_view public_key, std::string_view message,
                     std::string_view signature);

}  // namespace kembar
