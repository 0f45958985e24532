// SPDX-License-Identifier: Apache-2.0
#include "node/store/index_sweeper.h"

#include <rocksdb/table_properties.h>

#include "node/service/log.h"

namespace kembar {
namespace {

// A family is swept when one of so many entries is a tombstone. Most hide another entry.
constexpr uint64_t kEntriesForATombstone = 4;
// A reader that is open keeps tombstones alive, so a sweep may be in vain. A rest follows it.
constexpr int kSweepRestFactor = 4;

}  // namespace

void IndexSweeper::NoteDeleted(uint64_t items) {
  const uint64_t before = unseen_.fetch_add(items);
  if (before >= kTombstonesMin || before + items < kTombstonesMin) return;
  thread_.Run([this] { thread_.At(rests_until_, [this] { SweepIfDue(); }); });
}

void IndexSweeper::SweepIfDue() {
  unseen_ = 0;
  const auto oldest_reader = [this] {
    uint64_t sequence = 0;  // there is none
    const std::string& property = rocksdb::DB::Properties::kOldestSnapshotSequence;
    return db_->rocks()->GetIntProperty(property, &sequence) ? sequence : 0;
  };
  const uint64_t reader = oldest_reader();
  const Workers::Clock::time_point begin = Workers::Clock::now();
  for (const Family family : {Family::kNewest, Family::kManyNewest}) {
    // Damage and a full disk have their own alarms, and the next deletions cause another attempt.
    const Status swept = Sweep(family);
    if (stopping_) return;
    if (!swept.ok()) LogWarning("index_not_swept error=\"{}\"", swept.ToString());
  }
  if (reader == 0 || reader != oldest_reader()) return;
  const Workers::Clock::time_point end = Workers::Clock::now();
  rests_until_ = end + kSweepRestFactor * (end - begin);
}

Status IndexSweeper::Sweep(Family family) {
  using Properties = rocksdb::DB::Properties;
  rocksdb::ColumnFamilyHandle* const handle = db_->family(family);
  const auto number = [&](const std::string& property) {
    uint64_t value = 0;
    return db_->rocks()->GetIntProperty(handle, property, &value) ? value : 0;
  };
  uint64_t entries =
      number(Properties::kNumEntriesActiveMemTable) + number(Properties::kNumEntriesImmMemTables);
  uint64_t tombstones =
      number(Properties::kNumDeletesActiveMemTable) + number(Properties::kNumDeletesImmMemTables);
  rocksdb::TablePropertiesCollection tables;
  RETURN_IF_ERROR(db_->Map(db_->rocks()->GetPropertiesOfAllTables(handle, &tables), Msg("read")));
  for (const auto& [path, table] : tables) {
    entries += table->num_entries;
    tombstones += table->num_deletions;
  }
  if (tombstones < kTombstonesMin || tombstones * kEntriesForATombstone < entries) return {};
  rocksdb::CompactRangeOptions options;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.canceled = &stopping_;
  return db_->Map(db_->rocks()->CompactRange(options, handle, nullptr, nullptr), Msg("compact"));
}

}  // namespace kembar
