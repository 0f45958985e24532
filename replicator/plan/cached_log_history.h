// SPDX-License-Identifier: Apache-2.0
// cached_log_history.h — remembers short answers of a LogHistory during one search.
//
// The search for a restore's shortfall repeats most of its queries for each damaged file, and for a
// tool each query is a call to a node. The history up to a given record does not change.
//
// Pure. Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "replicator/plan/log_history.h"

namespace kembar {

class CachedLogHistory final : public LogHistory {
 public:
  static constexpr size_t kAnswerBytesMax = 16'384;
  static constexpr size_t kAnswersMax = 1'024;

  explicit CachedLogHistory(LogHistory* log) : log_(log) {}

  Status Versions(const HistoryQuery& query, const Each& each) override {
    if (const auto known = answers_.find(query); known != answers_.end()) {
      const Answer copy = known->second;  // `each` may query too, and so empty the cache
      for (const LoggedVersion& one : copy) {
        if (!each(one)) break;
      }
      return {};
    }
    Answer answer;
    size_t bytes = 0;
    bool keeps = query.as_of != kNewestRecord;
    RETURN_IF_ERROR(log_->Versions(query, [&](const LoggedVersion& one) {
      bytes += sizeof one + one.item.size() + one.payload.size();
      const bool goes_on = each(one);
      keeps = keeps && goes_on && bytes <= kAnswerBytesMax;
      if (keeps) answer.push_back(one);
      return goes_on;
    }));
    if (!keeps) return {};
    if (answers_.size() >= kAnswersMax) answers_.clear();
    answers_[query] = std::move(answer);
    return {};
  }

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
  using Answer = std::vector<LoggedVersion>;

  LogHistory* const log_;
  std::map<HistoryQuery, Answer> answers_;
};

}  // namespace kembar
