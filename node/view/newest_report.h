// SPDX-License-Identifier: Apache-2.0
// newest_report.h — finds the record with the newest report of a capture. For a database, that may
// be a report of a directory which carries it (replicator/health/evidence/reports.h).
//
// Thread-safety: any thread.
#pragma once

#include <cstdint>
#include <string>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/store.h"

namespace kembar {

// The index of that record, up to `as_of`; 0: the capture has not reported. If a record that
// carries the report is damaged, an earlier one is found.
Result<uint64_t> NewestReportOf(const Store& store, const std::string& log,
                                const std::string& source, uint64_t as_of);

// The recovery point that a report names, by the clock of the primary that took it at `taken_us`.
int64_t RecoveryPointIn(const CaptureReport& report, int64_t taken_us);

}  // namespace kembar
