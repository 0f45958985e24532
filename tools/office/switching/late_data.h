// SPDX-License-Identifier: Apache-2.0
// late_data.h — reads, extends and shows the list of data that a takeover has missed
// (docs/internals/recovery.md).
//
// Thread-safety: none.
#pragma once

#include <vector>

#include "replicator/health/recovery/takeovers.h"
#include "replicator/plan/log_history.h"
#include "replicator/text/package_label.h"
#include "tools/office/switching/quarantine.h"

namespace kembar::office {

Result<TakeoverHistory> ReadTakeoverHistory(const client::LogHandle& handle, ReadRules rules = {});
// Appends the find, unless the log has it as it is. `history` gets it in any case.
Status RecordLateFind(const client::LogHandle& handle, const LateFind& find,
                      TakeoverHistory* history);

// The rows and files of these quarantines that SPSE lacks.
std::vector<LateFind> FindsOfQuarantines(const std::vector<QuarantinedRecords>& quarantines,
                                         const NewestItems& items);
// Records them for the quarantines of `site` (empty: of all), so that every outage report names
// them. A quarantine stays, so a failure is only a warning.
void RecordQuarantines(const client::LogHandle& handle, const std::string& site);

// Lines for people; empty: nothing came too late. If `only` names a package, it lists no other.
Msg LateText(const TakeoverHistory& history, const PackageLabels& labels = {},
             const std::string& only = {});
// The same, with the labels that a node has.
Msg LateText(const client::LogHandle& handle, const TakeoverHistory& history,
             const std::string& only = {});
// Sums that list up, because it may be longer than a screen.
Msg LateAboveText(const TakeoverHistory& history);
// Says that the list is unfinished while SPSE may take bids on an old server, and what finishes it.
// Empty: no such server is known.
Msg UnfinishedListText(const client::LogHandle& handle, const TakeoverHistory& history);

}  // namespace kembar::office
