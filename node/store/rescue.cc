// SPDX-License-Identifier: Apache-2.0
#include "node/store/rescue.h"

#include <rocksdb/table_properties.h>

#include <filesystem>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "node/service/log.h"
#include "node/store/small_file.h"

namespace kembar {
namespace {

namespace fs = std::filesystem;

constexpr char kLossMark[] = "/RESCUED";
constexpr char kDamagedList[] = "/DAMAGED";
constexpr char kEvidenceEnding[] = ".damaged";
constexpr char kOpenFilesName[] = "CURRENT";  // stands for it, the manifest and the write-ahead log
constexpr int64_t kRescueAgainMs = 1'000;
constexpr int64_t kSearchAgainMs = 60'000;
// A table has some 4,000 blocks, and each takes two rounds.
constexpr int kRescueRoundsMax = 20'000;

bool AtFullSpeed(size_t /*bytes*/) { return true; }

// The blocks before this offset hold entries, or serve to find them. The blocks after it describe
// the table. 0: not known.
uint64_t EndOfEntries(const RocksDatabase& db, const DatabaseFile& table) {
  const rocksdb::Range range(table.smallest, table.largest);
  rocksdb::TablePropertiesCollection all;
  // After an error, this table may be among those that were read before it.
  db.rocks()
      ->GetPropertiesOfTablesInRange(db.family(table.family), &range, 1, &all)
      .PermitUncheckedError();
  for (const auto& [path, one] : all) {
    if (TableNamedIn(path) != TableNamedIn(table.path)) continue;
    // This family has one block as its index. Without it, RocksDB would delete the blob files.
    const uint64_t index_bytes = table.family == Family::kChunks ? 0 : one->index_size;
    return one->data_size + one->filter_size + index_bytes;
  }
  return 0;
}

// The first copy stays. It is complete when it gets its name.
Status KeepEvidence(const DatabaseFile& table) {
  const std::string copy = table.path + kEvidenceEnding;
  std::error_code error;
  if (fs::exists(copy, error)) return {};
  fs::copy_file(table.path, copy + ".new", fs::copy_options::overwrite_existing, error);
  if (error) return FileError(Msg("copy {}", {table.path}), error);
  RETURN_IF_ERROR(RestoreShape({.path = copy + ".new", .bytes = table.bytes}));  // syncs it
  fs::rename(copy + ".new", copy, error);
  return error ? FileError(Msg("copy {}", {table.path}), error) : SyncParentDirectory(copy);
}

}  // namespace

Result<std::unique_ptr<RocksDatabase>> DatabaseRescue::Open(const RocksDatabaseOptions& options,
                                                            const MayLose& may_lose) {
  Result<std::unique_ptr<RocksDatabase>> db = RocksDatabase::Open(options);
  if (db.status().code() != Code::kCorrupt) return db;
  {
    const auto lock = LockDirectory(options.dir);
    RocksDatabaseOptions lenient = options;
    lenient.use = DatabaseUse::kRescue;
    const auto closed = RocksDatabase::Open(std::move(lenient));
    if (!lock.ok() || !closed.ok()) return db;  // the damage is not in a table
    DatabaseRescue rescue(closed->get(), may_lose);
    for (const auto& [name, file] : FilesOf(**closed)) {
      const Status saved = file.is_table() ? rescue.RescueClosed(file) : Status();
      if (saved.ok()) continue;
      LogError("file_not_rescued file=\"{}\" why=\"{}\"", file.path, saved.message());
      return db;
    }
  }
  return RocksDatabase::Open(options);
}

DatabaseRescue::DatabaseRescue(RocksDatabase* db, MayLose may_lose)
    : db_(db),
      may_lose_(std::move(may_lose)),
      has_lost_(LoadSmallFile(db->dir() + kLossMark).status().code() != Code::kNotFound) {
  if (has_lost_) found_ = 1;
  if (has_lost_)
    finding_ = Msg("a file in {} was damaged when the node started", {db->dir()}).English();
  const Result<std::string> list = LoadSmallFile(db->dir() + kDamagedList);
  saved_ = list.ok() ? *list : "";
  std::istringstream names(saved_);
  for (std::string name; names >> name;)
    damaged_[name] = Msg("{}/{} is damaged", {db->dir(), name}).English();
}

// ---- Finding -----------------------------------------------------------------------------------

void DatabaseRescue::Suspect(const std::string& name, const rocksdb::Status& why) {
  // A compaction may have replaced the file meanwhile.
  if (name != kOpenFilesName && !FilesOf(*db_).contains(name)) return;
  const MutexLock lock(&mutex_);
  if (!damaged_.emplace(name, why.ToString()).second) return;
  LogError("file_damaged dir=\"{}\" error=\"{}\"", db_->dir(), why.ToString());
  if (finding_.empty()) finding_ = why.ToString();
  fresh_ = true;
  ++found_;
}

// The index has no write-ahead log, and is made again if it cannot be opened.
Status DatabaseRescue::CheckOpenFiles(const ReadThrottle& throttle) {
  if (db_->families().contains(Family::kItems)) return {};
  Status open = db_->CheckOpenFiles(throttle);
  if (open.code() != Code::kCorrupt) return open;
  Suspect(kOpenFilesName, rocksdb::Status::Corruption(open.message()));
  return {};
}

Status DatabaseRescue::CheckSizes() {
  for (const auto& [name, file] : FilesOf(*db_)) {
    const rocksdb::Status checked = CheckOnDisk(file, nullptr);
    if (IsDamage(checked)) Suspect(name, checked);
  }
  return CheckOpenFiles(nullptr);
}

Result<std::string> DatabaseRescue::CheckNext(const std::string& after,
                                              const ReadThrottle& throttle) {
  const std::map<std::string, DatabaseFile> files = FilesOf(*db_);
  const auto next = files.upper_bound(after);
  if (next == files.end()) {
    RETURN_IF_ERROR(CheckOpenFiles(throttle));
    return std::string();
  }
  const rocksdb::Status checked = CheckOnDisk(next->second, throttle);
  if (!throttle(0)) return Status(Code::kCancelled, Msg("the node is stopping"));
  if (checked.IsIOError() && !IsDamage(checked)) return db_->Map(checked, Msg("check"));
  if (!checked.ok()) Suspect(next->first, checked);
  return next->first;
}

void DatabaseRescue::CheckBlobFiles() {
  for (const auto& [name, file] : FilesOf(*db_)) {
    if (file.is_table()) continue;
    const rocksdb::Status checked = CheckOnDisk(file, AtFullSpeed);
    if (IsDamage(checked)) Suspect(name, checked);
  }
}

// The empty name stands for damage in an unknown file, and makes all tables suspect. That may be
// much to read, so it is done rarely, and the empty name stays in `suspects_` until then.
void DatabaseRescue::CheckSuspects() {
  suspects_.merge(db_->TakeSuspects());
  const bool all = suspects_.contains("") && MonoMs() >= search_at_ms_;
  if (!all && suspects_.size() == suspects_.count("")) return;
  for (const auto& [name, file] : FilesOf(*db_)) {
    MutexLock lock(&mutex_);
    const bool known = damaged_.contains(name);
    lock.Unlock();
    if (known || !file.is_table() || !(all || suspects_.contains(name))) continue;
    const rocksdb::Status checked = CheckOnDisk(file, AtFullSpeed);
    if (IsDamage(checked) || checked.IsNotSupported()) Suspect(name, checked);
  }
  std::erase_if(suspects_, [all](const std::string& name) { return all || !name.empty(); });
  if (all) search_at_ms_ = MonoMs() + kSearchAgainMs;
}

std::string DatabaseRescue::TakeFinding() {
  const MutexLock lock(&mutex_);
  return std::exchange(finding_, {});
}

std::string DatabaseRescue::trouble() const {
  const MutexLock lock(&mutex_);
  if (damaged_.empty()) return {};
  const size_t more = damaged_.size() - 1;
  return damaged_.begin()->second + (more == 0 ? "" : " (and " + std::to_string(more) + " more)");
}

// ---- Rescuing ----------------------------------------------------------------------------------

bool DatabaseRescue::Run() {
  const MutexLock running(&running_);
  CheckSuspects();
  MutexLock lock(&mutex_);
  if (damaged_.empty() || (!std::exchange(fresh_, false) && MonoMs() < retry_at_ms_)) return false;
  const std::map<std::string, std::string> damaged = damaged_;
  lock.Unlock();
  SaveDamaged();
  bool any = false;
  for (const auto& [name, why] : damaged) {
    const Status rescued = RescueFile(name);
    const MutexLock noting(&mutex_);
    if (rescued.ok()) {
      LogWarning("file_rescued dir=\"{}\" file={}", db_->dir(), name);
      damaged_.erase(name);
      any = true;
      continue;
    }
    const bool lasts = rescued.code() == Code::kCorrupt;
    const std::string now = Msg(lasts ? MsgPattern("{} cannot be repaired: {}")
                                      : MsgPattern("{} is not repaired yet: {}"),
                                {db_->dir() + "/" + name, rescued.what()})
                                .English();
    if (now != why) LogError("file_not_rescued why=\"{}\"", now);
    damaged_[name] = now;
  }
  SaveDamaged();
  retry_at_ms_ = MonoMs() + kRescueAgainMs;
  return any;
}

// The alarm must survive a restart.
void DatabaseRescue::SaveDamaged() {
  std::string names;
  MutexLock lock(&mutex_);
  for (const auto& [name, why] : damaged_) names += name + "\n";
  lock.Unlock();
  if (names == saved_) return;
  const Status saved = SaveSmallFile(db_->dir() + kDamagedList, names);
  if (saved.ok()) saved_ = names;
  if (!saved.ok()) LogError("damage_not_saved error=\"{}\"", saved.ToString());
}

Status DatabaseRescue::RescueFile(const std::string& name) {
  if (name == kOpenFilesName) return db_->RenewOpenFiles();
  const std::map<std::string, DatabaseFile> files = FilesOf(*db_);
  const auto found = files.find(name);
  if (found == files.end()) return {};
  const DatabaseFile& file = found->second;
  if (file.is_table()) return RescueTable(file);
  RETURN_IF_ERROR(may_lose_(db_, file.family, /*whole_table=*/false));
  RETURN_IF_ERROR(NoteLoss());
  return RestoreShape(file);
}

// RocksDB may still have the damaged part in its memory. Then the compaction loses nothing.
Status DatabaseRescue::RescueTable(const DatabaseFile& table) {
  RETURN_IF_ERROR(RestoreShape(table));
  RETURN_IF_ERROR(BlankWhatReadersMeet(table));
  const std::string name = TableNamedIn(table.path);
  rocksdb::ColumnFamilyHandle* const family = db_->family(table.family);
  rocksdb::CompactionOptions options;
  options.compression = db_->rocks()->GetOptions(family).compression;
  std::string before;
  for (int round = 0; round < kRescueRoundsMax; ++round) {
    const std::map<std::string, DatabaseFile> files = FilesOf(*db_);
    if (!files.contains(name)) return {};
    const rocksdb::Status compacted =
        db_->rocks()->CompactFiles(options, family, {name}, files.at(name).level);
    if (compacted.ok()) return {};
    const std::string named = TableNamedIn(compacted.ToString());
    if ((!IsDamage(compacted) && !compacted.IsNotSupported()) ||
        (!named.empty() && named != name)) {
      // RocksDB may be compacting it by itself, or another table must be rescued first.
      return {Code::kUnavailable, db_->Map(compacted, Msg("compact")).what()};
    }
    // RocksDB goes on reading the old file if it has it open.
    if (compacted.ToString() == std::exchange(before, compacted.ToString())) break;
    RETURN_IF_ERROR(GiveUp(table, compacted));
  }
  return {Code::kCorrupt, Msg("its damage does not end")};
}

// An iterator goes on where it has failed. A compaction would begin again for each bad block.
Status DatabaseRescue::BlankWhatReadersMeet(const DatabaseFile& table) {
  // An iterator of these families would read all contents of documents.
  if (table.family == Family::kChunks || table.family == Family::kAside) return {};
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  std::string from = table.smallest;
  std::string before;
  for (int round = 0; round < kRescueRoundsMax; ++round) {
    const std::unique_ptr<rocksdb::Iterator> at(
        db_->rocks()->NewIterator(options, db_->family(table.family)));
    for (at->Seek(from); at->Valid() && at->key().compare(table.largest) <= 0; at->Next()) {
      from = at->key().ToStringView();
    }
    const std::optional<BadBlock> block = BadBlockIn(at->status());
    if (!block || block->table != TableNamedIn(table.path)) break;  // the compaction decides
    if (at->status().ToString() == std::exchange(before, at->status().ToString())) break;
    RETURN_IF_ERROR(GiveUp(table, at->status()));
  }
  return {};
}

Status DatabaseRescue::RescueClosed(const DatabaseFile& table) {
  for (int round = 0; round < kRescueRoundsMax; ++round) {
    const rocksdb::Status checked = CheckOnDisk(table, AtFullSpeed);
    if (!IsDamage(checked) && !checked.IsNotSupported()) return db_->Map(checked, Msg("check"));
    if (round == 0) LogError("file_damaged error=\"{}\"", checked.ToString());
    RETURN_IF_ERROR(GiveUp(table, checked));
  }
  return {Code::kCorrupt, Msg("its damage does not end")};
}

Status DatabaseRescue::GiveUp(const DatabaseFile& table, const rocksdb::Status& error) {
  const std::optional<BadBlock> block = BadBlockIn(error);
  // Only a block before EndOfEntries can be made blank. Damage elsewhere costs the whole table.
  const bool whole_table = !block || block->offset >= EndOfEntries(*db_, table);
  if (whole_table && table.family == Family::kChunks) {
    return {Code::kCorrupt,
            Msg("it says where the contents of documents are: {}", {error.ToString()})};
  }
  RETURN_IF_ERROR(may_lose_(db_, table.family, whole_table));
  RETURN_IF_ERROR(NoteLoss());
  RETURN_IF_ERROR(db_->ExpectBlankBlocks());
  std::error_code unknown;
  if (whole_table || !fs::exists(table.path + kEvidenceEnding, unknown)) {
    RETURN_IF_ERROR(RestoreShape(table));
    RETURN_IF_ERROR(KeepEvidence(table));
  }
  return whole_table ? ReplaceByEmptyTable(table) : Blank(table, *block);
}

Status DatabaseRescue::NoteLoss() {
  if (has_lost_) return {};
  RETURN_IF_ERROR(SaveSmallFile(db_->dir() + kLossMark, ""));
  has_lost_ = true;
  return {};
}

Status DatabaseRescue::Surveyed() {
  std::error_code error;
  fs::remove(db_->dir() + kLossMark, error);
  if (error) return FileError(Msg("delete {}{}", {db_->dir(), kLossMark}), error);
  has_lost_ = false;
  return {};
}

// A copy that stays only takes space.
void DatabaseRescue::DropEvidence() const {
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(db_->dir(), error)) {
    if (entry.path().extension() == kEvidenceEnding) fs::remove(entry.path(), error);
  }
}

}  // namespace kembar
