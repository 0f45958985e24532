// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/parting.h"

#include <algorithm>

#include "tools/common/target/standing_look.h"

namespace kembar::admin {

Parting FindParting(const std::vector<PastSeat>& seats, const PartingSigns& signs) {
  const DatabaseCanary& canary = signs.canary;
  // Without a known canary, an alike seat is only a help. The present writer reads somewhere else.
  const auto own = std::ranges::find_if(seats, [&](const PastSeat& one) {
    if (canary.index != 0) return one.index <= canary.index;
    return signs.is_seat || (!one.present && one.seat.machine == signs.machine &&
                             NameOnePlace(one.seat.place, signs.place, signs.is_database));
  });
  Parting parting{.last = signs.last, .reached = canary.index};
  if (own != seats.end()) {
    for (const PastSeat& one : seats) {
      if (one.claim_id == own->claim_id) parting.first = one.index;
      if (one.claim_id != own->claim_id && one.index > own->index) parting.last = one.index - 1;
    }
  }
  // The last canary of a lost site may never have arrived.
  const bool is_beyond = canary.index == 0 && canary.sign != CanarySign::kNone;
  if (is_beyond && parting.last != signs.last) parting.reached = parting.last;
  parting.nearest = canary.next == 0 ? parting.last : std::min(parting.last, canary.next - 1);
  return parting;
}

}  // namespace kembar::admin
