// SPDX-License-Identifier: Apache-2.0
// drills.h — reads the drills and rehearsals that a log has recorded.
//
// Thread-safety: functions use the reader they are given.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "replicator/health/evidence/drill.h"
#include "tools/common/history/log_reader.h"

namespace kembar::history {

using DrillRecords = std::map<uint64_t, Drill>;  // by the index of the record
Result<DrillRecords> ReadDrills(LogReader* log);

struct RehearsalNote {
  Msg text;
  bool is_reassuring = false;  // the rehearsal has passed, and with the same schema
};
// Says when SPSE was last rehearsed at `site`, or at any site if that is empty, and whether the
// schema at `as_of` is another one. If the log cannot be read, it says that.
RehearsalNote DescribeLastRehearsal(const LogReader& log, const std::string& site,
                                    const v1::AsOf& as_of);

}  // namespace kembar::history
