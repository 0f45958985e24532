// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/alarms/damage_alarms.h"

#include <algorithm>

#include "replicator/base/cause.h"

namespace kembar {
namespace {

constexpr size_t kDamagedPackagesShown = 20;
// Even a small directory takes some seconds to read on a busy machine.
constexpr int64_t kScrubAgeSMin = 15;

// The values are the same in every language: "…" stands for more packages, and "?" for unknown
// ones.
std::vector<std::string> DamageValues(const DamageReport& damage) {
  std::string names;
  for (size_t i = 0; i < std::min(damage.packages.size(), kDamagedPackagesShown); ++i) {
    names += (i == 0 ? "" : ", ") + damage.packages[i];
  }
  if (names.empty()) {
    names = damage.unnamed ? "?" : "-";
  } else if (damage.unnamed || damage.packages.size() > kDamagedPackagesShown) {
    names += ", …";
  }
  return {std::to_string(damage.records), std::to_string(damage.documents), names};
}

}  // namespace

std::vector<Alarm> DiskHealthAlarms(const NodeFacts& facts) {
  const DiskHealth& disk = facts.disk_health;
  std::vector<Alarm> alarms;
  if (!disk.files.empty()) alarms.push_back({Condition::kFilesDamaged, {disk.files}});
  const int64_t age_s = (facts.wall_us - disk.scrubbed_us) / 1'000'000;
  if (disk.scrub_every_s > 0 && age_s > std::max(disk.scrub_every_s, kScrubAgeSMin)) {
    alarms.push_back({Condition::kScrubOverdue, {std::to_string(age_s / 3'600)}});
  }
  return alarms;
}

std::vector<Alarm> DamageAlarms(const NodeFacts& facts, const LogFacts& log) {
  std::vector<Alarm> alarms;
  const DamageReport& here = log.damage.here;
  if (here.records + here.documents > 0) {
    alarms.push_back({Condition::kDataDamaged, DamageValues(here)});
  }
  for (const auto& [peer, there] : log.damage.peers) {
    if (!there.files.empty())
      alarms.emplace_back(Alarm{Condition::kPeerTrouble, {peer, there.files}}).cause =
          Cause::kDiskError;
    if (there.records + there.documents == 0) continue;
    std::vector<std::string> values = DamageValues(there);
    values.insert(values.begin(), peer);
    alarms.push_back({Condition::kPeerDamaged, values});
  }
  // Each data directory counts its repairs from the beginning.
  const std::string repairs = std::to_string(facts.disk_health.repairs);
  const std::string key =
      std::string(InfoOf(Condition::kDiskRepaired).id) + "/" + facts.node_uuid + "/" + repairs;
  if (facts.disk_health.repairs > 0 && !here.any() && !log.acknowledged.contains(key)) {
    alarms.push_back({.condition = Condition::kDiskRepaired, .values = {repairs}, .key = key});
  }
  return alarms;
}

}  // namespace kembar
