// SPDX-License-Identifier: Apache-2.0
// plan.h — the decisions of an archive: which end counts, whether a run may continue it, when locks
// are renewed, and what is read back.
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "replicator/base/status.h"
#include "tools/copies/archive/format.h"

namespace kembar::archive {

// An archive is a tree of steps. An end is "left" if a later run has abandoned it on purpose.

// A step at which a restore can end, or after which a run can go on.
struct HistoryEnd {
  StepName name;
  StepHead head;
  uint64_t first_incomplete = 0;  // the first step before it that lacks an object; 0: none does

  uint64_t records() const { return head.after.size(); }
  uint64_t unsigned_records() const { return records() - head.signed_records; }
  // What people type to name it.
  std::string ShortId() const { return name.id.substr(0, 12); }
};

// Puts first the ends that lack no object, then those with the smallest gaps, and among those the
// one with the most records. If two have as many, one that was not left comes first. Times never
// count, because they can be forged.
void SortBestFirst(std::vector<HistoryEnd>* ends);

// How an end compares with the log that a node holds.
enum class EndFit : uint8_t {
  kContinued,  // the log begins with its records
  kOther,      // the log has other records, or has lost some of them
  kAhead,      // the node has not received all its records yet
};
struct FittedEnd {
  HistoryEnd end;
  EndFit fit = EndFit::kOther;
};

// Where a run goes on.
struct ArchiveRunStart {
  std::optional<HistoryEnd> end;   // nothing: it writes the first step
  std::vector<std::string> left;   // StepHead::left for the next step
  std::vector<HistoryEnd> others;  // ends of another history that nobody has left yet
};
// kUnavailable: the node is behind the archive. The run must not go on while `others` has entries.
Result<ArchiveRunStart> PlanStart(const std::vector<FittedEnd>& ends);

// Locks are renewed when a quarter of their time has passed. So the archive outlasts its writer by
// at least the rest.
bool IsRenewalDue(int64_t locked_until_us, int64_t lock_us, int64_t now_us);
// When half of their time has passed, a renewal comes before new records.
bool IsRenewalUrgent(int64_t locked_until_us, int64_t lock_us, int64_t now_us);
// After which turns of a renewal its progress is stored. Each time costs a record in the log.
bool IsProgressKept(uint64_t turn);
bool IsSampleDue(int64_t sampled_us, int64_t now_us);
// The steps that are read back, in this order: the one with the number `suspect` if there is one,
// the newest, and some that `random` chooses. There must be at least one step.
std::vector<StepName> ChooseSample(std::span<const StepName> steps, uint64_t suspect,
                                   uint64_t random);

}  // namespace kembar::archive
