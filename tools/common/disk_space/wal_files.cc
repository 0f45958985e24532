// SPDX-License-Identifier: Apache-2.0
#include "tools/common/disk_space/wal_files.h"

#include <filesystem>

#include "node/service/files.h"

namespace kembar::common {

Result<WalFiles> MeasureWal(const std::string& dir) {
  namespace fs = std::filesystem;
  const fs::path marks = fs::path(dir) / "archive_status";
  std::error_code error;
  if (const fs::directory_iterator opened(marks, error); error)
    return FileError(Msg::Plain(dir), error);
  WalFiles wal;
  for (fs::directory_iterator at(dir, error), end; !error && at != end; at.increment(error)) {
    std::error_code gone;
    const uintmax_t size = at->file_size(gone);
    if (gone) continue;
    wal.bytes += size;
    if (fs::exists(marks / (at->path().filename().string() + ".ready"), gone))
      wal.unarchived_bytes += size;
  }
  if (error) return FileError(Msg::Plain(dir), error);
  return wal;
}

}  // namespace kembar::common
