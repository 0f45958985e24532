// SPDX-License-Identifier: Apache-2.0
// reports.h — what an agent writes into the log to prove that it works: the payloads of the items
// "progress/SOURCE" and "standby/…" (docs/internals/operating-rules.md).
//
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replicator/health/conditions/conditions.h"
#include "replicator/health/evidence/doubt.h"
#include "replicator/health/evidence/upload_backlog.h"

namespace kembar {

inline constexpr size_t kReportedPathMax = 500;  // a longer path is cut

// What is left of the open fill of a takeover (FileFill).
struct FillProgress {
  uint64_t files = 0;
  int64_t seconds = 0;  // 0: not known
  bool lacks_space = false;
};

struct CaptureReport {
  // The records before this report hold all that the source accepted before this time, by the
  // agent's clock. 0: the initial sync is not finished.
  int64_t until_us = 0;
  // How long before this report that was. It is measured without the wall clock, so that a node can
  // correct `until_us` by a clock of its own.
  int64_t behind_ms = 0;
  int64_t slack_s = 0;         // how far the capture may be behind when all is well
  uint64_t copied = 0;         // rows or files of the initial sync that are done
  uint64_t to_copy = 0;        // how many there are; 0: not known
  std::string waits_for = {};  // the file that delays the recovery point, percent-encoded; or empty
  // Contents may have left a directory unrecorded up to this time, into a row or another directory.
  // So `until_us` counts for the whole log only when all other captures have come so far.
  int64_t departed_us = 0;
  UploadBacklog backlog = {};
  LastWrite wrote = {};
  SourceDoubt doubt = {};  // `until_us` keeps its limit already, so that older nodes keep it too
  std::optional<FillProgress> fill = {};
};
// The report of a directory can carry that of a database, so that one record serves both. Such a
// report counts only if the same agent has written the database's last own report.
using CarriedReports = std::map<std::string, CaptureReport>;  // by source
// An agent writes a database's own report at least this often. So a reader's search is short.
inline constexpr int64_t kOwnReportEveryUs = 600'000'000;

std::string EncodeCaptureReport(const CaptureReport& report, const CarriedReports& carried = {});
// Nothing: the payload is empty, as an agent of version 0.1.0 writes it. A payload that cannot be
// read proves no recovery point.
std::optional<CaptureReport> DecodeCaptureReport(std::string_view payload);
// The reports that a version of this item carries. Those that name no recovery point are left out.
CarriedReports DecodeCarriedReports(std::string_view item, std::string_view payload);
// The report of a source in a version of this item: its own one, or a carried one.
std::optional<CaptureReport> DecodeReportOf(const std::string& source, std::string_view item,
                                            std::string_view payload);

// Whether a capture with this alarm may lack data, although it makes progress.
bool MeansDataIsLacking(Condition condition);

struct StandbyHeartbeat {
  int64_t every_s = 0;  // the next report follows after this time
  std::vector<Alarm> alarms = {};
};
std::string EncodeStandbyHeartbeat(const StandbyHeartbeat& heartbeat);
// Never fails: a payload that cannot be read gives an alarm.
StandbyHeartbeat DecodeStandbyHeartbeat(std::string_view payload, const std::string& standby);

}  // namespace kembar
