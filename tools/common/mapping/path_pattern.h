// SPDX-License-Identifier: Apache-2.0
// path_pattern.h — cleans the paths of documents that databases hold, and matches them against
// patterns (docs/reference/mapping.md). Paths are plain (replicator/schema/percent.h).
//
// Thread-safety: pure functions and values.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/status.h"

namespace kembar::mapping {

// Removes the prefix `base`, doubled slashes and "." parts from a path. Returns nothing if the
// result is empty or is not a plain path.
std::optional<std::string> CleanPath(std::string_view text, std::string_view base);

inline constexpr std::string_view kKey = "{key}";

// A pattern such as "file_prod/paket/{key}/**". '*' matches any bytes within a part of the path,
// and "{key}" matches a whole part. "**" matches any number of parts; at the end, at least one.
// The time for a match is at most proportional to the product of the two lengths.
class PathPattern {
 public:
  static Result<PathPattern> Parse(std::string_view text);

  // After a match, `key` holds the part that {key} matched, or is empty. `key` may be null.
  bool Matches(std::string_view path, std::string* key) const;
  bool has_key() const { return std::ranges::count(parts_, kKey) > 0; }

 private:
  std::vector<std::string> parts_;
};

// The paths that `documents.exclude` leaves out. A folder takes all that is in it along.
class Exclusion {
 public:
  static Result<Exclusion> Parse(const std::vector<std::string>& patterns);
  bool Covers(std::string_view path) const;

 private:
  std::vector<PathPattern> patterns_;
};

}  // namespace kembar::mapping
