// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/fill_watch.h"

#include <algorithm>
#include <utility>

#include "node/service/clock.h"

namespace kembar::documents {

bool FillWatch::IsDue() const { return !is_known_ || (progress_ && MonoNs() >= due_ns_); }

// It does not ask for the takeover's mark. If somebody deleted that, all old files would be too.
bool FillWatch::Take(const WriterItems& items, const files::Tree& tree, files::KnownFiles* known) {
  constexpr int64_t kEveryNs = 4 * kSecondNs, kRestsPerReading = 20;
  const int64_t began_ns = MonoNs();
  const bool was_known = std::exchange(is_known_, true);
  const bool was_open = std::exchange(progress_, std::nullopt).has_value();
  const FileFill* const fill = items.OpenFill();
  if (fill == nullptr) {
    for (auto& [path, file] : *known) file.pending = false;
    return was_open;
  }
  const files::PendingFiles pending(*fill, tree);
  uint64_t count = 0, bytes = 0;
  for (auto& [path, file] : *known) {
    // A file that this process has seen stays delivered, also if its note comes late.
    file.pending = (file.pending || !was_known) && pending.Has(path, file.sha256, file.listed_at);
    if (!file.pending) continue;
    ++count;
    bytes += file.size;
  }
  pace_.Add(left_bytes_ - std::min(left_bytes_, bytes), WallUs());
  left_bytes_ = bytes;
  const Result<uint64_t> space = files::SpaceForFill(tree);
  progress_ = {count, pace_.SecondsFor(bytes, WallUs()), space.ok() && *space == 0};
  due_ns_ = MonoNs() + std::max(kEveryNs, kRestsPerReading * (MonoNs() - began_ns));
  return false;
}

}  // namespace kembar::documents
