// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/lock_renewal.h"

#include <algorithm>
#include <sstream>

#include "replicator/base/bytes.h"
#include "tools/copies/archive/names.h"

namespace kembar::archive {
namespace {

// A report must stay small. Beyond this, steps that are done are renewed once more.
constexpr size_t kRenewalRunsMax = 64;

std::string SignedRenewal(const ArchiveKey& key, std::string_view about, std::string_view numbers) {
  const Digest mac = key.Mac("renewal", std::string(about).append("\n").append(numbers));
  return ToHex(mac).substr(0, kIdDigits).append(numbers);
}

}  // namespace

LockRenewal::LockRenewal(int64_t until_us, uint64_t last_step) : until_us_(until_us) {
  if (last_step != 0) runs_.emplace_back(1, last_step);
}

std::string LockRenewal::Encode(const ArchiveKey& key, std::string_view about) const {
  if (until_us_ == 0) return {};
  std::ostringstream numbers;
  numbers << ' ' << until_us_;
  for (const auto& [first, last] : runs_) numbers << ' ' << first << ' ' << last;
  return SignedRenewal(key, about, numbers.str());
}

LockRenewal LockRenewal::Decode(const ArchiveKey& key, std::string_view about,
                                std::string_view text) {
  const std::string_view numbers = text.substr(std::min(text.size(), kIdDigits));
  if (text != SignedRenewal(key, about, numbers)) return {};
  LockRenewal renewal;
  std::istringstream in{std::string(numbers)};
  in >> renewal.until_us_;
  for (uint64_t first = 0, last = 0; in >> first >> last;) renewal.runs_.emplace_back(first, last);
  return renewal;
}

uint64_t LockRenewal::waiting() const {
  uint64_t steps = 0;
  for (const auto& [first, last] : runs_) steps += last - first + 1;
  return steps;
}

bool LockRenewal::Waits(uint64_t step) const {
  return std::ranges::any_of(
      runs_, [step](const auto& run) { return run.first <= step && step <= run.second; });
}

std::vector<uint64_t> LockRenewal::Take(uint64_t count) {
  std::vector<uint64_t> steps;
  while (steps.size() < count && !runs_.empty()) {
    auto& [first, last] = runs_.front();
    steps.push_back(first);
    if (first++ >= last) runs_.pop_front();
  }
  return steps;
}

void LockRenewal::PutBack(uint64_t step) {
  if (Waits(step)) return;
  if (runs_.empty() || (runs_.back().second + 1 != step && runs_.size() < kRenewalRunsMax)) {
    runs_.emplace_back(step, step);
  } else {
    auto& [first, last] = runs_.back();
    first = std::min(first, step);
    last = std::max(last, step);
  }
}

}  // namespace kembar::archive
