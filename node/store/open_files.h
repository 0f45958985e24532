// SPDX-License-Identifier: Apache-2.0
// open_files.h — checks the files to which RocksDB is still appending: its write-ahead log and its
// manifest. RocksDB reads them only when it starts, and then it is too late to write them again.
//
// This file system keeps a sum of all bytes that were appended to each of them. So the check needs
// to know nothing about their format, and it also finds a file that has lost its end.
//
// Thread-safety: every method from any thread.
#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "node/service/mutex.h"
#include "replicator/base/status.h"

namespace kembar {

// Is told how many bytes were read, and may wait. False: the reader must stop, with kCancelled.
using ReadThrottle = std::function<bool(size_t bytes)>;

// Makes the kernel forget what it has cached of this file, so that the next read asks the disk.
void DropFromCache(const std::string& path);

class OpenFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit OpenFiles(const std::shared_ptr<FileSystem>& files) : FileSystemWrapper(files) {}
  const char* Name() const override { return "kembar.OpenFiles"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;

  // Reads these files and the file CURRENT from the disk. kCorrupt names a damaged one. Without a
  // `throttle`, it reads only CURRENT, and looks at the sizes of the others.
  Status Check(const ReadThrottle& throttle) const;

 private:
  class File;
  struct Appended {
    uint64_t bytes = 0;
    uint64_t sum = 0;
    void Add(std::string_view more);
  };
  std::map<std::string, Appended> Now() const;
  Status CheckCurrent() const;

  mutable Mutex mutex_;
  std::map<std::string, Appended> files_ GUARDED_BY(mutex_);  // by path
};

}  // namespace kembar
