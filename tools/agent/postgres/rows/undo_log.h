// SPDX-License-Identifier: Apache-2.0
// undo_log.h — rolls the agent's CapturedState back to a record of the log.
//
// That memory is ahead of the log while batches are on their way. When a session fails, nobody
// knows which of them will arrive. So the next session goes back to the last acknowledged boundary,
// and reads only the records after it.
//
// Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "replicator/schema/database_items.h"

namespace kembar::agent {

class UndoLog {
 public:
  struct Point {
    uint64_t index = 0;
    capture::Marker marker;  // the payload of that record
  };
  // After more changes without an acknowledged boundary, it is cheaper to list all rows again.
  static constexpr size_t kStepsMax = 100'000;

  // `step` takes one change back.
  template <class Step>
  void Add(Step step) {
    if (steps_.size() == kStepsMax) *this = {};
    if (point_ || !marks_.empty()) steps_.emplace_back(std::move(step));
  }
  // The memory now equals the log after so many batches of this session. The last has this marker.
  void Mark(uint64_t batches, const capture::Marker& marker) {
    if (!marks_.empty() && marks_.back().batches == batches) marks_.pop_back();
    marks_.push_back({batches, settled_ + steps_.size(), marker});
  }
  // The log has acknowledged so many batches, and the last one ends at this index.
  void Settle(uint64_t batches, uint64_t index) {
    for (; !marks_.empty() && marks_.front().batches <= batches; marks_.pop_front()) {
      if (marks_.front().batches < batches) continue;
      point_ = Point{index, marks_.front().marker};
      for (; settled_ < marks_.front().steps; ++settled_) steps_.pop_front();
    }
  }
  // Returns the record that the memory now equals. Nothing: the memory is of no use.
  std::optional<Point> Rewind() {
    for (; !steps_.empty(); steps_.pop_back()) steps_.back()();
    marks_.clear();
    return point_;
  }

 private:
  struct Marked {
    uint64_t batches, steps;
    capture::Marker marker;
  };
  std::deque<std::function<void()>> steps_;
  uint64_t settled_ = 0;  // how many steps came before these
  std::deque<Marked> marks_;
  std::optional<Point> point_;
};

}  // namespace kembar::agent
