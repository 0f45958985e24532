// SPDX-License-Identifier: Apache-2.0
// compression.h — compresses records, on disk and between nodes.
//
// Thread-safety: may be called from any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "replicator/base/status.h"

namespace kembar {

// Sets `packed` to the compressed `plain`. Returns false, with an empty `packed`, if that would
// save less than a tenth.
bool Compress(std::string_view plain, std::string* packed);

// Decompresses `packed` into `plain`. kCorrupt unless the result has exactly `size` bytes. The
// caller must have checked `size` against a limit.
Status Decompress(std::string_view packed, size_t size, std::string* plain);

}  // namespace kembar
