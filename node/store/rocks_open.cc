// SPDX-License-Identifier: Apache-2.0
// rocks_open.cc — see rocks_open.h.
#include "node/store/rocks_open.h"

#include <rocksdb/env.h>
#include <rocksdb/write_batch.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "node/service/checks.h"
#include "node/service/fd.h"
#include "node/store/rocks_engine.h"
#include "replicator/base/bytes.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

// Replaces RocksDB's log file. That file is in the data directory, and Debian's RocksDB, which is
// built with its assertions, aborts when it writes to the file on a full disk.
class WarningLogger : public rocksdb::Logger {
 public:
  explicit WarningLogger(std::function<void(std::string_view)> warn)
      : Logger(rocksdb::WARN_LEVEL), warn_(std::move(warn)) {}
  using Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    if (!warn_) return;
    std::array<char, 1000> line;
    const int size = std::vsnprintf(line.data(), line.size(), format, arguments);
    if (size < 0) return;
    warn_(std::string_view(line.data(), std::min(static_cast<size_t>(size), line.size() - 1)));
  }

 private:
  const std::function<void(std::string_view)> warn_;
};

// True for a database, false for a directory that never held one.
Result<bool> HoldsDatabase(const std::string& dir, const std::string& hint) {
  std::error_code error;
  if (fs::exists(dir + "/CURRENT", error)) return true;
  if (!fs::exists(dir, error)) return false;
  for (const auto& entry : fs::directory_iterator(dir, error)) {
    const auto extension = entry.path().extension();
    if (extension == ".sst" || extension == ".log" || extension == ".blob") {
      return Status(Code::kCorrupt,
                    "data directory " + dir + " holds data but its file CURRENT is missing", hint);
    }
  }
  if (error) return FileError("list " + dir, error);
  return false;
}

}  // namespace

Status FileError(const std::string& doing, const std::error_code& error) {
  const Code code = error == std::errc::no_space_on_device ? Code::kFull : Code::kIo;
  return {code, doing + ": " + error.message()};
}

Status SyncParentDirectory(const std::string& dir) {
  std::error_code error;
  const fs::path parent = fs::absolute(dir, error).lexically_normal().parent_path();
  const Fd fd(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd.ok()) return FileError("open " + parent.string(), {errno, std::generic_category()});
  if (::fsync(fd.get()) == 0) return {};
  return FileError("fsync " + parent.string(), {errno, std::generic_category()});
}

Status CheckDirectoryOwner(const std::string& dir) {
  for (const std::string& path : {dir, dir + "/LOCK"}) {
    if (::access(path.c_str(), R_OK | W_OK) == 0 || errno != EACCES) continue;
    return {Code::kIo, UserName() + " may not write to " + path,
            "sudo chown -R " + UserName() + " " + dir};
  }
  return {};
}

Status CheckDirectoryFree(const std::string& dir) {
  RETURN_IF_ERROR(CheckDirectoryOwner(dir));
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  const std::string path = dir + "/LOCK";
  if (!env->FileExists(path).ok()) return {};
  if (rocksdb::Status s = env->LockFile(path, &lock); !s.ok()) {
    return {
        Code::kUnavailable, "data directory " + dir + " is in use by another node",
        "one directory serves one kembard at a time; stop the other or choose another directory"};
  }
  return RocksEngine::Map(env->UnlockFile(lock), "unlock " + path);
}

Result<bool> PrepareDirectory(const std::string& dir, const Status& missing,
                              const std::string& hint) {
  RETURN_IF_ERROR(CheckDirectoryFree(dir));
  ASSIGN_OR_RETURN(const bool exists, HoldsDatabase(dir, hint));
  if (!exists) {
    RETURN_IF_ERROR(missing);
    std::error_code error;
    fs::create_directories(dir, error);
    if (error) return FileError("create " + dir, error);
    RETURN_IF_ERROR(SyncParentDirectory(dir));
  }
  return exists;
}

Result<uint64_t> FreeBytesAt(const std::string& dir) {
  struct statvfs space {};
  if (::statvfs(dir.c_str(), &space) != 0) {
    return FileError("statvfs " + dir, {errno, std::generic_category()});
  }
  return uint64_t{space.f_bavail} * space.f_frsize;
}

uint64_t DiskBytesAt(const std::string& dir) {
  uint64_t sum = 0;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(dir, error)) {
    const uintmax_t bytes = entry.file_size(error);
    if (!error) sum += bytes;
  }
  return sum;
}

rocksdb::DBOptions CommonDatabaseOptions(size_t write_buffer_bytes,
                                         std::function<void(std::string_view)> warn) {
  rocksdb::DBOptions db;
  db.create_missing_column_families = true;  // a creation may have been interrupted
  db.paranoid_checks = true;
  db.track_and_verify_wals_in_manifest = true;
  // Recycled files do not allow a strict recovery: after the new writes they contain old ones.
  db.recycle_log_file_num = 0;
  // After a failure the store stays closed. RocksDB must not resume by itself.
  db.max_bgerror_resume_count = 0;
  // All logs of a node share these buffers, whether it has one log or a thousand.
  db.db_write_buffer_size = write_buffer_bytes;
  db.max_total_wal_size = 2 * write_buffer_bytes;  // bounds the replay on start
  db.max_background_jobs = 2;
  // Write back early and evenly, so that a flush does not delay the fsync of the write-ahead log.
  db.bytes_per_sync = 1 << 20;
  db.info_log = std::make_shared<WarningLogger>(std::move(warn));
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  return db;
}

rocksdb::WalFilter::WalProcessingOption WalContinuity::LogRecordFound(
    unsigned long long /*log_number*/, const std::string& file, const rocksdb::WriteBatch& batch,
    rocksdb::WriteBatch* /*new_batch*/, bool* /*batch_changed*/) {
  // A batch begins with the sequence number of its first operation, little-endian.
  const uint64_t sequence = ByteReader(batch.Data()).U64();
  if (next_sequence_ != 0 && sequence != next_sequence_) {
    if (hole_.empty()) {
      hole_ = "write-ahead log " + file + " continues at operation " + std::to_string(sequence) +
              ", but " + std::to_string(next_sequence_) + " was expected";
    }
    return WalProcessingOption::kCorruptedRecord;
  }
  next_sequence_ = sequence + batch.Count();
  return WalProcessingOption::kContinueProcessing;
}

rocksdb::Status RocksDatabase::Open(const std::string& dir, WalState wal,
                                    rocksdb::DBOptions options,
                                    const std::vector<rocksdb::ColumnFamilyDescriptor>& families) {
  // wal_check.h says why each mode is right only for its case.
  options.wal_recovery_mode = wal == WalState::kTorn
                                  ? rocksdb::WALRecoveryMode::kPointInTimeRecovery
                                  : rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords;
  options.wal_filter = &continuity;
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(options, dir, families, &handles, &opened);
  db.reset(opened);
  return status;
}

RocksDatabase::~RocksDatabase() {
  if (db == nullptr) return;
  for (auto* handle : handles) db->DestroyColumnFamilyHandle(handle);
  // Every write was synced, so nothing is lost if closing fails.
  db->Close().PermitUncheckedError();
}

}  // namespace kembar
