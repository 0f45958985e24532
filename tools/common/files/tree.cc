// SPDX-License-Identifier: Apache-2.0
#include "tools/common/files/tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <memory>

#include "node/service/awaiting.h"
#include "node/service/clock.h"
#include "node/service/data_mount.h"
#include "replicator/base/cause.h"
#include "replicator/base/config_text.h"
#include "replicator/schema/limits.h"
#include "replicator/schema/percent.h"
#include "tools/common/files/file_system.h"
#include "tools/common/files/root_path.h"

namespace kembar::files {
namespace {

constexpr int kDepthMax = 200;  // each level needs an open descriptor
constexpr size_t kShortBytes = 1'000;

// Turns errno into a Status with the code kNotFound or kIo.
Status Failed(const Msg& what) {
  const int error = errno;
  return Status(IsGoneError(error) ? Code::kNotFound : Code::kIo,
                Msg("{}: {}", {what, ErrnoMsg(error)}))
      .Because(CauseOfReading(error));
}

// Replaces control characters, so that a message stays on one line.
std::string Shown(std::string path) {
  const auto is_control = [](unsigned char c) { return c < 0x20; };
  std::ranges::replace_if(path, is_control, '?');
  return path;
}

int64_t LimitedNs(const timespec& time) {
  constexpr int64_t kLimit = kTimeLimitNs / kSecondNs;
  if (time.tv_sec >= kLimit) return kTimeLimitNs;
  return time.tv_sec < -kLimit ? -kTimeLimitNs : time.tv_sec * kSecondNs + time.tv_nsec;
}

FileFacts FactsOf(const struct stat& stat) {
  return {.device = stat.st_dev,
          .inode = stat.st_ino,
          .size = static_cast<uint64_t>(stat.st_size),
          .mtime_ns = LimitedNs(stat.st_mtim),
          .ctime_ns = LimitedNs(stat.st_ctim),
          .mode = stat.st_mode & 07777U,
          .user = stat.st_uid,
          .group = stat.st_gid};
}

// The facts of the regular file `name` in the directory `at`, or of `at` itself if `name` is empty.
Result<FileFacts> StatFile(int at, const std::string& name, const std::string& path) {
  struct stat facts;
  if (fstatat(at, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH) != 0) {
    return Failed(Msg::Plain(Shown(path)));
  }
  if (!S_ISREG(facts.st_mode))
    return Status(Code::kInvalid, Msg("{}: not a regular file", {Shown(path)}));
  return FactsOf(facts);
}

// Adds everything below `directory`, which is open as `at`, to `scan`.
void Walk(const std::string& directory, int at, const Tree::Visitor& visitor, MountFinder* mounts,
          TreeScan* scan) {
  const auto note = [scan](const std::string& path, Cause cause) {
    scan->unreadable.push_back(path);
    scan->causes[path] = cause;
  };
  if (std::ranges::count(directory, '/') + 1 >= kDepthMax)
    return note(directory, Cause::kPathTooLong);
  if (IsDataDirectory(at, ".")) {
    if (directory.empty()) return note(directory, Cause::kNone);
    scan->of_nodes.insert(directory);
    return;
  }
  if (visitor.entered) visitor.entered(directory, at);
  if (struct stat own; fstat(at, &own) == 0) scan->directories[directory] = FactsOf(own);
  const auto note_errno = [&note, scan](const std::string& path) {
    const int error = errno;
    note(path, CauseOfReading(error));
    scan->errors[path] = ErrnoMsg(error).English();
  };
  std::vector<std::string> names;
  if (!ListNames(at, &names)) note_errno(directory);
  for (const std::string& name : names) {
    const std::string path = directory.empty() ? name : directory + "/" + name;
    NoteProgress(path);
    if (visitor.skip && visitor.skip(path)) continue;
    struct stat facts;
    if (!IsPlainPath(path)) {
      note(ShortPath(path), Cause::kPathTooLong);
    } else if (fstatat(at, name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) {
      if (errno != ENOENT) note_errno(path);
    } else if (S_ISREG(facts.st_mode)) {
      scan->files.insert_or_assign(path, FactsOf(facts));
    } else if (S_ISLNK(facts.st_mode)) {
      ++scan->symlinks;
      scan->linked.insert(path);
    } else if (S_ISDIR(facts.st_mode)) {
      const Fd fd(openat(at, name.c_str(), kDirectoryFlags));
      if (!fd.ok() && !IsGoneError(errno)) note_errno(path);
      if (!fd.ok()) continue;
      if (mounts->IsMounted(path, fd.get())) {
        scan->mounts.insert(path);
        scan->remote = scan->remote || IsRemote(fd.get());
      }
      Walk(path, fd.get(), visitor, mounts, scan);
    } else {
      ++scan->special;
    }
  }
}

}  // namespace

std::string FileName(const std::string& path) { return path.substr(path.rfind('/') + 1); }

std::string ParentOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

bool IsBelow(const std::string& path, const std::string& directory) {
  return directory.empty() || path == directory ||
         (path.starts_with(directory) && path[directory.size()] == '/');
}

bool HasTime(const FileFacts& facts, int64_t mtime_ns) {
  // These are the steps of ext4, NTFS, some network disks, exFAT, ext3 and FAT.
  constexpr int64_t kStepsNs[] = {1,          100,           1'000,        1'000'000,
                                  10'000'000, 1'000'000'000, 2'000'000'000};
  return std::ranges::any_of(kStepsNs, [&](int64_t step) {
    return facts.ctime_ns % step == 0 && (step == 1 || facts.ctime_ns != 0) &&
           facts.mtime_ns % step == 0 && facts.mtime_ns <= mtime_ns &&
           mtime_ns < facts.mtime_ns + step;
  });
}

Result<FileFacts> FactsOfOpen(int fd, const std::string& path) {
  struct stat facts;
  if (fstat(fd, &facts) != 0) return Failed(Msg::Plain(Shown(path)));
  return FactsOf(facts);
}

bool IsOwnFile(const std::string& path) { return FileName(path).starts_with(".kembar-"); }

std::string ShortPath(const std::string& path) {
  return path.substr(0, kShortBytes) + "~" + ToHex(Sha256({path}));
}

bool ListNames(int directory, std::vector<std::string>* names) {
  Fd fd(openat(directory, ".", kDirectoryFlags));
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(fdopendir(fd.get()), &closedir);
  if (entries == nullptr) return false;
  fd.Release();
  while (true) {
    errno = 0;
    const dirent* entry = readdir(entries.get());
    if (entry == nullptr) return errno == 0;
    const std::string_view name = entry->d_name;
    if (name != "." && name != "..") names->emplace_back(name);
  }
}

Cause CauseOfUnreadable(const std::map<std::string, Cause>& causes) {
  Cause found = Cause::kNone;
  for (const auto& [path, cause] : causes) {
    const bool is_of_disk = cause == Cause::kDiskError || cause == Cause::kMountSilent;
    if (found == Cause::kNone || (is_of_disk && found != Cause::kDiskError)) found = cause;
  }
  return found;
}

std::string SystemReasonIn(const Status& failure) {
  const size_t colon = failure.message().rfind(": ");
  if (failure.code() != Code::kIo || colon == std::string::npos) return {};
  return failure.message().substr(colon + 2);
}

Result<Tree> Tree::Of(Fd root, std::string real_path) {
  struct stat facts;
  if (fstat(root.get(), &facts) != 0) return Failed(Msg("directory {}", {real_path}));
  return Tree(std::move(root), {facts.st_dev, facts.st_ino}, std::move(real_path));
}

Result<Tree> Tree::Open(const std::string& root, bool create) {
  const Awaiting awaiting(Awaited::kPath, root);
  ASSIGN_OR_RETURN(OpenedRoot opened, OpenRootPath(root, create));
  return Of(std::move(opened.fd), std::move(opened.path));
}

Result<Tree> Tree::Subtree(const std::string& path) const {
  ASSIGN_OR_RETURN(Fd directory, OpenDirectory(path));
  return Of(std::move(directory), (real_path_ == "/" ? "" : real_path_) + "/" + path);
}

void ForgetGonePaths(const Tree& tree, const std::string& directory, std::set<std::string>* paths) {
  for (auto at = paths->lower_bound(directory); at != paths->end() && at->starts_with(directory);) {
    const bool gone = IsPlainPath(*at) && tree.Stat(*at).status().code() == Code::kNotFound;
    at = gone && IsBelow(*at, directory) ? paths->erase(at) : std::next(at);
  }
}

Result<Tree> ConfiguredTree::Open() {
  ASSIGN_OR_RETURN(Tree tree, Tree::Open(dir_));
  if (first_path_.empty()) first_path_ = tree.real_path();
  if (tree.real_path() == first_path_) return tree;
  return Status(Code::kDenied,
                Msg("a symbolic link has changed: {} now leads to {}, and no longer to {}",
                    {dir_, Shown(tree.real_path()), Shown(first_path_)}),
                Msg("put it back; or, if the change is right: systemctl restart kembar-agent"))
      .Because(Cause::kFolderGone);
}

// O_NOFOLLOW guards only the last part of a path. So each part is opened relative to the descriptor
// of the one before, and a link that is swapped in meanwhile cannot lead outside (TOCTOU).
Result<Fd> Tree::OpenParent(const std::string& path, bool create,
                            const std::optional<Owner>& owner) const {
  Fd at(openat(root(), ".", kDirectoryFlags));
  if (!at.ok()) return Failed(Msg("open the root"));
  std::string_view rest = path;
  for (size_t slash = rest.find('/'); slash != std::string_view::npos; slash = rest.find('/')) {
    const std::string part(rest.substr(0, slash));
    const bool made = create && mkdirat(at.get(), part.c_str(), 0755) == 0;
    if (create && !made && errno != EEXIST) return Failed(Msg("create a directory"));
    Fd next(openat(at.get(), part.c_str(), kDirectoryFlags));
    if (!next.ok()) return Failed(Msg::Plain(Shown(path)));
    if (made && owner) RETURN_IF_ERROR(owner->Take(next.get()));
    at = std::move(next);
    rest.remove_prefix(slash + 1);
  }
  return at;
}

Result<Fd> Tree::OpenDirectory(const std::string& path) const {
  return OpenParent(path.empty() ? path : path + "/");
}

TreeScan Tree::Scan(const std::string& path, const Visitor& visitor) const {
  if (!path.empty() && !IsPlainPath(path)) return {.unreadable = {ShortPath(path)}};
  const Awaiting awaiting(Awaited::kPath, real_path_);
  TreeScan scan;
  const Result<Fd> fd = OpenDirectory(path);
  MountFinder mounts(root());
  scan.remote = fd.ok() && IsRemote(fd->get());
  if (fd.ok()) Walk(path, fd->get(), visitor, &mounts, &scan);
  if (fd.status().code() == Code::kIo) {
    scan.unreadable.push_back(path);
    scan.causes[path] = fd.status().cause();
    scan.errors[path] = SystemReasonIn(fd.status());
  }
  return scan;
}

void Tree::ScanChanged(const Visitor& visitor, TreeScan* scan) const {
  const auto skip = [&](const std::string& path) {
    return scan->directories.contains(path) || scan->files.contains(path) ||
           (visitor.skip && visitor.skip(path));
  };
  for (const auto& [path, then] : scan->directories) {
    const Result<FileFacts> now = StatDirectory(path);
    if (now.ok() && *now != then) scan->files.merge(Scan(path, {.skip = skip}).files);
  }
}

Result<FileFacts> Tree::Stat(const std::string& path) const {
  ASSIGN_OR_RETURN(const Fd parent, OpenParent(path));
  return StatFile(parent.get(), FileName(path), path);
}

Result<FileFacts> Tree::StatDirectory(const std::string& path) const {
  ASSIGN_OR_RETURN(const Fd directory, OpenDirectory(path));
  return FactsOfOpen(directory.get(), path);
}

std::string Tree::LinkOnTheWayTo(const std::string& path) const {
  for (size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    std::string part = path.substr(0, end);
    struct stat facts;
    if (fstatat(root(), part.c_str(), &facts, AT_SYMLINK_NOFOLLOW) != 0) return {};
    if (S_ISLNK(facts.st_mode)) return part;
  }
  return {};
}

Result<Fd> Tree::OpenFile(const std::string& path, FileFacts* facts) const {
  ASSIGN_OR_RETURN(const Fd parent, OpenParent(path));
  // O_NONBLOCK: do not hang if a pipe has replaced the file.
  const int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
  Fd fd(openat(parent.get(), FileName(path).c_str(), flags));
  if (!fd.ok()) return Failed(Msg::Plain(Shown(path)));
  ASSIGN_OR_RETURN(const FileFacts found, StatFile(fd.get(), "", path));
  if (facts != nullptr) *facts = found;
  return fd;
}

// The kernel refuses a read lease while a process has the file open for writing. We return the
// lease at once. If a writer comes in between, the kernel sends a signal; it must not be the
// default SIGIO, which would end this process.
OpenForWriting Tree::WriterOf(const std::string& path) const {
  const Result<Fd> fd = OpenFile(path);
  if (!fd.ok()) return OpenForWriting::kNone;
  if (IsRemote(fd->get()) || fcntl(fd->get(), F_SETSIG, SIGURG) != 0)
    return OpenForWriting::kUnknown;
  if (fcntl(fd->get(), F_SETLEASE, F_RDLCK) != 0) {
    return errno == EAGAIN ? OpenForWriting::kSome : OpenForWriting::kUnknown;
  }
  fcntl(fd->get(), F_SETLEASE, F_UNLCK);
  return OpenForWriting::kNone;
}

Result<std::string> ContentReader::Next() {
  RETURN_IF_ERROR(fd_.status());
  if (facts_.size > kDocumentBytesMax) {
    return Status(Code::kInvalid,
                  Msg("it is larger than {}, the most that a document's record can describe",
                      {SizeText(kDocumentBytesMax)}))
        .Because(Cause::kFileTooLarge);
  }
  // One byte more than expected shows that the file has grown.
  std::string bytes(std::min(kChunkBytesMax, facts_.size - size_ + 1), '\0');
  size_t got = 0;
  while (got < bytes.size()) {
    const ssize_t n = TEMP_FAILURE_RETRY(read(fd_->get(), &bytes[got], bytes.size() - got));
    if (n < 0) return SystemError(Msg("read"));
    if (n == 0) break;
    got += static_cast<size_t>(n);
  }
  bytes.resize(got);
  size_ += got;
  whole_.Update(bytes);
  // A file that grows is not read to its end, because that might never come.
  if (got > 0 && size_ <= facts_.size) return bytes;
  ASSIGN_OR_RETURN(const FileFacts now, StatFile(fd_->get(), "", "look at the file"));
  if (now == facts_ && size_ == facts_.size) return bytes;
  return Status(Code::kUnavailable, Msg("it changed while it was read"));
}

DocumentReader::DocumentReader(const Tree& tree, const std::string& path)
    : reader_(tree, path),
      document_{
          .path = path, .size = facts().size, .mode = facts().mode, .mtime_ns = facts().mtime_ns} {}

Result<std::string> DocumentReader::Next() {
  ASSIGN_OR_RETURN(std::string bytes, reader_.Next());
  std::vector<Digest>& chunks = document_.chunks;
  rest_ -= bytes.size();
  // The only chunk of a file has the digest of that file.
  if (bytes.empty()) {
    document_.sha256 = chunks.size() == 1 ? chunks.front() : reader_.Finish();
  } else {
    chunks.push_back(bytes.size() == facts().size ? reader_.Finish() : Sha256({bytes}));
  }
  return bytes;
}

Status ReadContent(const Tree& tree, const std::string& path, const ChunkFn& each,
                   Document* document) {
  DocumentReader reader(tree, path);
  *document = reader.document();
  while (true) {
    ASSIGN_OR_RETURN(std::string bytes, reader.Next());
    if (bytes.empty()) break;
    if (each) RETURN_IF_ERROR(each(reader.document().chunks.back(), std::move(bytes)));
  }
  *document = reader.document();
  return {};
}

}  // namespace kembar::files
