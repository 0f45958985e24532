// SPDX-License-Identifier: Apache-2.0
#include "node/store/cut_files.h"

#include <algorithm>
#include <string>
#include <utility>

namespace kembar {
namespace {

class FileOfKnownSize final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  FileOfKnownSize(std::unique_ptr<FSRandomAccessFile> file, uint64_t bytes)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), bytes_(bytes) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    rocksdb::IOStatus status = target()->Read(offset, size, options, result, scratch, debug);
    const size_t expected = std::min<uint64_t>(size, bytes_ - std::min(offset, bytes_));
    if (status.ok() && result->size() < expected) {
      std::fill(scratch + result->size(), scratch + expected, '\0');
      *result = {scratch, expected};
    }
    return status;
  }

  // The file may be cut in any place, even while it is opened. Reads through the kernel's cache
  // need no alignment, and without one the assertion holds for every size.
  size_t GetRequiredBufferAlignment() const override { return 1; }

 private:
  const uint64_t bytes_;  // when it was opened
};

class FilesOfKnownSize final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "kembar.KnownSize"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    uint64_t bytes = 0;
    if (status.ok()) status = target()->GetFileSize(path, options.io_options, &bytes, debug);
    if (status.ok()) *file = std::make_unique<FileOfKnownSize>(std::move(*file), bytes);
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithZerosForCutEnds(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<FilesOfKnownSize>(files);
}

}  // namespace kembar
