// SPDX-License-Identifier: Apache-2.0
// refilled_rows.h — finds the rows that no TRUNCATE of PostgreSQL 10 can have taken.
//
// The stream does not show when the table was emptied. But that was before the oldest row that the
// table still has, so each newer row must be there too.
//
// Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "replicator/base/digest.h"
#include "replicator/schema/items.h"

namespace kembar::agent {

class RefilledRows {
 public:
  // Takes each row that the log has, with the index of its newest record. `moved`: that record may
  // be the agent's own, so the row may be older.
  void Take(const std::string& key, uint64_t index, bool present, bool moved) {
    const auto keyless = ParseKeylessKey(key);
    if (!keyless) {
      if (present) emptied_before_ = std::min(emptied_before_, index);
      return;
    }
    Equal& equal = equal_[keyless->digest];
    equal.oldest = std::min(equal.oldest, moved ? 0 : index);
    equal.newest = std::max(equal.newest, index);
    equal.present = equal.present || present;
  }
  // An interrupted copy may have deleted the newer one of two equal rows.
  void TakeDeleted(const std::string& key, uint64_t index) {
    if (const auto keyless = ParseKeylessKey(key)) {
      Equal& equal = equal_[keyless->digest];
      equal.newest = std::max(equal.newest, index);
    }
  }
  // Call it after the last Take.
  void Finish() {
    for (const auto& [digest, equal] : equal_) {
      if (equal.present) emptied_before_ = std::min(emptied_before_, equal.newest);
    }
  }
  bool MustBePresent(const std::string& key, uint64_t index, bool moved) const {
    const auto keyless = ParseKeylessKey(key);
    if (!keyless) return !moved && index > emptied_before_;
    const auto equal = equal_.find(keyless->digest);
    return equal != equal_.end() && equal->second.oldest > emptied_before_;
  }

 private:
  // Equal rows without a key stand in for each other.
  struct Equal {
    uint64_t oldest = UINT64_MAX, newest = 0;
    bool present = false;
  };
  std::map<Digest, Equal> equal_;
  uint64_t emptied_before_ = UINT64_MAX;
};

}  // namespace kembar::agent
