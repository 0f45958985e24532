// SPDX-License-Identifier: Apache-2.0
// rocks_engine.cc — see rocks_engine.h.
#include "node/store/rocks_engine.h"

#include <rocksdb/cache.h>
#include <rocksdb/convenience.h>
#include <rocksdb/env.h>
#include <rocksdb/listener.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "node/service/mutex.h"
#include "node/service/random.h"
#include "node/store/keys.h"
#include "node/store/wal_file.h"
#include "replicator/base/bytes.h"
#include "replicator/base/decimal.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

constexpr char kPartHint[] = "only a part of it was copied or restored; restore all of it, or ";

// This is raised when older programs could no longer read the directory correctly.
constexpr char kFormat[] = "5";

// If this changes, the index is rebuilt from the log.
constexpr char kIndexFormat[] = "5";

// In the order of Family.
constexpr std::array<const char*, kFamilyCount> kFamilyNames = {
    "meta", "log", "quarantine", "items", "many_items", "newest", "many_newest", "positions"};
constexpr size_t kFirstOfIndex = static_cast<size_t>(Family::kItems);
// The index gets 1/kIndexPart of the memory for writes.
constexpr size_t kIndexPart = 4;

// This many steps are tried before a seek, which costs about as much.
constexpr int kStepsBeforeSeek = 8;

std::string_view NameOf(Family family) { return kFamilyNames[static_cast<size_t>(family)]; }

rocksdb::DBOptions DatabaseOptions(const RocksOptions& options, bool create) {
  rocksdb::DBOptions db = CommonDatabaseOptions(options.write_buffer_bytes, options.warn);
  db.create_if_missing = create;
  db.max_open_files = 1024;
  return db;
}

rocksdb::ColumnFamilyOptions FamilyOptions(const RocksOptions& options,
                                           const std::shared_ptr<rocksdb::Cache>& cache,
                                           const std::string& name) {
  rocksdb::ColumnFamilyOptions family;
  family.write_buffer_size = options.write_buffer_bytes / 2;
  family.level_compaction_dynamic_level_bytes = true;
  if (name == NameOf(Family::kManyItems) || name == NameOf(Family::kManyNewest)) {
    // These families hold only sorted files of many items. With all levels in use, a file usually
    // finds a level where it overlaps no other file, and is never merged. The rows of a large table
    // need one level for each length of their numbers (index.cc).
    family.level_compaction_dynamic_level_bytes = false;
    family.num_levels = 6;
    // All versions of an item are rarely read, so more files may accumulate before a merge.
    if (name == NameOf(Family::kManyItems)) {
      family.level0_file_num_compaction_trigger = 10;
      family.compaction_style = rocksdb::kCompactionStyleUniversal;
      family.compaction_options_universal.allow_trivial_move = true;
    }
  }
  // All levels use the same compression. Then RocksDB moves a file to the next level without
  // rewriting it, if no keys overlap. The keys of a log never do.
  family.compression = rocksdb::kLZ4Compression;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = cache;
  table.cache_index_and_filter_blocks = true;  // so that their memory is bounded too
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // Indexes of tables are stored in small parts, and the cache holds the parts in use. If they were
  // whole, those of a large log would push each other out of the cache.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  // There are no filters, because nearly everything that is looked up exists.
  table.block_size = size_t{16} << 10;
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  family.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return family;
}

}  // namespace

// Keeps the first error of RocksDB's background work, where nobody waits for an answer.
class BackgroundErrors : public rocksdb::EventListener {
 public:
  void OnBackgroundError(rocksdb::BackgroundErrorReason /*reason*/,
                         rocksdb::Status* error) override {
    const MutexLock lock(&mutex_);
    if (first_.empty()) first_ = RocksEngine::Map(*error, "RocksDB in the background").ToString();
  }
  std::string first() const {
    const MutexLock lock(&mutex_);
    return first_;
  }

 private:
  mutable Mutex mutex_;
  std::string first_ GUARDED_BY(mutex_);
};

std::string RocksEngine::BackgroundError() const { return background_->first(); }

Status RocksEngine::Map(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) return {};
  Code code = Code::kIo;
  if (status.IsNoSpace()) {
    code = Code::kFull;
  } else if (status.IsCorruption()) {
    code = Code::kCorrupt;
  } else if (status.IsBusy() || status.IsTryAgain()) {
    code = Code::kUnavailable;
  } else if (status.IsNotFound()) {
    code = Code::kNotFound;
  } else if (status.IsInvalidArgument() || status.IsNotSupported()) {
    code = Code::kInternal;
  }
  return {code, std::string(doing) + ": " + status.ToString(),
          code == Code::kCorrupt ? kRebuildHint : ""};
}

rocksdb::WriteOptions Synced() {
  rocksdb::WriteOptions options;
  options.sync = true;
  return options;
}

rocksdb::WriteOptions Unlogged() {
  rocksdb::WriteOptions options;
  options.disableWAL = true;
  return options;
}

// Whole files are deleted first, so that the compaction has little to read. That may uncover older
// versions of the keys, so the keys are deleted afterwards.
rocksdb::Status DropKeys(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* family,
                         const std::string& prefix, const rocksdb::WriteOptions& how) {
  const std::string after = keys::PrefixEnd(prefix);
  const rocksdb::Slice begin = prefix;
  const rocksdb::Slice end = after;
  rocksdb::Status done = rocksdb::DeleteFilesInRange(db, family, &begin, &end, false);
  if (done.ok()) done = db->DeleteRange(how, family, begin, end);
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  if (done.ok()) done = db->CompactRange(options, family, &begin, &end);
  return done;
}

Result<std::unique_ptr<RocksEngine>> RocksEngine::Open(const RocksOptions& options) {
  auto engine = std::unique_ptr<RocksEngine>(new RocksEngine(options.dir));
  const Status missing(Code::kNotFound, "data directory " + options.dir + " holds no store",
                       "check the path; a new node's directory must be created explicitly");
  ASSIGN_OR_RETURN(const bool exists,
                   PrepareDirectory(options.dir, options.create_if_missing ? Status() : missing,
                                    std::string(kPartHint) + kRebuildHint));
  RETURN_IF_ERROR(engine->OpenDatabase(options).Prepend("open data directory " + options.dir));
  RETURN_IF_ERROR(engine->CheckIdentity(options, !exists));
  return engine;
}

// The lock is held during the renaming, so that nobody opens the directory meanwhile.
Status RocksStore::MoveAside(const std::string& dir, const std::string& to) {
  std::error_code error;
  if (fs::is_symlink(dir, error)) {
    return {Code::kInvalid, "data directory " + dir + " is a symbolic link",
            "name the directory itself in node.data"};
  }
  if (!fs::is_directory(dir, error)) {
    return {Code::kNotFound, "data directory " + dir + " does not exist",
            "there is nothing to rebuild; without --rebuild the node starts as an empty mirror"};
  }
  if (fs::exists(to, error)) return {Code::kExists, to + " exists already", "try again"};
  RETURN_IF_ERROR(CheckDirectoryFree(dir));
  rocksdb::Env* env = rocksdb::Env::Default();
  rocksdb::FileLock* lock = nullptr;
  RETURN_IF_ERROR(RocksEngine::Map(env->LockFile(dir + "/LOCK", &lock), "lock " + dir));
  fs::rename(dir, to, error);
  const Status unlocked = RocksEngine::Map(env->UnlockFile(lock), "unlock " + dir);
  if (error) return FileError("rename " + dir + " to " + to, error);
  RETURN_IF_ERROR(unlocked);
  return SyncParentDirectory(to);
}

Status RocksEngine::OpenDatabase(const RocksOptions& options) {
  ASSIGN_OR_RETURN(const WalState wal, CheckWals(options.dir));
  const rocksdb::Status opened = TryOpen(options, wal);
  if (const std::string& hole = rocks_.continuity.hole(); !hole.empty()) {
    return {Code::kCorrupt,
            hole + ": a write-ahead log file is missing or was restored from elsewhere",
            kRebuildHint};
  }
  return Map(opened, "RocksDB");
}

rocksdb::Status RocksEngine::TryOpen(const RocksOptions& options, WalState wal) {
  rocksdb::DBOptions db_options = DatabaseOptions(options, options.create_if_missing);
  db_options.env = ZeroAheadEnv();
  background_ = std::make_shared<BackgroundErrors>();
  db_options.listeners.push_back(background_);
  std::vector<std::string> names = {rocksdb::kDefaultColumnFamilyName};
  names.insert(names.end(), kFamilyNames.begin(), kFamilyNames.begin() + kFirstOfIndex);
  if (fs::exists(dir_ + "/CURRENT")) {
    // Families of a newer format must be opened too, because only then the format can be read.
    std::vector<std::string> there;
    rocksdb::Status s = rocksdb::DB::ListColumnFamilies(db_options, dir_, &there);
    if (!s.ok()) return s;
    for (const std::string& name : there) {
      if (std::find(names.begin(), names.end(), name) == names.end()) names.push_back(name);
    }
  }
  cache_ = rocksdb::NewLRUCache(options.block_cache_bytes);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.reserve(names.size());
  for (const std::string& name : names) {
    families.emplace_back(name, FamilyOptions(options, cache_, name));
  }
  rocksdb::Status s = rocks_.Open(dir_, wal, db_options, families);
  for (size_t i = 0; s.ok() && i < kFirstOfIndex; ++i) families_[i] = rocks_.handles[i + 1];
  return s;
}

Status RocksEngine::CheckFormat(const std::string& format) const {
  if (format == kFormat) return {};
  return {
      Code::kInvalid,
      "data directory " + dir_ + " has format " + format + ", this program knows format " + kFormat,
      "another version of kembard wrote it: install that one again, or " +
          std::string(kRebuildHint)};
}

Status RocksEngine::CheckName(const View& view, const RocksOptions& options) {
  ASSIGN_OR_RETURN(const auto name, view.Get(Family::kMeta, keys::NodeKey("node_name")));
  if (options.node_name.empty() || name == options.node_name) return {};
  return {Code::kPrecondition,
          "data directory " + dir_ + " belongs to node " + name.value_or("") + ", not to " +
              options.node_name,
          "set node.data to the directory of " + options.node_name +
              ", or to an empty one; a node's name does not change"};
}

Status RocksEngine::CheckIdentity(const RocksOptions& options, bool is_new) {
  const View view(*this);
  ASSIGN_OR_RETURN(const auto format, view.Get(Family::kMeta, keys::NodeKey("format")));
  ASSIGN_OR_RETURN(const auto uuid, view.Get(Family::kMeta, keys::NodeKey("node_uuid")));
  ASSIGN_OR_RETURN(const auto born, view.Get(Family::kMeta, keys::NodeKey("born_us")));
  if (format && uuid && born) {
    RETURN_IF_ERROR(CheckFormat(*format));
    node_uuid_ = *uuid;
    if (!ReadNumber(*born, &born_us_)) born_us_ = 0;
    return CheckName(view, options);
  }
  // An interrupted creation leaves an empty database, because the identity is written first.
  PrefixScan any(view, Family::kMeta, "");
  any.SeekToFirst();
  RETURN_IF_ERROR(any.status());
  if (!is_new && (any.Valid() || db()->GetLatestSequenceNumber() != 0)) {
    return {Code::kCorrupt, "data directory " + dir_ + " holds data but not a store's identity",
            "it belongs to another program, or files are missing"};
  }
  return WriteIdentity(options);
}

Status RocksEngine::WriteIdentity(const RocksOptions& options) {
  node_uuid_ = RandomUuid();
  born_us_ = options.now_us;
  rocksdb::WriteBatch batch;
  const auto put = [&](const char* name, const std::string& value) {
    batch.Put(family(Family::kMeta), keys::NodeKey(name), value);
  };
  put("format", kFormat);
  put("node_uuid", node_uuid_);
  put("born_us", std::to_string(born_us_));
  put("node_name", options.node_name);
  return Map(db()->Write(Synced(), &batch), "write the identity of " + dir_);
}

Status RocksEngine::OpenIndex(const RocksOptions& options) {
  ASSIGN_OR_RETURN(const bool exists, PrepareDirectory(index_dir(), {}, ""));
  RocksOptions part = options;
  part.write_buffer_bytes /= kIndexPart;
  rocksdb::DBOptions db_options = DatabaseOptions(part, /*create=*/true);
  db_options.listeners.push_back(background_);
  db_options.atomic_flush = true;  // so that the saved progress is never ahead of the entries
  db_options.verify_sst_unique_id_in_manifest = false;  // files of many items have none
  std::vector<rocksdb::ColumnFamilyDescriptor> families = {{rocksdb::kDefaultColumnFamilyName, {}}};
  for (size_t i = kFirstOfIndex; i < kFamilyCount; ++i) {
    families.emplace_back(kFamilyNames[i], FamilyOptions(part, cache_, kFamilyNames[i]));
  }
  index_ = std::make_unique<RocksDatabase>();
  const std::string doing = "open " + index_dir();
  RETURN_IF_ERROR(Map(index_->Open(index_dir(), WalState::kClean, db_options, families), doing));
  for (size_t i = kFirstOfIndex; i < kFamilyCount; ++i) {
    families_[i] = index_->handles[i - kFirstOfIndex + 1];
  }
  if (!exists) {
    RETURN_IF_ERROR(Map(index_->db->Put(Unlogged(), family(Family::kPositions),
                                        keys::NodeKey("format"), kIndexFormat),
                        doing));
    return FlushIndex();
  }
  ASSIGN_OR_RETURN(const auto format, View(*this).Get(Family::kPositions, keys::NodeKey("format")));
  if (format == kIndexFormat) return {};
  return {Code::kCorrupt, "the index is stale, or it has another format"};
}

Status RocksEngine::FlushIndex() const {
  return Map(index_->db->Flush({}, {families_.begin() + kFirstOfIndex, families_.end()}),
             "flush " + index_dir());
}

Status RocksEngine::DeleteIndex() {
  index_.reset();
  std::error_code error;
  fs::remove_all(index_dir(), error);
  return error ? FileError("delete " + index_dir(), error) : Status::Ok();
}

View::View(const RocksEngine& engine)
    : engine_(engine),
      snapshot_(engine.db()->GetSnapshot()),
      index_snapshot_(engine.has_index() ? engine.db(Family::kItems)->GetSnapshot() : nullptr) {}

View::~View() {
  engine_.db()->ReleaseSnapshot(snapshot_);
  if (index_snapshot_ != nullptr) engine_.db(Family::kItems)->ReleaseSnapshot(index_snapshot_);
}

rocksdb::ReadOptions View::read_options(Family family) const {
  rocksdb::ReadOptions options;
  options.snapshot = family >= Family::kItems ? index_snapshot_ : snapshot_;
  return options;
}

Result<std::optional<std::string>> View::Get(Family family, const std::string& key) const {
  std::string value;
  rocksdb::Status s =
      engine_.db(family)->Get(read_options(family), engine_.family(family), key, &value);
  if (s.IsNotFound()) return std::optional<std::string>();
  if (!s.ok()) return RocksEngine::Map(s, "read " + engine_.dir());
  return std::optional<std::string>(std::move(value));
}

PrefixScan::PrefixScan(const View& view, Family family, std::string prefix, bool cache)
    : prefix_(std::move(prefix)),
      end_(prefix_.empty() ? std::string() : keys::PrefixEnd(prefix_)),
      lower_(prefix_),
      upper_(end_) {
  rocksdb::ReadOptions options = view.read_options(family);
  // Most scans read each block once. In the cache, such blocks would push out those in daily use.
  options.fill_cache = cache;
  options.iterate_lower_bound = &lower_;
  if (!end_.empty()) options.iterate_upper_bound = &upper_;
  iterator_.reset(view.engine().db(family)->NewIterator(options, view.engine().family(family)));
}

void PrefixScan::SkipTo(const std::string& target) {
  // If the last target was far away, this one probably is too.
  const int steps_max = far_ ? 1 : kStepsBeforeSeek;
  int steps = 0;
  while (Valid() && key() < target && steps++ < steps_max) Next();
  far_ = steps > steps_max;
  if (far_) Seek(target);
}

Status PrefixScan::status() const { return RocksEngine::Map(iterator_->status(), "scan"); }

}  // namespace kembar
