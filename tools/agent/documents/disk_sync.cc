// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/documents/disk_sync.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <functional>
#include <memory>
#include <thread>

#include "node/service/listener.h"
#include "tools/common/files/canary.h"

namespace kembar::documents {
namespace {

constexpr size_t kSyncThreadsMax = 16;
constexpr size_t kSyncsOfOneThread = 4;
constexpr size_t kNotedFilesOpen = 256;
constexpr int64_t kRecheckPauseNs = 30 * kSecondNs;
constexpr uint64_t kRecheckBytesPerS = uint64_t{8} << 20;  // on average

// Some file systems cannot sync at all, or no folder, or nothing that is open only for reading.
// EROFS is a failure: ext4 says it after an error of its disk.
Status SyncWhereSupported(int fd) {
  if (TEMP_FAILURE_RETRY(fsync(fd)) == 0) return {};
  constexpr int kUnsupported[] = {EINVAL, ENOTSUP, ENOSYS, EBADF, EACCES};
  return std::ranges::count(kUnsupported, errno) != 0 ? Status() : SystemError(Msg("sync"));
}

// Syncs that wait at the same time share one commit of the journal, and one flush of the disk.
void SyncSideBySide(size_t count, const std::function<void(size_t)>& sync) {
  std::atomic<size_t> next = 0;
  const auto work = [&] {
    for (size_t number = next++; number < count; number = next++) sync(number);
  };
  std::vector<std::jthread> others;
  while (others.size() + 1 < std::min(count / kSyncsOfOneThread, kSyncThreadsMax))
    others.emplace_back(work);
  work();
}

// After a failed write, Linux keeps the content in memory, and the next sync succeeds. So this
// bypasses the page cache, where the file system allows that.
bool DiskHasContent(int fd, const files::KnownVersion& known) {
  struct alignas(4096) Block {
    char bytes[size_t{1} << 20];
  };
  if (fcntl(fd, F_SETFL, O_DIRECT) != 0 && errno != EINVAL) return false;
  const auto block = std::make_unique<Block>();
  Hasher hasher;
  for (uint64_t size = 0; size < known.size;) {
    const ssize_t got = TEMP_FAILURE_RETRY(read(fd, block->bytes, sizeof block->bytes));
    if (got <= 0) return false;
    hasher.Update(std::string_view(block->bytes, static_cast<size_t>(got)));
    size += static_cast<uint64_t>(got);
  }
  return hasher.Finish() == known.sha256;
}

bool IsOnDiskOrGone(const files::Tree& tree, const std::string& path,
                    const files::KnownFiles& known) {
  if (const Result<Fd> folder = tree.OpenDirectory(path); folder.ok())
    return SyncWhereSupported(folder->get()).ok();
  const Result<Fd> file = tree.OpenFile(path);
  if (!file.ok()) return file.status().code() != Code::kIo;
  return known.contains(path) && SyncWhereSupported(file->get()).ok() &&
         DiskHasContent(file->get(), known.at(path));
}

}  // namespace

// Several batches may have hundreds of open files each.
DiskSync::DiskSync() { RaiseDescriptorLimit(); }

int64_t DiskSync::FreshSince() {
  timespec uptime{};
  if (clock_gettime(CLOCK_BOOTTIME, &uptime) != 0) return INT64_MIN;
  return freshness_.Since(WallNs(), uptime.tv_sec * kSecondNs + uptime.tv_nsec);
}

std::future<void> DiskSync::Begin(const files::Tree& tree, std::vector<Entry> files) {
  // The tree of the caller is closed at the end of its turn.
  auto sync = [this, own = tree.Subtree(""), since_ns = FreshSince()](std::vector<Entry> batch) {
    if (own.ok()) return SyncBatch(*own, std::move(batch), since_ns);
    for (const Entry& file : batch) Fail(file.path, own.status());
  };
  return std::async(std::launch::async, std::move(sync), std::move(files));
}

void DiskSync::SyncNoted(const files::Tree& tree) {
  const int64_t since_ns = FreshSince();
  std::vector<Entry> batch;
  size_t opened = 0;
  for (const std::string& path : std::exchange(noted_, {})) {
    // With the slash, a folder of this name is among the folders above.
    Entry& entry = batch.emplace_back(Entry{path + "/"});
    const Result<files::FileFacts> facts = tree.Stat(path);
    if (facts.status().code() != Code::kInvalid) entry.path = path;
    if (!facts.ok() || facts->ctime_ns < since_ns) continue;
    Result<Fd> fd = tree.OpenFile(path, &entry.facts);
    if (fd.status().code() == Code::kIo) Fail(path, fd.status());
    if (fd.ok()) entry.fd = *std::move(fd);
    if (++opened % kNotedFilesOpen == 0) SyncBatch(tree, std::exchange(batch, {}), since_ns);
  }
  SyncBatch(tree, std::move(batch), since_ns);
}

void DiskSync::SyncBatch(const files::Tree& tree, std::vector<Entry> files, int64_t since_ns) {
  // An old file has a new name if any folder above it was moved.
  std::set<std::string> above;
  for (const Entry& file : files) {
    std::string folder = files::ParentOf(file.path);
    while (above.insert(folder).second) folder = files::ParentOf(folder);
  }
  const std::vector<std::string> folders(above.begin(), above.end());
  std::erase_if(files,
                [&](const Entry& file) { return !file.fd.ok() || file.facts.ctime_ns < since_ns; });
  // This only starts all writes, so that they go together. The sync tells their errors.
  for (const Entry& file : files) sync_file_range(file.fd.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
  SyncSideBySide(files.size() + folders.size(), [&](size_t number) {
    if (number >= files.size()) return SyncFolder(tree, folders[number - files.size()], since_ns);
    const Entry& file = files[number];
    const Status synced = SyncWhereSupported(file.fd.get());
    if (!synced.ok()) Fail(file.path, synced);
    const MutexLock lock(&mutex_);
    const files::Tree::Id id{file.facts.device, file.facts.inode};
    if (!synced.ok()) failed_files_.insert(id);
    if (failed_files_.contains(id)) failed_.insert(file.path);
  });
}

// If a folder is gone, that has changed one above it.
void DiskSync::SyncFolder(const files::Tree& tree, const std::string& path, int64_t since_ns) {
  const int64_t began_ns = WallNs();
  const Result<Fd> fd = tree.OpenDirectory(path);
  const Result<files::FileFacts> facts =
      fd.ok() ? files::FactsOfOpen(fd->get(), path) : fd.status();
  if (facts.status().code() == Code::kIo) Fail(path, facts.status());
  if (!facts.ok() || facts->ctime_ns < since_ns) return;
  const std::pair version(facts->ctime_ns, files::Tree::Id{facts->device, facts->inode});
  MutexLock lock(&mutex_);
  if (synced_folders_.contains(version)) return;
  lock.Unlock();
  if (const Status synced = SyncWhereSupported(fd->get()); !synced.ok()) return Fail(path, synced);
  lock.Lock();
  // A folder that has just changed can change again under the same ctime.
  if (facts->ctime_ns < began_ns - files::kCoarseNs) synced_folders_.insert(version);
  synced_folders_.erase(synced_folders_.begin(), synced_folders_.lower_bound({since_ns, {}}));
}

void DiskSync::Fail(const std::string& path, const Status& why) {
  const MutexLock lock(&mutex_);
  failed_.insert(path);
  failed_lately_.insert(path);
  why_ = why;
}

void DiskSync::EndTurn(const files::Tree& tree, const files::KnownFiles& known, int64_t now_ns) {
  SyncNoted(tree);
  if (recheck_.valid()) {
    if (recheck_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return;
    recheck_.get();
  }
  const MutexLock lock(&mutex_);
  if (failed_.empty()) {
    failed_files_.clear();
    recheck_at_ns_ = 0;
    return;
  }
  if (recheck_at_ns_ == 0) recheck_at_ns_ = now_ns + kRecheckPauseNs;
  if (now_ns < recheck_at_ns_) return;
  Result<files::Tree> own = tree.Subtree("");
  if (!own.ok()) return;  // all stay named
  files::KnownFiles recorded;
  uint64_t bytes = 0;
  for (const std::string& path : failed_) {
    if (known.contains(path)) bytes += (recorded[path] = known.at(path)).size + files::kOpenBytes;
  }
  const auto reading_s = static_cast<int64_t>(bytes / kRecheckBytesPerS);
  recheck_at_ns_ = now_ns + kRecheckPauseNs + reading_s * kSecondNs;
  failed_lately_.clear();
  recheck_ = std::async(std::launch::async, &DiskSync::Recheck, this, *std::move(own), failed_,
                        std::move(recorded));
}

void DiskSync::Recheck(const files::Tree& tree, const std::set<std::string>& paths,
                       const files::KnownFiles& known) {
  for (const std::string& path : paths) {
    if (ending_ || !IsOnDiskOrGone(tree, path, known)) continue;
    const MutexLock lock(&mutex_);
    if (!failed_lately_.contains(path)) failed_.erase(path);
  }
}

SyncFailures DiskSync::failures() const {
  const MutexLock lock(&mutex_);
  return {failed_.size(), files::FirstPaths({&failed_}), why_.message(), why_.cause()};
}

}  // namespace kembar::documents
