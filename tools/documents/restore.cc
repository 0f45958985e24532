// SPDX-License-Identifier: Apache-2.0
// restore.cc — writes documents as files, and compares them with files. It implements fetch.h.
#include <absl/strings/str_join.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <future>
#include <map>
#include <mutex>
#include <queue>
#include <set>

#include "replicator/log/record.h"
#include "tools/documents/fetch.h"
#include "tools/documents/naming.h"

namespace kembar::documents {
namespace {

// Set-uid, set-gid and sticky bits are not restored: a record must not create a set-uid program.
constexpr mode_t kFileModes = 0777;
// Each file waits for the network and its fsync, so several are restored at the same time.
constexpr size_t kFilesAtOnce = 8;

Status WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = TEMP_FAILURE_RETRY(write(fd, bytes.data(), bytes.size()));
    if (n < 0) return SystemError(Msg("write"));
    bytes.remove_prefix(static_cast<size_t>(n));
  }
  return Status::Ok();
}

Status SetFacts(int fd, const Document& document) {
  const std::chrono::nanoseconds time(document.mtime_ns);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const timespec times[2] = {{.tv_sec = 0, .tv_nsec = UTIME_OMIT},
                             {.tv_sec = seconds.count(), .tv_nsec = (time - seconds).count()}};
  if (fchmod(fd, document.mode & kFileModes) != 0) return SystemError(Msg("set the mode"));
  if (futimens(fd, times) != 0) return SystemError(Msg("set the time"));
  return Status::Ok();
}

bool HasMode(const FileFacts& facts, const Document& document) {
  return (facts.mode & kFileModes) == (document.mode & kFileModes);
}

// Whether the file has the document's content. If the sizes are equal, `there` describes the file.
bool HasContent(const Tree& tree, const FileFacts& facts, const Document& document,
                Document* there) {
  return facts.size == document.size && ReadContent(tree, document.path, nullptr, there).ok() &&
         there->sha256 == document.sha256;
}

class Restorer {
 public:
  Restorer(Fetcher* fetcher, const Tree& tree, const RestoreRules& rules)
      : fetcher_(fetcher),
        tree_(tree),
        overwrite_(rules.overwrite),
        owner_(rules.owner),
        arrangement_(rules.arrangement),
        takes_all_(rules.owner_takes_all),
        trusts_(rules.trusts) {}

  // Restores the document on a thread of its own. The result is as in OnRestored.
  std::future<Result<bool>> Begin(const Document& document) {
    std::once_flag& cleaned = directories_[ParentOf(document.path)];
    return std::async(std::launch::async, [this, &document, &cleaned]() -> Result<bool> {
      ASSIGN_OR_RETURN(const bool there, IsThere(document));
      if (!there) RETURN_IF_ERROR(Write(document, &cleaned));
      const std::optional<Owner> owner = OwnerOfFile(document.path);
      if (owner && takes_all_) RETURN_IF_ERROR(GiveAway(document.path, *owner));
      return !there;
    });
  }

  // After this, all files survive a power cut: also those of an earlier run that was stopped, and
  // equal files that somebody copied here. We cannot know which of them are on disk, so we sync the
  // whole file system, and others that are mounted below the root. Linux reports failed writes
  // here.
  Status Sync() {
    if (syncfs(tree_.root()) != 0) return SystemError(Msg("sync the file system"));
    std::set<dev_t> synced = {tree_.id().first};
    for (const auto& [path, cleaned] : directories_) {
      const Result<Fd> fd = tree_.OpenDirectory(path);
      // A refused document may have no directory.
      if (fd.status().code() == Code::kNotFound) continue;
      RETURN_IF_ERROR(fd.status());
      struct stat facts;
      if (fstat(fd->get(), &facts) != 0) return SystemError(Msg("look at a directory"));
      const bool is_new = synced.insert(facts.st_dev).second;
      if (is_new && syncfs(fd->get()) != 0) return SystemError(Msg("sync the file system"));
    }
    return {};
  }

 private:
  std::optional<Owner> OwnerOfFile(const std::string& path) const {
    return arrangement_ != nullptr ? arrangement_->OwnerFor(path, false) : owner_;
  }

  // Whether the document is there already. kExists: something else is there and must stay.
  Result<bool> IsThere(const Document& document) const {
    const Status other(Code::kExists, Msg("a different file already exists there"));
    const Result<FileFacts> facts = tree_.Stat(document.path);
    if (facts.status().code() == Code::kNotFound) return false;
    if (!facts.ok()) return other;
    if (trusts_ && LooksRestored(*facts, document) && trusts_(document, *facts)) return true;
    Document there;
    const bool same = HasContent(tree_, *facts, document, &there);
    if (!same) return overwrite_ ? Result<bool>(false) : other;
    if (LooksRestored(*facts, document)) return true;
    if (!overwrite_) return Status(Code::kExists, Msg("its mode or time differs"));
    // The content is right: correct only mode and time, if it is still the same file.
    FileFacts opened;
    const Result<Fd> fd = tree_.OpenFile(document.path, &opened);
    return fd.ok() && opened == *facts && SetFacts(fd->get(), document).ok();
  }

  // Gives a file to the owner, and the directories between it and the root.
  Status GiveAway(const std::string& path, const Owner& owner) const {
    ASSIGN_OR_RETURN(const Fd file, tree_.OpenFile(path));
    RETURN_IF_ERROR(owner.Take(file.get()));
    if (arrangement_ != nullptr) return {};  // ArrangeDirectories has done the rest
    for (std::string above = ParentOf(path); !above.empty(); above = ParentOf(above)) {
      ASSIGN_OR_RETURN(const Fd directory, tree_.OpenDirectory(above));
      RETURN_IF_ERROR(owner.Take(directory.get()));
    }
    return {};
  }

  Status Write(const Document& document, std::once_flag* cleaned) {
    const Result<Fd> parent = tree_.OpenParent(document.path, /*create=*/true, owner_);
    if (parent.status().code() == Code::kNotFound) {
      return {Code::kExists, Msg("a part of its path is a file, a symbolic link, or too long")};
    }
    RETURN_IF_ERROR(parent.status());
    std::call_once(*cleaned, RemoveUnfinished, parent->get());
    const std::string name = FileName(document.path);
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
      if (errno != EEXIST) return SystemError(Msg("create a file"));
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
      return Status(Code::kNotFound, Msg("its chunks do not match the document that was recorded"));
    }
    if (const auto owner = OwnerOfFile(document.path)) RETURN_IF_ERROR(owner->Take(fd));
    RETURN_IF_ERROR(SetFacts(fd, document));
    if (fsync(fd) != 0) return SystemError(Msg("sync"));
    return Status::Ok();
  }

  Fetcher* const fetcher_;
  const Tree& tree_;
  const bool overwrite_;
  const std::optional<Owner> owner_;
  const Arrangement* const arrangement_;
  const bool takes_all_;
  const TrustsFile trusts_;
  std::atomic<uint64_t> count_ = 0;
  // The directories of the documents. Each is cleaned of unfinished files before its first write.
  std::map<std::string, std::once_flag> directories_;
};

// Whether the document was captured from a directory. Attachments of an import were not. A document
// that names no source counts as captured.
bool IsFromDirectory(const Document& document) {
  return document.source.empty() || document.source.starts_with(kDocumentsSources);
}

// Names the differences between a file and its document, as in FileFinding::what.
std::string Differences(const Tree& tree, const FileFacts& facts, const Document& document) {
  std::vector<std::string> words;
  Document there;
  if (!HasContent(tree, facts, document, &there) || there.chunks != document.chunks) {
    words.emplace_back(facts.size == document.size ? "content" : "size");
  }
  if (!HasMode(facts, document)) words.emplace_back("mode");
  if (facts.mtime_ns != document.mtime_ns) words.emplace_back("time");
  return absl::StrJoin(words, ", ");
}

uint64_t BytesOf(const std::vector<PlacedDocument>& documents) {
  uint64_t bytes = 0;
  for (const PlacedDocument& placed : documents) bytes += placed.document.size;
  return bytes;
}

// Whether the root has nothing but what leads to these documents. Then it is no directory such as
// /tmp, which others need, too.
bool HoldsOnly(const Tree& tree, const std::vector<PlacedDocument>& documents,
               const Arrangement* arrangement) {
  std::set<std::string> ours = {"lost+found"};
  if (arrangement != nullptr) {
    for (const auto& [path, place] : arrangement->places)
      ours.insert(path.substr(0, path.find('/')));
  }
  for (const PlacedDocument& placed : documents) {
    ours.insert(placed.document.path.substr(0, placed.document.path.find('/')));
  }
  std::vector<std::string> names;
  const auto is_ours = [&ours](const auto& name) { return IsOwnFile(name) || ours.contains(name); };
  return ListNames(tree.root(), &names) && std::ranges::all_of(names, is_ours);
}

Status ArrangeDirectory(int fd, const std::string& path, const Arrangement& arrangement) {
  if (const auto owner = arrangement.OwnerFor(path, true)) RETURN_IF_ERROR(owner->Take(fd));
  const std::optional<uint32_t> mode = arrangement.ModeFor(path);
  struct stat facts {};
  if (fstat(fd, &facts) != 0) return SystemError(Msg("look at a directory"));
  // Any other user than root must be able to fill it, and cannot change those of others.
  const bool root = geteuid() == 0;
  if (!mode || (!root && facts.st_uid != geteuid())) return {};
  return fchmod(fd, *mode | (root ? 0U : S_IRWXU)) == 0 ? Status()
                                                        : SystemError(Msg("set the mode"));
}

// Makes the directories before their files, so that nobody else can read a file meanwhile. Those
// that exist are changed only with `owner_takes_all`.
Status ArrangeDirectories(const Tree& tree, const std::vector<PlacedDocument>& documents,
                          const RestoreRules& rules) {
  std::set<std::string> directories;
  const auto add = [&directories](std::string path) {
    while (!path.empty() && directories.insert(path).second) path = ParentOf(path);
  };
  for (const PlacedDocument& placed : documents) add(ParentOf(placed.document.path));
  for (const auto& [path, place] : rules.arrangement->places) {
    if (rules.whole && place.directory) add(path);
  }
  for (const std::string& path : directories) {
    const bool existed = tree.OpenDirectory(path).ok();
    const Result<Fd> fd = tree.OpenParent(path + "/", /*create=*/true);
    // Something else has this name. The files below it are reported.
    if (fd.status().code() == Code::kNotFound || (existed && !rules.owner_takes_all)) continue;
    RETURN_IF_ERROR(fd.status());
    RETURN_IF_ERROR(
        ArrangeDirectory(fd->get(), path, *rules.arrangement).Prepend(Msg::Plain(path)));
  }
  return {};
}

// An agent would take a directory with an older canary for an old copy, and record nothing.
Status RenewCanary(Fetcher* fetcher, const PlacedDocument& canary, const Tree& tree,
                   RestoreRules rules) {
  const Result<FileFacts> there = tree.Stat(canary.document.path);
  if (!there.ok() || there->mtime_ns >= canary.document.mtime_ns) return {};
  rules.overwrite = true;
  // If no node has its chunk, the old one stays, and the agent asks for a confirmation.
  const auto accept = [](const PlacedDocument&, const Result<bool>&) { return Status(); };
  return RestoreEach(fetcher, {canary}, tree, rules, accept);
}

}  // namespace

void RemoveUnfinished(int directory) {
  std::vector<std::string> names;
  ListNames(directory, &names);
  for (const std::string& name : names) {
    if (!name.starts_with(kUnfinished)) continue;
    const Fd file(openat(directory, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    // Take a shared lock, because NFS gives no exclusive lock on a file that is open for reading.
    // If it fails, keep the file.
    if (file.ok() && flock(file.get(), LOCK_SH | LOCK_NB) == 0) {
      unlinkat(directory, name.c_str(), 0);
    }
  }
}

bool LooksRestored(const FileFacts& facts, const Document& document) {
  return facts.size == document.size && facts.mtime_ns == document.mtime_ns &&
         HasMode(facts, document);
}

Status RestoreEach(Fetcher* fetcher, const std::vector<PlacedDocument>& documents, const Tree& tree,
                   const RestoreRules& rules, const OnRestored& each) {
  Restorer restorer(fetcher, tree, rules);
  std::queue<std::future<Result<bool>>> under_way;
  auto next = documents.begin();
  for (const PlacedDocument& placed : documents) {
    for (; next != documents.end() && under_way.size() < kFilesAtOnce; ++next) {
      under_way.push(restorer.Begin(next->document));
    }
    const Result<bool> written = under_way.front().get();
    under_way.pop();
    if (const Code code = written.status().code();
        code != Code::kNotFound && code != Code::kExists) {
      RETURN_IF_ERROR(written.status().Prepend(Msg::Plain(placed.document.path)));
    }
    RETURN_IF_ERROR(each(placed, written));
  }
  return rules.sync ? restorer.Sync() : Status();
}

Result<RestoreReport> RestoreDocuments(Fetcher* fetcher,
                                       const std::vector<PlacedDocument>& documents,
                                       const std::string& dir, const RestoreRules& given,
                                       const OnBytes& progress) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir, /*create=*/true));
  RestoreRules rules = given;
  const bool is_ours = HoldsOnly(tree, documents, rules.arrangement);
  if (rules.arrangement != nullptr) {
    if (rules.whole && is_ours) rules.owner_takes_all = true;
    if (is_ours && rules.owner_takes_all) {
      RETURN_IF_ERROR(
          ArrangeDirectory(tree.root(), "", *rules.arrangement).Prepend(Msg::Plain(dir)));
    }
    RETURN_IF_ERROR(ArrangeDirectories(tree, documents, rules));
  } else if (rules.owner && rules.owner_takes_all && is_ours) {
    RETURN_IF_ERROR(rules.owner->Take(tree.root()).Prepend(Msg::Plain(dir)));
  }
  RestoreReport report;
  const PlacedDocument* other_canary = nullptr;
  uint64_t done = 0;
  const uint64_t total = BytesOf(documents);
  const auto count = [&](const PlacedDocument& placed, const Result<bool>& written) {
    if (!written.ok() && IsOwnFile(placed.document.path)) {
      if (placed.document.path == kCanaryFile) other_canary = &placed;
      if (written.status().code() == Code::kExists) ++report.skipped;
    } else if (!written.ok()) {
      auto& troubles = written.status().code() == Code::kNotFound ? report.missing : report.refused;
      troubles.push_back({placed.package, placed.document.path, written.status().what()});
    } else if (*written) {
      ++report.files;
      report.bytes += placed.document.size;
    } else {
      ++report.skipped;
    }
    done += placed.document.size;
    progress(done, total);
    return Status();
  };
  RETURN_IF_ERROR(RestoreEach(fetcher, documents, tree, rules, count));
  if (other_canary != nullptr && rules.whole && report.missing.empty() && report.refused.empty()) {
    RETURN_IF_ERROR(RenewCanary(fetcher, *other_canary, tree, rules));
  }
  return report;
}

Result<std::vector<FileFinding>> CompareDocuments(const std::vector<PlacedDocument>& documents,
                                                  const std::string& dir, bool with_extra,
                                                  const OnBytes& progress,
                                                  const std::stop_token& stop) {
  ASSIGN_OR_RETURN(const Tree tree, Tree::Open(dir));
  TreeScan scan = tree.Scan("", {.skip = IsOwnFile});
  if (!scan.unreadable.empty()) {
    return Status(Code::kIo, Msg("directory {}/{} cannot be read", {dir, scan.unreadable.front()}));
  }
  std::vector<FileFinding> findings;
  uint64_t done = 0;
  const uint64_t total = BytesOf(documents);
  for (const PlacedDocument& placed : documents) {
    if (stop.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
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
