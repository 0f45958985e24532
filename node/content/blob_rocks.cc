// SPDX-License-Identifier: Apache-2.0
// blob_rocks.cc — see blob_rocks.h.
#include "node/content/blob_rocks.h"

#include <fcntl.h>
#include <rocksdb/cache.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/table.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <system_error>

#include "node/service/fd.h"
#include "node/store/rocks_engine.h"
#include "replicator/base/bytes.h"

namespace kembar::blob_rocks {
namespace {

constexpr char kFormat[] = "2";
constexpr char kFormatKey[] = "format";
constexpr std::array<const char*, kFamilies> kNames = {"default", "index", "chunks", "aside",
                                                       "ledger"};

rocksdb::DBOptions DatabaseOptions(const BlobStoreOptions& options) {
  rocksdb::DBOptions db = CommonDatabaseOptions(options.write_buffer_bytes, options.warn);
  db.create_if_missing = true;
  db.max_open_files = 512;
  return db;
}

rocksdb::ColumnFamilyOptions FamilyOptions(const BlobStoreOptions& options,
                                           const std::shared_ptr<rocksdb::Cache>& cache,
                                           BlobFamily f) {
  rocksdb::ColumnFamilyOptions family;
  family.write_buffer_size = options.write_buffer_bytes / 2;
  family.level_compaction_dynamic_level_bytes = true;
  // Digests do not compress, and most documents are compressed already.
  family.compression = rocksdb::kNoCompression;
  if (f == BlobFamily::kChunks || f == BlobFamily::kAside) {
    family.enable_blob_files = true;
    // Small contents go to blob files too. A flipped bit in a blob file damages one chunk. In a
    // table it would stop the next compaction, and with it the node.
    family.min_blob_size = 0;
    family.blob_file_size = uint64_t{128} << 20;
    family.enable_blob_garbage_collection = false;  // blob files are never rewritten
  }
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return family;
}

// RocksDB never rewrites a blob file, so deleted contents would stay in it until all its contents
// are deleted. This function cuts them out of the file, which becomes sparse. A blob file begins
// with a header of 30 bytes. Each blob has a header of 32 bytes, which begins with the sizes of key
// and content; the key and the content follow. Blobs after a damaged header cannot be found.
Status EraseBlobs(const std::string& file, const std::string& prefix) {
  constexpr off_t kFileHeader = 30;
  constexpr size_t kBlobHeader = 32;
  const auto failed = [&file] {
    return FileError("erase documents in " + file, {errno, std::generic_category()});
  };
  const Fd fd(open(file.c_str(), O_RDWR | O_CLOEXEC));
  if (!fd.ok()) return failed();
  std::string head(kBlobHeader + prefix.size(), '\0');
  for (off_t at = kFileHeader;
       pread(fd.get(), head.data(), head.size(), at) == static_cast<ssize_t>(head.size());) {
    ByteReader reader(head);
    const auto key = static_cast<off_t>(reader.U64());
    const auto content = static_cast<off_t>(reader.U64());
    if (key <= 0 || content <= 0 || content > static_cast<off_t>(kChunkBytesMax)) break;
    at += static_cast<off_t>(kBlobHeader) + key;
    if (head.ends_with(prefix) &&
        fallocate(fd.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at, content) != 0) {
      return failed();
    }
    at += content;
  }
  return fdatasync(fd.get()) == 0 ? Status() : failed();
}

bool IsFileGone(const rocksdb::Status& status) {
  return status.IsPathNotFound() ||
         (status.IsIOError() && status.ToString().find("No such file") != std::string::npos);
}

}  // namespace

Status Map(const rocksdb::Status& status, std::string_view doing) {
  Status mapped = RocksEngine::Map(status, doing);
  if (mapped.code() != Code::kCorrupt) return mapped;
  // The log has a store of its own, which may be fine.
  return {mapped.code(), mapped.message(), kDamagedHint};
}

bool IsDamage(const rocksdb::Status& status) { return status.IsCorruption() || IsFileGone(status); }

// RocksDB distinguishes kinds of corruption only in its texts.
std::string DamageText(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  if (IsFileGone(status) || status.IsNotFound()) return "missing: " + text;
  for (const char* word : {"checksum", "CRC"}) {
    if (text.find(word) != std::string::npos) return "altered: " + text;
  }
  // RocksDB looks for the footer at the end of the file, so these words mean a truncated file.
  for (const char* word : {"alformed", "runcated", "size", "beyond", "short", "footer"}) {
    if (text.find(word) != std::string::npos) return "truncated: " + text;
  }
  return "altered: " + text;
}

Status Database::Open(const BlobStoreOptions& options) {
  dir_ = options.dir;
  ASSIGN_OR_RETURN(const bool exists, PrepareDirectory(dir_, Status(), kDamagedHint));
  const Result<WalState> wal = CheckWals(dir_);
  if (!wal.ok()) return {wal.status().code(), wal.status().message(), kDamagedHint};
  const auto cache = rocksdb::NewLRUCache(options.block_cache_bytes);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (size_t i = 0; i < kFamilies; ++i) {
    families.emplace_back(kNames[i], FamilyOptions(options, cache, static_cast<BlobFamily>(i)));
  }
  // Puts of several threads reach the write-ahead log as one write, so at most one can be torn.
  const rocksdb::Status opened = rocks_.Open(dir_, *wal, DatabaseOptions(options), families);
  const std::string& hole = rocks_.continuity.hole();
  if (!hole.empty()) return {Code::kCorrupt, hole, kDamagedHint};
  if (!opened.ok()) {
    Status status = Map(opened, "open " + dir_);
    if (status.code() != Code::kCorrupt && !IsDamage(opened)) return status;
    return {Code::kCorrupt, status.message(), kDamagedHint};
  }
  RETURN_IF_ERROR(CheckFormat(!exists));
  CheckBlobFiles(options);
  return {};
}

Status Database::CheckFormat(bool is_new) {
  std::string format;
  const rocksdb::Status s = Get(BlobFamily::kDefault, kFormatKey, &format);
  if (!s.ok() && !s.IsNotFound()) return Map(s, "read the format of " + dir_);
  if (s.ok() && format == kFormat) return {};
  if (s.ok()) {
    return {
        Code::kInvalid,
        "directory " + dir_ + " has format " + format + ", this program knows format " + kFormat,
        "another version of kembard wrote it; install that version again"};
  }
  // An interrupted creation leaves an empty database, because the format is its first write.
  if (!is_new && rocks_.db->GetLatestSequenceNumber() != 0) {
    return {Code::kCorrupt, "directory " + dir_ + " holds data but no format number",
            "it belongs to another program, or files are missing"};
  }
  rocksdb::WriteBatch batch;
  batch.Put(family(BlobFamily::kDefault), kFormatKey, kFormat);
  return Write(&batch).Prepend("write the format of " + dir_);
}

std::string Database::PathOf(const rocksdb::BlobMetaData& file) const {
  const bool slash = file.blob_file_name.starts_with('/');
  return dir_ + (slash ? "" : "/") + file.blob_file_name;
}

// Reports missing and truncated blob files at once, before `verify` finds them.
void Database::CheckBlobFiles(const BlobStoreOptions& options) {
  std::vector<rocksdb::ColumnFamilyMetaData> all;
  rocks_.db->GetAllColumnFamilyMetaData(&all);
  for (const auto& family : all) {
    for (const auto& file : family.blob_files) {
      std::error_code error;
      const std::string path = PathOf(file);
      const uintmax_t bytes = std::filesystem::file_size(path, error);
      if (!error && bytes >= file.blob_file_size) continue;
      lost_files_ = true;
      if (!options.warn) continue;
      options.warn("blob file " + path + (error ? " is missing" : " is cut short") +
                   ": its chunks are fetched again; kembarctl verify names the documents");
    }
  }
}

rocksdb::Status Database::Get(BlobFamily f, const rocksdb::Slice& key, std::string* value,
                              rocksdb::ManagedSnapshot* moment) const {
  rocksdb::ReadOptions options;
  if (moment != nullptr) options.snapshot = moment->snapshot();
  options.fill_cache = f == BlobFamily::kIndex;
  return rocks_.db->Get(options, family(f), key, value);
}

void Database::MultiGet(BlobFamily f, const std::vector<rocksdb::Slice>& keys,
                        std::vector<rocksdb::PinnableSlice>* values,
                        std::vector<rocksdb::Status>* statuses) const {
  if (keys.empty()) return;
  rocks_.db->MultiGet(rocksdb::ReadOptions(), family(f), keys.size(), keys.data(), values->data(),
                      statuses->data());
}

rocksdb::Iterator* Database::Scan(BlobFamily f) const {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  return rocks_.db->NewIterator(options, family(f));
}

Status Database::Compact(BlobFamily f, const rocksdb::Slice& begin, const rocksdb::Slice& end) {
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  return Map(rocks_.db->CompactRange(options, family(f), &begin, &end), "compact " + dir_);
}

Status Database::Drop(BlobFamily f, const std::string& prefix) {
  RETURN_IF_ERROR(Map(DropKeys(rocks_.db.get(), family(f), prefix), "clear " + dir_));
  rocksdb::ColumnFamilyMetaData now;
  rocks_.db->GetColumnFamilyMetaData(family(f), &now);
  for (const auto& file : now.blob_files) {
    if (file.garbage_blob_count > 0) RETURN_IF_ERROR(EraseBlobs(PathOf(file), prefix));
  }
  return {};
}

Status Database::Write(rocksdb::WriteBatch* batch) {
  return Map(rocks_.db->Write(Synced(), batch), "write " + dir_);
}

}  // namespace kembar::blob_rocks
