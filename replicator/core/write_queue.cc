// SPDX-License-Identifier: Apache-2.0
#include "replicator/core/write_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace kembar {

void WriteQueue::Add(std::vector<LogWrite> writes) {
  std::move(writes.begin(), writes.end(), std::back_inserter(waiting_));
}

std::vector<LogWrite> WriteQueue::TakeGroup() {
  std::vector<LogWrite> group;
  size_t bytes = 0;
  bool truncates = false;
  while (!waiting_.empty() && bytes < group_bytes_max_) {
    LogWrite& next = waiting_.front();
    truncates |= next.truncate.has_value();
    const bool alone = std::none_of(group.begin(), group.end(), [&](const LogWrite& other) {
      return truncates && other.log == next.log && (other.truncate || next.truncate);
    });
    if (!alone) break;
    if (next.batch) bytes += next.batch->bytes;
    group.push_back(std::move(next));
    waiting_.pop_front();
  }
  return group;
}

std::vector<WriteResult> FinishGroup(const Store& store, std::span<const LogWrite> group,
                                     const Status& status) {
  std::vector<WriteResult> results;
  results.reserve(group.size());
  for (const LogWrite& write : group) {
    WriteResult result{.log = write.log, .status = status};
    if (status.ok() && write.truncate) {
      Result<Recovered> recovered = store.Recover(write.log);
      if (recovered.ok()) {
        result.recovered = *std::move(recovered);
      } else {
        result.status = recovered.status().Prepend(Msg("recover log {}", {write.log}));
      }
    }
    results.push_back(std::move(result));
  }
  return results;
}

}  // namespace kembar
