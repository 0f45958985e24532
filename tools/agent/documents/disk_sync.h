// SPDX-License-Identifier: Apache-2.0
// disk_sync.h — fsyncs the application's files and their directories, so that the log is never
// ahead of that disk (docs/internals/capture.md, "Syncs before records").
//
// It syncs only what is fresh, and never a whole file system. That needs no right to write. A sync
// that fails stops nothing: the path is named until the disk is proven to have it.
//
// Thread-safety: none; used by the thread of its source. It has threads of its own.
#pragma once

#include <atomic>
#include <cstdint>
#include <future>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/service/mutex.h"
#include "tools/agent/documents/freshness.h"
#include "tools/common/files/known_files.h"

namespace kembar::documents {

struct SyncFailures {
  uint64_t count = 0;                   // of files and folders
  std::vector<std::string> paths = {};  // the first ones, percent-encoded
  std::string why = {};                 // the newest error
  Cause cause = {};
};

class DiskSync {
 public:
  DiskSync();
  ~DiskSync() { ending_ = true; }

  struct Entry {
    std::string path;
    Fd fd = Fd();  // none: only the folders above the path are synced
    files::FileFacts facts = {};
  };
  // Syncs open files, and each folder above them, in the background. This outlives the future.
  std::future<void> Begin(const files::Tree& tree, std::vector<Entry> files);

  // Notes a path for SyncNoted. It may be a file, a folder, or gone.
  void Note(const std::string& path) { noted_.insert(path); }
  // Returns when the noted paths and the folders above them are synced.
  void SyncNoted(const files::Tree& tree);

  // Call it in each turn, before the recovery point moves. It calls SyncNoted. Now and then it also
  // checks, in the background, whether the disk has what has failed. `now_ns` is the steady clock.
  void EndTurn(const files::Tree& tree, const files::KnownFiles& known, int64_t now_ns);
  SyncFailures failures() const;

 private:
  int64_t FreshSince();
  void SyncBatch(const files::Tree& tree, std::vector<Entry> files, int64_t since_ns);
  void SyncFolder(const files::Tree& tree, const std::string& path, int64_t since_ns);
  void Fail(const std::string& path, const Status& why);
  void Recheck(const files::Tree& tree, const std::set<std::string>& paths,
               const files::KnownFiles& known);

  Freshness freshness_;
  std::set<std::string> noted_;
  int64_t recheck_at_ns_ = 0;  // 0: nothing has failed
  std::atomic<bool> ending_ = false;
  mutable Mutex mutex_;
  std::set<std::pair<int64_t, files::Tree::Id>> synced_folders_
      GUARDED_BY(mutex_);  // with their ctimes
  std::set<std::string> failed_ GUARDED_BY(mutex_);
  std::set<std::string> failed_lately_ GUARDED_BY(mutex_);     // since the last Recheck began
  std::set<files::Tree::Id> failed_files_ GUARDED_BY(mutex_);  // a new name does not repair them
  Status why_ GUARDED_BY(mutex_);
  std::future<void> recheck_;  // the last member, so it ends first
};

}  // namespace kembar::documents
