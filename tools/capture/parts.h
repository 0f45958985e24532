// SPDX-License-Identifier: Apache-2.0
// parts.h — payloads that are too large for one record, such as a row with a file in it.
//
// Such a payload is cut into parts, and each part has a record of its own. The item of a part
// contains the SHA-256 of the whole payload, so a part never changes, and older versions of a row
// keep theirs. The record of the row itself then holds a reference to the parts (docs/capture.md).
//
// Thread-safety: pure functions.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "replicator/base/digest.h"
#include "replicator/base/status.h"

namespace kembar::capture {

// Returns what the item's record holds: the payload itself, or a reference to its parts.
std::string StoredPayload(std::string payload);
// The SHA-256 of StoredPayload. The log's index has it, so rows can be compared by it.
Digest StoredDigest(std::string_view payload);

// Calls `put` for each part, in order. The parts must be in the log before the reference. A payload
// that fits into a record has no parts.
using PutPart = std::function<Status(const std::string& item, std::string part)>;
Status WriteParts(std::string_view payload, const PutPart& put);

bool IsReference(std::string_view stored);
// The payload that consists of these parts. kCorrupt when they are not the right ones.
using GetPart = std::function<Result<std::string>(const std::string& item)>;
Result<std::string> ReadParts(std::string_view reference, const GetPart& get);

}  // namespace kembar::capture
