// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/files/restore.h"

#include <absl/strings/str_join.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <queue>
#include <set>
#include <utility>

#include "node/service/listener.h"
#include "node/service/workers.h"
#include "replicator/log/record.h"
#include "tools/common/client/document_stream.h"
#include "tools/common/files/file_system.h"
#include "tools/restore/files/rename_into_place.h"
#include "tools/restore/files/unfinished_file.h"

namespace kembar::restore {
namespace {

// Set-uid, set-gid and sticky bits are not restored: a record must not create a set-uid program.
constexpr mode_t kFileModes = 0777;
// A run is some documents in a row, which one thread fetches with one call. It waits for the
// network and the disk, so several are under way at the same time.
constexpr size_t kRunsAtOnce = 8;
constexpr size_t kFilesOfRun = 64;
constexpr uint64_t kBytesOfRun = uint64_t{4} << 20;
// So many files share a sync. They wait only so long for it, because an interruption loses them.
constexpr size_t kFilesOfSync = 4'096;
constexpr client::Millis kWaitForSync{5'000};

Status WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = TEMP_FAILURE_RETRY(write(fd, bytes.data(), bytes.size()));
    if (n < 0) return SystemError(Msg("write"));
    bytes.remove_prefix(static_cast<size_t>(n));
  }
  return Status::Ok();
}

bool HasMode(const files::FileFacts& facts, const Document& document) {
  return (facts.mode & kFileModes) == (document.mode & kFileModes);
}

// Whether the file has the document's content. If the sizes are equal, `there` describes the file.
bool HasContent(const files::Tree& tree, const files::FileFacts& facts, const Document& document,
                Document* there) {
  return facts.size == document.size &&
         files::ReadContent(tree, document.path, nullptr, there).ok() &&
         there->sha256 == document.sha256;
}

// What has become of one document.
struct RestoredFile {
  const files::PlacedDocument* placed = nullptr;
  Result<bool> written = false;                  // as in OnRestored
  std::unique_ptr<UnfinishedFile> waiting = {};  // it needs the shared sync, and then its name

  bool EndsRestore() const {
    const Code code = written.status().code();
    return !written.ok() && code != Code::kNotFound && code != Code::kExists;
  }
};

// Does the work for single files. Many threads may call Restore at once.
class Restorer {
 public:
  Restorer(client::Fetcher* fetcher, const std::vector<files::PlacedDocument>& documents,
           const files::Tree& tree, const RestoreRules& rules)
      : fetcher_(fetcher),
        tree_(tree),
        overwrite_(rules.overwrite),
        owner_(rules.owner),
        arrangement_(rules.arrangement),
        takes_all_(rules.owner_takes_all),
        trusts_(rules.trusts),
        in_place_(rules.in_place),
        keeps_(rules.keeps),
        spares_staged_(rules.spares_staged),
        scratch_(rules.scratch),
        shares_syncs_(rules.sync && !rules.scratch && documents.size() > kRunsAtOnce) {
    for (const files::PlacedDocument& placed : documents)
      directories_.try_emplace(files::ParentOf(placed.document.path));
  }

  bool shares_syncs() const { return shares_syncs_; }

  // The list ends early if one of its files ends the restore.
  std::vector<RestoredFile> Restore(std::span<const files::PlacedDocument> run) {
    Folder folder;
    std::vector<RestoredFile> files;
    std::vector<const Document*> lacking;
    for (const files::PlacedDocument& placed : run) {
      files.push_back({&placed, IsLacking(placed.document, &folder)});
      if (files.back().EndsRestore()) break;
      if (files.back().written.ok() && *files.back().written) lacking.push_back(&placed.document);
    }
    client::DocumentStream stream(fetcher_, lacking);
    for (size_t at = 0, number = 0; at < files.size(); ++at) {
      RestoredFile& file = files[at];
      if (!file.written.ok() || !*file.written) continue;
      const Status written = Write(&stream, number++, &folder, &file);
      if (!written.ok()) file.written = written;
      if (file.EndsRestore()) files.resize(at + 1);
    }
    return files;
  }

  // Syncs the files that wait, and gives them their names.
  Status NameWaiting(std::span<RestoredFile> files) {
    bool any = false;
    for (const RestoredFile& file : files) {
      if (!file.waiting) continue;
      any = true;
      const Status checked = sync_.Check(file.waiting->fd());
      if (!checked.ok()) return checked.Prepend(Msg::Plain(file.placed->document.path));
    }
    if (any) RETURN_IF_ERROR(sync_.Sync());
    for (RestoredFile& file : files) {
      if (!file.waiting) continue;
      const Status named = Name(std::move(file.waiting), file.placed->document);
      if (!named.ok()) file.written = named;
    }
    return {};
  }

  // After this, all files survive a power cut: also those of an earlier run that was stopped, and
  // equal files that somebody copied here. We cannot know which of them are on disk, so we sync the
  // whole file system, and others that are mounted below the root.
  Status SyncAll() {
    Folder root;
    RETURN_IF_ERROR(Enter("", /*create=*/false, &root));
    return sync_.Sync();
  }

 private:
  // The folder of the last file stays open, because the next one is mostly in it too.
  struct Folder {
    std::string path;
    std::shared_ptr<const Fd> fd;
    bool remote = false;
  };

  Status Enter(const std::string& file, bool create, Folder* folder) {
    std::string path = files::ParentOf(file);
    if (folder->fd && folder->path == path) return {};
    ASSIGN_OR_RETURN(Fd fd, tree_.OpenParent(file, create, owner_));
    const bool remote = files::IsRemote(fd.get());
    *folder = {std::move(path), std::make_shared<const Fd>(std::move(fd)), remote};
    return sync_.Cover(folder->fd);
  }

  // Whether the document must be written. If it is there, it gets its owner.
  Result<bool> IsLacking(const Document& document, Folder* folder) {
    RETURN_IF_ERROR(fetcher_->stopped());
    const Status entered = Enter(document.path, /*create=*/false, folder);
    if (entered.code() == Code::kNotFound) return true;
    // One folder that is closed does not keep the files from the others.
    if (!entered.ok()) return Status(Code::kExists, entered.what());
    const std::string name = files::FileName(document.path);
    struct stat facts;
    const bool found = fstatat(folder->fd->get(), name.c_str(), &facts, AT_SYMLINK_NOFOLLOW) == 0;
    if (!found && errno == ENOENT) return true;
    const Fd file = found && S_ISREG(facts.st_mode) ? OpenTrusted(document, *folder) : Fd();
    if (!file.ok()) {
      ASSIGN_OR_RETURN(const bool there, IsThere(document));
      if (!there) return true;
    }
    const std::optional<files::Owner> owner = OwnerOfFile(document.path);
    if (owner && takes_all_) RETURN_IF_ERROR(GiveAway(document.path, *owner, file.get()));
    TellInPlace(document, file.get());
    return false;
  }

  // `fd` is -1 if the file is not open. One that is gone again is not in place.
  void TellInPlace(const Document& document, int fd) const {
    if (!in_place_) return;
    const Result<files::FileFacts> facts =
        fd < 0 ? tree_.Stat(document.path) : files::FactsOfOpen(fd, document.path);
    if (facts.ok()) in_place_(document, *facts);
  }

  // Returns the file if it need not be read. Most warm files are such, so their paths are not
  // followed from the root again.
  Fd OpenTrusted(const Document& document, const Folder& folder) const {
    if (!trusts_) return Fd();
    Fd file(openat(folder.fd->get(), files::FileName(document.path).c_str(),
                   O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!file.ok()) return Fd();
    const Result<files::FileFacts> facts = files::FactsOfOpen(file.get(), document.path);
    if (!facts.ok() || !LooksRestored(*facts, document) || !trusts_(document, *facts)) return Fd();
    return file;
  }

  std::optional<files::Owner> OwnerOfFile(const std::string& path) const {
    return arrangement_ != nullptr ? arrangement_->OwnerFor(path, false) : owner_;
  }

  // Whether the document is there already. kExists: something else is there and must stay.
  Result<bool> IsThere(const Document& document) const {
    const Status other(Code::kExists, Msg("a different file already exists there"));
    const Result<files::FileFacts> facts = tree_.Stat(document.path);
    if (facts.status().code() == Code::kNotFound) return false;
    if (!facts.ok()) return other;
    Document there;
    const bool same = HasContent(tree_, *facts, document, &there);
    if (!same) return overwrite_ ? Result<bool>(false) : other;
    if (LooksRestored(*facts, document, keeps_)) return true;
    if (!overwrite_) return Status(Code::kExists, Msg("its mode or time differs"));
    // The content is right: correct only mode and time, if it is still the same file.
    files::FileFacts opened;
    const Result<Fd> fd = tree_.OpenFile(document.path, &opened);
    return fd.ok() && opened == *facts && SetModeAndTime(fd->get(), document).ok();
  }

  // Gives a file to the owner, and the directories between it and the root. The file may be open.
  Status GiveAway(const std::string& path, const files::Owner& owner, int fd = -1) const {
    ASSIGN_OR_RETURN(const Fd opened, fd < 0 ? tree_.OpenFile(path) : Result<Fd>(Fd()));
    RETURN_IF_ERROR(owner.Take(fd < 0 ? opened.get() : fd));
    if (arrangement_ != nullptr) return {};  // ArrangeDirectories has done the rest
    for (std::string above = files::ParentOf(path); !above.empty();
         above = files::ParentOf(above)) {
      ASSIGN_OR_RETURN(const Fd directory, tree_.OpenDirectory(above));
      RETURN_IF_ERROR(owner.Take(directory.get()));
    }
    return {};
  }

  // Writes the document that has this number in the stream.
  Status Write(client::DocumentStream* stream, size_t number, Folder* folder, RestoredFile* file) {
    const Document& document = file->placed->document;
    const Status entered = Enter(document.path, /*create=*/true, folder);
    if (entered.code() == Code::kNotFound) {
      return {Code::kExists, Msg("a part of its path is a file, a symbolic link, or too long")};
    }
    RETURN_IF_ERROR(entered);
    std::call_once(directories_.at(folder->path), RemoveUnfinished, folder->fd->get(),
                   spares_staged_);
    ASSIGN_OR_RETURN(auto unfinished, UnfinishedFile::Make(folder->fd, &count_));
    RETURN_IF_ERROR(Fill(unfinished->fd(), document, stream, number));
    // The sync of a remote file system may not reach its server.
    if (shares_syncs_ && !folder->remote) {
      RETURN_IF_ERROR(sync_.Written(unfinished->fd(), document.size));
      file->waiting = std::move(unfinished);
      return {};
    }
    if (!scratch_ && fsync(unfinished->fd()) != 0) return SystemError(Msg("sync"));
    return Name(std::move(unfinished), document);
  }

  Status Fill(int fd, const Document& document, client::DocumentStream* stream,
              size_t number) const {
    // The only chunk of a file has the digest of that file, and the stream checks it.
    std::optional<Hasher> whole;
    if (document.chunks.size() != 1) whole.emplace();
    uint64_t size = 0;
    RETURN_IF_ERROR(stream->Fetch(number, [&](std::string_view bytes) {
      if (whole) whole->Update(bytes);
      size += bytes.size();
      return WriteAll(fd, bytes);
    }));
    const Digest sha256 = whole ? whole->Finish() : document.chunks.front();
    if (size != document.size || sha256 != document.sha256) {
      return Status(Code::kNotFound, Msg("its chunks do not match the document that was recorded"));
    }
    if (const auto owner = OwnerOfFile(document.path)) RETURN_IF_ERROR(owner->Take(fd));
    return SetModeAndTime(fd, document);
  }

  Status Name(std::unique_ptr<UnfinishedFile> file, const Document& document) const {
    const std::string& path = document.path;
    RETURN_IF_ERROR(file->Name(files::FileName(path), overwrite_));
    TellInPlace(document, file->fd());
    const bool gives_folders = owner_ && takes_all_ && arrangement_ == nullptr;
    return gives_folders ? GiveAway(path, *owner_) : Status();
  }

  client::Fetcher* const fetcher_;
  const files::Tree& tree_;
  const bool overwrite_;
  const std::optional<files::Owner> owner_;
  const files::OwnershipPlan* const arrangement_;
  const bool takes_all_;
  const TrustsFile trusts_;
  const OnFileInPlace in_place_;
  const PreservedAttributes keeps_;
  const bool spares_staged_, scratch_, shares_syncs_;
  std::atomic<uint64_t> count_ = 0;
  SharedSync sync_;  // it covers each folder that was entered
  // The directories of the documents. Each is cleaned of unfinished files before its first write.
  std::map<std::string, std::once_flag> directories_;
};

// How many files a restore keeps in its hands.
struct RestoreLimits {
  size_t files_of_run = kFilesOfRun, files_of_sync = kFilesOfSync;
  uint64_t bytes_of_sync = UINT64_MAX;
};

RestoreLimits LimitsOfRestore(size_t documents, const files::Tree& tree, bool shares_syncs) {
  RestoreLimits limits{.files_of_run = std::clamp<size_t>(documents / kRunsAtOnce, 1, kFilesOfRun)};
  if (!shares_syncs) return limits;
  // A file that waits has a descriptor, and so may its folder. A quarter of them all stays free.
  const size_t descriptors = RaiseDescriptorLimit();
  limits.files_of_sync = std::min(kFilesOfSync, descriptors / 4);
  limits.files_of_run = std::clamp<size_t>(descriptors / 8 / kRunsAtOnce, 1, limits.files_of_run);
  // The file that it will replace still needs its disk space.
  if (struct statvfs disk_space{}; fstatvfs(tree.root(), &disk_space) == 0)
    limits.bytes_of_sync = disk_space.f_bavail * disk_space.f_frsize / 4;
  return limits;
}

// Takes the next run off the documents. A large one is a run by itself.
std::span<const files::PlacedDocument> TakeRun(std::span<const files::PlacedDocument>* left,
                                               const RestoreLimits& limits) {
  const uint64_t bytes_max = std::min(kBytesOfRun, limits.bytes_of_sync / kRunsAtOnce);
  uint64_t bytes = left->front().document.size;
  size_t count = 1;
  for (; count < std::min(limits.files_of_run, left->size()); ++count) {
    bytes += (*left)[count].document.size;
    if (bytes > bytes_max) break;
  }
  return std::exchange(*left, left->subspan(count)).first(count);
}

// Names the differences between a file and its document, as in FileFinding::what.
std::string Differences(const files::Tree& tree, const files::FileFacts& facts,
                        const Document& document, const PreservedAttributes& keeps) {
  std::vector<std::string> words;
  Document there;
  if (!HasContent(tree, facts, document, &there) || there.chunks != document.chunks) {
    words.emplace_back(facts.size == document.size ? "content" : "size");
  }
  if (keeps.modes && !HasMode(facts, document)) words.emplace_back("mode");
  if (keeps.times && !files::HasTime(facts, document.mtime_ns)) words.emplace_back("time");
  return absl::StrJoin(words, ", ");
}

uint64_t BytesOf(const std::vector<files::PlacedDocument>& documents) {
  uint64_t bytes = 0;
  for (const files::PlacedDocument& placed : documents) bytes += placed.document.size;
  return bytes;
}

// Whether the root has nothing but what leads to these documents. Then it is no directory such as
// /tmp, which others need, too.
bool HoldsOnly(const files::Tree& tree, const std::vector<files::PlacedDocument>& documents,
               const RestoreRules& rules) {
  std::set<std::string> ours = {"lost+found"};
  const auto add = [&ours](const std::string& path) {
    ours.insert(path.substr(0, path.find('/')));
  };
  if (rules.arrangement != nullptr) {
    for (const auto& [path, place] : rules.arrangement->places) add(path);
  }
  for (const files::PlacedDocument& placed : documents) add(placed.document.path);
  for (const files::PlacedDocument& placed : rules.later) add(placed.document.path);
  std::vector<std::string> names;
  const auto is_ours = [&ours](const auto& name) {
    return files::IsOwnFile(name) || ours.contains(name);
  };
  return files::ListNames(tree.root(), &names) && std::ranges::all_of(names, is_ours);
}

Status ArrangeDirectory(int fd, const std::string& path, const files::OwnershipPlan& arrangement) {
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
Status ArrangeDirectories(const files::Tree& tree,
                          const std::vector<files::PlacedDocument>& documents,
                          const RestoreRules& rules) {
  std::set<std::string> directories;
  const auto add = [&directories](std::string path) {
    while (!path.empty() && directories.insert(path).second) path = files::ParentOf(path);
  };
  for (const files::PlacedDocument& placed : documents) add(files::ParentOf(placed.document.path));
  for (const files::PlacedDocument& placed : rules.later)
    add(files::ParentOf(placed.document.path));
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
Status RenewCanary(client::Fetcher* fetcher, const files::PlacedDocument& canary,
                   const files::Tree& tree, RestoreRules rules) {
  const Result<files::FileFacts> there = tree.Stat(canary.document.path);
  if (!there.ok() || there->mtime_ns >= canary.document.mtime_ns) return {};
  rules.overwrite = true;
  // If no node has its chunk, the old one stays, and the agent asks for a confirmation.
  const auto accept = [](const files::PlacedDocument&, const Result<bool>&) { return Status(); };
  return RestoreEach(fetcher, {canary}, tree, rules, accept);
}

}  // namespace

void RemoveUnfinished(int directory, bool spares_staged) {
  std::vector<std::string> names;
  files::ListNames(directory, &names);
  for (const std::string& name : names) {
    if (!name.starts_with(kUnfinishedRestorePrefix)) continue;
    if (spares_staged && (name.ends_with(kStagedSuffix) || name.ends_with(kReplacedSuffix)))
      continue;
    const Fd file(openat(directory, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    // Take a shared lock, because NFS gives no exclusive lock on a file that is open for reading.
    // If it fails, keep the file.
    if (file.ok() && flock(file.get(), LOCK_SH | LOCK_NB) == 0) {
      unlinkat(directory, name.c_str(), 0);
    }
  }
}

Status SetModeAndTime(int fd, const Document& document) {
  const std::chrono::nanoseconds time(document.mtime_ns);
  const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
  const timespec times[2] = {{.tv_sec = 0, .tv_nsec = UTIME_OMIT},
                             {.tv_sec = seconds.count(), .tv_nsec = (time - seconds).count()}};
  if (fchmod(fd, document.mode & kFileModes) != 0) return SystemError(Msg("set the mode"));
  if (futimens(fd, times) != 0) return SystemError(Msg("set the time"));
  return Status::Ok();
}

bool LooksRestored(const files::FileFacts& facts, const Document& document,
                   const PreservedAttributes& keeps) {
  return facts.size == document.size &&
         (!keeps.times || files::HasTime(facts, document.mtime_ns)) &&
         (!keeps.modes || HasMode(facts, document));
}

// A pipeline with group commit. Up to kRunsAtOnce runs of files are written in parallel, and are
// collected in order. Files that wait for a sync are gathered up to a limit of number, bytes or
// time, so that they share it. `each` hears of a file only after NameWaiting.
Status RestoreEach(client::Fetcher* fetcher, const std::vector<files::PlacedDocument>& documents,
                   const files::Tree& tree, const RestoreRules& rules, const OnRestored& each) {
  Restorer restorer(fetcher, documents, tree, rules);
  const RestoreLimits limits = LimitsOfRestore(documents.size(), tree, restorer.shares_syncs());
  std::span<const files::PlacedDocument> left(documents);
  std::queue<std::future<std::vector<RestoredFile>>> in_flight;
  Workers threads("kembar-files", std::min(rules.is_remote ? 2 : kRunsAtOnce, documents.size()));
  while (!left.empty() || !in_flight.empty()) {
    std::vector<RestoredFile> files;
    uint64_t waiting = 0, bytes = 0;
    const client::Deadline due = client::Deadline::After(kWaitForSync);
    do {
      while (!left.empty() && in_flight.size() < kRunsAtOnce) {
        const auto task = std::make_shared<std::packaged_task<std::vector<RestoredFile>()>>(
            [&restorer, run = TakeRun(&left, limits)] { return restorer.Restore(run); });
        in_flight.push(task->get_future());
        threads.Run([task] { (*task)(); });
      }
      if (in_flight.empty()) break;
      if (in_flight.front().wait_until(due.when()) != std::future_status::ready) break;
      for (RestoredFile& file : in_flight.front().get()) {
        if (file.waiting) ++waiting;
        if (file.waiting) bytes += file.placed->document.size;
        files.push_back(std::move(file));
      }
      in_flight.pop();
    } while (waiting > 0 && waiting < limits.files_of_sync && bytes < limits.bytes_of_sync &&
             !files.back().EndsRestore());
    RETURN_IF_ERROR(restorer.NameWaiting(files));
    for (const RestoredFile& file : files) {
      if (file.EndsRestore())
        return file.written.status().Prepend(Msg::Plain(file.placed->document.path));
      RETURN_IF_ERROR(each(*file.placed, file.written));
    }
  }
  return rules.sync && !rules.scratch ? restorer.SyncAll() : Status();
}

Result<RestoreReport> RestoreDocuments(client::Fetcher* fetcher,
                                       const std::vector<files::PlacedDocument>& documents,
                                       const std::string& dir, const RestoreRules& given,
                                       const OnBytes& progress) {
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir, /*create=*/true));
  RestoreRules rules = given;
  const bool is_ours = HoldsOnly(tree, documents, rules);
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
  const files::PlacedDocument* other_canary = nullptr;
  uint64_t done = 0;
  const uint64_t total = BytesOf(documents);
  const auto count = [&](const files::PlacedDocument& placed, const Result<bool>& written) {
    if (!written.ok() && files::IsOwnFile(placed.document.path)) {
      if (placed.document.path == kCanaryFile) other_canary = &placed;
      if (written.status().code() == Code::kExists) ++report.skipped;
    } else if (!written.ok()) {
      auto& failures = written.status().code() == Code::kNotFound ? report.missing : report.refused;
      failures.push_back({placed.package, placed.document.path, written.status().what()});
    } else if (*written) {
      ++report.files;
      report.written.push_back(&placed);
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

Result<std::vector<FileFinding>> CompareDocuments(
    const std::vector<files::PlacedDocument>& documents, const std::string& dir, bool with_extra,
    const OnBytes& progress, const std::stop_token& stop, const PreservedAttributes& keeps) {
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(dir));
  files::TreeScan scan;
  if (with_extra) scan = tree.Scan("", {.skip = files::IsOwnFile});
  if (!scan.unreadable.empty()) {
    return Status(Code::kIo, Msg("directory {}/{} cannot be read", {dir, scan.unreadable.front()}));
  }
  std::vector<FileFinding> findings;
  uint64_t done = 0;
  const uint64_t total = BytesOf(documents);
  for (const files::PlacedDocument& placed : documents) {
    if (stop.stop_requested()) return Status(Code::kCancelled, Msg("stopping"));
    const Document& document = placed.document;
    done += document.size;
    progress(done, total);
    if (files::IsOwnFile(document.path)) continue;
    if (!with_extra) {  // then the cost must not follow the size of the folder
      const Result<files::FileFacts> facts = tree.Stat(document.path);
      const Code code = facts.status().code();
      if (code != Code::kNotFound && code != Code::kInvalid) RETURN_IF_ERROR(facts.status());
      if (facts.ok()) scan.files[document.path] = *facts;
    }
    FileFinding finding{placed.package, document.path, FileState::kMissing, {}, 0};
    if (const auto at = scan.files.find(document.path); at != scan.files.end()) {
      finding.changed_ns = at->second.ctime_ns;
      finding.what = Differences(tree, at->second, document, keeps);
      finding.state = finding.what.empty() ? FileState::kIdentical : FileState::kDiffers;
      scan.files.erase(at);
    } else if (!document.IsFromDirectory()) {
      continue;
    }
    findings.push_back(std::move(finding));
  }
  const std::map<std::string, files::FileFacts> extra(scan.files.begin(), scan.files.end());
  for (const auto& [path, facts] : extra) {
    findings.push_back({kNoPackage, path, FileState::kExtra, {}, facts.ctime_ns});
  }
  return findings;
}

}  // namespace kembar::restore
