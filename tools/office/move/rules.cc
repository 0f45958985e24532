// SPDX-License-Identifier: Apache-2.0
#include "tools/office/move/rules.h"

namespace kembar::office {
namespace {

// Equal keys with other contents prove nothing, because all offices number their rows alike.
bool HasMostOfLog(const MoveFacts& facts) {
  const PlaceDifference& found = facts.difference;
  const uint64_t kept = found.same + (facts.is_ours ? found.changed : 0);
  return 2 * kept >= found.same + found.changed + found.missing;
}

MoveVerdict JudgeReturn(const MoveFacts& facts) {
  using enum MoveVerdict;
  if (facts.went_back) return kAfterIncident;
  if (facts.open_incident) return kOpenIncident;
  if (!HasMostOfLog(facts)) return kUnrelated;
  if (facts.displaces_work && !facts.has_new_work) return kStaleServer;
  return facts.difference.lost > 0 ? kMoveWithLoss : kMove;
}

}  // namespace

MoveVerdict JudgeMove(const MoveFacts& facts) {
  using enum MoveVerdict;
  if (facts.writer == WriterSite::kOtherServer) return kOtherWriter;
  if (facts.writer == WriterSite::kTakenOver) return JudgeReturn(facts);
  if (facts.stopped) return kUnfinishedTakeover;
  if (facts.is_recorded) return kConfirm;
  const PlaceDifference& found = facts.difference;
  const bool differs = found.missing > 0 || found.changed > 0;
  // During an incident, a move opens no second one. So nothing would report this loss.
  if (facts.open_incident && differs) return kOpenIncident;
  if (!facts.permitted && !HasMostOfLog(facts)) return kUnrelated;
  if (found.lost > 0 && facts.old_place_works && !facts.in_doubt && !facts.permitted)
    return kLooksLikeCopy;
  return differs ? kMoveWithLoss : kMove;
}

}  // namespace kembar::office
