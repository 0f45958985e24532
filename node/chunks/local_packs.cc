// SPDX-License-Identifier: Apache-2.0
#include "node/chunks/local_packs.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <map>
#include <optional>
#include <utility>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/mutex.h"
#include "node/store/open_files.h"
#include "node/store/rocks_database.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

constexpr std::string_view kSealedEnding = ".pack";
constexpr std::string_view kOpenEnding = ".open.pack";
constexpr size_t kPackNumberDigits = 16;

std::string PackFolderOf(const std::string& log) {
  std::string folder;
  for (const char c : log) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                       c == '-' || c == '_' || (c == '.' && !folder.empty());
    plain ? folder.push_back(c) : AppendPercent(c, &folder);
  }
  return folder;
}

std::string PackStemOf(const PackId& pack) {
  std::string number;
  AppendBigEndian64(&number, pack.number);
  return PackFolderOf(pack.log) + "/" + ToHex(number);
}

// Nothing was changed yet. A node that has no descriptor left may have one soon.
Status PackNotOpened(const std::string& path) {
  const bool passes = errno == EMFILE || errno == ENFILE;
  const Status error = SystemError(Msg("open {}", {path}));
  return passes ? Status(Code::kUnavailable, error.what()) : error;
}

// Whatever the reason was, nobody knows now what is on the disk.
Status AsFailedSync(const Status& status) {
  return status.ok() ? status : Status(Code::kIo, status.what());
}

class LocalPacks final : public PackStore {
 public:
  explicit LocalPacks(std::string dir) : dir_(std::move(dir)) {}

  Status Load() {
    if (::mkdir(dir_.c_str(), 0700) != 0 && errno != EEXIST)
      return SystemError(Msg("create {}", {dir_}));
    RETURN_IF_ERROR(SyncParentDirectory(dir_));
    ASSIGN_OR_RETURN(const std::vector<PackInfo> packs, ListPackFiles(dir_));
    for (const PackInfo& pack : packs) Note(pack);
    return {};
  }

  // A failed write is undone, so that the pack ends where the caller believes and a full disk can
  // be retried. If the undo or a sync fails, the content is unknown, and the error is kIo.
  Status Append(const PackId& pack, uint64_t offset,
                std::span<const std::string_view> parts) override {
    const std::string path = OpenPath(pack);
    ASSIGN_OR_RETURN(const Fd file, OpenToAppend(pack, offset));
    uint64_t end = offset;
    for (const std::string_view part : parts) {
      if (const Status written = WriteAt(file.get(), path, end, part); !written.ok()) {
        const int undone = offset == 0 ? ::unlink(path.c_str())
                                       : ::ftruncate(file.get(), static_cast<off_t>(offset));
        return undone == 0 ? written : AsFailedSync(written);
      }
      end += part.size();
    }
    if (::fdatasync(file.get()) != 0) return AsFailedSync(SystemError(Msg("sync {}", {path})));
    // The process that created the pack may have been killed before it synced the names.
    if (offset == 0 || parts.empty()) {
      RETURN_IF_ERROR(AsFailedSync(SyncDirectory(FolderPath(pack.log))));
      RETURN_IF_ERROR(AsFailedSync(SyncDirectory(dir_)));
    }
    Note({pack, end, false});
    return {};
  }

  // The rename is the commit point. It is idempotent: a pack that is sealed or gone is no error.
  Status Seal(const PackId& pack) override {
    CheckSize(pack);
    const std::string path = OpenPath(pack);
    const Fd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
    if (!file.ok() && errno != ENOENT) return PackNotOpened(path);
    if (::access(SealedPath(pack).c_str(), F_OK) == 0) return {};
    if (!file.ok()) {
      Forget(pack);
      return {};
    }
    struct stat facts = {};
    if (::fdatasync(file.get()) != 0 || ::fstat(file.get(), &facts) != 0 ||
        std::rename(path.c_str(), SealedPath(pack).c_str()) != 0) {
      return AsFailedSync(SystemError(Msg("seal {}", {path})));
    }
    RETURN_IF_ERROR(AsFailedSync(SyncDirectory(FolderPath(pack.log))));
    Note({pack, static_cast<uint64_t>(facts.st_size), true});
    DropOlderFromCache(pack);
    return {};
  }

  Result<std::string> Read(const PackId& pack, uint64_t offset, size_t bytes,
                           PackRead how) override {
    ASSIGN_OR_RETURN(const Fd file, OpenToRead(pack));
    const std::string path = SealedPath(pack);
    const auto size = static_cast<uint64_t>(std::max<off_t>(::lseek(file.get(), 0, SEEK_END), 0));
    if (offset >= size) return std::string();
    const size_t wanted = std::min<uint64_t>(bytes, size - offset);
    if (how == PackRead::kFresh) DropRange(file, offset, wanted);
    std::string read;
    const Result<bool> whole = ReadAt(file.get(), path, offset, wanted, &read);
    if (!whole.ok()) return Status(Code::kCorrupt, whole.status().what());
    if (!*whole) return Status(Code::kCorrupt, Msg("{} became shorter while it was read", {path}));
    return read;
  }

  // The pack leaves the list first, so that CheckSize does not take its deletion for a loss.
  Status Delete(const PackId& pack) override {
    CheckSize(pack);
    Forget(pack);
    for (const std::string& path : {OpenPath(pack), SealedPath(pack)}) {
      if (::unlink(path.c_str()) != 0 && errno != ENOENT)
        return SystemError(Msg("delete {}", {path}));
    }
    const std::string folder = FolderPath(pack.log);
    return ::access(folder.c_str(), F_OK) == 0 ? SyncDirectory(folder) : Status();
  }

  Status DeleteLog(const std::string& log) override {
    if (log.empty()) return {};
    const std::string folder = FolderPath(log);
    std::error_code error;
    // If the folder is a link to another disk, removing the link alone would erase nothing.
    const bool is_link = std::filesystem::is_symlink(folder, error);
    for (const PackInfo& pack : ListLocal()) {
      if (pack.id.log != log) continue;
      if (is_link) RETURN_IF_ERROR(Delete(pack.id));
      Forget(pack.id);
    }
    std::filesystem::remove_all(folder, error);
    if (error) return FileError(Msg("delete {}", {folder}), error);
    return SyncDirectory(dir_);
  }

  std::vector<PackInfo> ListLocal() const override {
    const MutexLock lock(&mutex_);
    std::vector<PackInfo> list;
    list.reserve(files_.size());
    for (const auto& [pack, file] : files_) list.push_back({pack, file.bytes, file.sealed});
    return list;
  }

  uint64_t LocalBytes() const override {
    const MutexLock lock(&mutex_);
    return bytes_;
  }

  std::set<PackId> FindShort(PackId* after, size_t most) override {
    for (size_t checked = 0; checked < most; ++checked) {
      MutexLock lock(&mutex_);
      const auto next = files_.upper_bound(*after);
      *after = next == files_.end() ? PackId() : next->first;
      if (next == files_.end()) break;
      lock.Unlock();
      CheckSize(*after);
    }
    const MutexLock lock(&mutex_);
    return std::exchange(short_, {});
  }

 private:
  struct File {
    uint64_t bytes = 0;
    bool sealed = false;
  };

  std::string FolderPath(const std::string& log) const { return dir_ + "/" + PackFolderOf(log); }
  std::string SealedPath(const PackId& pack) const { return dir_ + "/" + PackPath(pack); }
  std::string OpenPath(const PackId& pack) const {
    return dir_ + "/" + PackStemOf(pack).append(kOpenEnding);
  }

  Result<Fd> OpenToAppend(const PackId& pack, uint64_t offset) const {
    const std::string path = OpenPath(pack);
    const Status wrong(Code::kCorrupt, Msg("{} is missing, or has not {} bytes", {path, offset}));
    if (offset == 0) {
      if (::access(SealedPath(pack).c_str(), F_OK) == 0) return wrong;
      const std::string folder = FolderPath(pack.log);
      if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) {
        return SystemError(Msg("create {}", {folder}));
      }
    }
    Fd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC | (offset == 0 ? O_CREAT : 0), 0600));
    if (!file.ok()) return errno == ENOENT ? wrong : PackNotOpened(path);
    if (::lseek(file.get(), 0, SEEK_END) != static_cast<off_t>(offset)) return wrong;
    return file;
  }

  // The pack may be sealed between two attempts.
  Result<Fd> OpenToRead(const PackId& pack) const {
    for (const std::string& path : {SealedPath(pack), OpenPath(pack), SealedPath(pack)}) {
      Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
      if (file.ok()) return file;
      if (errno != ENOENT) return PackNotOpened(path);
    }
    return Status(Code::kNotFound, Msg("{} is missing", {SealedPath(pack)}));
  }

  // The kernel drops only pages that lie wholly in the range, and a page may be a large one.
  static void DropRange(const Fd& file, uint64_t offset, uint64_t bytes) {
    constexpr uint64_t kLargestPage = uint64_t{2} << 20;
    const uint64_t from = offset / kLargestPage * kLargestPage;
    const uint64_t to = (offset + bytes + kLargestPage - 1) / kLargestPage * kLargestPage;
    ::posix_fadvise(file.get(), static_cast<off_t>(from), static_cast<off_t>(to - from),
                    POSIX_FADV_DONTNEED);
  }

  // Mirrors may still read the pack that was just sealed. Older ones would only push the files of
  // other programs out of the kernel's cache.
  void DropOlderFromCache(const PackId& sealed) {
    MutexLock lock(&mutex_);
    const PackId older = std::exchange(last_sealed_, sealed);
    lock.Unlock();
    if (older.number != 0) DropFromCache(SealedPath(older));
  }

  // Notes a pack whose file is shorter than it was written, or cannot be found. Seal and Delete
  // call this too: a pack on its way to a bucket must not leave the list with an unnoticed loss.
  void CheckSize(const PackId& pack) {
    MutexLock lock(&mutex_);
    const uint64_t written = files_.contains(pack) ? files_.at(pack).bytes : 0;
    lock.Unlock();  // the disk may hang
    uint64_t found = 0;
    // In this order, one of the two is found although the pack is being sealed.
    for (const std::string& path : {OpenPath(pack), SealedPath(pack)}) {
      if (struct stat facts = {}; ::stat(path.c_str(), &facts) == 0)
        found = std::max(found, static_cast<uint64_t>(facts.st_size));
    }
    lock.Lock();
    if (found >= written || !files_.contains(pack)) return;
    bytes_ -= std::exchange(files_.at(pack).bytes, found) - found;
    short_.insert(pack);
  }

  void Note(const PackInfo& pack) {
    const MutexLock lock(&mutex_);
    File& file = files_[pack.id];
    bytes_ = bytes_ - file.bytes + pack.bytes;
    file = {pack.bytes, pack.sealed};
  }

  void Forget(const PackId& pack) {
    const MutexLock lock(&mutex_);
    if (const auto gone = files_.extract(pack)) bytes_ -= gone.mapped().bytes;
  }

  const std::string dir_;
  mutable Mutex mutex_;
  std::map<PackId, File> files_ GUARDED_BY(mutex_);
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;
  std::set<PackId> short_ GUARDED_BY(mutex_);  // FindShort has not returned them yet
  PackId last_sealed_ GUARDED_BY(mutex_);
};

}  // namespace

Result<std::unique_ptr<PackStore>> OpenLocalPacks(const std::string& dir) {
  auto packs = std::make_unique<LocalPacks>(dir);
  RETURN_IF_ERROR(packs->Load());
  return std::unique_ptr<PackStore>(std::move(packs));
}

Result<std::vector<PackInfo>> ListPackFiles(const std::string& dir) {
  namespace fs = std::filesystem;
  std::vector<PackInfo> packs;
  std::error_code error;
  fs::recursive_directory_iterator at(dir, fs::directory_options::follow_directory_symlink, error);
  if (error == std::errc::no_such_file_or_directory) return packs;
  for (; !error && at != fs::recursive_directory_iterator(); at.increment(error)) {
    if (at.depth() == 0) continue;
    at.disable_recursion_pending();
    std::string path = at->path().parent_path().filename() / at->path().filename();
    const bool sealed = !path.ends_with(kOpenEnding);
    if (!sealed) path.replace(path.size() - kOpenEnding.size(), path.npos, kSealedEnding);
    const Result<PackId> pack = PackOfPath(path);
    if (!pack.ok()) continue;
    const uint64_t bytes = at->file_size(error);
    // A running node may have sealed or deleted it meanwhile. A broken link is an error.
    if (std::error_code ignored;
        error == std::errc::no_such_file_or_directory && !fs::is_symlink(at->path(), ignored)) {
      continue;
    }
    if (error) return FileError(Msg("look at {}", {at->path().string()}), error);
    // A copy of a running node may have a pack under both names. The sealed one is complete.
    if (sealed || ::access((fs::path(dir) / path).c_str(), F_OK) != 0)
      packs.push_back({*pack, bytes, sealed});
  }
  if (error) return FileError(Msg("list {}", {dir}), error);
  return packs;
}

std::string PackPath(const PackId& pack) { return PackStemOf(pack).append(kSealedEnding); }

Result<PackId> PackOfPath(std::string_view path) {
  const size_t slash = path.find('/');
  if (slash != 0 && slash != path.npos) {
    const std::optional<std::string> number = FromHex(path.substr(slash + 1, kPackNumberDigits));
    if (number && number->size() == sizeof(uint64_t)) {
      PackId pack{PercentToBytes(path.substr(0, slash)), ReadBigEndian64(*number)};
      if (pack.number != 0 && PackPath(pack) == path) return pack;
    }
  }
  return Status(Code::kInvalid, Msg("{} is not the name of a pack", {path}));
}

}  // namespace kembar
