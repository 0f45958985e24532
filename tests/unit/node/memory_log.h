// SPDX-License-Identifier: Apache-2.0
// memory_log.h — a log in a MemoryStore, for tests of code that reads a log.
//
// Thread-safety: none; used by the test's thread.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "tests/memory_store.h"
#include "tests/unit/assert_ok.h"

namespace kembar {

// A store that counts its reads, and can hide a package from its index.
class WatchedStore final : public MemoryStore {
 public:
  using MemoryStore::MemoryStore;
  Result<FrameBatch> Read(const std::string& log, uint64_t from, uint64_t to,
                          size_t bytes_max) const override {
    ++reads;
    return MemoryStore::Read(log, from, to, bytes_max);
  }
  Status Pick(const std::string& log, std::span<const uint64_t> indices,
              const FrameVisitor& each) const override {
    picked.insert(picked.end(), indices.begin(), indices.end());
    return MemoryStore::Pick(log, indices, each);
  }
  Status VisitItems(const std::string& log, const ItemRange& range,
                    const ItemVisitor& each) const override {
    ++visits;
    return MemoryStore::VisitItems(log, range, [&](const ItemVersion& version) {
      return version.package == hidden_package ? Visit::kNext : each(version);
    });
  }
  Status VisitPositions(const std::string& log, const PositionVisitor& each) const override {
    return MemoryStore::VisitPositions(log, [&](const std::string& source, const auto& batch) {
      if (source != hidden_source) each(source, batch);
    });
  }
  Status MarkStale() override {
    stale = true;
    return MemoryStore::MarkStale();
  }
  std::string hidden_package, hidden_source;
  bool stale = false;
  mutable uint64_t reads = 0;
  mutable std::atomic<uint64_t> visits = 0;
  mutable std::vector<uint64_t> picked;
};

// A base class for test fixtures.
class MemoryLog {
 protected:
  static constexpr char kLog[] = "tebo";
  static constexpr int64_t kSecond = 1'000'000;

  // Sets index, epoch and time. The record at index i has the time i seconds.
  void AppendRecord(Record record) {
    record.index = ++last_;
    record.epoch = 1;
    record.time_us = time_us_ = time_us_ + kSecond;
    auto batch = std::make_shared<FrameBatch>();
    batch->first_index = record.index;
    batch->prev_root = frontier_.Root();
    batch->frames.push_back(EncodeRecord(record));
    batch->bytes = batch->frames.back().size();
    LogWrite write;
    write.log = kLog;
    frontier_.Append(merkle::HashLeaf(batch->frames.back()), &write.nodes);
    batch->root = frontier_.Root();
    write.batch = std::move(batch);
    const Status written = store_.Write(std::span(&write, 1));
    ASSERT_OK(written);
  }

  WatchedStore store_{"uuid"};
  merkle::Frontier frontier_;
  uint64_t last_ = 0;
  int64_t time_us_ = 0;
};

}  // namespace kembar
