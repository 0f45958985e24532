// SPDX-License-Identifier: Apache-2.0
// refill_check.h — decides whether a warm standby database can be refilled at a boundary.
//
// A migration reaches the log in steps: the new columns, their SQL, and the copy of the changed
// tables. A filling that comes too early replaces whole tables by ones that lack columns or rows.
//
// Thread-safety: none.
#pragma once

#include <optional>

#include "tools/common/history/captured.h"

namespace kembar::restore {

class RefillCheck {
 public:
  // `before` is what the database holds. It must outlive this object.
  RefillCheck(history::LogReader* log, const history::CapturedDatabase* before, bool sql_to_come)
      : log_(log), before_(before), sql_to_come_(sql_to_come) {}

  // True: the log has the awaited SQL at that boundary, and it knows all values.
  Result<bool> IsReady(const history::CapturedDatabase& now);

 private:
  history::LogReader* const log_;
  const history::CapturedDatabase* const before_;
  const bool sql_to_come_;
  std::optional<history::CapturedDatabase>
      unknown_at_;  // the last boundary at which unknown values were found
};

}  // namespace kembar::restore
