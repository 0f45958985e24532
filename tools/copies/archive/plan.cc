// SPDX-License-Identifier: Apache-2.0
#include "tools/copies/archive/plan.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <iterator>
#include <random>
#include <set>
#include <tuple>

#include "replicator/base/time.h"

namespace kembar::archive {

void SortBestFirst(std::vector<HistoryEnd>* ends) {
  std::set<std::string> left;
  for (const HistoryEnd& end : *ends) left.insert(end.head.left.begin(), end.head.left.end());
  std::ranges::stable_sort(*ends, std::greater<>(), [&left](const HistoryEnd& end) {
    uint64_t lost = 0;
    for (const auto& gap : end.head.gaps) lost += gap.second - gap.first + 1;
    return std::tuple(end.first_incomplete == 0, UINT64_MAX - lost, end.records(),
                      !left.contains(end.name.id), end.name.number);
  });
}

Result<ArchiveRunStart> PlanStart(const std::vector<FittedEnd>& ends) {
  // Only a step of this log's own history can say that another one was left.
  std::set<std::string> left;
  for (const FittedEnd& one : ends) {
    if (one.fit == EndFit::kContinued) left.insert_range(one.end.head.left);
  }
  ArchiveRunStart start{.end = {}, .left = {left.begin(), left.end()}, .others = {}};
  std::vector<HistoryEnd> usable;
  uint64_t ahead = 0;
  for (const FittedEnd& one : ends) {
    if (left.contains(one.end.name.id)) continue;
    if (one.fit == EndFit::kOther) start.others.push_back(one.end);
    if (one.fit == EndFit::kAhead) ahead = std::max(ahead, one.end.records());
    if (one.fit == EndFit::kContinued && one.end.first_incomplete == 0) usable.push_back(one.end);
  }
  // Another history is reported first, because waiting for the node would not resolve it.
  if (ahead != 0 && start.others.empty()) {
    return Status(Code::kUnavailable,
                  Msg("the archive has {} {record|records}, and this site has fewer", {ahead}),
                  Msg("wait until the site is in sync, or name another one with --at"));
  }
  SortBestFirst(&usable);
  if (!usable.empty()) start.end = usable.front();
  return start;
}

bool IsRenewalDue(int64_t locked_until_us, int64_t lock_us, int64_t now_us) {
  return lock_us != 0 && locked_until_us < now_us + lock_us - lock_us / 4;
}

bool IsRenewalUrgent(int64_t locked_until_us, int64_t lock_us, int64_t now_us) {
  return locked_until_us < now_us + lock_us / 2;
}

bool IsProgressKept(uint64_t turn) {
  constexpr uint64_t kTurnsMax = 128;
  return std::has_single_bit(turn) || turn % kTurnsMax == 0;
}

bool IsSampleDue(int64_t sampled_us, int64_t now_us) {
  constexpr int64_t kEveryUs = kDayUs - kDayUs / 24;  // the timer is not exact
  return sampled_us > now_us || sampled_us <= now_us - kEveryUs;
}

std::vector<StepName> ChooseSample(std::span<const StepName> steps, uint64_t suspect,
                                   uint64_t random) {
  constexpr size_t kRandomSteps = 16;
  std::vector<StepName> sample;
  const auto add = [&sample](const StepName& step) {
    if (std::ranges::find(sample, step) == sample.end()) sample.push_back(step);
  };
  const auto known = std::ranges::find(steps, suspect, &StepName::number);
  if (known != steps.end()) add(*known);
  add(steps.back());
  std::mt19937_64 numbers(random);
  std::vector<StepName> chosen;
  std::sample(steps.begin(), steps.end(), std::back_inserter(chosen), kRandomSteps, numbers);
  std::shuffle(chosen.begin(), chosen.end(), numbers);
  std::ranges::for_each(chosen, add);
  return sample;
}

}  // namespace kembar::archive
