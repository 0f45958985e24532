// SPDX-License-Identifier: Apache-2.0
// restore.cc — see fetch.h: documents as files.
#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <queue>
#include <set>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/documents/content.h"
#include "tools/documents/fetch.h"

namespace kembar::documents {
namespace {

// Set-uid, set-gid and sticky bits are not restored: no record may create a program of root.
constexpr mode_t kFileModes = 0777;
constexpr char kUnfinished[] = ".kembar-restore-";
// Each file waits for the network and its fsync, so several are restored at the same time.
constexpr size_t kFilesAtOnce = 8;

Status Errno(const std::string& what) {
  const int error = errno;
  return {error == ENOSPC || error == EDQUOT ? Code::kFull : Code::kIo,
          what + ": " + std::strerror(error)};
}

Status WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = write(fd, bytes.data(), bytes.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return Errno("write");
    bytes.remove_prefix(static_cast<size_t>(n));
  }
  return Status::Ok();
}

Status SetFacts(int fd, const Document& document) {
  const std::chrono::nanoseconds time(document.mtime_ns);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const timespec times[2] = {{.tv_sec = 0, .tv_nsec = UTIME_OMIT},
                             {.tv_sec = seconds.count(), .tv_nsec = (time - seconds).count()}};
  if (fchmod(fd, document.mode & kFileModes) != 0) return Errno("set the mode");
  if (futimens(fd, times) != 0) return Errno("set the time");
  return Status::Ok();
}

// Renames `from` to `to`. `from` may remain. kExists: `to` exists already.
Status GiveName(int directory, const char* from, const char* to, bool overwrite) {
  int failed = 0;
  if (overwrite) {
    failed = renameat(directory, from, directory, to);
  } else {
    failed = renameat2(directory, from, directory, to, RENAME_NOREPLACE);
    // Some file systems lack RENAME_NOREPLACE. A hard link does not replace a file either.
    if (failed != 0 && (errno == EINVAL || errno == ENOSYS)) {
      failed = linkat(directory, from, directory, to, 0);
    }
    // Some file systems have no hard links either. There, a file that appears between this check
    // and the rename is replaced.
    if (failed != 0 && (errno == EPERM || errno == ENOSYS || errno == EOPNOTSUPP)) {
      struct stat there {};
      if (fstatat(directory, to, &there, AT_SYMLINK_NOFOLLOW) == 0) {
        return Status(Code::kExists, "another file appeared there meanwhile");
      }
      failed = renameat(directory, from, directory, to);
    }
  }
  if (failed == 0) return Status::Ok();
  if (errno == EISDIR) return Status(Code::kExists, "there is a directory of this name");
  if (errno == EEXIST) return Status(Code::kExists, "another file appeared there meanwhile");
  if (errno == ENAMETOOLONG) return Status(Code::kExists, "its name is too long");
  return Errno("give the file its name");
}

// Returns errors of the directory only. Problems of one document go into the report.
Status AddTo(RestoreReport* report, const PlacedDocument& placed, const Result<bool>& written) {
  const Status status = written.status();
  const Trouble trouble{placed.package, placed.document.path, status.message()};
  if (status.code() == Code::kNotFound) {
    report->missing.push_back(trouble);
  } else if (status.code() == Code::kExists) {
    report->refused.push_back(trouble);
  } else if (!status.ok()) {
    return status.Prepend(placed.document.path);
  } else if (*written) {
    ++report->files;
    report->bytes += placed.document.size;
  } else {
    ++report->skipped;
  }
  return Status::Ok();
}

class Restorer {
 public:
  Restorer(Fetcher* fetcher, const Tree* tree, Fd root, bool overwrite)
      : fetcher_(fetcher), tree_(tree), root_(std::move(root)), overwrite_(overwrite) {}

  // Restores the document on a thread of its own. The result is false if it was there already.
  std::future<Result<bool>> Begin(const Document& document) {
    std::once_flag& cleaned = directories_[std::filesystem::path(document.path).parent_path()];
    return std::async(std::launch::async, [this, &document, &cleaned]() -> Result<bool> {
      bool equal = false;
      RETURN_IF_ERROR(Look(document, &equal));
      if (!equal) RETURN_IF_ERROR(Write(document, &cleaned));
      return !equal;
    });
  }

  // After this, all files survive a power cut: also those of an earlier run that was stopped, and
  // equal files that somebody copied here. We cannot know which of them are on disk, so we sync the
  // whole file system. Linux reports failed writes here.
  Status Sync() {
    RETURN_IF_ERROR(SyncSystemOf(root_.get()));
    for (const auto& [path, cleaned] : directories_) {
      const Result<Fd> fd = tree_->OpenDirectory(path);
      // A refused document may have no directory.
      if (fd.status().code() == Code::kNotFound) continue;
      RETURN_IF_ERROR(fd.status());
      RETURN_IF_ERROR(SyncSystemOf(fd->get()));
    }
    return Status::Ok();
  }

 private:
  // Syncs each file system once. Others may be mounted below the root.
  Status SyncSystemOf(int directory) {
    struct stat facts;
    if (fstat(directory, &facts) != 0) return Errno("look at a directory");
    if (!synced_.insert(facts.st_dev).second) return Status::Ok();
    return syncfs(directory) == 0 ? Status::Ok() : Errno("sync the file system");
  }

  // Whether the document is there already. kExists: something else is there and must stay.
  Status Look(const Document& document, bool* equal) const {
    const Status other(Code::kExists, "a different file already exists there");
    const Result<FileFacts> facts = tree_->Stat(document.path);
    if (!facts.ok()) return facts.status().code() == Code::kNotFound ? Status() : other;
    Document there;
    if (facts->size == document.size) {
      const Result<Fd> fd = tree_->OpenFile(document.path);
      if (fd.ok() && ReadContent(*tree_, document.path, nullptr, &there).ok() &&
          there.sha256 == document.sha256) {
        const bool same =
            HaveSameMode(there.mode, document.mode) && there.mtime_ns == document.mtime_ns;
        if (!same && !overwrite_) return {Code::kExists, "its mode or time differs"};
        // The content is right: correct only mode and time.
        *equal = same || SetFacts(fd->get(), document).ok();
      }
    }
    return *equal || overwrite_ ? Status() : other;
  }

  Status Write(const Document& document, std::once_flag* cleaned) {
    std::string name;
    const Result<Fd> parent = tree_->OpenParent(document.path, true, &name);
    if (parent.status().code() == Code::kNotFound) {
      return {Code::kExists, "a part of its path is a file, a symbolic link, or too long"};
    }
    RETURN_IF_ERROR(parent.status());
    std::call_once(*cleaned, RemoveUnfinished, parent->get());
    std::string unfinished;
    ASSIGN_OR_RETURN(const Fd fd, MakeUnfinished(parent->get(), &unfinished));
    Status status = Fill(fd.get(), document);
    if (status.ok()) status = GiveName(parent->get(), unfinished.c_str(), name.c_str(), overwrite_);
    unlinkat(parent->get(), unfinished.c_str(), 0);  // after a rename, it does not exist any more
    return status;
  }

  // Creates a temporary file. It is locked while it is open (see RemoveUnfinished).
  Result<Fd> MakeUnfinished(int parent, std::string* name) {
    while (true) {
      *name = kUnfinished + std::to_string(getpid()) + "-" + std::to_string(++count_);
      Fd fd(openat(parent, name->c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
                   0600));
      if (fd.ok()) {
        flock(fd.get(), LOCK_EX | LOCK_NB);
        return fd;
      }
      // A restore in another container may have the same process id.
      if (errno != EEXIST) return Errno("create a file");
    }
  }

  Status Fill(int fd, const Document& document) {
    Hasher whole;
    uint64_t size = 0;
    RETURN_IF_ERROR(fetcher_->Fetch(document, [&](std::string_view bytes) {
      whole.Update(bytes);
      size += bytes.size();
      return WriteAll(fd, bytes);
    }));
    if (size != document.size || whole.Finish() != document.sha256) {
      return Status(Code::kNotFound, "its chunks do not match the document that was recorded");
    }
    RETURN_IF_ERROR(SetFacts(fd, document));
    if (fsync(fd) != 0) return Errno("sync");
    return Status::Ok();
  }

  Fetcher* const fetcher_;
  const Tree* const tree_;
  const Fd root_;
  const bool overwrite_;
  std::atomic<uint64_t> count_ = 0;
  // The directories of the documents. Each is cleaned of unfinished files before its first write.
  std::map<std::string, std::once_flag> directories_;
  std::set<dev_t> synced_;
};

// Whether the document was captured from a directory. Attachments of an import were not. A document
// that names no source counts as captured.
bool IsFromDirectory(const Document& document) {
  return document.source.empty() || document.source.starts_with(kDocumentsSources);
}

// What differs between a file and its document, see FileFinding::what. Reads the whole file unless
// the size differs.
std::string Differences(const Tree& tree, const FileFacts& facts, const Document& document) {
  std::string what;
  const auto add = [&what](const char* word) {
    what += what.empty() ? word : std::string(", ") + word;
  };
  if (facts.size != document.size) {
    add("size");
  } else {
    Document there;
    if (!ReadContent(tree, document.path, nullptr, &there).ok()) return "content";
    if (there.sha256 != document.sha256 || there.chunks != document.chunks) add("content");
  }
  if (!HaveSameMode(facts.mode, document.mode)) add("mode");
  if (facts.mtime_ns != document.mtime_ns) add("time");
  return what;
}

uint64_t BytesOf(const std::vector<PlacedDocument>& documents) {
  uint64_t bytes = 0;
  for (const PlacedDocument& placed : documents) bytes += placed.document.size;
  return bytes;
}

}  // namespace

// A restore that still runs has locked its files.
void RemoveUnfinished(int directory) {
  Fd fd(openat(directory, ".", kDirectoryFlags));
  const std::unique_ptr<DIR, int (*)(DIR*)> entries(fdopendir(fd.get()), &closedir);
  if (entries == nullptr) return;
  fd.Release();
  while (const dirent* entry = readdir(entries.get())) {
    if (!std::string_view(entry->d_name).starts_with(kUnfinished)) continue;
    const Fd file(openat(directory, entry->d_name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    // Take a shared lock, because NFS gives no exclusive lock on a file that is open for reading.
    // If it fails, keep the file.
    if (file.ok() && flock(file.get(), LOCK_SH | LOCK_NB) == 0) {
      unlinkat(directory, entry->d_name, 0);
    }
  }
}

bool HaveSameMode(uint32_t one, uint32_t other) {
  return (one & kFileModes) == (other & kFileModes);
}

Result<RestoreReport> RestoreDocuments(Fetcher* fetcher,
                                       const std::vector<PlacedDocument>& documents,
                                       const std::string& dir, const RestoreRules& rules,
                                       const OnBytes& progress) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  ASSIGN_OR_RETURN(Fd root, tree.OpenDirectory(""));
  Restorer restorer(fetcher, &tree, std::move(root), rules.overwrite);
  RestoreReport report;
  uint64_t done = 0;
  const uint64_t total = BytesOf(documents);
  std::queue<std::future<Result<bool>>> under_way;
  auto next = documents.begin();
  for (const PlacedDocument& placed : documents) {
    for (; next != documents.end() && under_way.size() < kFilesAtOnce; ++next) {
      under_way.push(restorer.Begin(next->document));
    }
    RETURN_IF_ERROR(AddTo(&report, placed, under_way.front().get()));
    under_way.pop();
    done += placed.document.size;
    progress(done, total);
  }
  if (rules.sync) RETURN_IF_ERROR(restorer.Sync());
  return report;
}

Result<std::vector<FileFinding>> CompareDocuments(const std::vector<PlacedDocument>& documents,
                                                  const std::string& dir, bool with_extra,
                                                  const OnBytes& progress) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  TreeScan scan;
  tree.Scan("", {.skip = IsOwnFile, .entered = {}}, &scan);
  if (!scan.unreadable.empty()) {
    return Status(Code::kIo,
                  "directory " + dir + "/" + scan.unreadable.front() + " cannot be read");
  }
  std::vector<FileFinding> findings;
  uint64_t done = 0;
  const uint64_t total = BytesOf(documents);
  for (const PlacedDocument& placed : documents) {
    const Document& document = placed.document;
    done += document.size;
    progress(done, total);
    if (IsOwnFile(document.path)) continue;
    FileFinding finding{placed.package, document.path, FileState::kMissing, {}, 0};
    if (const auto at = scan.files.find(document.path); at != scan.files.end()) {
      finding.changed_ns = at->second.ctime_ns;
      finding.what = Differences(tree, at->second, document);
      finding.state = finding.what.empty() ? FileState::kIdentical : FileState::kDiffers;
      scan.files.erase(at);
    } else if (!IsFromDirectory(document)) {
      continue;
    }
    findings.push_back(std::move(finding));
  }
  if (!with_extra) return findings;
  const std::map<std::string, FileFacts> extra(scan.files.begin(), scan.files.end());
  for (const auto& [path, facts] : extra) {
    findings.push_back({kNoPackage, path, FileState::kExtra, {}, facts.ctime_ns});
  }
  return findings;
}

}  // namespace kembar::documents
