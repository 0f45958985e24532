// SPDX-License-Identifier: Apache-2.0
// space_use.h — which appends a log accepts when it is out of disk space
// (docs/internals/operating-rules.md).
//
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "replicator/log/record.h"

namespace kembar {

enum class SpaceUse : uint8_t {
  kTakes,   // new data
  kServes,  // the agent of the uploads, or a guard of an erasure, cannot go on without it
  kFrees,   // the deletion of a file, or a step of an erasure
};
SpaceUse SpaceUseOf(std::string_view source, std::span<const Draft> drafts);
bool IsSourceOfUploads(std::string_view source);

// What records with so many bytes may take on the disk, with their hashes and their index.
inline uint64_t DiskBytesOfRecords(uint64_t bytes, size_t records) { return bytes + records * 512; }
uint64_t DiskBytesOfDrafts(std::span<const Draft> drafts);

}  // namespace kembar
