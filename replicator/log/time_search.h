// SPDX-License-Identifier: Apache-2.0
// time_search.h — turns a time into an index. Nodes and tools use this one search.
//
// Thread-safety: a pure function.
#pragma once

#include <cstdint>
#include <functional>

#include "replicator/base/status.h"
#include "replicator/log/record.h"

namespace kembar {

// Reads one record; only its times are used. kCorrupt: the disk has damaged it.
using RecordAtFn = std::function<Result<Record>(uint64_t index)>;

// As IndexAtTime (items.h), for records that come from anywhere.
Result<uint64_t> SearchTime(const RecordAtFn& read, uint64_t last, int64_t time_us);

}  // namespace kembar
