// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/likely_copies.h"

#include <algorithm>

#include "node/service/clock.h"

namespace kembar::documents {

LikelyCopies::LikelyCopies(const std::vector<WaitingFile>& waiting, int64_t settle_ns)
    : near_ns_(std::max(2 * settle_ns, kSecondNs)) {
  for (const WaitingFile& file : waiting) {
    all_sizes_.insert(file.facts.size);
    if (!file.refused) continue;
    sizes_.insert(file.facts.size);
    inodes_.insert(file.facts.inode);
    by_name_.emplace(files::FileName(file.path), file.facts.size);
    by_time_.emplace(file.changed_ns, file.facts.size);
  }
}

bool LikelyCopies::HasMoved(const files::KnownVersion& deleted) const {
  return sizes_.contains(deleted.size) || (deleted.inode != 0 && inodes_.contains(deleted.inode));
}

std::optional<uint64_t> LikelyCopies::FindConverted(const std::string& path, uint64_t size,
                                                    int64_t missed_ns,
                                                    std::optional<uint64_t> before) const {
  // The very same name says nothing, because many bidders choose it.
  const std::string name = files::FileName(path), stem = name.substr(0, name.rfind('.')) + ".";
  for (auto at = by_name_.lower_bound(stem); at != by_name_.end() && at->first.starts_with(stem);
       ++at) {
    if (at->first != name && stem != ".") return at->second;
  }
  // A small bid must not keep a large dump, whose erasure would free space for it.
  for (auto at = by_time_.lower_bound(missed_ns - near_ns_);
       at != by_time_.end() && at->first <= missed_ns + near_ns_; ++at) {
    if (at->second >= size / 2) return at->second;
  }
  const auto heir = before ? all_sizes_.lower_bound(*before / 2) : all_sizes_.end();
  return before && heir != all_sizes_.end() && *heir / 2 <= *before ? before : std::nullopt;
}

}  // namespace kembar::documents
