// SPDX-License-Identifier: Apache-2.0
// batched_log_history.h — answers many queries about single files from one listing of all files.
//
// After ransomware, a search asks about thousands of files and about their rows, and for a tool
// each query is a call to a node. But an office may have millions of files, so a listing does not
// always pay. It is tried when the single queries of one kind have become many, and it is given up
// once it costs more than they did. So the number of queries is bounded by a small part of the
// files.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "replicator/plan/log_history.h"

namespace kembar {

class BatchedLogHistory final : public LogHistory {
 public:
  static constexpr size_t kSingleQueriesMin = 64;  // before the first listing is tried
  static constexpr size_t kVersionsPerQuery = 64;  // listing so many costs as much as one query

  explicit BatchedLogHistory(LogHistory* log) : log_(log) {}

  Status Versions(const HistoryQuery& query, const Each& each) override;
  Status Records(uint64_t after, uint64_t to, const Each& each) override {
    return log_->Records(after, to, each);
  }
  Result<std::vector<NeededDocument>> Documents(const std::string& package,
                                                uint64_t as_of) override {
    return log_->Documents(package, as_of);
  }
  Result<uint64_t> IndexAt(int64_t time_us, uint64_t last) override {
    return log_->IndexAt(time_us, last);
  }

 private:
  struct Listing {
    size_t queries = 0;
    size_t try_at = kSingleQueriesMin;
    bool complete = false;
    std::vector<LoggedVersion> versions;  // in the order of the log's answer
    std::vector<size_t> by_item;          // their positions
  };
  Status TryToList(const HistoryQuery& all, Listing* listing);

  LogHistory* const log_;
  size_t bytes_left_ = size_t{64} << 20;  // for all listings together
  std::map<HistoryQuery, Listing> listings_;
};

}  // namespace kembar
