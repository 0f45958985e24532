// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/signed_order.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <memory>
#include <optional>

#include "replicator/base/base64.h"

namespace kembar {
namespace {

using OrderBuffer = std::unique_ptr<BIO, int (*)(BIO*)>;
using OrderCertificate = std::unique_ptr<X509, void (*)(X509*)>;
using OrderContext = std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)>;

OrderBuffer BufferOf(std::string_view bytes) {
  return {BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), BIO_free};
}

// Returns what `write` puts into a buffer; empty: it has failed.
std::string WrittenBy(int (*write)(BIO*, const X509*), const X509* certificate) {
  const OrderBuffer buffer(BIO_new(BIO_s_mem()), BIO_free);
  BUF_MEM* bytes = nullptr;
  if (write(buffer.get(), certificate) != 1) return {};
  BIO_get_mem_ptr(buffer.get(), &bytes);
  return {bytes->data, bytes->length};
}

const unsigned char* OrderBytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

Status OrderError(const Msg& why) {
  ERR_clear_error();
  return {Code::kInvalid, why};
}

}  // namespace

std::string OrderText(std::string_view log_uuid, uint64_t epoch, std::string_view primary) {
  return "kembar-order/v1\n" + std::string(log_uuid) + "\n" + std::to_string(epoch) + "\n" +
         std::string(primary) + "\n";
}

// OpenSSL chooses the hash: SHA-256 for ECDSA and RSA, and none for Ed25519.
Result<std::string> SignOrderWith(std::string_view pem, std::string_view text) {
  const auto no_passphrase = [](char*, int, int, void*) { return 0; };
  const std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)> key(
      PEM_read_bio_PrivateKey(BufferOf(pem).get(), nullptr, no_passphrase, nullptr), EVP_PKEY_free);
  const OrderCertificate certificate(
      PEM_read_bio_X509(BufferOf(pem).get(), nullptr, nullptr, nullptr), X509_free);
  if (!key || !certificate) return OrderError(Msg("the certificate or its key cannot be read"));
  std::string signature(static_cast<size_t>(EVP_PKEY_get_size(key.get())), '\0');
  size_t size = signature.size();
  const OrderContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key.get()) != 1 ||
      EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size,
                     OrderBytes(text), text.size()) != 1) {
    return OrderError(Msg("the key of the certificate cannot sign the order"));
  }
  signature.resize(size);
  return ToBase64(WrittenBy(i2d_X509_bio, certificate.get())) + " " + ToBase64(signature);
}

Result<std::string> CertificateOfOrder(std::string_view order, std::string_view text) {
  const size_t space = order.find(' ');
  if (space == std::string_view::npos || order.size() > kSignedOrderBytesMax) {
    return OrderError(Msg("the order is malformed"));
  }
  const std::optional<std::string> der = FromBase64(order.substr(0, space));
  const std::optional<std::string> signature = FromBase64(order.substr(space + 1));
  if (!der || !signature) return OrderError(Msg("the order is malformed"));
  const OrderCertificate certificate(d2i_X509_bio(BufferOf(*der).get(), nullptr), X509_free);
  EVP_PKEY* const key = certificate ? X509_get0_pubkey(certificate.get()) : nullptr;
  const OrderContext context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (key == nullptr || EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key) != 1 ||
      EVP_DigestVerify(context.get(), OrderBytes(*signature), signature->size(), OrderBytes(text),
                       text.size()) != 1) {
    return OrderError(Msg("the signature of the order is wrong"));
  }
  return WrittenBy(PEM_write_bio_X509, certificate.get());
}

}  // namespace kembar
