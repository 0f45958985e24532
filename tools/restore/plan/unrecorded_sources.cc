// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/plan/unrecorded_sources.h"

#include <algorithm>
#include <map>
#include <vector>

#include "replicator/base/cause.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/incident.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"
#include "tools/common/history/captured.h"

namespace kembar::restore {
namespace {

// For each source that is not retired, the time up to which its reports say that all is recorded.
Result<std::map<std::string, int64_t>> ReadRecordedUntil(LogHistory* history, uint64_t last) {
  std::map<std::string, int64_t> until_us;
  const HistoryQuery query{kNoPackage, kProgressPrefix, last, /*older=*/false,
                           /*with_payload=*/true};
  RETURN_IF_ERROR(history->Versions(query, [&until_us](const LoggedVersion& one) {
    // A directory's report may carry a database's report too, so a source can have several, and the
    // newest counts. `behind_ms` is the lag at the record's time. `until_us` 0: no proof yet.
    CarriedReports reports = DecodeCarriedReports(one.item, one.payload);
    reports[ParseItem(one.item).key] = DecodeCaptureReport(one.payload).value_or(CaptureReport());
    for (const auto& [source, report] : reports) {
      const int64_t its_us = report.until_us == 0 ? 0 : one.time_us - report.behind_ms * 1'000;
      until_us[source] = std::max(until_us[source], its_us);
    }
    return true;
  }));
  RETURN_IF_ERROR(
      history->Versions({kNoPackage, kRetiredPrefix, last}, [&](const LoggedVersion& one) {
        const auto source = until_us.find(ParseItem(one.item).key);
        if (!one.deleted && source != until_us.end() && one.time_us >= source->second)
          until_us.erase(source);
        return true;
      }));
  return until_us;
}

// Whether an item with this prefix has had an alarm that `counts` at any time after `since_us`. A
// takeover stops the agent, which then says something else.
Result<bool> HadAlarmSince(LogHistory* history, const std::string& prefix, uint64_t last,
                           int64_t since_us, bool (*counts)(const Alarm&)) {
  std::vector<std::string> items;
  RETURN_IF_ERROR(history->Versions({kNoPackage, prefix, last}, [&](const LoggedVersion& one) {
    if (prefix.ends_with('/') || one.item == prefix) items.push_back(one.item);
    return true;
  }));
  bool had = false;
  for (const std::string& item : items) {
    const HistoryQuery query{kNoPackage, item, last, /*older=*/true, /*with_payload=*/true};
    RETURN_IF_ERROR(history->Versions(query, [&](const LoggedVersion& one) {
      if (one.item != item || one.time_us <= since_us) return false;
      if (one.deleted) return true;
      for (const Alarm& alarm : DecodeTrouble(one.payload, "")) had = had || counts(alarm);
      return !had;
    }));
  }
  return had;
}

}  // namespace

bool BlocksRecording(const Alarm& alarm) {
  return alarm.condition == Condition::kCaptureBlocked && alarm.cause != Cause::kDeletionsHeld;
}

Result<std::set<std::string>> FindUnrecordedSources(history::LogReader* history, uint64_t last) {
  ASSIGN_OR_RETURN(const auto recorded, ReadRecordedUntil(history, last));
  ASSIGN_OR_RETURN(const IncidentRegistry registry,
                   history::ReadIncidents(history, history::AtIndex(last)));
  const auto stops = [](const Alarm& one) {
    return one.condition == Condition::kCaptureFails || BlocksRecording(one);
  };
  const auto refuses = [](const Alarm& one) { return one.condition == Condition::kWriterRefused; };
  std::set<std::string> sources;
  for (const auto& [source, until_us] : recorded) {
    for (const Incident& one : registry.All(source)) {
      if (one.end && one.end->time_us <= until_us) continue;
      if (StopsCapture(one.kind)) sources.insert(source);
    }
    ASSIGN_OR_RETURN(const bool fails,
                     HadAlarmSince(history, kTroublePrefix + source, last, until_us, stops));
    ASSIGN_OR_RETURN(const bool refused, HadAlarmSince(history, kRefusedPrefix + source + "/", last,
                                                       until_us, refuses));
    if (fails || refused) sources.insert(source);
  }
  return sources;
}

}  // namespace kembar::restore
