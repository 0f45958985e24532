// SPDX-License-Identifier: Apache-2.0
#include "replicator/base/legacy_text.h"

#include <unordered_map>

namespace kembar {
namespace {

using PatternMap = std::unordered_map<std::string_view, std::string_view>;

struct PatternMaps {
  PatternMap to_released, to_current;
};

const PatternMaps& LegacyMaps() {
  // Never destroyed, because a thread may still make a message while the program exits.
  static const PatternMaps* const maps = [] {
    auto* const made = new PatternMaps;
    for (const RewordedPattern& row : RewordedPatterns()) {
      made->to_released.emplace(row.current, row.released);
      made->to_current.emplace(row.released, row.current);
    }
    for (const RewordedPattern& row : CorrectedPatterns())
      made->to_current.emplace(row.released, row.current);
    return made;
  }();
  return *maps;
}

std::string_view MappedPattern(const PatternMap& map, std::string_view pattern) {
  const auto found = map.find(pattern);
  return found == map.end() ? pattern : found->second;
}

}  // namespace

std::string_view ReleasedPattern(std::string_view current) {
  return MappedPattern(LegacyMaps().to_released, current);
}

std::string_view CurrentPattern(std::string_view released) {
  return MappedPattern(LegacyMaps().to_current, released);
}

}  // namespace kembar
