// SPDX-License-Identifier: Apache-2.0
#include "node/store/rocks_database.h"

#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "node/service/fd.h"
#include "node/service/log.h"
#include "node/service/program.h"
#include "node/store/cut_files.h"
#include "node/store/format.h"
#include "node/store/small_file.h"
#include "node/store/table_layout.h"
#include "replicator/base/escape.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

// In the order of Family.
constexpr std::array kFamilyNames = {"meta",   "log",         "quarantine", "items",   "many_items",
                                     "newest", "many_newest", "positions",  "default", "index",
                                     "chunks", "aside",       "ledger"};

constexpr char kBlankBlocksMark[] = "/BLANKED";

// This many steps are tried before a seek, which costs about as much.
constexpr int kStepsBeforeSeek = 8;

// Sends RocksDB's warnings to the program's log, instead of a file in the data directory. Debian's
// RocksDB is built with its assertions, and aborts when it writes to that file on a full disk.
class WarningLogger : public rocksdb::Logger {
 public:
  explicit WarningLogger(std::string dir) : Logger(rocksdb::WARN_LEVEL), dir_(std::move(dir)) {}
  using Logger::Logv;
  void Logv(const char* format, va_list arguments) override {
    std::array<char, 1000> line;
    if (std::vsnprintf(line.data(), line.size(), format, arguments) < 0) return;
    // RocksDB says this of itself when it compares a file with its checksum. Nothing is wrong.
    if (std::string_view(line.data()).ends_with("without unique ID to verify: 0.sst")) return;
    LogWarning("store dir=\"{}\" text=\"{}\"", dir_, line.data());
  }

 private:
  const std::string dir_;
};

// Creates the directory if it is missing. Refuses data without the file CURRENT, because RocksDB
// would create a new database beside the data.
Status PrepareDirectory(const std::string& dir, const Msg& hint, Cause cause) {
  RETURN_IF_ERROR(CheckDirectoryFree(dir));
  std::error_code error;
  if (fs::exists(dir + "/CURRENT", error)) return {};
  fs::create_directories(dir, error);
  if (error) return FileError(Msg("create {}", {dir}), error);
  for (const auto& entry : fs::directory_iterator(dir, error)) {
    const auto extension = entry.path().extension();
    if (extension == ".sst" || extension == ".log" || extension == ".blob") {
      return Status(
                 Code::kCorrupt,
                 Msg("data directory {} holds data but its file CURRENT is missing", {dir}),
                 Msg("only a part of it was copied or restored; restore all of it, or {}", {hint}))
          .Because(cause);
    }
  }
  return error ? FileError(Msg("list {}", {dir}), error) : SyncParentDirectory(dir);
}

// These options stop the database after a failure, make recovery strict, and limit its memory and
// the time of a restart.
rocksdb::DBOptions OptionsOf(const RocksDatabaseOptions& options) {
  rocksdb::DBOptions db;
  db.env = options.env;
  db.create_if_missing = options.use == DatabaseUse::kWrite;
  db.create_missing_column_families = db.create_if_missing;  // a creation may have been interrupted
  db.paranoid_checks = options.use != DatabaseUse::kRescue;
  db.track_and_verify_wals_in_manifest = !options.salvage;
  // Recycled files do not allow a strict recovery: after the new writes they contain old ones.
  db.recycle_log_file_num = 0;
  // After a failure the store stays closed. RocksDB must not resume by itself.
  db.max_bgerror_resume_count = 0;
  // All logs of a node share these buffers, whether it has one log or a thousand.
  db.db_write_buffer_size = options.write_buffer_bytes;
  db.max_total_wal_size = 2 * options.write_buffer_bytes;  // bounds the replay on start
  db.max_background_jobs = 2;
  // Write back early and evenly, so that a flush does not delay the fsync of the write-ahead log.
  db.bytes_per_sync = 1 << 20;
  db.info_log = std::make_shared<WarningLogger>(options.dir);
  db.stats_dump_period_sec = 0;
  db.stats_persist_period_sec = 0;
  db.max_open_files = options.open_files_max;
  // Files of many items have no such id, and a file that stands in for a lost one has another.
  db.verify_sst_unique_id_in_manifest = false;
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 806
  db.compaction_verify_record_count = false;  // a rescued table lacks the entries of its bad blocks
#endif
  // Without a write-ahead log, the index's saved progress must never be ahead of its entries.
  db.atomic_flush = !options.logged;
  // Each flush then writes a new manifest, which is the only way to replace a damaged one.
  if (options.logged) db.max_manifest_file_size = 1;
  db.manifest_preallocation_size = size_t{64} << 10;
  return db;
}

rocksdb::ColumnFamilyOptions OptionsOf(Family which, const RocksDatabaseOptions& options) {
  rocksdb::ColumnFamilyOptions family;
  // A family fills one buffer while it flushes another. The records get half of a node's budget,
  // because the index and the chunks have databases of their own.
  family.write_buffer_size = options.write_buffer_bytes / (which == Family::kLog ? 4 : 2);
  family.level_compaction_dynamic_level_bytes = true;
  rocksdb::BlockBasedTableOptions table = RocksTableLayout();
  table.block_cache = options.cache;
  table.cache_index_and_filter_blocks = true;  // so that their memory is bounded too
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  if (which == Family::kChunks || which == Family::kAside) {
    // Digests do not compress, and most documents are compressed already.
    family.compression = rocksdb::kNoCompression;
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  } else if (which >= Family::kUnnamed) {
    // Chunks are looked up at random. In each level, that reads one small part of an index and one
    // small block at most. There are no filters: a whole one has megabytes, and the check of a
    // table does not read the parts of a divided one.
    family.compression = rocksdb::kNoCompression;
    family.target_file_size_base = uint64_t{32} << 20;
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.metadata_block_size = size_t{1} << 10;
    table.block_size = size_t{2} << 10;
  } else {
    // All levels use the same compression. Then RocksDB moves a file to the next level without
    // rewriting it, if no keys overlap. The keys of a log never do.
    family.compression = rocksdb::kLZ4Compression;
    // Indexes of tables are stored in small parts, and the cache holds the parts in use. If they
    // were whole, those of a large log would push each other out of the cache.
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    // There are no filters, because nearly everything that is looked up exists.
    table.block_size = size_t{16} << 10;
  }
  if (which >= Family::kItems && which <= Family::kPositions) {
    // It makes the index a sixth smaller. Each block names its compression, so every release reads
    // it.
    family.compression = rocksdb::kZSTD;
    family.compression_opts.level = 1;
  }
  if (which == Family::kManyItems || which == Family::kManyNewest) {
    // These families hold only sorted files of many items. With all levels in use, a file usually
    // finds a level where it overlaps no other file, and is never merged. The rows of a large table
    // need one level for each length of their numbers (index.cc).
    family.level_compaction_dynamic_level_bytes = false;
    family.num_levels = 6;
  }
  if (which == Family::kManyItems) {
    // All versions of an item are rarely read, so more files may accumulate before a merge.
    family.level0_file_num_compaction_trigger = 10;
  }
  if (which == Family::kChunks || which == Family::kAside) {
    family.enable_blob_files = true;
    // Small contents go to blob files too. A flipped bit in a blob file damages one chunk. In a
    // table it would stop the next compaction, and with it the node.
    family.min_blob_size = 0;
    family.blob_file_size = uint64_t{128} << 20;
    family.enable_blob_garbage_collection = false;  // blob files are never rewritten
  }
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return family;
}

Code CodeOfRocks(const rocksdb::Status& status) {
  if (status.IsNoSpace()) return Code::kFull;
  if (IsDamage(status)) return Code::kCorrupt;
  if (status.IsBusy() || status.IsTryAgain()) return Code::kUnavailable;
  if (status.IsNotFound()) return Code::kNotFound;
  if (status.IsInvalidArgument() || status.IsNotSupported()) return Code::kInternal;
  return Code::kIo;
}

// Applies the changes that a batch makes in one family to a copy of that family.
class FamilyCopier : public rocksdb::WriteBatch::Handler {
 public:
  FamilyCopier(uint32_t family, std::map<std::string, std::string>* copy)
      : family_(family), copy_(copy) {}
  rocksdb::Status PutCF(uint32_t in, const rocksdb::Slice& key,
                        const rocksdb::Slice& value) override {
    if (in == family_) (*copy_)[key.ToString()] = value.ToStringView();
    return {};
  }
  rocksdb::Status DeleteCF(uint32_t in, const rocksdb::Slice& key) override {
    if (in == family_) copy_->erase(key.ToString());
    return {};
  }
  rocksdb::Status DeleteRangeCF(uint32_t in, const rocksdb::Slice& begin,
                                const rocksdb::Slice& end) override {
    if (in != family_) return {};
    copy_->erase(copy_->lower_bound(begin.ToString()), copy_->lower_bound(end.ToString()));
    return {};
  }

 private:
  const uint32_t family_;
  std::map<std::string, std::string>* const copy_;
};

// All keys of all databases come before this one.
constexpr char kAfterAllKeys[] = "\xff\xff";

}  // namespace

// A block stays only if it fits into a shard, and older tables have indexes of a megabyte.
std::shared_ptr<rocksdb::Cache> NewBlockCache(size_t bytes) {
  constexpr size_t kShardBytesMin = size_t{8} << 20;
  constexpr int kShardBitsMax = 6;
  int shard_bits = 0;
  while (shard_bits < kShardBitsMax && bytes >> (shard_bits + 1) >= kShardBytesMin) ++shard_bits;
  return rocksdb::NewLRUCache(bytes, shard_bits);
}

// ---- Directories -------------------------------------------------------------------------------

Status CheckDirectoryOwner(const std::string& dir) {
  for (const std::string& path : {dir, dir + "/LOCK"}) {
    if (::access(path.c_str(), R_OK | W_OK) == 0 || errno != EACCES) continue;
    return Status(Code::kIo, Msg("{} may not write to {}", {UserName(), path}))
        .Fix("sudo chown -R " + ShellWord(UserName()) + " " + ShellWord(dir));
  }
  return {};
}

Status CheckDirectoryFree(const std::string& dir) {
  RETURN_IF_ERROR(CheckDirectoryOwner(dir));
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  const std::string path = dir + "/LOCK";
  if (!env->FileExists(path).ok()) return {};
  if (!env->LockFile(path, &lock).ok()) {
    // RocksDB leaves ENOLCK for a lock of this process, and otherwise the errno of open or fcntl.
    // A probe with another descriptor would release this process's own lock when it is closed.
    if (const int error = errno; error != EAGAIN && error != ENOLCK)
      return FileError(Msg("lock {}", {path}), {error, std::generic_category()});
    return {Code::kUnavailable, Msg("data directory {} is in use by another node", {dir}),
            Msg("one directory serves one kembard at a time; stop the other or choose another "
                "directory")};
  }
  return env->UnlockFile(lock).ok() ? Status() : Status(Code::kIo, Msg("cannot unlock {}", {path}));
}

Result<std::shared_ptr<void>> LockDirectory(const std::string& dir) {
  RETURN_IF_ERROR(CheckDirectoryFree(dir));
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  if (const rocksdb::Status locked = env->LockFile(dir + "/LOCK", &lock); !locked.ok()) {
    return Status(Code::kIo, Msg("lock {}: {}", {dir, locked.ToString()}));
  }
  // UnlockFile closes the file in any case.
  return std::shared_ptr<void>(
      nullptr, [env, lock](void*) { env->UnlockFile(lock).PermitUncheckedError(); });
}

Status UnknownFormat(const std::string& dir, const std::string& found, const std::string& known) {
  return {
      Code::kInvalid,
      Msg("data directory {} has format {}, this program knows format {}", {dir, found, known}),
      Msg("another version of kembard wrote it: install that one again. The data is not changed")};
}

Result<uint64_t> FreeBytesAt(const std::string& dir) {
  std::error_code error;
  const uint64_t available = fs::space(dir, error).available;
  if (error) return FileError(Msg("measure the free space of {}", {dir}), error);
  return available;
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

std::string TableNamedIn(std::string_view error) {
  const size_t end = error.rfind(".sst");
  if (end == error.npos) return {};
  const size_t begin = error.substr(0, end).find_last_not_of("0123456789") + 1;
  return begin == end ? "" : std::string(error.substr(begin, end + 4 - begin));
}

bool IsDamage(const rocksdb::Status& status) {
  if (status.IsCorruption() || status.IsPathNotFound()) return true;
  if (!status.IsIOError()) return false;
  const std::string text = status.ToString();
  const auto has = [&text](const char* phrase) { return text.find(phrase) != text.npos; };
  return has("No such file") || (has("While pread") && has("Input/output error"));
}

// ---- RocksDatabase -----------------------------------------------------------------------------

struct RocksDatabase::Errors : rocksdb::EventListener {
  // A compaction that meets a damaged table has changed nothing. So the database goes on, and tries
  // again until the table is rescued (rescue.h).
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    const std::string table = IsDamage(*error) ? TableNamedIn(error->ToString()) : "";
    const MutexLock lock(&mutex);
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && !table.empty()) {
      suspects.insert(table);
      *error = rocksdb::Status::OK();
    } else if (first.ok()) {
      first = *error;
    }
  }
  Mutex mutex;
  rocksdb::Status first GUARDED_BY(mutex);
  std::set<std::string> suspects GUARDED_BY(mutex);
};

Result<std::unique_ptr<RocksDatabase>> RocksDatabase::Open(RocksDatabaseOptions options) {
  if (options.use == DatabaseUse::kWrite) {
    RETURN_IF_ERROR(PrepareDirectory(options.dir, options.damage_hint, options.damage_cause));
  }
  std::unique_ptr<RocksDatabase> db(new RocksDatabase(std::move(options)));
  db->has_blank_blocks_ = ::access((db->dir() + kBlankBlocksMark).c_str(), F_OK) == 0;
  RETURN_IF_ERROR(db->OpenRocks());
  RETURN_IF_ERROR(db->CopyMeta());
  // RocksDB keeps a write-ahead log from which it has recovered nothing, and the next start would
  // refuse it again. An empty database is flushed when it gets its format.
  if (db->options_.salvage && db->options_.use == DatabaseUse::kWrite &&
      db->rocks_->GetLatestSequenceNumber() != 0) {
    RETURN_IF_ERROR(db->RenewOpenFiles());
  }
  return db;
}

Status RocksDatabase::OpenRocks() {
  const Msg doing = Msg("open data directory");
  const bool peeks = options_.use == DatabaseUse::kPeek;
  const bool is_strict = !peeks && !options_.salvage;
  const Result<std::vector<TornWrite>> torn =
      is_strict ? CheckWals(dir()).Prepend(Msg("{} {}", {doing, dir()})) : std::vector<TornWrite>();
  if (torn.status().code() == Code::kCorrupt) {
    return torn.status()
        .WithHint(Msg("check the disk, then {}", {options_.damage_hint}))
        .Because(options_.damage_cause);
  }
  RETURN_IF_ERROR(torn.status());
  rocksdb::DBOptions options = OptionsOf(options_);
  options.wal_recovery_mode = is_strict && torn->empty()
                                  ? rocksdb::WALRecoveryMode::kTolerateCorruptedTailRecords
                                  : rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  if (!peeks) options.wal_filter = &continuity_;
  open_files_ = std::make_shared<OpenFiles>(WithZerosForCutEnds(options_.env->GetFileSystem()));
  env_ = rocksdb::NewCompositeEnv(open_files_);
  options.env = env_.get();
  errors_ = std::make_shared<Errors>();
  options.listeners.push_back(errors_);

  // Families of a newer format must be opened too, because only then the format can be read.
  std::vector<std::string> others = {rocksdb::kDefaultColumnFamilyName};
  if (options.env->FileExists(dir() + "/CURRENT").ok()) {
    RETURN_IF_ERROR(Map(rocksdb::DB::ListColumnFamilies(options, dir(), &others), doing));
  }
  std::vector<rocksdb::ColumnFamilyDescriptor> all;
  for (const Family which : options_.families) {
    all.emplace_back(kFamilyNames[static_cast<size_t>(which)], OptionsOf(which, options_));
    std::erase(others, all.back().name);
  }
  // RocksDB sizes its write-ahead log by the largest buffer of any family, also of an unused one.
  for (const std::string& name : others) all.emplace_back(name, OptionsOf(Family::kMeta, options_));

  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status =
      options_.use == DatabaseUse::kWrite
          ? rocksdb::DB::Open(options, dir(), all, &handles_, &opened)
          : rocksdb::DB::OpenForReadOnly(options, dir(), all, &handles_, &opened);
  rocks_.reset(opened);
  if (const std::string& hole = continuity_.hole(); !hole.empty() && !options_.salvage) {
    return Status(Code::kCorrupt,
                  Msg("{} {}: {}: a write-ahead log file is missing or was restored from elsewhere",
                      {doing, dir(), hole}),
                  options_.damage_hint)
        .Because(options_.damage_cause);
  }
  RETURN_IF_ERROR(Map(status, doing));
  if (options_.use == DatabaseUse::kWrite) {
    for (const TornWrite& write : *torn) RETURN_IF_ERROR(CutOff(write));
  }
  for (size_t i = 0; i < options_.families.size(); ++i) {
    families_[options_.families[i]] = handles_[i];
  }
  return {};
}

RocksDatabase::~RocksDatabase() {
  if (rocks_ == nullptr) return;
  for (auto* handle : handles_) rocks_->DestroyColumnFamilyHandle(handle);
  // Every write was synced or can be made again, so nothing is lost if closing fails.
  rocks_->Close().PermitUncheckedError();
}

Status RocksDatabase::CheckFormat(Family in, const std::string& key, const std::string& format,
                                  rocksdb::WriteBatch first) {
  ASSIGN_OR_RETURN(const auto found, Get(in, key));
  if (found == format) return {};
  if (found) return UnknownFormat(dir(), *found, format);
  // An interrupted creation leaves an empty database, because the format is its first write.
  if (rocks_->GetLatestSequenceNumber() != 0) {
    return Status(Code::kCorrupt, Msg("data directory {} holds data but no format number", {dir()}),
                  Msg("it belongs to another program, or files are missing"))
        .Because(Cause::kNoFormatNumber);
  }
  first.Put(family(in), key, format);
  RETURN_IF_ERROR(Write(&first));
  return options_.logged && !options_.salvage ? Status() : Flush();
}

Status RocksDatabase::Map(const rocksdb::Status& status, const Msg& doing) const {
  if (status.ok()) return {};
  const Code code = CodeOfRocks(status);
  if (code == Code::kCorrupt) {
    const MutexLock lock(&errors_->mutex);
    errors_->suspects.insert(TableNamedIn(status.ToString()));
  }
  return Status(code, Msg("{} {}: {}", {doing, dir(), status.ToString()}),
                code == Code::kCorrupt ? options_.damage_hint : Msg())
      .Because(code == Code::kCorrupt ? options_.damage_cause : Cause::kNone);
}

Status RocksDatabase::BackgroundError() const {
  MutexLock lock(&errors_->mutex);
  const rocksdb::Status first = errors_->first;
  lock.Unlock();
  return Map(first, Msg("RocksDB in the background of"));
}

std::set<std::string> RocksDatabase::TakeSuspects() {
  const MutexLock lock(&errors_->mutex);
  return std::exchange(errors_->suspects, {});
}

// Without a write, there would be nothing to flush.
Status RocksDatabase::RenewOpenFiles() {
  rocksdb::WriteBatch nothing;
  nothing.Delete(family(options_.families.front()), kAfterAllKeys);
  RETURN_IF_ERROR(Write(&nothing));
  return Flush();
}

Status RocksDatabase::CopyMeta() {
  copies_meta_ = options_.use == DatabaseUse::kWrite && families_.contains(Family::kMeta);
  if (!copies_meta_) return {};
  const MutexLock lock(&meta_mutex_);
  PrefixScan scan(*this, Family::kMeta, "");
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) meta_.emplace(scan.key(), scan.value());
  return scan.status();
}

Status RocksDatabase::RewriteMeta() {
  if (!copies_meta_) return {Code::kPrecondition, Msg("no other copy of this file exists")};
  const MutexLock lock(&meta_mutex_);
  rocksdb::WriteBatch batch;
  batch.DeleteRange(family(Family::kMeta), "", kAfterAllKeys);
  for (const auto& [key, value] : meta_) batch.Put(family(Family::kMeta), key, value);
  return WriteAsItIs(&batch);
}

Status RocksDatabase::ExpectBlankBlocks() {
  if (!has_blank_blocks_) RETURN_IF_ERROR(SaveSmallFile(dir() + kBlankBlocksMark, ""));
  has_blank_blocks_ = true;
  return {};
}

Result<std::optional<std::string>> RocksDatabase::Get(
    Family in, const std::string& key, const rocksdb::Snapshot* rocks_snapshot) const {
  rocksdb::ReadOptions options;
  options.snapshot = rocks_snapshot;
  if (has_blank_blocks_) {
    // In a block without entries, Get of RocksDB 7.8 follows a pointer that it has never set.
    const std::string after = key + '\0';
    const rocksdb::Slice end = after;
    options.iterate_upper_bound = &end;
    const std::unique_ptr<rocksdb::Iterator> at(rocks_->NewIterator(options, family(in)));
    at->Seek(key);
    RETURN_IF_ERROR(Map(at->status(), Msg("read")));
    return at->Valid() ? std::optional(at->value().ToString()) : std::nullopt;
  }
  std::string value;
  const rocksdb::Status status = rocks_->Get(options, family(in), key, &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  RETURN_IF_ERROR(Map(status, Msg("read")));
  return std::optional(std::move(value));
}

Status RocksDatabase::Write(rocksdb::WriteBatch* batch) {
  if (!copies_meta_) return WriteAsItIs(batch);
  const MutexLock lock(&meta_mutex_);
  RETURN_IF_ERROR(WriteAsItIs(batch));
  FamilyCopier copier(family(Family::kMeta)->GetID(), &meta_);
  return Map(batch->Iterate(&copier), Msg("write"));
}

// Writes of several threads reach the write-ahead log as one write, so at most one can be torn.
Status RocksDatabase::WriteAsItIs(rocksdb::WriteBatch* batch) {
  // RocksDB counts each comparison of keys for a profile that nobody reads. The setting is this
  // thread's, and costs nothing.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  rocksdb::WriteOptions options;
  options.sync = options_.logged;
  options.disableWAL = !options_.logged;
  return Map(rocks_->Write(options, batch), Msg("write"));
}

Status RocksDatabase::Flush() { return Map(rocks_->Flush({}, handles_), Msg("flush")); }

Status RocksDatabase::Compact(Family in, const std::string& prefix) {
  const std::string after = keys::PrefixEnd(prefix);
  const rocksdb::Slice begin = prefix, end = after;
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  return Map(rocks_->CompactRange(options, family(in), &begin, &end), Msg("compact"));
}

// Whole files are deleted first, so that the compaction has little to read. That may uncover older
// versions of the keys, so the keys are deleted afterwards.
Status RocksDatabase::Drop(const Families& families, const std::string& prefix) {
  const std::string after = keys::PrefixEnd(prefix);
  const rocksdb::Slice begin = prefix, end = after;
  for (const Family in : families) {
    RETURN_IF_ERROR(
        Map(rocksdb::DeleteFilesInRange(rocks(), family(in), &begin, &end, false), Msg("clear")));
    rocksdb::WriteBatch batch;
    batch.DeleteRange(family(in), begin, end);
    RETURN_IF_ERROR(Write(&batch));
    RETURN_IF_ERROR(Compact(in, prefix));
  }
  return {};
}

Result<uint64_t> RocksDatabase::BytesOf(const Families& families, const std::string& prefix) const {
  const std::string after = keys::PrefixEnd(prefix);
  const rocksdb::Range range(prefix, after);
  rocksdb::SizeApproximationOptions options;
  options.include_memtables = true;
  uint64_t sum = 0;
  for (const Family in : families) {
    uint64_t bytes = 0;
    RETURN_IF_ERROR(
        Map(rocks_->GetApproximateSizes(options, family(in), &range, 1, &bytes), Msg("measure")));
    sum += bytes;
  }
  return sum;
}

Status RocksDatabase::CheckFiles() const {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  options.readahead_size = size_t{1} << 20;
  return Map(rocks_->VerifyChecksum(options), Msg("check the files of"));
}

// ---- PrefixScan --------------------------------------------------------------------------------

PrefixScan::PrefixScan(const RocksDatabase& db, Family family, std::string prefix,
                       const rocksdb::Snapshot* rocks_snapshot, bool cache)
    : db_(db),
      prefix_(std::move(prefix)),
      end_(prefix_.empty() ? std::string() : keys::PrefixEnd(prefix_)) {
  rocksdb::ReadOptions options;
  options.snapshot = rocks_snapshot;
  // Most scans read each block once. In the cache, such blocks would push out those in daily use.
  options.fill_cache = cache;
  options.iterate_lower_bound = &lower_;
  if (!end_.empty()) options.iterate_upper_bound = &upper_;
  iterator_.reset(db_.rocks()->NewIterator(options, db_.family(family)));
}

void PrefixScan::SkipTo(const std::string& target) {
  // If the last target was far away, this one probably is too.
  const int steps_max = far_ ? 1 : kStepsBeforeSeek;
  int steps = 0;
  while (Valid() && key() < target && steps++ < steps_max) Next();
  far_ = steps > steps_max;
  if (far_) Seek(target);
}

}  // namespace kembar
