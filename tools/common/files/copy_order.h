// SPDX-License-Identifier: Apache-2.0
// copy_order.h — the order in which files are sent.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace kembar::files {

// More than this is no bid, but a large file or a backlog.
inline constexpr uint64_t kUrgentBytes = uint64_t{64} << 20;
// A file is new for an hour after it was written.
inline constexpr int64_t kNewFileNs = int64_t{3'600} * 1'000'000'000;

struct FileToCopy {
  uint64_t bytes = 0;
  int64_t mtime_ns = 0;
};
// Returns the numbers of files that became ready together, in the order in which they travel. Those
// of the last hour go first, the small ones before the others. Then the older ones follow, the
// newest first. A large file lets as many bytes pass as it has itself.
std::vector<size_t> CopyOrder(const std::vector<FileToCopy>& files, int64_t wall_ns);

}  // namespace kembar::files
