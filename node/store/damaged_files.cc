// SPDX-License-Identifier: Apache-2.0
#include "node/store/damaged_files.h"

#include <rocksdb/convenience.h>
#include <rocksdb/file_checksum.h>
#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cinttypes>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "node/service/fd.h"
#include "node/service/files.h"
#include "node/store/cut_files.h"
#include "node/store/table_layout.h"
#include "replicator/schema/limits.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

constexpr size_t kTableFooterBytes = 53;
constexpr size_t kDiskPageBytes = 4096;
constexpr uint32_t kBlobMagic = 2395959;

Status FailedOn(const std::string& path) { return SystemError(Msg("repair {}", {path})); }

// Returns fewer bytes at the end of the file, and none after an error.
std::string BytesAt(const Fd& fd, uint64_t offset, size_t size) {
  std::string bytes(size, '\0');
  const ssize_t got = ::pread(fd.get(), bytes.data(), size, static_cast<off_t>(offset));
  bytes.resize(got < 0 ? 0 : static_cast<size_t>(got));
  return bytes;
}

bool PutBytesAt(const Fd& fd, uint64_t offset, std::string_view bytes) {
  errno = ENOSPC;  // a short write sets no errno
  return ::pwrite(fd.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)) ==
         static_cast<ssize_t>(bytes.size());
}

// Magic number, version, family, no flags, no compression, no times of expiry.
std::string BlobHeader(uint32_t family) {
  std::string header;
  ByteWriter out(&header);
  out.U32(kBlobMagic);
  out.U32(1);
  out.U32(family);
  return header.append(18, '\0');
}

// Magic number, count, no times of expiry, and their CRC-32C, which RocksDB rotates and shifts.
std::string BlobFooter(uint64_t blobs) {
  std::string footer;
  ByteWriter out(&footer);
  out.U32(kBlobMagic);
  out.U64(blobs);
  footer.append(16, '\0');
  const auto crc = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
  crc->Update(footer.data(), footer.size());
  crc->Finalize();
  const auto sum =
      static_cast<uint32_t>(ReadBigEndian64(std::string(4, '\0') + crc->GetChecksum()));
  out.U32(std::rotr(sum, 15) + 0xa282ead8u);
  return footer;
}

class PacedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  PacedFile(std::unique_ptr<FSRandomAccessFile> file, const ReadThrottle& throttle)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), throttle_(throttle) {}
  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    if (!throttle_(size)) return rocksdb::IOStatus::Aborted("the node is stopping");
    return target()->Read(offset, size, options, result, scratch, debug);
  }

 private:
  const ReadThrottle& throttle_;
};

class PacedFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit PacedFiles(const ReadThrottle& throttle)
      : FileSystemWrapper(Default()), throttle_(throttle) {}
  const char* Name() const override { return "kembar.Paced"; }
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<PacedFile>(std::move(*file), throttle_);
    return status;
  }

 private:
  const ReadThrottle& throttle_;
};

// Linux keeps a deleted file as long as it is open, and shows it in /proc.
Status BringBack(const std::string& path) {
  std::error_code error;
  const std::string deleted = fs::weakly_canonical(path, error).string() + " (deleted)";
  for (const auto& entry : fs::directory_iterator("/proc/self/fd", error)) {
    if (fs::read_symlink(entry.path(), error) != deleted) continue;
    fs::copy_file(entry.path(), path, error);
    return error ? FileError(Msg("bring back {}", {path}), error) : Status();
  }
  return {};
}

// A disk replaces a sector that it cannot read when that sector is written.
bool ZeroUnreadablePages(const Fd& fd, uint64_t bytes) {
  for (uint64_t at = 0; at < bytes; at += kDiskPageBytes) {
    const size_t size = std::min<uint64_t>(kDiskPageBytes, bytes - at);
    if (BytesAt(fd, at, size).empty() && !PutBytesAt(fd, at, std::string(size, '\0'))) return false;
  }
  return true;
}

}  // namespace

std::map<std::string, DatabaseFile> FilesOf(const RocksDatabase& db) {
  std::map<std::string, DatabaseFile> files;
  const auto add = [&](const std::string& name, Family family, uint64_t bytes) -> DatabaseFile& {
    const std::string plain = name.substr(name.rfind('/') + 1);
    return files[plain] = {.path = db.dir() + "/" + plain, .family = family, .bytes = bytes};
  };
  for (const auto& [family, handle] : db.families()) {
    rocksdb::ColumnFamilyMetaData now;
    db.rocks()->GetColumnFamilyMetaData(handle, &now);
    for (const rocksdb::LevelMetaData& level : now.levels) {
      for (const rocksdb::SstFileMetaData& table : level.files) {
        DatabaseFile& file = add(table.name, family, table.size);
        file.level = level.level;
        file.smallest = table.smallestkey;
        file.largest = table.largestkey;
      }
    }
    for (const rocksdb::BlobMetaData& blobs : now.blob_files) {
      DatabaseFile& file = add(blobs.blob_file_name, family, blobs.blob_file_size);
      file.header = BlobHeader(handle->GetID());
      file.footer = BlobFooter(blobs.total_blob_count);
    }
  }
  return files;
}

rocksdb::Status CheckOnDisk(const DatabaseFile& file, const ReadThrottle& throttle) {
  std::error_code error;
  const uintmax_t bytes = fs::file_size(file.path, error);
  if (error == std::errc::no_such_file_or_directory) {
    return rocksdb::Status::Corruption(file.path + " is missing");
  }
  if (error) return rocksdb::Status::IOError(file.path, error.message());
  if (bytes != file.bytes) return rocksdb::Status::Corruption(file.path + " has a wrong size");
  if (!throttle) return {};
  DropFromCache(file.path);
  if (!file.is_table()) {
    const Fd fd(::open(file.path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!fd.ok()) return rocksdb::Status::IOError("cannot open " + file.path);
    if (!throttle(2 * kDiskPageBytes)) return rocksdb::Status::Aborted("the node is stopping");
    const bool whole = BytesAt(fd, 0, file.header.size()) == file.header &&
                       BytesAt(fd, bytes - file.footer.size(), file.footer.size()) == file.footer;
    return whole ? rocksdb::Status() : rocksdb::Status::Corruption(file.path + " has a wrong end");
  }
  const auto env =
      rocksdb::NewCompositeEnv(WithZerosForCutEnds(std::make_shared<PacedFiles>(throttle)));
  rocksdb::Options options;
  options.env = env.get();
  rocksdb::ReadOptions reading;
  reading.readahead_size = size_t{256} << 10;
  return rocksdb::VerifySstFileChecksum(options, rocksdb::EnvOptions(), reading, file.path);
}

Status RestoreShape(const DatabaseFile& file) {
  if (::access(file.path.c_str(), F_OK) != 0) RETURN_IF_ERROR(BringBack(file.path));
  const Fd fd(::open(file.path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  const bool done = fd.ok() && ::ftruncate(fd.get(), static_cast<off_t>(file.bytes)) == 0 &&
                    ZeroUnreadablePages(fd, file.bytes) && PutBytesAt(fd, 0, file.header) &&
                    PutBytesAt(fd, file.bytes - file.footer.size(), file.footer) &&
                    ::fsync(fd.get()) == 0;
  return done ? SyncParentDirectory(file.path) : FailedOn(file.path);
}

std::optional<BadBlock> BadBlockIn(const rocksdb::Status& error) {
  const std::string text = error.ToString();
  const size_t sums = text.find(", computed = ");
  const size_t place = text.rfind(".sst offset ");
  if (!error.IsCorruption() || sums == text.npos || place == text.npos) return std::nullopt;
  BadBlock block{.table = TableNamedIn(text)};
  int type = 0;
  const int numbers = std::sscanf(text.c_str() + sums, ", computed = %" SCNu32 ", type = %d",
                                  &block.computed, &type) +
                      std::sscanf(text.c_str() + place, ".sst offset %" SCNu64 " size %" SCNu64,
                                  &block.offset, &block.bytes);
  // With another type of checksum, it is the footer that is damaged.
  if (numbers != 4 || type != rocksdb::kXXH3) return std::nullopt;
  return block;
}

// One byte for the kind of compression and four for the checksum follow the block.
Status Blank(const DatabaseFile& table, const BadBlock& block) {
  if (block.bytes > table.bytes || block.offset + block.bytes + 5 > table.bytes) {
    return {Code::kCorrupt, Msg("{} names a block beyond its end", {table.path})};
  }
  std::string blank(block.bytes + 1, '\0');
  const Fd fd(::open(table.path.c_str(), O_RDWR | O_CLOEXEC));
  if (!fd.ok()) return FailedOn(table.path);
  if (BytesAt(fd, block.offset, blank.size()) == blank) ByteWriter(&blank).U32(block.computed);
  const bool done = PutBytesAt(fd, block.offset, blank) && ::fdatasync(fd.get()) == 0;
  return done ? Status() : FailedOn(table.path);
}

// RocksDB writes no table without entries, so the only block is made blank. It finds the footer at
// the end of the file, and never reads the zeros before it.
Status ReplaceByEmptyTable(const DatabaseFile& table) {
  DatabaseFile empty{.path = table.path + ".empty.sst"};
  rocksdb::Options options;
  options.compression = rocksdb::kNoCompression;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(RocksTableLayout()));
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), options);
  rocksdb::ExternalSstFileInfo written;
  rocksdb::Status status = writer.Open(empty.path);
  if (status.ok()) status = writer.Put(table.smallest, "");
  if (status.ok()) status = writer.Finish(&written);
  if (!status.ok()) return {Code::kIo, Msg("replace {}: {}", {table.path, status.ToString()})};
  empty.bytes = written.file_size;
  const Fd fd(::open(empty.path.c_str(), O_RDWR | O_CLOEXEC));
  // The block is damaged on purpose: RocksDB's errors then give Blank its size and checksum.
  if (!fd.ok() || !PutBytesAt(fd, 0, "\xff")) return FailedOn(empty.path);
  const ReadThrottle unlimited = [](size_t) { return true; };
  for (int call = 0; call < 2; ++call) {
    const std::optional<BadBlock> block = BadBlockIn(CheckOnDisk(empty, unlimited));
    if (block) RETURN_IF_ERROR(Blank(empty, *block));
  }
  const std::string footer = BytesAt(fd, empty.bytes - kTableFooterBytes, kTableFooterBytes);
  if (empty.bytes > table.bytes || !CheckOnDisk(empty, unlimited).ok()) {
    return {Code::kCorrupt, Msg("no file can stand in for {}", {table.path})};
  }
  const bool done = PutBytesAt(fd, table.bytes - kTableFooterBytes, footer) &&
                    ::fsync(fd.get()) == 0 &&
                    std::rename(empty.path.c_str(), table.path.c_str()) == 0;
  return done ? SyncParentDirectory(table.path) : FailedOn(table.path);
}

// RocksDB never rewrites a blob file, so deleted contents would stay in it until all its contents
// are deleted. This function cuts them out of the file, which becomes sparse. A blob file begins
// with a header of 30 bytes. Each blob has a header of 32 bytes, which begins with the sizes of key
// and content; the key and the content follow. Blobs after a damaged header cannot be found.
Status EraseBlobs(const std::string& file,
                  const std::function<bool(const std::string& key)>& goes) {
  constexpr off_t kKeyBytesMax = 1'024;
  constexpr off_t kFileHeader = 30;
  constexpr size_t kBlobHeader = 32;
  const auto failed = [&file] {
    return FileError(Msg("erase documents in {}", {file}), {errno, std::generic_category()});
  };
  const Fd fd(open(file.c_str(), O_RDWR | O_CLOEXEC));
  if (!fd.ok()) return failed();
  std::string head(kBlobHeader, '\0');
  for (off_t at = kFileHeader;
       pread(fd.get(), head.data(), head.size(), at) == static_cast<ssize_t>(head.size());) {
    ByteReader reader(head);
    const auto key = static_cast<off_t>(reader.U64());
    const auto content = static_cast<off_t>(reader.U64());
    if (key <= 0 || key > kKeyBytesMax) break;
    if (content <= 0 || content > static_cast<off_t>(kChunkBytesMax)) break;
    at += static_cast<off_t>(kBlobHeader);
    std::string name(static_cast<size_t>(key), '\0');
    if (pread(fd.get(), name.data(), name.size(), at) != key) break;
    at += key;
    if (goes(name) &&
        fallocate(fd.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at, content) != 0) {
      return failed();
    }
    at += content;
  }
  return fdatasync(fd.get()) == 0 ? Status() : failed();
}

}  // namespace kembar
