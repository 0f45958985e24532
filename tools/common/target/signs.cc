// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/signs.h"

namespace kembar::common {
namespace {

bool IsCanaryOfLog(CanarySign canary) {
  return canary == CanarySign::kCurrent || canary == CanarySign::kEarlier;
}

// An unknown canary alone proves nothing, because the last one of a lost site may never have
// arrived. A few equal files prove nothing either, because all offices have the same forms.
TargetOffice OfficeOfFolder(const FolderSigns& signs) {
  if (signs.warm_of_other_log) return TargetOffice::kAnotherOffice;
  if (IsCanaryOfLog(signs.canary) || signs.had_writer || signs.originals > signs.contrary)
    return TargetOffice::kThisOffice;
  if (signs.canary == CanarySign::kNone && !signs.strange_agent) {
    const bool alike = signs.known > signs.contrary && 4 * signs.known >= signs.sampled;
    return alike || signs.warm || signs.is_read ? TargetOffice::kThisOffice
                                                : TargetOffice::kUnknown;
  }
  const bool alike = signs.known > 2 * signs.contrary && 2 * signs.known >= signs.sampled;
  return alike || (signs.warm && signs.sampled == 0) ? TargetOffice::kThisOffice
                                                     : TargetOffice::kAnotherOffice;
}

TargetOffice OfficeOfDatabase(const DatabaseSigns& signs) {
  if (IsCanaryOfLog(signs.canary) || signs.known_run || signs.at_boundary)
    return TargetOffice::kThisOffice;
  // An agent tells its log of the server's run before it writes a canary there.
  const bool is_clone = signs.agent_reads && signs.canary != CanarySign::kNone;
  if (signs.known_place && !is_clone) return TargetOffice::kThisOffice;
  const bool claimed = signs.has_agent || signs.warm || signs.canary == CanarySign::kStrange;
  return claimed ? TargetOffice::kAnotherOffice : TargetOffice::kUnknown;
}

TargetInspection InspectionOfSigns(TargetOffice target_office, bool in_use, bool filled,
                                   bool warm) {
  const Occupant idle = target_office == TargetOffice::kAnotherOffice ? Occupant::kForeign
                        : !filled                                     ? Occupant::kNone
                        : target_office == TargetOffice::kThisOffice  ? Occupant::kEarlier
                                                                      : Occupant::kForeign;
  return {.occupant = in_use || warm ? Occupant::kInUse : idle,
          .target_office = target_office,
          .warm = warm};
}

}  // namespace

TargetInspection JudgeFolderSigns(const FolderSigns& signs) {
  const TargetOffice target_office = OfficeOfFolder(signs);
  // A snapshot has the inodes of its original, but its canary stays behind.
  const bool followed = signs.is_read && signs.canary != CanarySign::kEarlier;
  const bool written = signs.canary_made_here && (target_office == TargetOffice::kAnotherOffice ||
                                                  signs.canary == CanarySign::kAhead);
  return InspectionOfSigns(target_office, followed || written || signs.strange_agent,
                           signs.sampled > 0 || signs.canary != CanarySign::kNone, signs.warm);
}

TargetInspection JudgeDatabaseSigns(const DatabaseSigns& signs) {
  return InspectionOfSigns(OfficeOfDatabase(signs), signs.has_slot, signs.filled, signs.warm);
}

}  // namespace kembar::common
