// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/evidence/pace.h"

#include <algorithm>
#include <cmath>

#include "replicator/schema/limits.h"

namespace kembar {
namespace {

constexpr int64_t kPaceSampleEveryUs = 10'000'000;
constexpr double kPaceKnownAfterS = 2;
constexpr double kPaceSecondsMax = 1e9;

}  // namespace

void CopyPace::Add(uint64_t bytes, int64_t now_us) {
  total_ += bytes;
  std::erase_if(samples_, [now_us](const Sample& one) { return now_us - one.time_us > kWindowUs; });
  if (samples_.empty() || now_us - samples_.back().time_us >= kPaceSampleEveryUs) {
    samples_.push_back({now_us, total_});
  }
}

int64_t CopyPace::SecondsFor(uint64_t bytes, int64_t now_us) const {
  const auto first = std::ranges::lower_bound(samples_, now_us - kWindowUs, {}, &Sample::time_us);
  if (first == samples_.end()) return 0;
  const double seconds = static_cast<double>(now_us - first->time_us) / 1e6;
  // Bytes count when their chunk is whole, so a few small files say nothing about the link.
  const uint64_t moved = total_ - first->total;
  const uint64_t enough = std::clamp<uint64_t>(bytes / 100, 1, kChunkBytesMax);
  if (seconds < kPaceKnownAfterS || moved < enough) return 0;
  const double times = static_cast<double>(bytes) / static_cast<double>(moved);
  return static_cast<int64_t>(std::min(std::ceil(seconds * times), kPaceSecondsMax));
}

}  // namespace kembar
