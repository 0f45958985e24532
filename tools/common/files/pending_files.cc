// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/pending_files.h"

#include <sys/statvfs.h>

#include <algorithm>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "tools/common/files/trace.h"

namespace kembar::files {

std::optional<PendingFiles> PendingFiles::OfFolder(const WriterItems& items, const Tree& tree) {
  const FileFill* const fill = items.OpenFill();
  if (fill == nullptr || fill->mark != ReadTakeoverMark(tree)) return std::nullopt;
  return PendingFiles(*fill, tree);
}

// It does not depend on the file on the disk, and holds for one fill only.
CheckMark PendingFiles::MarkOf(const std::string& path, const Digest& sha256) const {
  return MarkOfFile(fill_.mark + '\0' + path, sha256, {});
}

bool PendingFiles::Has(const std::string& path, const Digest& sha256, uint64_t index) const {
  return index != 0 && index <= fill_.restored && !IsOwnFile(path) &&
         notes_.Find(MarkOf(path, sha256)).time_s == 0;
}

void PendingFiles::NoteDelivered(const Document& document) {
  notes_.Note(MarkOf(document.path, document.sha256), {.time_s = WallNs() / kSecondNs});
}

Result<uint64_t> SpaceForFill(const Tree& tree) {
  struct statvfs disk{};
  if (::fstatvfs(tree.root(), &disk) != 0) return SystemError(Msg("read {}", {tree.real_path()}));
  const uint64_t free_bytes = disk.f_bavail * disk.f_frsize;
  const uint64_t reserve = std::min(uint64_t{4} << 30, disk.f_blocks * disk.f_frsize / 10);
  return free_bytes - std::min(free_bytes, reserve);
}

}  // namespace kembar::files
