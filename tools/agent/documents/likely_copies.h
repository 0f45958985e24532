// SPDX-License-Identifier: Apache-2.0
// likely_copies.h — decides whether a file that waits for space may be the copy of a deleted one
// (docs/reference/limits.md, "Files that are moved or converted"). Only such a deletion waits for
// space.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tools/agent/documents/candidates.h"

namespace kembar::documents {

class LikelyCopies {
 public:
  LikelyCopies(const std::vector<WaitingFile>& waiting, int64_t settle_ns);

  // Whether a file that waits for space has its size or its inode.
  bool HasMoved(const files::KnownVersion& deleted) const;
  // The size of a waiting file into which it may have been converted. It was missed at the steady
  // time `missed_ns`. `before` is the last answer: that copy may have been passed on since.
  std::optional<uint64_t> FindConverted(const std::string& path, uint64_t size, int64_t missed_ns,
                                        std::optional<uint64_t> before) const;

 private:
  const int64_t near_ns_;
  std::set<uint64_t> sizes_, inodes_, all_sizes_;
  std::map<std::string, uint64_t> by_name_;
  std::multimap<int64_t, uint64_t> by_time_;
};

}  // namespace kembar::documents
