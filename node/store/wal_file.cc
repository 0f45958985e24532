// SPDX-License-Identifier: Apache-2.0
// wal_file.cc — see wal_file.h.
#include "node/store/wal_file.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>
#include <utility>

#include "node/service/fd.h"

namespace kembar {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr uint64_t kZerosAheadBytes = uint64_t{256} << 10;
// For larger writes, the zeros would cost more than they save.
constexpr size_t kSmallWriteBytes = size_t{16} << 10;

// RocksDB cuts the remaining zeros off when it closes the file.
class ZeroAheadFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ZeroAheadFile(std::unique_ptr<FSWritableFile> file, const std::string& path)
      : FSWritableFileOwnerWrapper(std::move(file)),
        fd_(::open(path.c_str(), O_WRONLY | O_CLOEXEC)) {}

  using FSWritableFileOwnerWrapper::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    IOStatus status = target()->Append(data, options, debug);
    const uint64_t end = GetFileSize(options, debug);
    if (status.ok() && data.size() <= kSmallWriteBytes && end >= zeros_to_) WriteZeros(end);
    return status;
  }

 private:
  // If this fails, the log is only slower. One page is written at a time: otherwise the kernel
  // would cache the zeros in large units, and each sync would have to walk a whole unit.
  void WriteZeros(uint64_t from) {
    static constexpr std::array<char, 4096> kPage{};
    for (zeros_to_ = from; zeros_to_ < from + kZerosAheadBytes;) {
      const size_t size = kPage.size() - zeros_to_ % kPage.size();
      if (::pwrite(fd_.get(), kPage.data(), size, static_cast<off_t>(zeros_to_)) < 0) return;
      zeros_to_ += size;
    }
  }

  const Fd fd_;
  uint64_t zeros_to_ = 0;
};

class ZeroAheadFiles final : public rocksdb::FileSystemWrapper {
 public:
  ZeroAheadFiles() : FileSystemWrapper(Default()) {}
  const char* Name() const override { return "kembar.ZeroAhead"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && path.ends_with(".log"))
      *file = std::make_unique<ZeroAheadFile>(std::move(*file), path);
    return status;
  }
};

}  // namespace

rocksdb::Env* ZeroAheadEnv() {
  static rocksdb::Env* const kEnv =
      rocksdb::NewCompositeEnv(std::make_shared<ZeroAheadFiles>()).release();
  return kEnv;
}

}  // namespace kembar
