// SPDX-License-Identifier: Apache-2.0
// living_items.h — a hash table of all rows or files of a source, with 16 bytes for each entry. A
// database has millions of rows, and std::unordered_map would need three times the memory.
//
// Thread-safety: none.
#pragma once

#include <cstdint>

#include "replicator/base/compact_table.h"

namespace kembar::incidents {

struct LivingItem {
  uint64_t name = 0;  // a hash of the item's name; never 0
  uint32_t content = 0;
  uint32_t package = 0;
};
using LivingItems = CompactTable<LivingItem>;

}  // namespace kembar::incidents
