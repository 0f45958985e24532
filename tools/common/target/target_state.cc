// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/target_state.h"

#include <cstdlib>

#include "replicator/base/bytes.h"
#include "replicator/base/digest.h"

namespace kembar::common {

TargetState JudgeTargetState(const TargetStateEvidence& signs) {
  using enum TargetState;
  if (!signs.filled) return kAbsent;
  const bool goes_on = signs.is_writer && !signs.log_keeps_more;
  if (signs.marked &&
      (signs.move == MoveSign::kOffered || (signs.move == MoveSign::kCopying && goes_on)))
    return kOwnResult;
  if (signs.target_office == TargetOffice::kAnotherOffice) return kForeign;
  const bool is_ours = signs.target_office == TargetOffice::kThisOffice;
  // It stands where the result was. Somebody may have loaded that result again, with new work.
  if (signs.move == MoveSign::kOffered && signs.has_agent)
    return is_ours ? kUndetermined : kForeign;
  if (goes_on && signs.end != EndSign::kLacked)
    return signs.end == EndSign::kReached ? kContinues : kUndetermined;
  return is_ours ? kSuperseded : kForeign;
}

EndSign JudgeDatabaseEnd(const DatabaseEnd& end) {
  using enum StartPlan::Way;
  const StartFacts& start = end.start;
  const StartPlan plan = DecideStart(start);
  if (plan.way == kWait) return EndSign::kLacked;
  if (plan.way == kCount) {
    // A reload from its own newest dump lacks nothing, but only a count of all rows shows that.
    const bool may_be_whole = !start.open && plan.kind == IncidentKind::kRecreated &&
                              start.canary >= StartFacts::Canary::kIdleSince;
    return may_be_whole ? EndSign::kUnknown : EndSign::kLacked;
  }
  if (plan.stream == capture::Continuity::kDoubted) return EndSign::kUnknown;
  const bool by_slot = start.slot == StartFacts::Slot::kUsable && !end.stream_unread;
  if (by_slot) return EndSign::kReached;
  if (start.open) return EndSign::kLacked;
  return end.same_machine ? EndSign::kReached : EndSign::kUnknown;
}

EndSign JudgeFolderEnd(const FolderEnd& end) {
  if (end.by_canary == SourceTrace::kOlder || end.by_files == SourceTrace::kOlder)
    return EndSign::kLacked;
  if (end.by_files == SourceTrace::kContinues || end.found == end.logged) return EndSign::kReached;
  return end.found == 0 ? EndSign::kLacked : EndSign::kUnknown;
}

std::string MarkOfResult(uint64_t index, const std::string& unique) {
  return "Kembar's takeover " + ToHex(Sha256({unique})).substr(0, 16) + " has restored record " +
         std::to_string(index);
}

uint64_t IndexInMark(const std::string& mark) {
  return std::strtoull(mark.c_str() + (mark.rfind(' ') + 1), nullptr, 10);
}

}  // namespace kembar::common
