// SPDX-License-Identifier: Apache-2.0
// signing.h — what a node knows about the signed checkpoints of one log
// (docs/internals/operating-rules.md).
//
// Pure value type.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"

namespace kembar {

// An alarm whose key begins with this is acknowledged at its node, and not by a record.
inline constexpr std::string_view kSignedAlarmKeys = "signed/";

struct SigningFacts {
  uint64_t signed_index = 0;    // the newest note covers the records up to here
  uint64_t cosigned_index = 0;  // the same for the newest note that a mirror has cosigned
  int64_t cosigned_s = 0;       // when that was, in seconds since 1970 UTC; 0: never
  std::vector<Alarm> alarms = {};
};

}  // namespace kembar
