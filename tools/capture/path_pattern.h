// SPDX-License-Identifier: Apache-2.0
// path_pattern.h — cleans the paths of documents that databases hold, and matches them against
// patterns (docs/documents.md, "Mapping"). Paths are plain (replicator/schema/percent.h).
//
// Thread-safety: pure functions and values.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::capture {

// Removes the prefix `base`, doubled slashes and "." parts from a path. Returns nothing if the
// result is empty or is not a plain path.
std::optional<std::string> CleanPath(std::string_view text, std::string_view base);

inline constexpr std::string_view kKey = "{key}";

// "file_prod/paket/{key}/**": '*' is any run of bytes within a part, "{key}" a whole part, "**" any
// run of parts (at the end at least one). Matching is bounded by the product of the two lengths.
class PathPattern {
 public:
  static Result<PathPattern> Parse(std::string_view text);

  // `key` (may be null) gets what {key} stood for; empty when the pattern has none.
  bool Matches(std::string_view path, std::string* key) const;
  bool has_key() const { return std::ranges::count(parts_, kKey) > 0; }

 private:
  std::vector<std::string> parts_;
};

}  // namespace kembar::capture
