// SPDX-License-Identifier: Apache-2.0
// bulk_read.h — reads the newest versions of very many items, as a restore does.
//
// Finding ten million items takes ten seconds, so their records are read while the search
// continues. They come in parts, and within a part in the order of the log. There are few parts,
// because each one has all items that were found while the previous part was read.
//
// Thread-safety: a function over a store, which may be read from any thread. The visitor is called
// on other threads too, but never on two at once, and not after the function has returned.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "replicator/core/damage.h"
#include "replicator/log/items.h"

namespace kembar {

// Calls `each` for the frame of each version that ForEachVersion would give. `found` is how many
// there are, and 0 as long as that is not known. Memory: two bits for each record of the log.
// If `unreadable` is set, it gets the records that the disk has damaged, and the read goes on.
using ManyVisitor = std::function<bool(std::string_view frame, uint64_t found)>;
Status ReadMany(const Store& store, const std::string& log, ItemQuery query,
                const ManyVisitor& each, IndexRanges* unreadable = nullptr);

}  // namespace kembar
