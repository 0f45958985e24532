// SPDX-License-Identifier: Apache-2.0
#include "proto/wire/identity.h"

#include <absl/strings/ascii.h>
#include <openssl/bio.h>
#include <openssl/bn.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <vector>

#include "proto/wire/revocations.h"
#include "replicator/base/cause.h"
#include "replicator/base/digest.h"
#include "replicator/base/time.h"
#include "replicator/base/utf8.h"
#include "replicator/health/alarms/renewal.h"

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

// 0: the time is wrong.
int64_t CertificateTimeUs(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) return 0;
  return int64_t{::timegm(&parts)} * 1'000'000;
}

int64_t NotAfterUs(const X509* certificate) {
  return CertificateTimeUs(X509_get0_notAfter(certificate));
}

// The clock is named without its time of day, so that a repeated error stays the same text.
Msg ValidityAndToday(const X509* certificate) {
  return Msg("it is valid from {} to {}, and the clock of this machine says that today is {}",
             {FormatTime(CertificateTimeUs(X509_get0_notBefore(certificate))),
              FormatTime(NotAfterUs(certificate)),
              FormatTime(int64_t{std::time(nullptr)} * 1'000'000, "%Y-%m-%d")});
}

// A hub trusts hundreds of CAs, and reading them would cost each handshake a tenth of a second. So
// the last text stays in memory, parsed.
struct ParsedCas {
  std::string text;
  std::multimap<std::vector<std::string>, Certificate> by_uris;
  Revocations revocations;
};

std::shared_ptr<const ParsedCas> ParseCas(std::string_view trusted_cas) {
  struct Last {
    std::mutex mutex;
    std::shared_ptr<const ParsedCas> parsed;
  };
  static Last* const kLast = new Last;  // threads may use it while the program ends
  const std::lock_guard lock(kLast->mutex);
  if (kLast->parsed && kLast->parsed->text == trusted_cas) return kLast->parsed;
  const auto parsed = std::make_shared<ParsedCas>();
  parsed->text = trusted_cas;
  std::set<std::string> institutions;
  for (Certificate& one : ReadCertificates(trusted_cas)) {
    std::vector<std::string> uris = UrisOf(one.get());
    if (uris.size() == 1 && uris.front().starts_with(kIdentityScheme))
      institutions.insert(uris.front().substr(kIdentityScheme.size()));
    parsed->by_uris.emplace(std::move(uris), std::move(one));
  }
  parsed->revocations = Revocations(trusted_cas, institutions);
  return kLast->parsed = parsed;
}

// Returns the last expiry of the CAs that have signed `leaf`; nothing: none has.
std::optional<int64_t> EndOfSigner(X509* leaf, const std::string& institution,
                                   const ParsedCas& trusted_cas) {
  const auto [first, end] =
      trusted_cas.by_uris.equal_range({std::string(kIdentityScheme) + institution});
  std::optional<int64_t> last_us;
  for (auto one = first; one != end; ++one) {
    X509* const ca_certificate = one->second.get();
    if (X509_verify(leaf, X509_get0_pubkey(ca_certificate)) != 1) continue;
    last_us = std::max(last_us.value_or(0), NotAfterUs(ca_certificate));
  }
  return last_us;
}

Result<Identity> IdentityIn(X509* leaf) {
  const std::vector<std::string> uris = UrisOf(leaf);
  if (uris.size() == 1) return ParseIdentity(uris.front());
  return Status(Code::kInvalid, Msg("it has {} URIs and must have exactly one", {uris.size()}));
}

// Empty: the key cannot be read, so it verifies no signature either.
std::string KeyIdOfCa(X509* ca_certificate) {
  constexpr size_t kDigits = 24;
  const Input out(BIO_new(BIO_s_mem()));
  EVP_PKEY* const key = X509_get0_pubkey(ca_certificate);
  if (!out || key == nullptr || PEM_write_bio_PUBKEY(out.get(), key) != 1) return {};
  char* pem = nullptr;
  const auto size = static_cast<size_t>(BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, &pem));
  return ToHex(Sha256({std::string_view(pem, size)})).substr(0, kDigits);
}

std::string DistinguishedName(const X509_NAME* name) {
  const Input out(BIO_new(BIO_s_mem()));
  if (!out || X509_NAME_print_ex(out.get(), name, 0, XN_FLAG_RFC2253) <= 0) return {};
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, &text));
  return {text, size};
}

// A fingerprint would not do in the place of the serial number: the owner of a certificate can
// change the bytes of its signature, and it stays valid.
Result<IssuedCertificate> DescribeLeaf(std::string_view certificate, const ParsedCas& trusted_cas) {
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  IssuedCertificate issued;
  ASSIGN_OR_RETURN(issued.who, IdentityIn(leaf.get()));
  issued.issued_us = CertificateTimeUs(X509_get0_notBefore(leaf.get()));
  const std::unique_ptr<BIGNUM, Free<BN_free>> serial(
      ASN1_INTEGER_to_BN(X509_get0_serialNumber(leaf.get()), nullptr));
  char* const digits = serial ? BN_bn2hex(serial.get()) : nullptr;
  if (digits == nullptr) return Status(Code::kInvalid, Msg("it holds no certificate"));
  issued.serial = absl::AsciiStrToLower(digits);
  OPENSSL_free(digits);
  const auto [first, end] =
      trusted_cas.by_uris.equal_range({std::string(kIdentityScheme) + issued.who.institution});
  for (auto one = first; one != end && issued.issuer.empty(); ++one) {
    X509* const ca_certificate = one->second.get();
    if (X509_verify(leaf.get(), X509_get0_pubkey(ca_certificate)) == 1)
      issued.issuer = KeyIdOfCa(ca_certificate);
  }
  return issued;
}

Status NoKnownSigner(const Identity& who) {
  return {Code::kInvalid, Msg("no CA of {} that is known here has signed it", {who.institution}),
          Msg("add that institution's CA to the file of authorities")};
}

}  // namespace

Result<Identity> Identify(std::string_view certificate, std::string_view trusted_cas) {
  const auto parsed = ParseCas(trusted_cas);
  ASSIGN_OR_RETURN(const IssuedCertificate leaf, DescribeLeaf(certificate, *parsed));
  if (parsed->revocations.Has(leaf.who, leaf.serial, leaf.issuer) ||
      parsed->revocations.HasName(leaf.who, leaf.issued_us, leaf.issuer)) {
    return Status(Code::kInvalid, Msg("it is revoked"), Msg("make a new one: kembar-certificates"));
  }
  if (leaf.issuer.empty()) return NoKnownSigner(leaf.who);
  return leaf.who;
}

Result<IssuedCertificate> DescribeIssued(std::string_view certificate,
                                         std::string_view trusted_cas) {
  ASSIGN_OR_RETURN(IssuedCertificate leaf, DescribeLeaf(certificate, *ParseCas(trusted_cas)));
  if (leaf.issuer.empty()) return NoKnownSigner(leaf.who);
  return leaf;
}

std::string WithoutKey(std::string_view pem) {
  const Result<Certificate> leaf = ReadCertificate(pem);
  const Input out(BIO_new(BIO_s_mem()));
  if (!leaf.ok() || !out || PEM_write_bio_X509(out.get(), leaf->get()) != 1) return {};
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, &text));
  return {text, size};
}

Status CheckRevocations(std::string_view trusted_cas) {
  return ParseCas(trusted_cas)->revocations.mistake();
}

Result<Identity> ClaimedIdentity(std::string_view certificate) {
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  return IdentityIn(leaf.get());
}

Result<CertificateFacts> FactsOfCertificate(std::string_view certificate) {
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  return CertificateFacts{DistinguishedName(X509_get_subject_name(leaf.get())),
                          DistinguishedName(X509_get_issuer_name(leaf.get())),
                          CertificateTimeUs(X509_get0_notBefore(leaf.get())),
                          NotAfterUs(leaf.get())};
}

std::vector<TrustedCa> ListCas(std::string_view trusted_cas) {
  const auto parsed = ParseCas(trusted_cas);
  std::vector<TrustedCa> cas;
  for (const auto& [uris, one] : parsed->by_uris) {
    if (uris.size() != 1 || !uris.front().starts_with(kIdentityScheme)) continue;
    const TrustedCa ca{uris.front().substr(kIdentityScheme.size()), KeyIdOfCa(one.get()),
                       CertificateTimeUs(X509_get0_notBefore(one.get())), NotAfterUs(one.get())};
    if (ca.key_id.empty() || !IsPlainName(ca.institution, kIdentityPartBytesMax)) continue;
    const auto same = std::ranges::find_if(cas, [&ca](const TrustedCa& other) {
      return other.key_id == ca.key_id && other.institution == ca.institution;
    });
    if (same == cas.end()) {
      cas.push_back(ca);
      continue;
    }
    same->created_us = std::min(same->created_us, ca.created_us);
    same->expires_us = std::max(same->expires_us, ca.expires_us);
  }
  return cas;
}

std::map<std::string, std::string> CasByInstitution(std::string_view trusted_cas) {
  const auto parsed = ParseCas(trusted_cas);
  std::map<std::string, std::string> cas;
  for (const auto& [uris, one] : parsed->by_uris) {
    if (uris.size() != 1 || !uris.front().starts_with(kIdentityScheme)) continue;
    const std::string institution = uris.front().substr(kIdentityScheme.size());
    if (!IsPlainName(institution, kIdentityPartBytesMax)) continue;
    const Input out(BIO_new(BIO_s_mem()));
    if (!out || PEM_write_bio_X509(out.get(), one.get()) != 1) continue;
    char* pem = nullptr;
    const auto size = static_cast<size_t>(BIO_ctrl(out.get(), BIO_CTRL_INFO, 0, &pem));
    cas[institution].append(pem, size);
  }
  return cas;
}

std::string IssuerKeyId(std::string_view certificate, std::string_view trusted_cas) {
  const Result<IssuedCertificate> leaf = DescribeIssued(certificate, trusted_cas);
  return leaf.ok() ? leaf->issuer : "";
}

Result<std::string> InstitutionOf(std::string_view ca_certificate) {
  ASSIGN_OR_RETURN(const Certificate certificate, ReadCertificate(ca_certificate));
  const std::vector<std::string> uris = UrisOf(certificate.get());
  if (uris.size() == 1 && uris.front().starts_with(kIdentityScheme)) {
    std::string institution = uris.front().substr(kIdentityScheme.size());
    if (IsPlainName(institution, kIdentityPartBytesMax)) return institution;
  }
  return Status(Code::kInvalid, Msg("it is not the CA of an institution"));
}

Result<int64_t> SecondsValid(std::string_view certificate) {
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  int days = 0, seconds = 0;  // they stay 0 if the time is wrong
  ASN1_TIME_diff(&days, &seconds, nullptr, X509_get0_notAfter(leaf.get()));
  const int64_t left = int64_t{days} * 86'400 + seconds;
  if (left <= 0) {
    return Status(
               Code::kInvalid, Msg("it has expired") + ": " + ValidityAndToday(leaf.get()),
               Msg("if today's date is wrong, correct the clock; otherwise, {}", {Msg(kRenewSite)}))
        .Because(Cause::kCertificateExpired);
  }
  if (X509_cmp_current_time(X509_get0_notBefore(leaf.get())) > 0) {
    return Status(Code::kInvalid, Msg("it is not valid yet") + ": " + ValidityAndToday(leaf.get()),
                  Msg("correct the clock"))
        .Because(Cause::kClockWrong)
        .Fix("timedatectl set-ntp true");
  }
  return left;
}

Result<int64_t> CertificateExpiryUs(std::string_view certificate) {
  ASSIGN_OR_RETURN(const Certificate read, ReadCertificate(certificate));
  return NotAfterUs(read.get());
}

Result<int64_t> CaExpiryUs(std::string_view certificate, std::string_view trusted_cas) {
  ASSIGN_OR_RETURN(const Identity who, Identify(certificate, trusted_cas));
  ASSIGN_OR_RETURN(const Certificate leaf, ReadCertificate(certificate));
  return EndOfSigner(leaf.get(), who.institution, *ParseCas(trusted_cas)).value_or(0);
}

bool HaveSameKey(std::string_view one, std::string_view other) {
  const Result<Certificate> a = ReadCertificate(one), b = ReadCertificate(other);
  if (!a.ok() || !b.ok()) return false;
  const EVP_PKEY* const first = X509_get0_pubkey(a->get());
  const EVP_PKEY* const second = X509_get0_pubkey(b->get());
  return first != nullptr && second != nullptr && EVP_PKEY_eq(first, second) == 1;
}

bool IsKeyOf(std::string_view key, std::string_view certificate) {
  const Result<Certificate> leaf = ReadCertificate(certificate);
  const auto no_passphrase = [](char*, int, int, void*) { return 0; };
  const OwnedKey read(PEM_read_bio_PrivateKey(Open(key).get(), nullptr, no_passphrase, nullptr));
  return leaf.ok() && read && X509_check_private_key(leaf->get(), read.get()) == 1;
}

}  // namespace kembar
