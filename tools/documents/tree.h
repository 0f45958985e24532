// SPDX-License-Identifier: Apache-2.0
// tree.h — reads a directory tree without ever leaving it through a symbolic link.
//
// Only regular files are listed. Each name of a hard-linked file is a file of its own. Symbolic
// links and special files are skipped and counted. Files and directories that cannot be read, or
// whose path is too long for a record, are listed as unreadable, so that nobody takes them for
// deleted. A file that vanishes during a scan is no error.
//
// Thread-safety: a Tree is constant after Open; its functions may be called from many threads.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/service/fd.h"
#include "replicator/base/status.h"

struct stat;

namespace kembar::documents {

struct FileFacts {
  uint64_t device = 0;
  uint64_t inode = 0;
  uint64_t size = 0;
  int64_t mtime_ns = 0;
  int64_t ctime_ns = 0;
  uint32_t mode = 0;  // permission bits
  bool operator==(const FileFacts&) const = default;
};
FileFacts FactsOf(const struct stat& stat);

struct TreeScan {
  std::unordered_map<std::string, FileFacts> files;  // by path relative to the root
  uint64_t symlinks = 0;
  std::set<std::string> linked;  // symbolic links to directories
  uint64_t special = 0;
  std::vector<std::string> unreadable;  // files and directories, relative; "" is the root
  std::set<std::string> mounts;         // directories where a file system is mounted
};

// Shortens a path that is too long for a record (IsPlainPath), so that it can be reported.
std::string ShortPath(const std::string& path);

class Tree {
 public:
  // `skip` returns true for files and directories that the scan must ignore. `entered` is called
  // with each open directory before its entries are read. Both may be null.
  struct Visitor {
    std::function<bool(const std::string& path)> skip;
    std::function<void(const std::string& path, int fd)> entered;
  };

  // kNotFound, kIo: the root does not exist or is not a directory.
  static Result<Tree> Open(const std::string& root);

  // Device and inode of the root.
  using Id = std::pair<uint64_t, uint64_t>;
  const Id& id() const { return id_; }

  // Adds everything below `path` ("": the whole tree) to `scan`. Adds nothing if `path` does not
  // exist or is not a directory.
  void Scan(const std::string& path, const Visitor& visitor, TreeScan* scan) const;
  // kNotFound: the path does not exist. kInvalid: it is not a regular file.
  Result<FileFacts> Stat(const std::string& path) const;
  // The first symbolic link on the way to `path`, or `path` itself if it is one; empty: none.
  std::string LinkOnTheWayTo(const std::string& path) const;
  // Opens a file for reading. Errors: as Stat.
  Result<Fd> OpenFile(const std::string& path) const;
  // Opens the directory that contains `path`, part by part, and never through a symbolic link. Sets
  // `name` to the last part. `create`: directories that do not exist are created.
  Result<Fd> OpenParent(const std::string& path, bool create, std::string* name) const;
  // Opens a directory below the root ("": the root itself).
  Result<Fd> OpenDirectory(const std::string& path) const;

 private:
  Tree(Fd root, Id id) : root_(std::move(root)), id_(std::move(id)) {}

  Fd root_;
  Id id_;
};

}  // namespace kembar::documents
