// SPDX-License-Identifier: Apache-2.0
// late_commits.h — a time after --as-of is one of arrival in the log. After an outage, commits from
// before that time arrive later, so a restore as of that time lacks them.
//
// Thread-safety: the function uses the reader that it is given.
#pragma once

#include <cstdint>

#include "tools/common/history/log_reader.h"

namespace kembar::restore {

// `index` is the last record that had arrived at `time_us`. kPrecondition: a later record has a
// commit of the application from before that time. The hint names the record that has them all.
Status CheckNoLateCommits(history::LogReader* log, int64_t time_us, uint64_t index);

}  // namespace kembar::restore
