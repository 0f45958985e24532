// SPDX-License-Identifier: Apache-2.0
#include "replicator/log/epoch_history.h"

#include <utility>

#include "replicator/base/check.h"

namespace kembar {
namespace {

bool MayFollow(const EpochEntry& entry, const EpochEntry& next) {
  return next.epoch > entry.epoch && next.first_index > entry.first_index;
}

// The first entry that begins after `index`.
auto FirstAfter(const std::vector<EpochEntry>& entries, uint64_t index) {
  return std::ranges::upper_bound(entries, index, {}, &EpochEntry::first_index);
}

// The last index of the epoch of entry `at`, in a log that ends at `last`.
uint64_t EndOf(const std::vector<EpochEntry>& entries, size_t at, uint64_t last) {
  return at + 1 < entries.size() ? std::min(entries[at + 1].first_index - 1, last) : last;
}

}  // namespace

uint64_t DirectoryOf(std::string_view node_uuid) {
  uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char c : node_uuid) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  hash ^= hash >> 32;  // an epoch holds the low bits only
  return hash == 0 ? 1 : hash;
}

std::string EpochText(uint64_t epoch) {
  std::string text = std::to_string(EpochNumber(epoch));
  if (EpochCount(epoch) != 0) text += "." + std::to_string(EpochCount(epoch));
  return text;
}

EpochHistory::EpochHistory(std::vector<EpochEntry> entries) : entries_(std::move(entries)) {
  CHECK(WellFormed(entries_));
}

void EpochHistory::Append(EpochEntry entry) {
  // The first entry is compared with a zero entry, because epochs and indices count from 1.
  CHECK(MayFollow(entries_.empty() ? EpochEntry{} : entries_.back(), entry));
  entries_.push_back(entry);
}

uint64_t EpochHistory::EpochOf(uint64_t index) const {
  auto after = FirstAfter(entries_, index);
  return after == entries_.begin() ? 0 : std::prev(after)->epoch;
}

bool EpochHistory::LossyAfter(uint64_t index) const {
  return std::ranges::any_of(FirstAfter(entries_, index), entries_.end(), &EpochEntry::lossy);
}

std::vector<EpochEntry> EpochHistory::LatestLosses() const {
  constexpr size_t kLossesMax = 10;
  std::vector<EpochEntry> losses;
  for (auto at = entries_.rbegin(); at != entries_.rend() && losses.size() < kLossesMax; ++at) {
    if (at->lossy) losses.insert(losses.begin(), *at);
  }
  return losses;
}

bool EpochHistory::UnprovenAfter(uint64_t index) const {
  return std::ranges::any_of(FirstAfter(entries_, index), entries_.end(), &EpochEntry::unproven);
}

uint64_t EpochHistory::CommonIndex(const EpochHistory& a, uint64_t a_last, const EpochHistory& b,
                                   uint64_t b_last) {
  size_t equal = 0;
  size_t shorter = std::min(a.entries_.size(), b.entries_.size());
  while (equal < shorter && a.entries_[equal].epoch == b.entries_[equal].epoch &&
         a.entries_[equal].first_index == b.entries_[equal].first_index) {
    ++equal;
  }
  if (equal == 0) return 0;
  return std::min(EndOf(a.entries_, equal - 1, a_last), EndOf(b.entries_, equal - 1, b_last));
}

bool EpochHistory::WellFormed(const std::vector<EpochEntry>& entries) {
  EpochEntry before;
  for (const EpochEntry& entry : entries) {
    if (!MayFollow(before, entry)) return false;
    before = entry;
  }
  return true;
}

}  // namespace kembar
