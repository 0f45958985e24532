// SPDX-License-Identifier: Apache-2.0
// writer.cc — see writer.h.
#include "node/store/writer.h"

#include <rocksdb/perf_level.h>

#include "node/store/index.h"
#include "node/store/keys.h"
#include "node/store/log_scan.h"
#include "node/store/view.h"
#include "replicator/base/check.h"

namespace kembar {

Status RocksWriter::Write(std::span<const LogWrite> writes) {
  if (!failed_.ok()) return failed_;
  failed_ = WriteGroup(writes);
  return failed_;
}

Status RocksWriter::WriteGroup(std::span<const LogWrite> writes) {
  Group group;
  for (const LogWrite& write : writes) {
    RETURN_IF_ERROR(Add(write, &group).Prepend("write log " + write.log));
  }
  for (const auto& [log, end] : group.ends) {
    group.batch.Put(family(Family::kMeta), keys::EndKey(log), EncodeLogEnd(end));
  }
  if (group.batch.Count() == 0) return {};
  if (group.index_changes.Count() > 0) RETURN_IF_ERROR(index_->Rewind(&group.index_changes));
  RETURN_IF_ERROR(Commit(&group.batch, /*sync=*/true));
  for (auto& [log, end] : group.ends) ends_[log] = end;
  return index_->Add(group.index_entries);
}

Status RocksWriter::Add(const LogWrite& write, Group* group) {
  CHECK_MSG(keys::IsLogId(write.log), "a log id is short and not empty");
  CHECK_MSG(write.batch != nullptr || write.nodes.empty(), "tree nodes come with their batch");
  if (write.remove) {
    CHECK_MSG(!write.truncate && write.batch == nullptr && !write.hard, "nothing comes with it");
    Remove(write.log, group);
    return {};
  }
  if (write.truncate || write.batch != nullptr) {
    ASSIGN_OR_RETURN(LogEnd end, EndOf(write.log, *group));
    if (write.truncate) {
      // What this Write appends cannot be read yet, so it can't be truncated either.
      CHECK_MSG(!group->ends.contains(write.log), "a truncation comes first in a Write");
      RETURN_IF_ERROR(Truncate(write.log, *write.truncate, &end, group));
    }
    if (write.batch != nullptr) {
      RETURN_IF_ERROR(Append(write.log, *write.batch, write.nodes, &end, group));
    }
    group->ends[write.log] = end;
  }
  if (write.hard) {
    group->batch.Put(family(Family::kMeta), keys::HardStateKey(write.log),
                     EncodeHardState(*write.hard));
  }
  return {};
}

// The records become unreadable here; FinishRemoval frees their space. The mark is in the same
// batch, so a crash cannot separate the two.
void RocksWriter::Remove(const std::string& log, Group* group) {
  CHECK_MSG(!group->ends.contains(log), "a log is not removed while it is written");
  const std::string begin = keys::LogPrefix(log);
  for (const Family each : {Family::kMeta, Family::kLog, Family::kQuarantine}) {
    group->batch.DeleteRange(family(each), begin, keys::PrefixEnd(begin));
  }
  RemoveFromIndex(engine_, log, &group->index_changes);
  group->batch.Put(family(Family::kMeta), keys::RemovedKey(log), rocksdb::Slice());
  ends_.erase(log);
}

Result<LogEnd> RocksWriter::EndOf(const std::string& log, const Group& group) {
  if (auto it = group.ends.find(log); it != group.ends.end()) return it->second;
  if (auto it = ends_.find(log); it != ends_.end()) return it->second;
  return ReadEnd(View(engine_), log);
}

Status RocksWriter::Append(const std::string& log, const FrameBatch& batch,
                           const std::vector<merkle::Node>& nodes, LogEnd* end, Group* group) {
  CHECK(!batch.frames.empty());
  CHECK_MSG(batch.first_index == end->last_index + 1, "a batch continues its log");
  CHECK_MSG(batch.prev_root == end->root, "a batch continues its log's history");
  ASSIGN_OR_RETURN(const std::vector<RecordView> records, ViewRecords(batch));
  auto node = nodes.begin();
  std::string hashes;
  BlockWriter block;
  for (size_t i = 0; i < records.size(); ++i) {
    const RecordView& record = records[i];
    const std::string& frame = batch.frames[i];
    ++end->last_index;
    CHECK_MSG(record.index == end->last_index, "a frame carries the index it is stored under");
    hashes.clear();
    for (size_t level = 0; level < HashesOf(record.index); ++level, ++node) {
      CHECK_MSG(node != nodes.end() && node->level == level &&
                    (node->offset + 1) << level == record.index,
                "a batch comes with the tree nodes that it completes");
      hashes += AsBytes(node->hash);
    }
    block.Add(hashes, frame);
    if (block.full() || i + 1 == records.size()) {
      group->batch.Put(family(Family::kLog), keys::LogKey(log, record.index), block.Take());
    }
    if (IsControl(record.kind)) {
      group->batch.Put(family(Family::kMeta), keys::ControlKey(log, record.index), frame);
    }
  }
  CHECK_MSG(node == nodes.end(), "a batch comes with no other tree nodes");
  end->root = batch.root;
  group->index_entries.Add(log, records, *end);
  return {};
}

Status RocksWriter::Commit(rocksdb::WriteBatch* batch, bool sync) {
  // RocksDB counts each comparison of keys for a profile that nobody reads. The setting is this
  // thread's, and costs nothing.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  rocksdb::WriteOptions options;
  options.sync = sync;
  return RocksEngine::Map(engine_.db()->Write(options, batch), "write " + engine_.dir());
}

}  // namespace kembar
