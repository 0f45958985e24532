// SPDX-License-Identifier: Apache-2.0
// cached_log_history.h — saves queries to a LogHistory during one search. For a tool, each query is
// a call to a node. The history up to a given record does not change.
//
// A search repeats most of its queries for each damaged file, so short answers are remembered.
//
// After ransomware, it asks about thousands of files and about their rows, which one listing of all
// files can answer. But an office may have millions of files. So a listing is tried when the single
// queries of one kind have become many, and it is given up once it costs more than they did.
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

class CachedLogHistory final : public LogHistory {
 public:
  static constexpr size_t kAnswerBytesMax = 16'384;
  static constexpr size_t kAnswersMax = 1'024;
  static constexpr size_t kSingleQueriesMin = 64;  // before the first listing is tried
  static constexpr size_t kVersionsPerQuery = 64;  // listing so many costs as much as one query

  explicit CachedLogHistory(LogHistory* log) : log_(log) {}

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
  using Answer = std::vector<LoggedVersion>;  // in the order of the log's answer
  struct Listing {
    size_t queries = 0;
    size_t try_at = kSingleQueriesMin;
    bool complete = false;
    Answer versions;
    std::vector<size_t> by_item;  // their positions
  };
  Status AskAndRemember(const HistoryQuery& query, const Each& each);
  Status TryToList(const HistoryQuery& all, Listing* listing);

  LogHistory* const log_;
  std::map<HistoryQuery, Answer> answers_;
  size_t bytes_left_ = size_t{64} << 20;  // for all listings together
  std::map<HistoryQuery, Listing> listings_;
};

}  // namespace kembar
