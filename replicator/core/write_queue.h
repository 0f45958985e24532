// SPDX-License-Identifier: Apache-2.0
// write_queue.h — the writes of all logs that wait for the disk, and how they are put into groups.
//
// One Store::Write makes a whole group durable, so that many logs share one fsync. The next group
// grows meanwhile, and the writer takes it when the disk is free.
//
// Thread-safety: none.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "replicator/log/store.h"

namespace kembar {

class WriteQueue {
 public:
  // A group ends with the write that reaches `group_bytes_max`.
  explicit WriteQueue(size_t group_bytes_max) : group_bytes_max_(group_bytes_max) {}

  void Add(std::vector<LogWrite> writes);
  bool empty() const { return waiting_.empty(); }
  // Returns the oldest writes, in order. A write that truncates is the only write of its log in the
  // group. It could not remove records that the same group appends, and FinishGroup must recover
  // the log before any later write.
  std::vector<LogWrite> TakeGroup();

 private:
  const size_t group_bytes_max_;
  std::deque<LogWrite> waiting_;
};

// The result of one LogWrite.
struct WriteResult {
  std::string log;
  Status status;
  std::optional<Recovered> recovered;  // set only after a truncation
};

// To be called when Store::Write(group) has returned `status`, and before the next one. Recovers
// the logs that were truncated.
std::vector<WriteResult> FinishGroup(const Store& store, std::span<const LogWrite> group,
                                     const Status& status);

}  // namespace kembar
