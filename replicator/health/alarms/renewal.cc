// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/renewal.h"

#include <algorithm>

#include "replicator/base/join.h"
#include "replicator/base/time.h"

namespace kembar {

bool IsTemporaryCertificate(std::string_view person_name, int64_t valid_from_us,
                            int64_t valid_until_us) {
  return valid_until_us - valid_from_us < 365 * kDayUs && person_name != "operator" &&
         person_name != "colleague";
}

// The alarms name a day, and not a number of days, so that they are still true after that day.
std::vector<Alarm> RenewalAlarms(const CertificateExpiries& ends, int64_t now_us) {
  const auto is_due = [now_us](int64_t end_us) {
    return end_us < now_us + kRenewSoonDays * kDayUs;
  };
  const auto is_near = [now_us](int64_t end_us) {
    return end_us < now_us + kRenewNowDays * kDayUs;
  };
  const auto day = [](int64_t end_us) {
    return JsonTime(end_us).substr(0, sizeof("2026-11-24") - 1);
  };
  std::vector<Alarm> alarms;
  std::vector<std::string> files;
  int64_t first_us = INT64_MAX;
  for (const auto& [file, end_us] : ends.files) {
    if (!is_due(end_us)) continue;
    files.push_back(file);
    first_us = std::min(first_us, end_us);
  }
  if (!files.empty()) {
    alarms.push_back({is_near(first_us) ? Condition::kRenewNow : Condition::kRenewSoon,
                      {day(first_us), Join(files, ", ")}});
  }
  for (const auto& [institution, end_us] : ends.ca_certificates) {
    if (!is_due(end_us)) continue;
    alarms.push_back({is_near(end_us) ? Condition::kCaExpires : Condition::kCaExpiresSoon,
                      {institution, day(end_us)}});
  }
  if (const auto& page = ends.of_page; page && is_near(page->expires_us)) {
    alarms.push_back(
        {Condition::kPageCertificateExpires, {page->file, day(page->expires_us), page->issuer}});
  }
  return alarms;
}

}  // namespace kembar
