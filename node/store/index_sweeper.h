// SPDX-License-Identifier: Apache-2.0
// index_sweeper.h — compacts away the tombstones of deleted items in the index's families `newest`.
//
// RocksDB keeps a deleted key as a tombstone, and every scan steps over it, until a compaction
// happens to reach it. In a small or quiet database that may take years. So these families are
// compacted when tombstones have become a large share of them. Then a scan costs what the living
// items cost, and each deletion pays for rewriting a few entries.
//
// Thread-safety: any thread.
#pragma once

#include <atomic>
#include <cstdint>

#include "node/service/workers.h"
#include "node/store/rocks_database.h"

namespace kembar {

class IndexSweeper {
 public:
  static constexpr uint64_t kTombstonesMin = 5'000;  // fewer cost a scan no noticeable time

  // The database must outlive this object.
  explicit IndexSweeper(RocksDatabase* db) : db_(db) {}
  ~IndexSweeper() { stopping_ = true; }

  // Says that so many items were deleted. It does not wait for the sweep.
  void NoteDeleted(uint64_t items);

 private:
  void SweepIfDue();
  Status Sweep(Family family);

  RocksDatabase* const db_;
  // The deletions since the last check. The first one after a start causes a check, because the
  // tombstones of earlier runs count too.
  std::atomic<uint64_t> unseen_ = kTombstonesMin - 1;
  std::atomic<bool> stopping_ = false;      // it also ends a compaction
  Workers::Clock::time_point rests_until_;  // only thread_ uses it
  EventLoop thread_{"kembar-sweep"};
};

}  // namespace kembar
