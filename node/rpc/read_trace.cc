// SPDX-License-Identifier: Apache-2.0
#include "node/rpc/read_trace.h"

#include <algorithm>
#include <array>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/service/mutex.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar {

bool ReadersOfHour::Add(const std::string& caller, const std::string& log, int64_t now_us) {
  const int64_t hour = now_us / 3'600'000'000;
  if (std::exchange(hour_, hour) != hour || readers_.size() > kReadersMax) readers_.clear();
  return readers_.emplace(caller, log).second;
}

bool IsOnlyBookkeeping(std::string_view package, std::string_view prefix) {
  constexpr auto kBookkeeping = std::to_array<std::string_view>(
      {kWriterPrefix, kProgressPrefix, kTroublePrefix, kTransactionPrefix, kIdentityPrefix,
       kMountsPrefix, kRetiredPrefix, kStandbyPrefix, kMappingPrefix, kIncidentItems, kAuditPrefix,
       kDrillPrefix, kReadinessPrefix, kArchivePrefix, kAcknowledgedPrefix, kAccountPrefix,
       kPageSettingsItem});
  const auto covers = [prefix](std::string_view own) { return prefix.starts_with(own); };
  return package == kNoPackage && std::ranges::any_of(kBookkeeping, covers);
}

void TraceReading(const std::string& caller, const std::string& log) {
  static Mutex mutex;
  static ReadersOfHour readers;
  const MutexLock lock(&mutex);
  if (readers.Add(caller, log, WallUs())) LogAlways("data_read caller=" + caller + " log=" + log);
}

}  // namespace kembar
