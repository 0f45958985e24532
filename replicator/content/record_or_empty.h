// SPDX-License-Identifier: Apache-2.0
// record_or_empty.h — reads a record for code that must continue if the record is damaged.
//
// Thread-safety: a pure function over a store, which may be read from any thread.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "replicator/log/items.h"

namespace kembar {

// Index 0 and a damaged record give an empty record. Damage has an alarm of its own.
inline Result<Record> ReadRecordOrEmpty(const LogStore& store, const std::string& log,
                                        uint64_t index) {
  Result<Record> record = index == 0 ? Record() : ReadRecord(store, log, index);
  return record.status().code() == Code::kCorrupt ? Record() : std::move(record);
}

}  // namespace kembar
