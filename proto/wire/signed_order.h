// SPDX-License-Identifier: Apache-2.0
// signed_order.h — an operator's own signature of a change of the primary, made with the key of his
// certificate. The new primary puts it into the first record of its epoch. So a node that was away
// can see who has ordered the change, and need not believe the new primary
// (docs/internals/operating-rules.md).
//
// Thread-safety: any thread, after UseTls has returned.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/base/status.h"
#include "replicator/schema/identity.h"

namespace kembar {

inline constexpr size_t kSignedOrderBytesMax = size_t{16} << 10;

// The text that is signed.
std::string OrderText(std::string_view log_uuid, uint64_t epoch, std::string_view primary);

// Signs with this program's certificate. Without TLS the result is empty.
Result<std::string> SignOrder(std::string_view text);
// kInvalid: `order` is no signature of this text, or its certificate is not trusted here now.
Result<Identity> SignerOfOrder(std::string_view order, std::string_view text);

// The same without this program's own files. `pem` has the key and the certificate. An order is the
// base64 of the certificate (DER), a blank, and the base64 of the signature. CertificateOfOrder
// checks only the signature; SignerOfOrder (node/connection/credentials.cc) also checks the trust.
Result<std::string> SignOrderWith(std::string_view pem, std::string_view text);
Result<std::string> CertificateOfOrder(std::string_view order, std::string_view text);  // as PEM

}  // namespace kembar
