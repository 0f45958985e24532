// SPDX-License-Identifier: Apache-2.0
// standby_position.h — the log's last transaction that a standby database has.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replicator/base/decimal.h"
#include "tools/common/history/captured.h"
#include "tools/common/history/utc_time.h"

namespace kembar::history {

// The boundary of the log up to which the database is complete. Two offices that were set up alike
// can have an equal index and LSN, so the time of the commit counts, too.
struct StandbyPosition {
  // Of kembar.sink_position.
  static constexpr char kColumns[] = "log_index, lsn, committed, source";

  uint64_t index = 0;  // 0: no standby of this source has filled the database, or it was promoted
  std::string lsn;
  int64_t time_us = 0;
  std::string source;

  static StandbyPosition Of(const TransactionBoundary& boundary) {
    return {boundary.index, capture::FormatLsn(boundary.marker.lsn), boundary.time_us,
            boundary.source};
  }
  static StandbyPosition OfRow(const std::vector<std::optional<std::string>>& row) {
    StandbyPosition position{.lsn = row.at(1).value_or(""),
                             .time_us = UtcTimeUs(row.at(2).value_or("")),
                             .source = row.at(3).value_or("")};
    ReadNumber(row.at(0).value_or(""), &position.index);
    return position;
  }
  bool operator==(const StandbyPosition&) const = default;
};

}  // namespace kembar::history
