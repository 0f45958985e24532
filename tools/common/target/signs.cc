// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/signs.h"

namespace kembar::admin {
namespace {

bool IsCanaryOfLog(CanarySign canary) {
  return canary == CanarySign::kCurrent || canary == CanarySign::kEarlier;
}

// An unknown canary alone proves nothing, because the last one of a lost site may never have
// arrived. A few equal files prove nothing either, because all offices have the same forms.
Whose WhoseFolder(const FolderSigns& signs) {
  if (signs.warm_of_other_log) return Whose::kAnotherOffice;
  if (IsCanaryOfLog(signs.canary) || signs.was_seat || signs.originals > signs.contrary)
    return Whose::kThisOffice;
  if (signs.canary == CanarySign::kNone && !signs.strange_agent) {
    const bool alike = signs.known > signs.contrary && 4 * signs.known >= signs.sampled;
    return alike || signs.warm || signs.is_read ? Whose::kThisOffice : Whose::kUnknown;
  }
  const bool alike = signs.known > 2 * signs.contrary && 2 * signs.known >= signs.sampled;
  return alike || (signs.warm && signs.sampled == 0) ? Whose::kThisOffice : Whose::kAnotherOffice;
}

Whose WhoseDatabase(const DatabaseSigns& signs) {
  if (IsCanaryOfLog(signs.canary) || signs.known_run || signs.at_boundary)
    return Whose::kThisOffice;
  // An agent tells its log of the server's run before it writes a canary there.
  const bool is_clone = signs.agent_reads && signs.canary != CanarySign::kNone;
  if (signs.known_place && !is_clone) return Whose::kThisOffice;
  const bool claimed = signs.has_agent || signs.warm || signs.canary == CanarySign::kStrange;
  return claimed ? Whose::kAnotherOffice : Whose::kUnknown;
}

TargetLook LookOfSigns(Whose whose, bool in_use, bool filled, bool warm) {
  const Occupant idle = whose == Whose::kAnotherOffice ? Occupant::kForeign
                        : !filled                      ? Occupant::kNone
                        : whose == Whose::kThisOffice  ? Occupant::kEarlier
                                                       : Occupant::kForeign;
  return {.occupant = in_use || warm ? Occupant::kInUse : idle, .whose = whose, .warm = warm};
}

}  // namespace

TargetLook JudgeFolderSigns(const FolderSigns& signs) {
  const Whose whose = WhoseFolder(signs);
  // A snapshot has the inodes of its original, but its canary stays behind.
  const bool followed = signs.is_read && signs.canary != CanarySign::kEarlier;
  const bool written = signs.canary_made_here &&
                       (whose == Whose::kAnotherOffice || signs.canary == CanarySign::kAhead);
  return LookOfSigns(whose, followed || written || signs.strange_agent,
                     signs.sampled > 0 || signs.canary != CanarySign::kNone, signs.warm);
}

TargetLook JudgeDatabaseSigns(const DatabaseSigns& signs) {
  return LookOfSigns(WhoseDatabase(signs), signs.has_slot, signs.filled, signs.warm);
}

}  // namespace kembar::admin
