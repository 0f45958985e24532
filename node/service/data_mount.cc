// SPDX-License-Identifier: Apache-2.0
#include "node/service/data_mount.h"

#include <fcntl.h>
#include <mntent.h>
#include <sys/stat.h>

#include <unistd.h>
#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <sstream>

#include "node/service/fd.h"
#include "node/service/random.h"
#include "replicator/base/escape.h"

namespace kembar {
namespace {

constexpr size_t kUuidBytes = 36;
constexpr size_t kUuidVersionAt = 14;

// Returns nothing if the file cannot be read.
std::optional<std::set<std::string>> MountPointsIn(const char* file) {
  const std::unique_ptr<FILE, int (*)(FILE*)> table(::setmntent(file, "re"), ::endmntent);
  if (!table) return std::nullopt;
  std::set<std::string> points;
  mntent entry{};
  std::array<char, 8'192> line{};
  while (::getmntent_r(table.get(), &entry, line.data(), static_cast<int>(line.size()))) {
    const std::filesystem::path point = entry.mnt_dir;
    if (point.is_absolute()) points.insert((point.lexically_normal() / "").string());
  }
  return points;
}

}  // namespace

std::string FolderPath(const std::string& dir) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(dir, error);
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, error);
  return ((error ? absolute : resolved) / "").string();
}

bool IsOnEmptyMountPoint(const std::string& dir) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::path(FolderPath(dir)).parent_path();
  while (path.has_relative_path() && !std::filesystem::exists(path, error)) {
    path = path.parent_path();
  }
  return std::filesystem::is_empty(path, error) && !error;
}

std::string MissingMount(const std::string& dir, const char* fstab, const char* mounts) {
  const auto wanted = MountPointsIn(fstab);
  const auto mounted = MountPointsIn(mounts);
  if (!wanted || !mounted) return {};
  const std::string path = FolderPath(dir);
  for (const std::string& point : *wanted) {
    if (point == "/" || !path.starts_with(point) || mounted->contains(point)) continue;
    return point.substr(0, point.size() - 1);
  }
  return {};
}

Status CheckMounted(const std::string& dir) {
  const std::string point = MissingMount(dir);
  if (point.empty()) return {};
  return Status(Code::kPrecondition, Msg("the disk of {} is not mounted", {dir}))
      .Fix("sudo mount " + ShellWord(point));
}

bool IsDataDirectory(int at, const std::string& path) {
  return std::ranges::all_of(std::array{"/blobs/CURRENT", "/CURRENT", "/IDENTITY"},
                             [&](const char* name) {
                               return ::faccessat(at, (path + name).c_str(), F_OK, AT_EACCESS) == 0;
                             });
}

bool IsDataDirectoryOpen(const std::string& dir) {
  const Fd file(::open((dir + "/LOCK").c_str(), O_RDONLY | O_CLOEXEC));
  struct flock lock{.l_type = F_WRLCK};
  return file.ok() && ::fcntl(file.get(), F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
}

std::string MountPointOf(const std::string& dir, const std::string& mountinfo) {
  struct Mount {
    std::string parent, device, root, point;
  };
  std::map<std::string, Mount> mounts;  // by id
  std::istringstream lines(mountinfo);
  for (std::string line; std::getline(lines, line);) {
    std::string id;
    Mount mount;
    std::istringstream(line) >> id >> mount.parent >> mount.device >> mount.root >> mount.point;
    mounts[id] = std::move(mount);
  }
  // The kernel writes these characters of a path in octal.
  std::string path;
  for (const char c : FolderPath(dir)) {
    path += c == ' ' ? "\\040" : c == '\t' ? "\\011" : c == '\\' ? "\\134" : std::string(1, c);
  }
  // The deepest mount point above `dir` wins. It is kept as its number of slashes, which is the
  // same with and without the octal escapes.
  auto slashes = std::ptrdiff_t{1};
  for (const auto& [id, mount] : mounts) {
    const auto parent = mounts.find(mount.parent);
    const bool on_itself = parent != mounts.end() && parent->second.device == mount.device &&
                           mount.point.ends_with(mount.root);
    if (on_itself || !path.starts_with(mount.point + "/")) continue;
    slashes = std::max(slashes, std::ranges::count(mount.point, '/') + 1);
  }
  path = FolderPath(dir);
  size_t end = 0;
  for (; slashes > 0; --slashes) end = path.find('/', end) + 1;
  return path.substr(0, end);
}

std::string NewStandInUuid() {
  std::string uuid = RandomUuid();
  uuid.at(kUuidVersionAt) = '8';
  return uuid;
}

bool IsStandIn(std::string_view uuid) {
  return uuid.size() == kUuidBytes && uuid[kUuidVersionAt - 1] == '-' &&
         uuid[kUuidVersionAt] == '8';
}

DirectoryId IdOfDirectory(const std::string& dir) {
  struct stat facts {};
  if (::stat(dir.c_str(), &facts) != 0) return std::nullopt;
  return std::pair<uint64_t, uint64_t>(facts.st_dev, facts.st_ino);
}

}  // namespace kembar
