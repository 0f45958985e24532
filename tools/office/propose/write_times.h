// SPDX-License-Identifier: Apache-2.0
// write_times.h — whether rows were written together with the rows that their numbers name.
//
// A clock is a column of times, the transaction that has written a row, or the time of a file. A
// row agrees if the row that it names is the nearest of its whole table by such a clock. Tables
// that merely grow at the same pace drift apart, and a bulk load gives all rows one time. Neither
// agrees. It is evidence only if at least 8 values agree, and at least 85 % of those tried.
//
// Thread-safety: a WriteTimes belongs to one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tools/office/propose/fields.h"

namespace kembar::propose {

struct TimeCorrelation {
  bool proves = false;
  std::string why = {};
  std::vector<bool> agrees = {};  // for each row of the sample, if it proves
};

class WriteTimes {
 public:
  explicit WriteTimes(Fields* fields) : fields_(fields) {}

  // Reads the clocks of the target's table once. A failure proves nothing, and shows in status().
  const TimeCorrelation& Compare(const Field& field, const Field& target);
  // Names the files of the rows with these ids. The paths must outlive this object.
  void NoteFiles(const Field& target, std::vector<std::pair<int64_t, const std::string*>> files);
  const Status& status() const { return status_; }

 private:
  enum class ClockKind : uint8_t { kWriter, kColumn, kFile };
  struct Clock {
    ClockKind kind = ClockKind::kColumn;
    std::vector<std::pair<int64_t, int64_t>> ticks = {};  // time and id, sorted
  };
  const std::vector<Clock>& ClocksOf(const Field& target);
  static TimeCorrelation Agreeing(const Field& field, const std::vector<Value>& times,
                                  const Clock& clock, int64_t shift_s, double needed);

  Fields* const fields_;
  Status status_;
  uint64_t rows_read_ = 0;
  std::map<const Field*, std::vector<Clock>> clocks_;
  std::map<const Field*, std::vector<std::pair<int64_t, const std::string*>>> files_;
  std::map<std::pair<const Field*, const Field*>, TimeCorrelation> compared_;
};

}  // namespace kembar::propose
