// SPDX-License-Identifier: Apache-2.0
#include "node/service/disk.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>

#include "node/service/awaiting.h"
#include "node/service/files.h"
#include "replicator/base/digest.h"

namespace kembar {

Result<FileSystemSpace> MeasureDisk(const std::string& path) {
  static const std::string boot = FirstLineOf("/proc/sys/kernel/random/boot_id");
  const Awaiting awaiting(Awaited::kPath, path);
  struct statvfs disk {};
  struct stat file {};
  if (::statvfs(path.c_str(), &disk) != 0 || ::stat(path.c_str(), &file) != 0) {
    return SystemError(Msg::Plain(path));
  }
  FileSystemSpace space;
  // Other institutions see the id, so it is a hash.
  if (!boot.empty()) space.id = ToHex(Sha256({boot, std::to_string(file.st_dev)})).substr(0, 16);
  space.used_bytes = (disk.f_blocks - std::min(disk.f_bfree, disk.f_blocks)) * disk.f_frsize;
  space.free_bytes = disk.f_bavail * disk.f_frsize;
  if (disk.f_files == 0) return space;
  space.used_inodes = disk.f_files - std::min(disk.f_ffree, disk.f_files);
  space.free_inodes = disk.f_favail;
  return space;
}

}  // namespace kembar
