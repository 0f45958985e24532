// SPDX-License-Identifier: Apache-2.0
// carrier.h — how a node knows the chunks of a carried disk (replicator/content/chunk_rule.h).
#pragma once

#include <cstdint>

namespace kembar {

// The uploader in each claim of `import contents`. Its bytes spell "carried". A node gives all
// other uploaders odd numbers. So the question of anybody else takes this claim from a mark.
inline constexpr uint64_t kCarrier = 0x6361'7272'6965'6400;

}  // namespace kembar
