// SPDX-License-Identifier: Apache-2.0
// copy_rest.h — how much is left of a first copy.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstdint>

#include "replicator/health/pace.h"
#include "tools/agent/documents/candidates.h"

namespace kembar::documents {

class CopyRest {
 public:
  // Counts again, but at most once in a second.
  void Look(const Candidates& candidates, int64_t now_us);
  uint64_t bytes() const { return bytes_; }
  int64_t Seconds(int64_t now_us) const { return pace_.SecondsFor(bytes_, now_us); }

 private:
  uint64_t bytes_ = 0;
  int64_t next_us_ = 0;
  CopyPace pace_;
};

}  // namespace kembar::documents
