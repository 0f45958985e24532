// SPDX-License-Identifier: Apache-2.0
// many_digests.h — the SHA-256 of many short texts at once.
//
// Many servers have no instructions for SHA-256, and there hashing is the largest cost of a record.
// Their vector registers can hash 8 or 16 texts side by side. Intel's library ipsec-mb does that.
//
// Thread-safety: pure functions.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"

namespace kembar {

// Sha256({prefix, text}) for each text, in the way that is fastest on this CPU.
std::vector<Digest> Sha256Each(std::string_view prefix, std::span<const std::string_view> texts);

// The same, side by side even where that is slower. For tests; CanHashSideBySide must be true.
bool CanHashSideBySide();
std::vector<Digest> Sha256SideBySide(std::string_view prefix,
                                     std::span<const std::string_view> texts);

}  // namespace kembar
