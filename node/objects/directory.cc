// SPDX-License-Identifier: Apache-2.0
#include "node/objects/directory.h"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <mutex>
#include <utility>
#include <vector>

#include "node/service/clock.h"
#include "node/service/data_mount.h"
#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/service/random.h"
#include "replicator/base/time.h"

namespace kembar {
namespace {

// A file has such a name, in the top directory, until it is whole. No key begins with a dot.
constexpr char kUnfinishedObject[] = ".unfinished-";

int64_t ModifiedUsOf(const struct stat& facts) {
  return int64_t{facts.st_mtim.tv_sec} * 1'000'000 + facts.st_mtim.tv_nsec / 1'000;
}

class ObjectDirectory final : public ObjectStore {
 public:
  explicit ObjectDirectory(std::string dir) : dir_(std::move(dir)), opened_(IdOfDirectory(dir_)) {}

  Status Usable() const {
    if (stopped_) return {Code::kCancelled, Msg("the work in {} was stopped", {dir_})};
    struct stat facts {};
    const bool found = ::stat(dir_.c_str(), &facts) == 0;
    if (!found && errno != ENOENT) return SystemError(Msg("look for {}", {dir_}));
    if (found && S_ISDIR(facts.st_mode)) {
      if (opened_ && opened_->first == facts.st_dev) return {};
      return {Code::kPrecondition, Msg("the disk of {} was taken away or changed", {dir_}),
              Msg("mount it, and try again")};
    }
    return {Code::kPrecondition, Msg("the directory {} does not exist", {dir_}),
            Msg("mount its disk, or create the directory")};
  }

  Result<std::string> Put(const std::string& key, std::string_view bytes,
                          int64_t lock_until_us) override {
    RETURN_IF_ERROR(CheckObjectKey(key));
    if (bytes.size() > kObjectBytesMax) return ObjectTooLarge(key);
    if (lock_until_us != 0) return NoLocks();
    RETURN_IF_ERROR(Usable());
    std::call_once(tidied_, [this] { RemoveUnfinished(); });
    const std::string unfinished = PathOf(kUnfinishedObject + RandomUuid());
    Status written = Write(unfinished, key, bytes);
    if (written.ok()) return std::string();
    ::unlink(unfinished.c_str());
    return written;
  }

  Result<std::string> Get(const ObjectName& name, ObjectRange range) override {
    RETURN_IF_ERROR(CheckObjectKey(name.key));
    RETURN_IF_ERROR(Usable());
    const std::string path = PathOf(name.key);
    const Fd file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    if (!file.ok() && errno != ENOENT && errno != ENOTDIR)
      return SystemError(Msg("open {}", {path}));
    struct stat facts {};
    if (file.ok() && ::fstat(file.get(), &facts) != 0)
      return SystemError(Msg("look at {}", {path}));
    if (!S_ISREG(facts.st_mode) || !name.version.empty()) {
      return Status(Code::kNotFound, Msg("{} is missing", {path}));
    }
    const auto size = static_cast<uint64_t>(facts.st_size);
    const uint64_t wanted = std::min(range.size, size - std::min(size, range.offset));
    if (wanted > kObjectBytesMax) return ObjectTooLarge(name.key);
    std::string bytes;
    ASSIGN_OR_RETURN(const bool whole, ReadAt(file.get(), path, range.offset, wanted, &bytes));
    if (!whole) return Status(Code::kIo, Msg("{} became shorter while it was read", {path}));
    return bytes;
  }

  Status Delete(const ObjectName& name) override {
    RETURN_IF_ERROR(CheckObjectKey(name.key));
    RETURN_IF_ERROR(Usable());
    if (!name.version.empty()) return {};
    const std::filesystem::path path = PathOf(name.key);
    if (::unlink(path.c_str()) == 0) return SyncDirectory(path.parent_path());
    if (errno == ENOENT || errno == ENOTDIR || errno == EISDIR) return {};
    return SystemError(Msg("delete {}", {path.string()}));
  }

  Status List(const std::string& prefix, const Visit& visit) override {
    return ListBelow("", prefix, visit);
  }
  Status ListVersions(const std::string& prefix, const Visit& visit) override {
    return List(prefix, visit);
  }

  Result<ObjectLock> LockOf(const ObjectName&) override { return NoLocks(); }
  Status ExtendLock(const ObjectName&, int64_t) override { return NoLocks(); }
  void Stop() override { stopped_ = true; }
  std::string where() const override { return dir_; }

 private:
  std::string PathOf(const std::string& key) const { return dir_ + "/" + key; }
  Status NoLocks() const {
    return {Code::kPrecondition, Msg("the directory {} has no object lock", {dir_})};
  }

  Status Write(const std::string& unfinished, const std::string& key, std::string_view bytes) {
    const Fd file(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666));
    if (!file.ok()) return SystemError(Msg("create a file in {}", {dir_}));
    const std::string path = PathOf(key);
    RETURN_IF_ERROR(WriteAt(file.get(), path, 0, bytes));
    if (::fsync(file.get()) != 0) return SystemError(Msg("sync {}", {path}));
    std::vector<std::string> folders = {dir_};
    for (size_t end = key.find('/'); end != std::string::npos; end = key.find('/', end + 1)) {
      const std::string& folder = folders.emplace_back(PathOf(key.substr(0, end)));
      if (::mkdir(folder.c_str(), 0777) != 0 && errno != EEXIST) {
        return SystemError(Msg("create {}", {folder}));
      }
    }
    if (std::rename(unfinished.c_str(), path.c_str()) != 0)
      return SystemError(Msg("write {}", {path}));
    // A folder that exists may have been made by a Put that has not synced it.
    for (const std::string& folder : folders) RETURN_IF_ERROR(SyncDirectory(folder));
    return {};
  }

  // Removes what a killed program has left. A younger file may belong to one that still runs. A
  // file that stays only takes space, so errors do not count.
  void RemoveUnfinished() const {
    std::error_code error;
    for (std::filesystem::directory_iterator it(dir_, error), end; !error && it != end;
         it.increment(error)) {
      struct stat facts {};
      if (it->path().filename().string().starts_with(kUnfinishedObject) &&
          ::lstat(it->path().c_str(), &facts) == 0 && ModifiedUsOf(facts) < WallUs() - kDayUs) {
        ::unlink(it->path().c_str());
      }
    }
  }

  // `folder` is empty, or ends with a slash.
  Status ListBelow(const std::string& folder, const std::string& prefix, const Visit& visit) const {
    RETURN_IF_ERROR(Usable());
    std::vector<ObjectInfo> entries;  // the key of a folder ends with a slash
    std::error_code error;
    for (std::filesystem::directory_iterator it(PathOf(folder), error), end; !error && it != end;
         it.increment(error)) {
      std::string key = folder + it->path().filename().string();
      if (!CheckObjectKey(key).ok()) continue;  // such as "lost+found"
      if (!key.starts_with(prefix) && !prefix.starts_with(key)) continue;
      struct stat facts {};
      if (::lstat(it->path().c_str(), &facts) != 0 && errno != ENOENT) {
        return SystemError(Msg("look at {}", {it->path().string()}));
      }
      if (S_ISDIR(facts.st_mode)) key += '/';
      const bool wanted =
          key.starts_with(prefix) || (key.ends_with('/') && prefix.starts_with(key));
      if (!wanted || !(S_ISDIR(facts.st_mode) || S_ISREG(facts.st_mode))) continue;
      entries.push_back({{key}, static_cast<uint64_t>(facts.st_size), ModifiedUsOf(facts)});
    }
    if (error) return {Code::kIo, Msg("list {}: {}", {PathOf(folder), ErrnoMsg(error.value())})};
    std::ranges::sort(entries, {}, [](const ObjectInfo& one) { return one.name.key; });
    for (const ObjectInfo& entry : entries) {
      const std::string& key = entry.name.key;
      RETURN_IF_ERROR(key.ends_with('/') ? ListBelow(key, prefix, visit) : visit(entry));
    }
    return {};
  }

  const std::string dir_;
  const DirectoryId opened_;
  std::atomic<bool> stopped_ = false;
  std::once_flag tidied_;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenObjectDirectory(const std::string& dir) {
  if (const std::string point = MissingMount(dir); !point.empty()) {
    return Status(Code::kPrecondition, Msg("no disk is mounted at {}", {point}),
                  Msg("mount it, and try again"));
  }
  auto directory = std::make_unique<ObjectDirectory>(dir);
  RETURN_IF_ERROR(directory->Usable());
  return std::unique_ptr<ObjectStore>(std::move(directory));
}

}  // namespace kembar
