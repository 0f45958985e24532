// SPDX-License-Identifier: Apache-2.0
// identity.h — the identity that a certificate proves.
//
// Each institution has a CA of its own. The CA's certificate names the institution as a URI,
// "spiffe://tebo.go.id". Each certificate that it signs names one machine or one person of that
// institution: "spiffe://tebo.go.id/node/tebo". A CA can vouch for its own institution only, so two
// institutions need not trust each other's CA.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"
#include "replicator/schema/identity.h"

namespace kembar {

// Returns the identity in `certificate`, if a CA of its institution among `trusted_cas` has signed
// it. Both are PEM. It must not be revoked in `trusted_cas` (revocations.h).
// This function does not check whether it is valid today. kInvalid says what is wrong.
Result<Identity> Identify(std::string_view certificate, std::string_view trusted_cas);
// kInvalid: a revocation among the CAs cannot be read (revocations.h).
Status CheckRevocations(std::string_view trusted_cas);

// The name in a certificate. It proves nothing, because no signature is checked.
Result<Identity> ClaimedIdentity(std::string_view certificate);

// What a certificate says of itself. The names are those of RFC 2253, such as
// "CN=tebo,O=tebo.go.id". Anybody can choose them, and they may be long.
struct CertificateFacts {
  std::string subject, issuer;
  int64_t valid_from_us = 0, valid_until_us = 0;
};
Result<CertificateFacts> FactsOfCertificate(std::string_view certificate);

struct TrustedCa {
  std::string institution;
  std::string key_id;  // as kembar-certificates computes it; a renewal does not change it
  int64_t created_us = 0, expires_us = 0;
};
// The CAs in a PEM text, by institution. A renewed CA is listed once.
std::vector<TrustedCa> ListCas(std::string_view trusted_cas);
// The certificates of each institution's CAs as PEM, with all copies of a renewed one.
std::map<std::string, std::string> CasByInstitution(std::string_view trusted_cas);
// The key ID of the CA that has issued a certificate, even a revoked one. Empty: none of these has.
std::string IssuerKeyId(std::string_view certificate, std::string_view trusted_cas);

// What a revocation can name of a certificate.
struct IssuedCertificate {
  Identity who;
  std::string issuer;  // as IssuerKeyId
  std::string serial;  // hexadecimal, in small letters
  int64_t issued_us = 0;
};
// It may be revoked or expired. kInvalid: no CA of its institution has signed it.
Result<IssuedCertificate> DescribeIssued(std::string_view certificate,
                                         std::string_view trusted_cas);
// The first certificate of a PEM text, and nothing else. Empty: it has none.
std::string WithoutKey(std::string_view pem);

// The institution of a CA (PEM), such as "tebo.go.id". kInvalid: it is not a CA.
Result<std::string> InstitutionOf(std::string_view ca_certificate);

// Seconds until the certificate expires. kInvalid: it is not a certificate, or is not valid now.
Result<int64_t> SecondsValid(std::string_view certificate);
// When the certificate expires or has expired, in microseconds since 1970.
Result<int64_t> CertificateExpiryUs(std::string_view certificate);
// The same for the CA that has signed it. A renewed CA keeps its key, so several of `trusted_cas`
// may fit. The one that expires last counts. kInvalid: none has signed it.
Result<int64_t> CaExpiryUs(std::string_view certificate, std::string_view trusted_cas);
// Whether two certificates have the same key, as a CA has before and after its renewal.
bool HaveSameKey(std::string_view one, std::string_view other);
// Whether `key` (PEM, without a passphrase) is the private key of `certificate`.
bool IsKeyOf(std::string_view key, std::string_view certificate);

}  // namespace kembar
