// SPDX-License-Identifier: Apache-2.0
// tree.h — reads a directory tree and its files, without ever leaving it through a symbolic link.
//
// Only regular files are listed. Each name of a hard-linked file is a file of its own. Symbolic
// links and special files are skipped and counted. Files and directories that cannot be read, or
// whose path is too long for a record, are listed as unreadable, so that nobody takes them for
// deleted. A file that vanishes during a scan is not an error. Paths are relative to the root,
// which is "".
//
// Thread-safety: all functions may be called from many threads. A ContentReader is used by one.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "replicator/base/status.h"
#include "replicator/schema/document.h"
#include "tools/common/files/owner.h"

namespace kembar::files {

// Return the last part of a path, and everything before it.
std::string FileName(const std::string& path);
std::string ParentOf(const std::string& path);
// Whether `path` is `directory` or lies somewhere inside it.
bool IsBelow(const std::string& path, const std::string& directory);
// Whether the file name begins with ".kembar-", in any directory. These are the agent's own files
// and the unfinished files of a restore.
bool IsOwnFile(const std::string& path);
// Shortens a path that is too long for a record (IsPlainPath), so that it can be reported.
std::string ShortPath(const std::string& path);

// Adds the entries of an open directory to `names`. False: not all of them could be read.
bool ListNames(int directory, std::vector<std::string>* names);

// A record holds times from the year 1677 to 2262. A time beyond them counts as this limit.
inline constexpr int64_t kTimeLimitNs = int64_t{9'223'372'000} * 1'000'000'000;
inline bool IsTimeLimit(int64_t ns) { return ns == kTimeLimitNs || ns == -kTimeLimitNs; }

// Whether a process has a file open for writing.
enum class OpenForWriting : uint8_t { kNone, kSome, kUnknown };

struct FileFacts {
  uint64_t device = 0;
  uint64_t inode = 0;
  uint64_t size = 0;
  int64_t mtime_ns = 0;
  int64_t ctime_ns = 0;
  uint32_t mode = 0;  // permission bits
  uint32_t user = 0;
  uint32_t group = 0;
  bool operator==(const FileFacts&) const = default;
};
// Whether the file has this mtime, as exactly as its disk can keep it. Its ctime shows how exactly.
bool HasTime(const FileFacts& facts, int64_t mtime_ns);
// The facts of an open file or directory. `path` names it in errors.
Result<FileFacts> FactsOfOpen(int fd, const std::string& path);

struct TreeScan {
  std::unordered_map<std::string, FileFacts> files;  // by path
  uint64_t symlinks = 0;
  std::set<std::string> linked;  // the symbolic links
  uint64_t special = 0;
  std::vector<std::string> unreadable;  // files and directories that cannot be read
  std::set<std::string> mounts;         // directories where a file system is mounted
  bool remote = false;                  // other machines can change a part of it (IsRemote)
  // The directories that were read, by path, also the one where the scan began.
  std::unordered_map<std::string, FileFacts> directories = {};
  std::map<std::string, Cause> causes = {};  // of those in `unreadable` that gave an error
  std::map<std::string, std::string> errors =
      {};  // the system's reason, such as "Stale file handle"
  // The data directories of nodes. They are not entered, because a log must not record itself.
  std::set<std::string> of_nodes = {};
};
// One cause for them all. A disk that answers with errors comes first.
Cause CauseOfUnreadable(const std::map<std::string, Cause>& causes);
// Of an error of the system, the reason without the path. Empty for any other error.
std::string SystemReasonIn(const Status& failure);

class Tree {
 public:
  // `skip` returns true for files and directories that the scan must ignore. `entered` is called
  // with each open directory before its entries are read. Both may be null.
  struct Visitor {
    std::function<bool(const std::string& path)> skip = {};
    std::function<void(const std::string& path, int fd)> entered = {};
  };

  // kNotFound, kIo: the root does not exist or is not a directory. kDenied: the path to it has a
  // symbolic link that may not be followed (root_path.h). `create`: a missing root is created.
  static Result<Tree> Open(const std::string& root, bool create = false);
  // The tree of a directory in this one. No symbolic link is followed.
  Result<Tree> Subtree(const std::string& path) const;

  // Where the root was when it was opened: an absolute path without links.
  const std::string& real_path() const { return real_path_; }
  // The open root directory, and its device and inode.
  int root() const { return root_.get(); }
  using Id = std::pair<uint64_t, uint64_t>;
  const Id& id() const { return id_; }

  // Lists everything below `path`. Finds nothing if `path` does not exist or is not a directory.
  TreeScan Scan(const std::string& path, const Visitor& visitor) const;
  // Adds the files that have come into the directories of `scan` since these were read.
  void ScanChanged(const Visitor& visitor, TreeScan* scan) const;
  // kNotFound: the path does not exist. kInvalid: it is not a regular file.
  Result<FileFacts> Stat(const std::string& path) const;
  // The same for a directory; "" is the root. kNotFound: there is no such directory.
  Result<FileFacts> StatDirectory(const std::string& path) const;
  // Returns the first part of `path` that is a symbolic link, also the last one. Empty: none is.
  std::string LinkOnTheWayTo(const std::string& path) const;
  // Opens a file for reading, and sets `facts` (may be null). Errors: as Stat.
  Result<Fd> OpenFile(const std::string& path, FileFacts* facts = nullptr) const;
  // Opens the directory that contains `path`, part by part, and never through a symbolic link.
  // `create`: directories that do not exist are created, and given to `owner` if it is set.
  Result<Fd> OpenParent(const std::string& path, bool create = false,
                        const std::optional<Owner>& owner = {}) const;
  Result<Fd> OpenDirectory(const std::string& path) const;
  // The kernel tells this only to the file's owner, or to a process with CAP_LEASE, and only of a
  // file on a disk of this machine. A file that cannot be opened has no writer.
  OpenForWriting WriterOf(const std::string& path) const;

 private:
  static Result<Tree> Of(Fd root, std::string real_path);
  Tree(Fd root, Id id, std::string real_path)
      : root_(std::move(root)), id_(std::move(id)), real_path_(std::move(real_path)) {}

  Fd root_;
  Id id_;
  std::string real_path_;
};

// Removes those of `paths` that lie below `directory`, and do not exist any more.
void ForgetGonePaths(const Tree& tree, const std::string& directory, std::set<std::string>* paths);

// The directory of an agent's configuration, which is opened again and again. It is used by one
// thread.
class ConfiguredTree {
 public:
  explicit ConfiguredTree(std::string dir) : dir_(std::move(dir)) {}
  // As Tree::Open. kDenied also: a symbolic link now leads elsewhere than at the first time.
  Result<Tree> Open();

 private:
  const std::string dir_;
  std::string first_path_;
};

// Reads a file from beginning to end, one chunk at a time, and notices if it changes meanwhile.
class ContentReader {
 public:
  ContentReader(const Tree& tree, const std::string& path) : fd_(tree.OpenFile(path, &facts_)) {}

  // Reads the next chunk; it is empty at the end. Errors: as Tree::OpenFile. kInvalid: the file is
  // too large for a document. kUnavailable: the file has changed; try again later.
  Result<std::string> Next();
  // Returns the SHA-256 of all bytes. Call it after the last chunk.
  Digest Finish() { return whole_.Finish(); }
  const FileFacts& facts() const { return facts_; }
  // Gives the open file away. Call it after the last chunk.
  Fd TakeFile() { return std::move(*fd_); }

 private:
  FileFacts facts_;  // the facts of the file when it was opened
  Result<Fd> fd_;
  uint64_t size_ = 0;  // bytes that were read so far
  Hasher whole_;
};

// A ContentReader that also describes the file as a document.
class DocumentReader {
 public:
  DocumentReader(const Tree& tree, const std::string& path);

  // As ContentReader::Next. The digest of the chunk is then the last one of document().
  Result<std::string> Next();
  // After the end, it has all fields that the file itself tells.
  const Document& document() const { return document_; }
  const FileFacts& facts() const { return reader_.facts(); }
  uint64_t rest() const { return rest_; }  // the bytes that are not read yet
  Fd TakeFile() { return reader_.TakeFile(); }

 private:
  ContentReader reader_;
  Document document_;
  uint64_t rest_ = reader_.facts().size;
};

// Receives the bytes of one chunk and their SHA-256. An error stops the reading. May be null.
using ChunkFn = std::function<Status(const Digest& digest, std::string bytes)>;

// Reads the whole file. Sets all fields of `document` except the source. Errors: those of
// ContentReader and `each`.
Status ReadContent(const Tree& tree, const std::string& path, const ChunkFn& each,
                   Document* document);

}  // namespace kembar::files
