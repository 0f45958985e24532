// SPDX-License-Identifier: Apache-2.0
// renewal.h — alarms about the expiry of CAs, and of certificates that no running program uses.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "replicator/health/conditions.h"

namespace kembar {

// An end is a warning from the first time before it, and critical from the second.
inline constexpr int64_t kRenewSoonDays = 30, kRenewNowDays = 7;

inline constexpr MsgPattern kRenewSite = MsgPattern(
    "on that server, with the offline key: sudo kembar-certificates renew /DISK/authority.key");
inline constexpr MsgPattern kRenewCaAdvice = MsgPattern(
    "at that institution: sudo kembar-certificates renew /DISK/authority.key. Then bring its "
    "authority.pem to the other machines, as that command says");

// In microseconds since 1970.
struct CertificateExpiries {
  std::map<std::string, int64_t> files = {};            // by the name of the file
  std::map<std::string, int64_t> ca_certificates = {};  // by institution
};

// One alarm for all files, because one command renews them, and one for each CA.
std::vector<Alarm> RenewalAlarms(const CertificateExpiries& ends, int64_t now_us);

}  // namespace kembar
