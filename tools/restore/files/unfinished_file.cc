// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/files/unfinished_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <sstream>

#include "node/service/files.h"
#include "tools/restore/files/rename_into_place.h"

namespace kembar::restore {

Result<std::unique_ptr<UnfinishedFile>> UnfinishedFile::Make(std::shared_ptr<const Fd> folder,
                                                             std::atomic<uint64_t>* count) {
  while (true) {
    std::string name =
        kUnfinishedRestorePrefix + std::to_string(getpid()) + "-" + std::to_string(++*count);
    Fd fd(openat(folder->get(), name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
                 0600));
    if (fd.ok()) {
      flock(fd.get(), LOCK_EX | LOCK_NB);
      return std::unique_ptr<UnfinishedFile>(
          new UnfinishedFile(std::move(folder), std::move(name), std::move(fd)));
    }
    // A restore in another container may have the same process id.
    if (errno != EEXIST) return SystemError(Msg("create a file"));
  }
}

UnfinishedFile::~UnfinishedFile() {
  if (!is_named_) unlinkat(folder_->get(), name_.c_str(), 0);
}

Status UnfinishedFile::Name(const std::string& name, bool overwrite) {
  RETURN_IF_ERROR(RenameIntoPlace(folder_->get(), name_.c_str(), name.c_str(), overwrite));
  is_named_ = true;
  return {};
}

bool SyncfsReportsErrors(std::string_view release) {
  std::pair<int, int> version;
  char dot = 0;
  std::istringstream(std::string(release)) >> version.first >> dot >> version.second;
  // It reports those of contents since 5.8, and those of the file system's journal since 5.17.
  return version >= std::pair(5, 17);
}

SharedSync::SharedSync() {
  utsname system{};
  reports_errors_ = uname(&system) == 0 && SyncfsReportsErrors(system.release);
}

Status SharedSync::Cover(const std::shared_ptr<const Fd>& folder) {
  struct stat facts {};
  if (fstat(folder->get(), &facts) != 0) return SystemError(Msg("look at a directory"));
  const MutexLock lock(&mutex_);
  folders_.try_emplace(facts.st_dev, folder);
  return {};
}

// The disk writes a large file while the next ones are fetched. Small ones go faster together.
Status SharedSync::Written(int file, uint64_t bytes) const {
  constexpr uint64_t kLargeBytes = uint64_t{256} << 10;
  if (reports_errors_ && bytes < kLargeBytes) return {};
  const bool begun = sync_file_range(file, 0, 0, SYNC_FILE_RANGE_WRITE) == 0;
  return begun ? Status() : SystemError(Msg("sync"));
}

// This reports a failed write. Unlike fsync, it does not make the disk empty its cache.
Status SharedSync::Check(int file) const {
  constexpr unsigned kWhole =
      SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
  if (reports_errors_ || sync_file_range(file, 0, 0, kWhole) == 0) return {};
  return SystemError(Msg("sync"));
}

Status SharedSync::Sync() {
  std::map<dev_t, std::shared_ptr<const Fd>> folders;
  {
    const MutexLock lock(&mutex_);
    folders = folders_;
  }
  for (const auto& [device, folder] : folders) {
    if (syncfs(folder->get()) != 0) return SystemError(Msg("sync the file system"));
    // This reports a journal or a disk's cache that has failed. Not every folder can be synced.
    if (!reports_errors_ && fsync(folder->get()) != 0 && errno != EINVAL)
      return SystemError(Msg("sync a folder"));
  }
  return {};
}

}  // namespace kembar::restore
