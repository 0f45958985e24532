// SPDX-License-Identifier: Apache-2.0
// drill_records.h — what the earlier drills of a log mean for the next drill, and for a takeover.
//
// Thread-safety: none. Only ReadDrillRecords is not pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "replicator/health/evidence/drill.h"
#include "tools/common/client/log_handle.h"
#include "tools/common/history/drills.h"
#include "tools/office/rebuild/agenda.h"

namespace kembar::office {

using history::DrillRecords;
Result<DrillRecords> ReadDrillRecords(const client::LogHandle& handle);

// After a failure, the next drill restores all files, and no sample.
bool HasFailedDrill(const DrillRecords& drill_records);

struct TakeoverTime {
  std::optional<double> seconds;  // without warm standbys; unset: it is not known
  Msg text;
  std::optional<double> open_seconds = {};  // with --wait-for open, if that is worth a look
};
TakeoverTime ExpectTakeoverTime(const DrillRecords& drill_records, const TakeoverFacts& facts);

// What the last drill and the last rehearsal at this site have found, if they have failed.
std::vector<Msg> WarningsOfDrills(const DrillRecords& drill_records, const std::string& site);

}  // namespace kembar::office
