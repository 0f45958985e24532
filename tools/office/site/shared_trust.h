// SPDX-License-Identifier: Apache-2.0
// shared_trust.h — keeps a join from giving back access that was ended. An institution's
// revocations travel behind its CAs in Site.authority, where releases up to 0.7.0 ignore them. And
// a CA that was distrusted here does not come back unnoticed.
//
// Thread-safety: none.
#pragma once

#include <string>

#include "replicator/base/status.h"

namespace kembar::office {

// The revocations of this institution in `pem`, as lines of authorities.pem.
std::string RevocationLinesOf(const std::string& pem, const std::string& institution);

// Adds the revocations of this institution that `more` has and `pem` lacks. Two sites of one
// institution have the same names, so it omits any that would refuse a certificate in `dir`.
Result<std::string> WithRevocations(std::string pem, const std::string& more,
                                    const std::string& institution, const std::string& dir);
// A warning that names what it also omits: times in the future, and too many. Empty: nothing.
Msg RevocationsLeftOut(const std::string& more);

// The CAs of this institution in `brought`, except those that were distrusted in `pem`.
std::string WithoutDistrustedCas(const std::string& brought, const std::string& institution,
                                 const std::string& pem);

}  // namespace kembar::office
