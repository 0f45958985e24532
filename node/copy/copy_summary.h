// SPDX-License-Identifier: Apache-2.0
// copy_summary.h — the file LOG.summary of an export. With it, the next export need not read the
// whole copy. Nothing else reads it, and it may be deleted.
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/base/digest.h"
#include "replicator/log/merkle.h"

namespace kembar {

// Whoever writes to a file changes its stamp. A summary counts only while both stamps are the same.
struct FileStamp {
  uint64_t bytes = 0;
  int64_t modified_ns = 0, changed_ns = 0;
  bool operator==(const FileStamp&) const = default;
};

struct CopySummary {
  int64_t read_whole_us = 0;  // when the whole copy was last read from the disk
  FileStamp records, chunks;
  merkle::Frontier tree;  // this and the rest are the state of a LogCopy (log_copy.h)
  Digest last_leaf{};
  bool root_known = true;
  std::map<uint64_t, uint64_t> gaps;
  std::set<uint64_t> erased;  // the puts whose contents the copy does not need
  std::vector<Digest> missing;
  std::vector<Digest> held;  // sorted
};

std::string EncodeCopySummary(const CopySummary& summary);
// Takes any bytes. Nothing: they are damaged, or of another format.
std::optional<CopySummary> DecodeCopySummary(std::string_view bytes);

// A disk also loses bytes that nobody writes to, so a summary stands for a reading only so long.
inline constexpr int kSummaryDays = 30;
bool IsSummaryFresh(const CopySummary& summary, int64_t now_us);

}  // namespace kembar
