// SPDX-License-Identifier: Apache-2.0
// file_system.h — what a scan must know about the file systems of a tree: where one is mounted, and
// whether other machines can change it.
//
// Thread-safety: the functions may be called from many threads. A MountFinder is used by one.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace kembar::files {

// Whether the open file or directory is on NFS or a similar file system. There, this kernel learns
// nothing of what other machines change or have open.
bool IsRemote(int fd);

// Reads the text of /proc/self/mountinfo. Returns the mount points below the directory `root`, as
// paths that are relative to it.
std::set<std::string> MountsBelow(std::string_view mountinfo, const std::string& root);

// The same for the open directory `root`, as it is now.
std::set<std::string> MountsBelow(int root);

class MountFinder {
 public:
  // `root` is the open root of the tree, and stays open.
  explicit MountFinder(int root) : root_(root) {}

  // Whether a file system is mounted at `path`, which is open as `directory`. This includes a bind
  // mount from the same disk.
  bool IsMounted(const std::string& path, int directory);

 private:
  const int root_;
  std::optional<std::set<std::string>> listed_;  // read only where statx cannot tell
};

}  // namespace kembar::files
