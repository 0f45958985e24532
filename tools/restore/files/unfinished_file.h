// SPDX-License-Identifier: Apache-2.0
// unfinished_file.h — the temporary files of a restore, and one syncfs for many of them.
//
// A file gets its name only when it is on the disk. So after a power cut, each file that has a name
// is whole, and the others are removed by RemoveUnfinished.
//
// Thread-safety: an UnfinishedFile is used by one thread at a time, and a SharedSync by many.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/service/fd.h"
#include "node/service/mutex.h"
#include "replicator/base/status.h"

namespace kembar::restore {

// It is locked as long as it exists, and it is deleted unless it gets its name.
class UnfinishedFile {
 public:
  // `count` numbers the files of one restore.
  static Result<std::unique_ptr<UnfinishedFile>> Make(std::shared_ptr<const Fd> folder,
                                                      std::atomic<uint64_t>* count);
  ~UnfinishedFile();

  int fd() const { return fd_.get(); }
  // Errors: as RenameIntoPlace.
  Status Name(const std::string& name, bool overwrite);

 private:
  UnfinishedFile(std::shared_ptr<const Fd> folder, std::string name, Fd fd)
      : folder_(std::move(folder)), name_(std::move(name)), fd_(std::move(fd)) {}

  const std::shared_ptr<const Fd> folder_;
  const std::string name_;
  const Fd fd_;
  bool is_named_ = false;
};

// Whether syncfs reports failed writes in this release of Linux, such as "6.1.0-18-amd64".
bool SyncfsReportsErrors(std::string_view release);

// Syncs whole file systems.
class SharedSync {
 public:
  SharedSync();

  // Adds the file system of this folder. Call it before a file is written there, because Linux
  // reports only the writes that fail afterwards.
  Status Cover(const std::shared_ptr<const Fd>& folder);
  // Call these for each file: the first when it is written, and the second just before Sync.
  Status Written(int file, uint64_t bytes) const;
  Status Check(int file) const;
  Status Sync();

 private:
  bool reports_errors_ = false;
  Mutex mutex_;
  std::map<dev_t, std::shared_ptr<const Fd>> folders_ GUARDED_BY(mutex_);
};

}  // namespace kembar::restore
