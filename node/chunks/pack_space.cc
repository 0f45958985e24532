// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/pack_space.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace kembar {

uint64_t PackBytesFor(uint64_t space_bytes) {
  return std::min(uint64_t{64} << 20, space_bytes / 8);
}

PackSpace::PackSpace(PackSpaceLimits limits, const std::vector<PackInfo>& packs, int64_t now_ms)
    : limits_(limits) {
  for (const PackInfo& pack : packs) {
    Begin(pack.bytes);
    End(pack.bytes, &pack.id, now_ms);
    if (pack.sealed) Seal(pack.id);
  }
  // Over the limit, new chunks still get the half of the space that open packs may take.
  if (used() > limits_.bytes) ceiling_ = used() + limits_.bytes / 2;
}

void PackSpace::SetLimits(PackSpaceLimits limits) {
  const bool shrinks = limits.bytes < limits_.bytes;
  limits_ = limits;
  if (shrinks && used() > limits_.bytes) ceiling_ = used() + limits_.bytes / 2;
}

void PackSpace::LowerCeiling() { ceiling_ = std::min(ceiling_, used() + limits_.bytes / 2); }

bool PackSpace::Fits(uint64_t bytes) const {
  return used() + bytes <= std::max(limits_.bytes, ceiling_);
}

void PackSpace::End(uint64_t bytes, const PackId* pack, int64_t now_ms) {
  writing_ -= bytes;
  if (pack == nullptr) return;
  open_.try_emplace(*pack, OpenPack{.since_ms = now_ms}).first->second.bytes += bytes;
  open_bytes_ += bytes;
}

void PackSpace::Seal(const PackId& pack) {
  const auto open = open_.extract(pack);
  if (!open) return;
  open_bytes_ -= open.mapped().bytes;
  sealed_bytes_ += sealed_[pack] = open.mapped().bytes;
}

void PackSpace::Remove(const PackId& pack) {
  Seal(pack);
  if (const auto gone = sealed_.extract(pack)) sealed_bytes_ -= gone.mapped();
  LowerCeiling();
}

void PackSpace::RemoveLog(const std::string& log) {
  const auto remove_from = [this, &log](const auto& packs) {
    for (;;) {
      const auto first = packs.lower_bound({log, 0});
      if (first == packs.end() || first->first.log != log) return;
      Remove(PackId(first->first));
    }
  };
  remove_from(open_);
  remove_from(sealed_);
}

std::vector<PackId> PackSpace::ToSeal(int64_t now_ms) const {
  const bool crowded = open_bytes_ > limits_.bytes / 2;
  std::vector<PackId> chosen;
  std::vector<std::pair<double, PackId>> young;  // with the product of size and age
  uint64_t staying = 0;
  for (const auto& [pack, open] : open_) {
    if (now_ms - open.since_ms >= limits_.open_ms) {
      chosen.push_back(pack);
    } else if (crowded) {
      young.emplace_back(
          static_cast<double>(open.bytes) * static_cast<double>(1 + now_ms - open.since_ms), pack);
      staying += open.bytes;
    }
  }
  std::ranges::sort(young, std::greater<>());
  for (const auto& [weight, pack] : young) {
    if (staying <= limits_.bytes / 2) break;
    chosen.push_back(pack);
    staying -= open_.at(pack).bytes;
  }
  return chosen;
}

std::optional<PackId> PackSpace::SealedAfter(const PackId& pack) const {
  if (sealed_.empty()) return std::nullopt;
  const auto next = sealed_.upper_bound(pack);
  return (next == sealed_.end() ? sealed_.begin() : next)->first;
}

}  // namespace kembar
