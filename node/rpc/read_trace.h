// SPDX-License-Identifier: Apache-2.0
// read_trace.h — an audit trail in the journal: one line for each caller, log and hour with a read
// of contents or rows. Agents count too, because a person can use an agent's certificate.
//
// Thread-safety: TraceReading from any thread. The rest is pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace kembar {

// Who has read which log in the present hour of the wall clock.
class ReadersOfHour {
 public:
  // With more, all are forgotten. So a line may come twice, but none is left out.
  static constexpr size_t kReadersMax = 20'000;

  // Returns whether this reading needs a line.
  bool Add(const std::string& caller, const std::string& log, int64_t now_us);

 private:
  int64_t hour_ = 0;
  std::set<std::pair<std::string, std::string>> readers_;
};

// Whether all items that begin with `prefix` in this package are Kembar's orders and reports.
bool IsOnlyBookkeeping(std::string_view package, std::string_view prefix);

// Logs "data_read caller=CALLER log=LOG", unless this hour has that line.
void TraceReading(const std::string& caller, const std::string& log);

}  // namespace kembar
