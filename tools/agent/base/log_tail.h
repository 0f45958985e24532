// SPDX-License-Identifier: Apache-2.0
// log_tail.h — takes the answers of one call that reads a growing log to its end, and notices
// whether a failover has cut off what was read before.
//
// Each answer names the commit index of its own time. The reading ends at that of the first one.
// So it ends although others go on committing, and never within a batch.
//
// Thread-safety: none.
#pragma once

#include <cstdint>
#include <functional>

#include "kembar/v1/log.pb.h"

namespace kembar::agent {

struct LastRead {
  uint64_t index = 0;
  int64_t time_us = 0;
};

class TailReading {
 public:
  // The call must begin at or before `last`, unless its index is 0. Take moves it on.
  explicit TailReading(LastRead* last) : last_(*last) {}

  // Returns whether more answers are needed.
  bool Take(const v1::ReadResponse& answer, const std::function<void(const v1::Record&)>& each) {
    if (end_ == 0) end_ = answer.commit_index();
    for (const v1::Record& record : answer.records()) {
      replaced_ = record.index() == last_.index && record.time_us() != last_.time_us;
      if (replaced_ || record.index() > end_) return false;
      each(record);
      if (record.index() > last_.index) last_ = {record.index(), record.time_us()};
      if (record.index() == end_) return false;
    }
    return true;
  }
  // Call it after the last answer.
  bool WasCut() const { return replaced_ || end_ < last_.index; }

 private:
  LastRead& last_;
  uint64_t end_ = 0;
  bool replaced_ = false;  // the log has another record in the place of the last one
};

}  // namespace kembar::agent
