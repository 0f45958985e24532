// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/ed25519.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include "replicator/base/check.h"

namespace kembar {
namespace {

using SignatureContext = std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)>;

const unsigned char* UnsignedBytes(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

Ed25519Key::Ed25519Key(std::string_view seed)
    : key_(
          EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, UnsignedBytes(seed), seed.size()),
          EVP_PKEY_free) {
  CHECK(key_ != nullptr);
}

std::string Ed25519Key::PublicKey() const {
  std::string bytes(kEd25519KeyBytes, '\0');
  size_t size = bytes.size();
  auto* const out = reinterpret_cast<unsigned char*>(bytes.data());
  CHECK(EVP_PKEY_get_raw_public_key(key_.get(), out, &size) == 1);
  return bytes;
}

std::string Ed25519Key::Sign(std::string_view message) const {
  std::string signature(kEd25519SignatureBytes, '\0');
  size_t size = signature.size();
  auto* const out = reinterpret_cast<unsigned char*>(signature.data());
  const SignatureContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  CHECK(context != nullptr);
  CHECK(EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get()) == 1);
  CHECK(EVP_DigestSign(context.get(), out, &size, UnsignedBytes(message), message.size()) == 1);
  return signature;
}

bool Ed25519Verifies(std::string_view public_key, std::string_view message,
                     std::string_view signature) {
  if (public_key.size() != kEd25519KeyBytes || signature.size() != kEd25519SignatureBytes) {
    return false;
  }
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(
      EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, UnsignedBytes(public_key),
                                  public_key.size()),
      EVP_PKEY_free);
  const SignatureContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  const bool holds =
      key != nullptr && context != nullptr &&
      EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
      EVP_DigestVerify(context.get(), UnsignedBytes(signature), signature.size(),
                       UnsignedBytes(message), message.size()) == 1;
  if (!holds) ERR_clear_error();  // or the thread's next user of OpenSSL would find it
  return holds;
}

}  // namespace kembar
