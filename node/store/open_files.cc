// SPDX-License-Identifier: Apache-2.0
#include "node/store/open_files.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "node/service/fd.h"
#include "node/service/files.h"

namespace kembar {
namespace {

constexpr size_t kOpenFileReadBytes = size_t{256} << 10;
constexpr std::string_view kManifestName = "/MANIFEST-";

uint64_t AddWithCarry(uint64_t a, uint64_t b) { return a + b + (a + b < a ? 1 : 0); }

std::string ReadCurrentFile(const std::string& path) {
  DropFromCache(path);
  return ContentOrNothing(path);
}

}  // namespace

void DropFromCache(const std::string& path) {
  // The caller's read reports a file that cannot be opened.
  const Fd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (fd.ok()) ::posix_fadvise(fd.get(), 0, 0, POSIX_FADV_DONTNEED);
}

// The checksum of RFC 1071 with 64 bits. It is the same however the bytes are cut into pieces.
void OpenFiles::Appended::Add(std::string_view more) {
  uint64_t part = 0;
  size_t at = 0;
  for (uint64_t word = 0; at + sizeof word <= more.size(); at += sizeof word) {
    std::memcpy(&word, more.data() + at, sizeof word);
    part = AddWithCarry(part, word);
  }
  uint64_t rest = 0;
  if (at < more.size()) std::memcpy(&rest, more.data() + at, more.size() - at);
  // The rotation aligns this piece with the words of the whole file.
  sum = AddWithCarry(sum, std::rotl(AddWithCarry(part, rest), static_cast<int>(bytes % 8 * 8)));
  bytes += more.size();
}

class OpenFiles::File final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  File(std::unique_ptr<FSWritableFile> file, std::string path, OpenFiles* owner)
      : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), owner_(owner) {
    UpdateOwner();
  }
  // RocksDB closes a write-ahead log that it still needs, so that is checked until it is deleted.
  ~File() override {
    const MutexLock lock(&owner_->mutex_);
    if (!path_.ends_with(".log")) owner_->files_.erase(path_);
  }

  using FSWritableFileOwnerWrapper::Append;
  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Append(data, options, debug);
    if (!status.ok()) return status;
    appended_.Add(data.ToStringView());
    UpdateOwner();
    return status;
  }

 private:
  void UpdateOwner() {
    const MutexLock lock(&owner_->mutex_);
    owner_->files_[path_] = appended_;
  }

  const std::string path_;
  OpenFiles* const owner_;
  Appended appended_;
};

rocksdb::IOStatus OpenFiles::NewWritableFile(const std::string& path,
                                             const rocksdb::FileOptions& options,
                                             std::unique_ptr<rocksdb::FSWritableFile>* file,
                                             rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
  const bool is_manifest = path.find(kManifestName, path.rfind('/')) != path.npos;
  if (status.ok() && (path.ends_with(".log") || is_manifest)) {
    *file = std::make_unique<File>(std::move(*file), path, this);
  }
  return status;
}

rocksdb::IOStatus OpenFiles::DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                                        rocksdb::IODebugContext* debug) {
  MutexLock lock(&mutex_);
  files_.erase(path);
  lock.Unlock();
  return target()->DeleteFile(path, options, debug);
}

std::map<std::string, OpenFiles::Appended> OpenFiles::Now() const {
  const MutexLock lock(&mutex_);
  return files_;
}

Status OpenFiles::Check(const ReadThrottle& throttle) const {
  std::string piece(kOpenFileReadBytes, '\0');
  for (const auto& [path, written] : Now()) {
    std::error_code error;
    if (!throttle && std::filesystem::file_size(path, error) >= written.bytes && !error) continue;
    DropFromCache(path);
    const Fd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.ok() && errno != ENOENT) return SystemError(Msg("cannot open {}", {path}));
    Appended found;
    while (fd.ok() && found.bytes < written.bytes) {
      const size_t wanted = std::min<uint64_t>(piece.size(), written.bytes - found.bytes);
      const ssize_t got = ::read(fd.get(), piece.data(), wanted);
      if (got <= 0) break;
      found.Add(std::string_view(piece).substr(0, static_cast<size_t>(got)));
      if (throttle && !throttle(static_cast<size_t>(got)))
        return {Code::kCancelled, Msg("the node is stopping")};
    }
    if (fd.ok() && found.bytes == written.bytes && found.sum == written.sum) continue;
    if (!Now().contains(path)) continue;  // RocksDB does not need it any more
    return {Code::kCorrupt, Msg("{} does not hold what was written to it", {path})};
  }
  return CheckCurrent();
}

// CURRENT names the manifest. A manifest that is being replaced is checked the next time.
Status OpenFiles::CheckCurrent() const {
  const auto manifest = [this] {
    std::pair<std::string, uint64_t> only;
    for (const auto& [path, written] : Now()) {
      if (path.ends_with(".log")) continue;
      if (!only.first.empty()) return decltype(only)();
      only = {path, written.bytes};
    }
    return only;
  };
  const auto before = manifest();
  if (before.second == 0) return {};
  const size_t slash = before.first.rfind('/');
  const std::string path = before.first.substr(0, slash) + "/CURRENT";
  const std::string named = ReadCurrentFile(path);
  if (named == before.first.substr(slash + 1) + "\n" || manifest() != before) return {};
  // RocksDB writes the new manifest first, and deletes the old one after it has changed CURRENT.
  const std::string older = before.first.substr(0, slash + 1) + named.substr(0, named.size() - 1);
  const bool changing = named.starts_with(kManifestName.substr(1)) && named.ends_with('\n') &&
                        ::access(older.c_str(), F_OK) == 0;
  if (changing || ReadCurrentFile(path) != named) return {};
  return {Code::kCorrupt, Msg("{} does not name the manifest", {path})};
}

}  // namespace kembar
