// SPDX-License-Identifier: Apache-2.0
// record_repair.cc — the methods of RocksStore that repair damaged records.
#include <utility>

#include "node/store/blocks.h"
#include "node/store/index.h"
#include "node/store/log_scan.h"
#include "node/store/rescue.h"
#include "node/store/rocks_store.h"

namespace kembar {
namespace {

// One record of each gap is enough, and readers meet the others again.
constexpr size_t kUnreadableNotedMax = 4'096;

// A truncation or a removal has deleted records, which may still be in older files.
Result<bool> HasDeletedRecords(const RocksDatabase& db) {
  PrefixScan scan(db, Family::kMeta, "");
  for (scan.SeekToFirst(); scan.Valid(); scan.Next()) {
    const std::string log = keys::Parser(scan.key()).Log();
    const std::string mark = log.empty() ? keys::RemovedKey("") : keys::QuarantineInfoPrefix(log);
    if (scan.key().starts_with(mark)) return true;
  }
  RETURN_IF_ERROR(scan.status());
  return false;
}

// The DatabaseRescue::MayLose of the log. Records can be fetched again, and family `meta` is
// written again from its copy in memory. A whole table takes its deletions of ranges with it.
Status MayLoseOfLog(RocksDatabase* db, Family family, bool whole_table) {
  if (family == Family::kMeta) return db->RewriteMeta();
  if (family == Family::kQuarantine) {
    return {Code::kCorrupt, Msg("it holds records in quarantine, which no other site has")};
  }
  if (!whole_table) return {};
  ASSIGN_OR_RETURN(const bool deleted, HasDeletedRecords(*db));
  return deleted ? Status(Code::kCorrupt, Msg("without it, removed records could come back"))
                 : Status();
}

}  // namespace

Status RocksStore::OpenLog(const RocksDatabaseOptions& options) {
  ASSIGN_OR_RETURN(db_, DatabaseRescue::Open(options, MayLoseOfLog));
  log_files_ = std::make_unique<DatabaseRescue>(db_.get(), MayLoseOfLog);
  return {};
}

Status RocksStore::Met(const std::string& log, uint64_t index, Status status) const {
  if (status.code() != Code::kCorrupt) return status;
  const MutexLock lock(&met_mutex_);
  std::set<uint64_t>& met = met_[log];
  if (met.size() < kUnreadableNotedMax) met.insert(index);
  return status;
}

std::map<std::string, std::set<uint64_t>> RocksStore::TakeUnreadable() {
  const MutexLock lock(&met_mutex_);
  return std::exchange(met_, {});
}

// If no spare can be read, the reader gets the error of the log, which is the cause.
merkle::NodeReader RocksStore::Tree(const DatabaseView& view, const std::string& log,
                                    uint64_t last_index) const {
  return TreeReader(view, log, last_index, [this, &view, &log](uint64_t index) {
    Met(log, index, {Code::kCorrupt, Msg("its tree nodes cannot be read")}).IgnoreError();
    const std::string key = keys::WithNumber(keys::SparePrefix(log), index);
    // A spare is a copy of a tree node (log_scan.h). Those of a gap that came from another node are
    // in `meta`, and all others in the index.
    auto spare = view.Get(Family::kMeta, key);
    if ((!spare.ok() || !*spare) && index_->Store().ok()) {
      spare = index_->db().Get(Family::kPositions, key);
    }
    const std::string hash = spare.ok() ? spare->value_or("") : "";
    return hash.size() == sizeof(Digest) ? std::optional(DigestFromBytes(hash)) : std::nullopt;
  });
}

Result<std::map<uint64_t, std::string>> RocksStore::ControlFrames(const std::string& log,
                                                                  uint64_t from,
                                                                  uint64_t to) const {
  std::map<uint64_t, std::string> frames;
  PrefixScan scan(*db_, Family::kMeta, keys::ControlPrefix(log));
  scan.Seek(keys::WithNumber(keys::ControlPrefix(log), from));
  for (; scan.Valid() && scan.Number() <= to; scan.Next()) frames[scan.Number()] = scan.value();
  RETURN_IF_ERROR(scan.status());
  return frames;
}

// A block that begins before these records is written again, so that it ends before them. A block
// that ends after them may stay, because readers find the new blocks first.
Status RocksStore::RepairRecords(const LogWrite& write) {
  const std::string& log = write.log;
  const FrameBatch& batch = *write.batch;
  const MutexLock lock(&writing_);
  const Result<Digest> root = RootAt(log, batch.last_index());
  if (!root.ok() || *root != batch.root) {
    return {Code::kPrecondition, Msg("log {} has changed since these records were proven", {log})};
  }
  rocksdb::WriteBatch changes;
  IndexEntries entries;
  if (batch.first_index > 1) {
    RETURN_IF_ERROR(EndBlockAt(DatabaseView(*db_), log, batch.first_index - 1, &changes, &entries));
  }
  changes.DeleteRange(db_->family(Family::kLog), keys::LogKey(log, batch.first_index),
                      keys::LogKey(log, batch.last_index() + 1));
  PutBlocks(*db_, log, batch, write.nodes, &changes, &entries);
  RETURN_IF_ERROR(db_->Write(&changes).Prepend(Msg("repair log {}", {log})));
  return index_->Add(entries);
}

}  // namespace kembar
