// SPDX-License-Identifier: Apache-2.0
// tree.cc — see tree.h.
#include "tools/documents/tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "replicator/base/digest.h"
#include "replicator/schema/percent.h"

namespace kembar::documents {
namespace {

constexpr size_t kDepthMax = 200;  // each level needs an open descriptor
constexpr size_t kShortBytes = 1'000;

Status Failed(const std::string& what) {
  const int error = errno;
  const bool gone = error == ENOENT || error == ENOTDIR || error == ELOOP || error == ENAMETOOLONG;
  return {gone ? Code::kNotFound : Code::kIo, what + ": " + std::strerror(error)};
}

int64_t Nanos(const timespec& time) {
  return int64_t{time.tv_sec} * 1'000'000'000 + int64_t{time.tv_nsec};
}

// Replaces control characters, so that a message stays on one line.
std::string Shown(const std::string& path) {
  std::string out;
  for (const char c : path) out += static_cast<unsigned char>(c) < 0x20 ? '?' : c;
  return out;
}

// Also detects a bind mount of a directory from the same disk.
bool IsMounted(int directory, const std::string& name) {
  struct statx facts;
  return statx(directory, name.c_str(), AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, 0, &facts) == 0 &&
         (facts.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

class Walk {
 public:
  Walk(const Tree::Visitor& visitor, TreeScan* scan) : visitor_(visitor), scan_(scan) {}

  void Enter(const std::string& path, Fd fd) {
    if (depth_ >= kDepthMax) return Unreadable(path);
    if (visitor_.entered) visitor_.entered(path, fd.get());
    const std::unique_ptr<DIR, int (*)(DIR*)> directory(fdopendir(fd.get()), &closedir);
    if (directory == nullptr) return Unreadable(path);
    const int at = fd.Release();
    ++depth_;
    errno = 0;
    while (const dirent* entry = readdir(directory.get())) {
      const std::string name = entry->d_name;
      if (name != "." && name != "..") Visit(at, name, path.empty() ? name : path + "/" + name);
      errno = 0;
    }
    if (errno != 0) Unreadable(path);
    --depth_;
  }

 private:
  void Unreadable(const std::string& path) { scan_->unreadable.push_back(path); }

  // The entry `name` of the open directory `at`.
  void Visit(int at, const std::string& name, const std::string& path) {
    if (visitor_.skip && visitor_.skip(path)) return;
    if (!IsPlainPath(path)) return Unreadable(ShortPath(path));
    struct stat facts;
    if (fstatat(at, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) {
      if (errno != ENOENT) Unreadable(path);
      return;
    }
    if (S_ISREG(facts.st_mode)) {
      scan_->files.insert_or_assign(path, FactsOf(facts));
    } else if (S_ISLNK(facts.st_mode)) {
      ++scan_->symlinks;
      const bool leads = fstatat(at, name.c_str(), &facts, 0) == 0;
      if (leads && S_ISDIR(facts.st_mode)) scan_->linked.insert(path);
    } else if (S_ISDIR(facts.st_mode)) {
      if (IsMounted(at, name)) scan_->mounts.insert(path);
      Fd fd(openat(at, name.c_str(), kDirectoryFlags));
      if (fd.ok()) {
        Enter(path, std::move(fd));
      } else if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP) {
        Unreadable(path);
      }
    } else {
      ++scan_->special;
    }
  }

  const Tree::Visitor& visitor_;
  TreeScan* const scan_;
  size_t depth_ = 0;
};

}  // namespace

std::string ShortPath(const std::string& path) {
  return path.substr(0, kShortBytes) + "~" + ToHex(Sha256({path}));
}

FileFacts FactsOf(const struct stat& stat) {
  return {.device = stat.st_dev,
          .inode = stat.st_ino,
          .size = static_cast<uint64_t>(stat.st_size),
          .mtime_ns = Nanos(stat.st_mtim),
          .ctime_ns = Nanos(stat.st_ctim),
          .mode = stat.st_mode & 07777U};
}

Result<Tree> Tree::Open(const std::string& root) {
  // The root itself may be a symbolic link, because the operator chose it.
  Fd fd(open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.ok()) return Failed("directory " + root);
  struct stat facts;
  if (fstat(fd.get(), &facts) != 0) return Failed("directory " + root);
  return Tree(std::move(fd), {facts.st_dev, facts.st_ino});
}

Result<Fd> Tree::OpenParent(const std::string& path, bool create, std::string* name) const {
  Fd at(openat(root_.get(), ".", kDirectoryFlags));
  if (!at.ok()) return Failed("open the root");
  std::string_view rest = path;
  for (size_t slash = rest.find('/'); slash != std::string_view::npos; slash = rest.find('/')) {
    const std::string part(rest.substr(0, slash));
    if (create && mkdirat(at.get(), part.c_str(), 0755) != 0 && errno != EEXIST) {
      return Failed("create a directory");
    }
    Fd next(openat(at.get(), part.c_str(), kDirectoryFlags));
    if (!next.ok()) return Failed(Shown(path));
    at = std::move(next);
    rest.remove_prefix(slash + 1);
  }
  *name = std::string(rest);
  return at;
}

Result<Fd> Tree::OpenDirectory(const std::string& path) const {
  std::string last;
  ASSIGN_OR_RETURN(Fd parent, OpenParent(path, false, &last));
  if (path.empty()) return parent;  // the root itself
  Fd fd(openat(parent.get(), last.c_str(), kDirectoryFlags));
  if (!fd.ok()) return Failed(Shown(path));
  return fd;
}

void Tree::Scan(const std::string& path, const Visitor& visitor, TreeScan* scan) const {
  if (!path.empty() && !IsPlainPath(path)) {
    scan->unreadable.push_back(ShortPath(path));
    return;
  }
  Result<Fd> fd = OpenDirectory(path);
  if (fd.ok()) return Walk(visitor, scan).Enter(path, *std::move(fd));
  if (fd.status().code() != Code::kNotFound) scan->unreadable.push_back(path);
}

Result<FileFacts> Tree::Stat(const std::string& path) const {
  std::string last;
  ASSIGN_OR_RETURN(const Fd parent, OpenParent(path, false, &last));
  struct stat facts;
  if (fstatat(parent.get(), last.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) {
    return Failed(Shown(path));
  }
  if (!S_ISREG(facts.st_mode)) return Status(Code::kInvalid, Shown(path) + ": not a regular file");
  return FactsOf(facts);
}

std::string Tree::LinkOnTheWayTo(const std::string& path) const {
  for (size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    std::string part = path.substr(0, end);
    struct stat facts;
    if (fstatat(root_.get(), part.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) return {};
    if (S_ISLNK(facts.st_mode)) return part;
  }
  return {};
}

Result<Fd> Tree::OpenFile(const std::string& path) const {
  std::string last;
  ASSIGN_OR_RETURN(const Fd parent, OpenParent(path, false, &last));
  // O_NONBLOCK: do not hang if a pipe has replaced the file.
  Fd fd(openat(parent.get(), last.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!fd.ok()) return Failed(Shown(path));
  struct stat facts;
  if (fstat(fd.get(), &facts) != 0) return Failed(Shown(path));
  if (!S_ISREG(facts.st_mode)) return Status(Code::kInvalid, Shown(path) + ": not a regular file");
  return fd;
}

}  // namespace kembar::documents
