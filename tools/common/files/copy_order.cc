// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/copy_order.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>

#include "tools/common/files/known_files.h"

namespace kembar::files {

std::vector<size_t> CopyOrder(const std::vector<FileToCopy>& files, int64_t wall_ns) {
  uint64_t together = 0;
  for (const FileToCopy& file : files) together += file.bytes + kOpenBytes;
  const int64_t hour_ago_ns = wall_ns - kNewFileNs;
  std::vector<size_t> order(files.size());
  std::iota(order.begin(), order.end(), size_t{0});
  // A few new files of one class keep the order of their paths, which a disk reads faster.
  std::ranges::stable_sort(order, std::ranges::greater(), [&](size_t number) {
    const FileToCopy& file = files[number];
    return std::tuple(std::min(file.mtime_ns, hour_ago_ns), -SizeClass(file.bytes),
                      together > kUrgentBytes ? file.mtime_ns : 0);
  });
  std::vector<uint64_t> after(files.size());  // how many bytes of smaller files go before each
  uint64_t passed = 0;
  for (const size_t number : order) {
    const uint64_t bytes = files[number].bytes;
    after[number] = bytes > kUrgentBytes ? passed + bytes : std::exchange(passed, passed + bytes);
  }
  std::ranges::stable_sort(order, {}, [&after](size_t number) { return after[number]; });
  return order;
}

}  // namespace kembar::files
