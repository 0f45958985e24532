// SPDX-License-Identifier: Apache-2.0
// renewal.h — alarms about the expiry of CAs, and of certificates that no running program uses.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"

namespace kembar {

// An end is a warning from the first time before it, and critical from the second.
inline constexpr int64_t kRenewSoonDays = 30, kRenewNowDays = 7;

inline constexpr MsgPattern kRenewSite = MsgPattern(
    "on that server, with the offline key: sudo kembar-certificates renew /DISK/authority.key");
inline constexpr MsgPattern kRenewCaAdvice = MsgPattern(
    "at that institution: sudo kembar-certificates renew /DISK/authority.key. Then bring its "
    "authority.pem to the other machines, as that command says");

// A certificate of the committee's page that Kembar has not made. A public CA's client renews it
// when a third of its time is left, so it is watched only in its last kRenewNowDays.
struct PublicCertificate {
  std::string file, issuer;
  int64_t expires_us = 0;
};

// In microseconds since 1970.
struct CertificateExpiries {
  std::map<std::string, int64_t> files = {};            // by the name of the file
  std::map<std::string, int64_t> ca_certificates = {};  // by institution
  std::optional<PublicCertificate> of_page = {};
};

// A person's certificate for less than a year is meant to expire, so it is neither watched nor
// renewed. That never applies to the two people of `init`. certificates.sh has the same rule.
bool IsTemporaryCertificate(std::string_view person_name, int64_t valid_from_us,
                            int64_t valid_until_us);

// One alarm for all files, because one command renews them, and one for each CA.
std::vector<Alarm> RenewalAlarms(const CertificateExpiries& ends, int64_t now_us);

}  // namespace kembar
