// SPDX-License-Identifier: Apache-2.0
// writer.cc — RocksStore::Write: turns LogWrites into one batch of RocksDB, and writes it.
#include <set>

#include "node/store/blocks.h"
#include "node/store/index.h"
#include "node/store/log_scan.h"
#include "node/store/rocks_store.h"
#include "replicator/base/check.h"

namespace kembar {

// What one Write has gathered so far. It changes the store's `ends_` before anything is written.
// That does no harm, because no Write follows a failed one.
class RocksStore::WriteGroup {
 public:
  explicit WriteGroup(RocksStore* store) : store_(store), db_(store->db_.get()) {}

  Status Write(std::span<const LogWrite> writes) {
    for (const LogWrite& write : writes) {
      if (const Status added = Add(write); !added.ok())
        return added.Prepend(Msg("write log {}", {write.log}));
    }
    for (const std::string& log : changed_) {
      batch_.Put(db_->family(Family::kMeta), keys::EndKey(log),
                 EncodeLogEnd(store_->ends_.at(log)));
    }
    if (batch_.Count() == 0) return {};
    RETURN_IF_ERROR(db_->Write(&batch_));
    return store_->index_->Add(index_entries_);
  }

 private:
  Status Add(const LogWrite& write) {
    const std::string& log = write.log;
    CHECK_MSG(keys::IsLogId(log), "a log id is short and not empty");
    CHECK_MSG(write.batch != nullptr || write.nodes.empty(), "tree nodes come with their batch");
    if (write.remove) {
      CHECK_MSG(!write.truncate && write.batch == nullptr && !write.hard, "nothing comes with it");
      return Remove(log);
    }
    if (write.truncate || write.batch != nullptr) {
      if (!store_->ends_.contains(log)) {
        ASSIGN_OR_RETURN(store_->ends_[log],
                         ReadEnd(DatabaseView(*db_), Family::kMeta, keys::EndKey(log)));
      }
      LogEnd* const end = &store_->ends_[log];
      const bool is_first = changed_.insert(log).second;
      if (write.truncate) {
        // What this Write appends cannot be read yet, so it can't be truncated either.
        CHECK_MSG(is_first, "a truncation comes first in a Write");
        RETURN_IF_ERROR(Truncate(log, *write.truncate, end));
      }
      if (write.batch != nullptr) RETURN_IF_ERROR(Append(log, *write.batch, write.nodes, end));
    }
    if (write.hard) {
      batch_.Put(db_->family(Family::kMeta), keys::HardStateKey(log), EncodeHardState(*write.hard));
    }
    return {};
  }

  // The records become unreadable here; FinishRemoval frees their space. The mark is in the same
  // batch, so a crash cannot separate the two.
  Status Remove(const std::string& log) {
    CHECK_MSG(!changed_.contains(log), "a log is not removed while it is written");
    const std::string begin = keys::LogPrefix(log);
    for (const Family family : {Family::kMeta, Family::kLog, Family::kQuarantine}) {
      batch_.DeleteRange(db_->family(family), begin, keys::PrefixEnd(begin));
    }
    batch_.Put(db_->family(Family::kMeta), keys::RemovedKey(log), rocksdb::Slice());
    store_->ends_.erase(log);
    ++store_->cuts_;
    return store_->index_->Remove(log);
  }

  Status Append(const std::string& log, const FrameBatch& batch,
                const std::vector<merkle::Node>& nodes, LogEnd* end) {
    CHECK(!batch.frames.empty());
    CHECK_MSG(batch.first_index == end->last_index + 1, "a batch continues its log");
    CHECK_MSG(batch.prev_root == end->root, "a batch continues its log's history");
    ASSIGN_OR_RETURN(const std::vector<RecordView> records, ViewRecords(batch));
    *end = {.last_index = batch.last_index(), .root = batch.root};
    for (size_t i = 0; i < records.size(); ++i) {
      const uint64_t index = records[i].index;
      // A batch with `lost_edge` is a gap at the sender. Its lost records have index 0 here.
      CHECK_MSG(index == batch.first_index + i || (index == 0 && !batch.lost_edge.empty()),
                "a frame carries the index it is stored under");
      if (!IsControl(records[i].kind)) continue;
      batch_.Put(db_->family(Family::kMeta), keys::WithNumber(keys::ControlPrefix(log), index),
                 batch.frames[i]);
    }
    if (!batch.lost_edge.empty()) return LeaveGap(log, batch);
    PutBlocks(*db_, log, batch, nodes, &batch_, &index_entries_);
    if (!store_->index_->LagOf(log)) index_entries_.Add(log, records, *end);
    return {};
  }

  // The tree cannot be computed from a gap, so its spare nodes are written with the log itself.
  Status LeaveGap(const std::string& log, const FrameBatch& batch) {
    // Clearing the lowest set bit steps to the previous node of the tree's right edge.
    uint64_t index = batch.last_index();
    for (auto node = batch.lost_edge.rbegin(); index >= batch.first_index; ++node) {
      CHECK_MSG(node != batch.lost_edge.rend(), "a gap comes with the whole edge of the tree");
      batch_.Put(db_->family(Family::kMeta), keys::WithNumber(keys::SparePrefix(log), index),
                 AsBytes(*node));
      index &= index - 1;
    }
    if (store_->index_->LagOf(log)) return {};
    index_entries_.AddGap(log, batch.first_index, batch.last_index());
    index_entries_.ends[log] = {.last_index = batch.last_index(), .root = batch.root};
    return {};
  }

  Status Truncate(const std::string& log, const Truncation& truncation, LogEnd* end) {
    const uint64_t after = truncation.after;
    const uint64_t last = end->last_index;
    CHECK_MSG(after <= last, "a truncation keeps records that are there");
    if (after == last) return {};
    ++store_->cuts_;
    const DatabaseView view(*db_);
    // Before anything is removed, this checks that the remaining history is whole.
    ASSIGN_OR_RETURN(const Digest root, merkle::RootAt(after, store_->Tree(view, log, last)));
    ASSIGN_OR_RETURN(const std::vector<QuarantineInfo> earlier, store_->Quarantines(log));
    RETURN_IF_ERROR(Quarantine(view, log,
                               {.id = earlier.empty() ? 1 : earlier.back().id + 1,
                                .origin = truncation.origin,
                                .time_us = truncation.time_us,
                                .first_index = after + 1,
                                .last_index = last,
                                .acknowledged_to = truncation.acknowledged_to}));
    batch_.DeleteRange(db_->family(Family::kLog), keys::LogKey(log, after + 1),
                       keys::LogKey(log, last + 1));
    for (const std::string& prefix : {keys::ControlPrefix(log), keys::SparePrefix(log)}) {
      batch_.DeleteRange(db_->family(Family::kMeta), keys::WithNumber(prefix, after + 1),
                         keys::WithNumber(prefix, last + 1));
    }
    // The truncation may cut a block in two.
    if (after > 0) RETURN_IF_ERROR(EndBlockAt(view, log, after, &batch_, &index_entries_));
    *end = {.last_index = after, .root = root};
    return store_->index_->Truncate(view, log, *end, last);
  }

  // The records are copied first, in pieces, under an id that nothing refers to yet. The batch that
  // removes them also makes the id known. If the node crashes in between, nobody sees the copies,
  // and the next truncation overwrites them.
  Status Quarantine(const DatabaseView& view, const std::string& log, const QuarantineInfo& info) {
    rocksdb::WriteBatch copies;
    LogScan scan(view, log);
    for (uint64_t index = info.first_index; index <= info.last_index; ++index) {
      scan.Seek(index);
      const Status found = scan.Decode(index).status();
      if (found.code() != Code::kCorrupt) RETURN_IF_ERROR(found);
      // A record that the disk has lost is missing from the quarantine too.
      const std::string key = keys::QuarantineKey(log, info.id, index);
      found.ok() ? copies.Put(db_->family(Family::kQuarantine), key, scan.frame())
                 : copies.Delete(db_->family(Family::kQuarantine), key);
      if (index == info.last_index || copies.GetDataSize() > store_->quarantine_chunk_bytes_) {
        RETURN_IF_ERROR(db_->Write(&copies));
        copies.Clear();
      }
    }
    batch_.Put(db_->family(Family::kMeta),
               keys::WithNumber(keys::QuarantineInfoPrefix(log), info.id),
               EncodeQuarantineInfo(info));
    return {};
  }

  RocksStore* const store_;
  RocksDatabase* const db_;
  rocksdb::WriteBatch batch_;
  std::set<std::string> changed_;  // logs whose records change
  IndexEntries index_entries_;     // the entries for the appended records
};

Status RocksStore::Write(std::span<const LogWrite> writes) {
  const MutexLock lock(&writing_);
  if (failed_.ok()) failed_ = WriteGroup(this).Write(writes);
  if (failed_.ok()) failed_ = lost_ends_->NoteWritten(db_->rocks()->GetLatestSequenceNumber());
  return failed_;
}

}  // namespace kembar
