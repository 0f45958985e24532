// SPDX-License-Identifier: Apache-2.0
// quarantine.h — decides which records in quarantine may be appended again.
//
// Captures and imports repeat unacknowledged records by themselves. An operator appends the other
// records again, unless there is newer data for the item:
//   - quarantine holds a later version;
//   - the log got a version after the two histories separated;
//   - the same capture has appended anything since: a running capture keeps the log equal to its
//     database or directory.
// In these cases, the old record would undo newer data.
//
// Pure. The functions are in cmd_quarantine.cc.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "kembar/v1/admin.pb.h"
#include "kembar/v1/record.pb.h"
#include "kembar/v1/tender.pb.h"

namespace kembar::ctl {

// The records that one node moved to quarantine at one time.
struct SetAside {
  std::string node;
  v1::QuarantineEntry entry;
  std::vector<v1::Record> records;  // puts and deletions
  uint64_t control_records = 0;     // other records, which concern only the log itself
};
void AddRecord(const v1::Record& record, SetAside* aside);

using ItemKey = std::pair<std::string, std::string>;  // package and item
// Whether the log lacks a record that is in quarantine, has it, or has newer data.
enum class Standing : uint8_t { kAbsent, kPresent, kSuperseded };
struct Newest {
  const v1::Record* record = nullptr;
  uint64_t parted_at = 0;  // the first index at which the histories differ
  Standing standing = Standing::kAbsent;
};
// The newest record of each item in quarantine, without its standing. `asides` must outlive the
// result.
std::map<ItemKey, Newest> NewestOfItems(const std::vector<SetAside>& asides);

// Judges an item's newest record in quarantine. `latest` is the item's latest version in the log
// (null: none). `source_index` is the index of the same source's last record in the log (0: none).
Standing StandingOf(const Newest& newest, const v1::ItemVersion* latest, uint64_t source_index);

}  // namespace kembar::ctl
