// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/identity.h"

#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cctype>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "replicator/base/utf8.h"

namespace kembar {
namespace {

template <auto free>
struct Free {
  template <class T>
  void operator()(T* value) const {
    free(value);
  }
};
using Certificate = std::unique_ptr<X509, Free<X509_free>>;
using Input = std::unique_ptr<BIO, Free<BIO_free>>;
using OwnedKey = std::unique_ptr<EVP_PKEY, Free<EVP_PKEY_free>>;
using Names = std::unique_ptr<GENERAL_NAMES, Free<GENERAL_NAMES_free>>;

Input Open(std::string_view pem) {
  return Input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

// All certificates of a text, in order.
std::vector<Certificate> ReadCertificates(std::string_view pem) {
  std::vector<Certificate> all;
  const Input in = Open(pem);
  while (X509* next = PEM_read_bio_X509(in.get(), nullptr, nullptr, nullptr))
    all.emplace_back(next);
  return all;
}

Result<Certificate> ReadCertificate(std::string_view pem) {
  std::vector<Certificate> all = ReadCertificates(pem);
  if (all.empty()) return Status(Code::kInvalid, Msg("it holds no certificate"));
  return std::move(all.front());
}

// The URIs among the names of a certificate.
std::vector<std::string> UrisOf(X509* certificate) {
  std::vector<std::string> uris;
  const Names names(static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    const GENERAL_NAME* name = sk_GENERAL_NAME_value(names.get(), i);
    if (name->type != GEN_URI) continue;
    const ASN1_IA5STRING* uri = name->d.uniformResourceIdentifier;
    uris.emplace_back(reinterpret_cast<const char*>(ASN1_STRING_get0_data(uri)),
                      static_cast<size_t>(ASN1_STRING_length(uri)));
  }
  return uris;
}

// A hub trusts hundreds of authorities, and reading them would cost each handshake a tenth of a
// second. So the last text stays in memory, parsed.
bool IsSignedBy(X509* leaf, const std::string& institution, std::string_view authorities) {
  struct Parsed {
    std::mutex mutex;
    std::string text;
    std::multimap<std::vector<std::string>, Certificate> by_uris;
  };
  static Parsed* const kLast = new Parsed;  // threads may use it while the program ends
  const std::lock_guard lock(kLast->mutex);
  if (kLast->text != authorities) {
    kLast->text = authorities;
    kLast->by_uris.clear();
    for (Certificate& one : ReadCertificates(authorities))
      kLast->by_uris.emplace(UrisOf(one.get()), std::move(one));
  }
  const auto [first, end] =
      kLast->by_uris.equal_range({std::string(kIdentityScheme) + institution});
  return std::any_of(first, end, [leaf](const auto& authority) {
    return X509_verify(leaf, X509_get0_pubkey(authority.second.get())) == 1;
  });
}

// The serial number is written as `openssl x509 -serial` prints it. A fingerprint is not enough:
// the owner of a certificate can change the bytes of its signature, and it stays valid.
bool IsRevoked(X509* leaf, const std::string& uri, std::string_view authorities) {
  const std::unique_ptr<BIGNUM, Free<BN_free>> serial(
      ASN1_INTEGER_to_BN(X509_get0_serialNumber(leaf), nullptr));
  char* const digits = serial ? BN_bn2hex(serial.get()) : nullptr;
  if (digits == nullptr) return true;
  const std::string line = "revoked " + uri + " " + digits;
  OPENSSL_free(digits);
  for (size_t at = 0; (at = authorities.find(line, at)) != std::string_view::npos;) {
    at += line.size();
    if (at == authorities.size()) return true;
    if (std::isxdigit(static_cast<unsigned char>(authorities[at])) == 0) return true;
  }
  return false;
}

}  // namespace

Result<Identity> Identify(std::string_view certificate, std::string_view authorities) {
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  const std::vector<std::string> uris = UrisOf(leaf.get());
  if (uris.size() != 1) {
    return Status(Code::kInvalid, Msg("it has {} URIs and must have exactly one", {uris.size()}));
  }
  ASSIGN_OR_RETURN(Identity identity, ParseIdentity(uris.front()));
  if (IsRevoked(leaf.get(), uris.front(), authorities)) {
    return Status(Code::kInvalid, Msg("it is revoked"), Msg("make a new one: kembar-certificates"));
  }
  if (IsSignedBy(leaf.get(), identity.institution, authorities)) return identity;
  return Status(Code::kInvalid,
                Msg("no authority of {} that is known here has signed it", {identity.institution}),
                Msg("add that institution's authority to the file of authorities"));
}

Result<std::string> InstitutionOf(std::string_view authority) {
  ASSIGN_OR_RETURN(const Certificate certificate, ReadCertificate(authority));
  const std::vector<std::string> uris = UrisOf(certificate.get());
  if (uris.size() == 1 && uris.front().starts_with(kIdentityScheme)) {
    std::string institution = uris.front().substr(kIdentityScheme.size());
    if (IsPlainName(institution, kIdentityPartBytesMax)) return institution;
  }
  return Status(Code::kInvalid, Msg("it is not the authority of an institution"));
}

Result<int64_t> SecondsValid(std::string_view certificate) {
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  int days = 0, seconds = 0;  // they stay 0 if the time is wrong
  ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(leaf.get()));
  const int64_t left = int64_t{days} * 86'400 + seconds;
  if (left <= 0) {
    return Status(Code::kInvalid, Msg("it has expired"), Msg("renew it: kembar-certificates"));
  }
  if (X509_cmp_current_time(X509_get0_notBefore(leaf.get())) > 0) {
    return Status(Code::kInvalid, Msg("it is not valid yet"),
                  Msg("is the clock of this machine right?"));
  }
  return left;
}

bool IsKeyOf(std::string_view key, std::string_view certificate) {
  const Result<Certificate> leaf = ReadCertificate(certificate);
  const auto no_passphrase = [](char*, int, int, void*) { return 0; };
  const OwnedKey read(PEM_read_bio_PrivateKey(Open(key).get(), nullptr, no_passphrase, nullptr));
  return leaf.ok() && read && X509_check_private_key(leaf->get(), read.get()) == 1;
}

}  // namespace kembar
