// SPDX-License-Identifier: Apache-2.0
// missing_files.h — the item in which the capture of a directory says that it misses files whose
// deletions the log does not have (docs/internals/formats.md).
//
// Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "replicator/schema/items.h"

namespace kembar {

enum class MissingState : uint8_t {
  kFew,
  // New files are recorded before deletions, such as the encrypted copies that ransomware leaves.
  // So a mass loss begins at this record, and not at its first deletion.
  kMany,
  kHeld,  // the folder may be the wrong one. A restart of the agent must not forget that
};

inline std::string MissingFilesItem(const std::string& source) {
  return kOfficePrefix + source + "/missing";
}

inline std::string EncodeMissingState(MissingState missing) {
  if (missing == MissingState::kHeld) return "held";
  return missing == MissingState::kMany ? "many" : "few";
}

// Accepts any bytes.
inline MissingState DecodeMissingState(std::string_view payload) {
  if (payload == "held") return MissingState::kHeld;
  return payload == "many" ? MissingState::kMany : MissingState::kFew;
}

}  // namespace kembar
