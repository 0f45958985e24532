// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/copy_rest.h"

#include <utility>

namespace kembar::documents {

void CopyRest::Look(const Candidates& candidates, int64_t now_us) {
  if (now_us < next_us_) return;
  next_us_ = now_us + 1'000'000;
  const uint64_t before = std::exchange(bytes_, candidates.Bytes());
  if (bytes_ < before) pace_.Add(before - bytes_, now_us);
}

}  // namespace kembar::documents
