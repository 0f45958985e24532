// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/file_system.h"

#include <absl/strings/str_replace.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <sstream>

#include "node/service/files.h"

namespace kembar::files {

bool IsRemote(int fd) {
  constexpr uint32_t kGfs2 = 0x01161970, kLustre = 0x0BD00BD0;
  // FUSE carries GlusterFS, sshfs and the mounts of object stores.
  constexpr uint32_t kRemote[] = {NFS_SUPER_MAGIC,  SMB_SUPER_MAGIC,   CIFS_SUPER_MAGIC,
                                  SMB2_SUPER_MAGIC, FUSE_SUPER_MAGIC,  CEPH_SUPER_MAGIC,
                                  V9FS_MAGIC,       OCFS2_SUPER_MAGIC, kGfs2,
                                  kLustre};
  struct statfs facts {};
  return fstatfs(fd, &facts) == 0 &&
         std::ranges::count(kRemote, static_cast<uint32_t>(facts.f_type)) != 0;
}

std::set<std::string> MountsBelow(std::string_view mountinfo, const std::string& root) {
  constexpr int kFieldOfMountPoint = 5;
  const std::string prefix = root.ends_with('/') ? root : root + "/";
  std::set<std::string> mounts;
  std::istringstream lines{std::string(mountinfo)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream fields(line);
    std::string field;
    for (int i = 0; i < kFieldOfMountPoint; ++i) std::getline(fields, field, ' ');
    const std::string point = absl::StrReplaceAll(
        field, {{"\\040", " "}, {"\\011", "\t"}, {"\\012", "\n"}, {"\\134", "\\"}});
    if (point.starts_with(prefix) && point != prefix) mounts.insert(point.substr(prefix.size()));
  }
  return mounts;
}

std::set<std::string> MountsBelow(int root) {
  std::error_code error;
  const auto path = std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(root), error);
  return MountsBelow(error ? "" : ContentOrNothing("/proc/self/mountinfo"), path.string());
}

// statx tells it since Linux 5.8. It is better than the list, which also has hidden mounts.
bool MountFinder::IsMounted(const std::string& path, int directory) {
  struct statx facts {};
  if (statx(directory, "", AT_EMPTY_PATH, 0, &facts) == 0 &&
      (facts.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0) {
    return (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  }
  if (!listed_) listed_ = MountsBelow(root_);
  return listed_->contains(path);
}

}  // namespace kembar::files
