// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/divergence.h"

#include <algorithm>

#include "tools/common/target/target_state_report.h"

namespace kembar::office {

Divergence FindDivergence(const std::vector<common::RecordedWriterInstance>& instances,
                          const DivergenceEvidence& signs) {
  const common::DatabaseCanary& canary = signs.canary;
  // Without a known canary, a similar instance is only a help. The present writer reads somewhere
  // else.
  const auto own = std::ranges::find_if(instances, [&](const common::RecordedWriterInstance& one) {
    if (canary.index != 0) return one.index <= canary.index;
    return signs.is_writer ||
           (!one.present && one.instance.machine == signs.machine &&
            common::NameOnePlace(one.instance.place, signs.place, signs.is_database));
  });
  Divergence divergence{.last = signs.last, .reached = canary.index};
  if (own != instances.end()) {
    for (const common::RecordedWriterInstance& one : instances) {
      if (one.claim_id == own->claim_id) divergence.first = one.index;
      if (one.claim_id != own->claim_id && one.index > own->index) divergence.last = one.index - 1;
    }
  }
  // The last canary of a lost site may never have arrived.
  const bool is_beyond = canary.index == 0 && canary.sign != common::CanarySign::kNone;
  if (is_beyond && divergence.last != signs.last) divergence.reached = divergence.last;
  divergence.nearest =
      canary.next == 0 ? divergence.last : std::min(divergence.last, canary.next - 1);
  return divergence;
}

}  // namespace kembar::office
