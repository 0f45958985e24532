// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/harm.h"

#include <algorithm>
#include <ranges>
#include <sstream>

#include "replicator/base/msg.h"
#include "tools/common/sql/sql.h"

namespace kembar::agent {
namespace {

// A healthy slot keeps this much, too, and dropping it would free nothing.
constexpr uint64_t kWorthDroppingBytes = uint64_t{32} << 20;
constexpr uint64_t kFreeSpaceUsualBytes = uint64_t{5} << 30;
constexpr uint64_t kKeptBlindlyBytes = uint64_t{32} << 30;

std::string WholeMiB(uint64_t bytes) { return std::to_string(bytes >> 20); }

bool IsAtOrBelow(const std::string& path, const std::string& directory) {
  return directory == "/" || (path + "/").starts_with(directory + "/");
}

}  // namespace

uint64_t ServerFacts::RetainedBytes() const {
  uint64_t most = 0;
  for (const KembarSlot& slot : slots) {
    if (slot.own) most = std::max(most, slot.retained_bytes);
  }
  return most;
}

uint64_t FreeSpaceLimit(const WalDisk& disk, const common::PostgresConfig& config) {
  if (config.wal_free_min_bytes > 0) return config.wal_free_min_bytes;
  return std::min(kFreeSpaceUsualBytes, disk.total_bytes / 5);
}

uint64_t KeptWalLimit(const ServerFacts& facts, const common::PostgresConfig& config) {
  if (config.retained_wal_max_bytes > 0) return config.retained_wal_max_bytes;
  // A fixed limit is the last resort, where neither the server nor a measured disk gives one. It
  // lies above the critical alarm, so that people are warned first.
  if (facts.limits_wal || (facts.disk && facts.disk->certain)) return 0;
  return std::max(kKeptBlindlyBytes, 2 * config.retained_wal_critical_bytes);
}

bool FillsDisk(const KembarSlot& slot, const ServerFacts& facts,
               const common::PostgresConfig& config) {
  const uint64_t kept = slot.retained_bytes;
  if (const uint64_t limit = KeptWalLimit(facts, config); limit > 0 && kept >= limit) return true;
  if (!facts.disk || facts.disk->free_bytes >= FreeSpaceLimit(*facts.disk, config)) return false;
  // A disk may be nearly full for other reasons. The capture goes on while its share is small.
  return kept >= std::max(kWorthDroppingBytes, facts.disk->free_bytes / 2);
}

std::vector<KembarSlot> SlotsToGiveUp(const ServerFacts& facts,
                                      const common::PostgresConfig& config) {
  std::vector<KembarSlot> slots;
  if (!config.guard) return slots;
  const bool awaited = NamesStandby(facts.standby_names, config.application_name);
  for (const KembarSlot& slot : facts.slots) {
    // Nobody knows the name of the agent of another slot, so any standby may be that agent.
    const bool may_go = slot.own ? !awaited : !slot.active && facts.standby_names.empty();
    if (may_go && FillsDisk(slot, facts, config)) slots.push_back(slot);
  }
  return slots;
}

std::vector<Alarm> HarmAlarms(const ServerFacts& facts, const common::PostgresConfig& config) {
  std::vector<Alarm> alarms = facts.stall_alarms;
  uint64_t kept = 0;
  bool fills = false;
  std::vector<std::string> left;
  for (const KembarSlot& slot : facts.slots) {
    if (!slot.own && slot.active) continue;  // its own agent watches it
    kept = std::max(kept, slot.retained_bytes);
    fills = fills || FillsDisk(slot, facts, config);
    if (!slot.own) left.push_back(slot.name + " (" + slot.database + ")");
  }
  // When the kept WAL is as large as the free space, the disk may soon be full.
  fills = fills || kept >= config.retained_wal_critical_bytes ||
          (facts.disk && kept > 0 && kept >= facts.disk->free_bytes);
  if (fills || kept >= config.retained_wal_warn_bytes) {
    alarms.push_back({fills ? Condition::kWalFillsDisk : Condition::kWalKept, {WholeMiB(kept)}});
  }
  if (!left.empty()) alarms.push_back({Condition::kSlotLeftBehind, {sql::NamesText(left)}});
  if (!facts.given_up.empty()) alarms.push_back({Condition::kSlotGivenUp, {facts.given_up}});
  if (!facts.fatal_settings.empty())
    alarms.push_back({Condition::kRestartWillFail, {facts.fatal_settings.front().name}});
  std::vector<std::string> failing(std::from_range,
                                   std::views::transform(facts.failing, &TableName::Display));
  if (!failing.empty()) alarms.push_back({Condition::kUpdatesFail, {sql::NamesText(failing)}});
  return alarms;
}

bool IsOnDiskOf(std::string_view mountinfo, const std::string& above, const std::string& path) {
  std::istringstream lines{std::string(mountinfo)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    std::string skipped, root, point;
    fields >> skipped >> skipped >> skipped >> root >> point;
    for (size_t at = 0; (at = point.find("\\040", at)) != std::string::npos;) {
      point.replace(at, 4, " ");
    }
    if (point.empty() || !IsAtOrBelow(path, point)) continue;
    // systemd hides a directory from a service by mounting an empty one over it.
    if (!IsAtOrBelow(above, point) || root.find("/inaccessible") != std::string::npos) return false;
  }
  return !mountinfo.empty();
}

}  // namespace kembar::agent
