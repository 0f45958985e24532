// SPDX-License-Identifier: Apache-2.0
// gathered_watch.h — a caller of Log.Watch may ask for fewer and larger answers. Otherwise each
// commit wakes the node and the caller once more. A node that does not know the wish ignores it.
#pragma once

#include <chrono>

namespace kembar {

// With this key in the call's metadata, the node pauses whenever it has sent all that is committed.
// It confirms that with the same key in its first metadata.
inline constexpr char kGatherKey[] = "kembar-gather";
inline constexpr std::chrono::milliseconds kGatherPause{100};

}  // namespace kembar
