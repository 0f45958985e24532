// SPDX-License-Identifier: Apache-2.0
// data_mount.h — notices that the disk of a node's data directory is not mounted.
//
// A node does not start while /etc/fstab names a disk that is absent. On any other empty mount
// point it makes a new directory, and fetches its logs again. That directory is only a stand-in.
// Its identity says so, and therefore the peers accept the older directory when the real disk is
// back.
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "replicator/base/status.h"

namespace kembar {

// Whether `dir`, or else the nearest directory above it that exists, is empty.
bool IsOnEmptyMountPoint(const std::string& dir);
// The mount point above `dir` that `fstab` names and `mounts` does not. Empty: there is none.
std::string MissingMount(const std::string& dir, const char* fstab = "/etc/fstab",
                         const char* mounts = "/proc/self/mounts");
// Fails while there is such a mount point.
Status CheckMounted(const std::string& dir);

// Whether `path` is the data directory of any node. It is relative to the open directory `at`.
bool IsDataDirectory(int at, const std::string& path);
// Whether another process has the store in this data directory open.
bool IsDataDirectoryOpen(const std::string& dir);

// The mount point of the disk that holds `dir`, with a slash at its end. `mountinfo` is the text of
// /proc/self/mountinfo. A folder that is mounted on itself, as systemd does it for a service, is no
// disk.
std::string MountPointOf(const std::string& dir, const std::string& mountinfo);
// An absolute path without links, and with a slash at its end.
std::string FolderPath(const std::string& dir);

// A random UUID of version 8. That of any other directory has version 4.
std::string NewStandInUuid();
bool IsStandIn(std::string_view uuid);

// The device and inode of a directory; nothing: it does not exist.
using DirectoryId = std::optional<std::pair<uint64_t, uint64_t>>;
DirectoryId IdOfDirectory(const std::string& dir);

}  // namespace kembar
