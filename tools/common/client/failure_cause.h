// SPDX-License-Identifier: Apache-2.0
// failure_cause.h — the cause that an alarm or a check passes on.
//
// Pure.
#pragma once

#include "replicator/base/cause.h"
#include "replicator/base/status.h"

namespace kembar::client {

// Some errors name no cause, as those of RocksDB. Their code still tells a full disk or quota.
inline Cause CauseOf(const Status& failure) {
  const bool is_full = failure.cause() == Cause::kNone && failure.code() == Code::kFull;
  return is_full ? Cause::kNoSpace : failure.cause();
}

}  // namespace kembar::client
