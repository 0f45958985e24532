// SPDX-License-Identifier: Apache-2.0
#include "replicator/health/past_captures.h"

#include <algorithm>
#include <map>
#include <optional>

#include "replicator/health/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// 0: the first copy is not finished. An agent of version 0.1.0 does not say that.
int64_t MomentOfPastReport(const PastVersion& version) {
  if (version.deleted) return 0;
  const std::optional<CaptureReport> report = DecodeCaptureReport(version.payload);
  if (!report) return version.time_us;
  if (report->until_us == 0) return 0;
  return std::min(report->until_us, version.time_us - report->behind_ms * 1'000);
}

// A capture claims its source before it records anything, and reports only later. But `status`
// does not show one that has left nothing else, so a claim does not count beside a known capture.
Result<std::vector<std::string>> CapturesNotRetired(LogPast* log, uint64_t last) {
  std::map<std::string, uint64_t> reported;
  for (const std::string prefix :
       {kTroublePrefix, kProgressPrefix, kWriterPrefix, kRetiredPrefix}) {
    RETURN_IF_ERROR(log->Versions({kNoPackage, prefix, last}, [&](const PastVersion& version) {
      std::string source = version.item.substr(prefix.size());
      if (version.deleted || (prefix == kWriterPrefix && !source.ends_with("/claim"))) return true;
      if (prefix == kWriterPrefix) {
        source.resize(source.rfind('/'));
        const std::string kind = source.substr(0, source.find('/') + 1);
        const auto known = reported.lower_bound(kind);
        if (known != reported.end() && known->first.starts_with(kind)) return true;
      }
      uint64_t& index = reported[source];
      if (prefix == kProgressPrefix) index = version.index;
      if (prefix == kRetiredPrefix && index < version.index) reported.erase(source);
      return true;
    }));
  }
  std::vector<std::string> sources;
  for (const auto& [source, index] : reported) {
    if (source.starts_with(kDatabaseSources) || source.starts_with(kDocumentsSources)) {
      sources.push_back(source);
    }
  }
  return sources;
}

// The report that ends a first copy comes a little after its last file.
Result<bool> OnlyItsReportFollows(LogPast* log, const std::string& source, uint64_t as_of,
                                  uint64_t last) {
  const std::string report = kProgressPrefix + source, canary = DocumentItem(kCanaryFile);
  bool reported = false;
  RETURN_IF_ERROR(log->Records(as_of, last, [&](const PastVersion& record) {
    reported =
        record.package == kNoPackage && record.item == report && MomentOfPastReport(record) != 0;
    const bool copies = record.source == source && IsDocument(record.item) && record.item != canary;
    return !reported && !copies;
  }));
  return reported;
}

}  // namespace

Result<PastCaptures> FindPastCaptures(LogPast* log, uint64_t as_of, uint64_t last) {
  const auto lower = [](auto* least, auto value) {
    if (*least == 0 || value < *least) *least = value;
  };
  bool has_schema = false;  // the first copy of a database ends with it
  RETURN_IF_ERROR(log->Versions({kNoPackage, kPostDataItem, as_of}, [&](const PastVersion& one) {
    has_schema = !one.deleted;
    return false;
  }));
  PastCaptures copies;
  ASSIGN_OR_RETURN(const std::vector<std::string> sources, CapturesNotRetired(log, last));
  for (const std::string& source : sources) {
    const bool is_folder = source.starts_with(kDocumentsSources);
    const PastQuery reports{kNoPackage, kProgressPrefix + source, as_of, /*older=*/true,
                            /*with_payload=*/true};
    bool finished = false;
    RETURN_IF_ERROR(log->Versions(reports, [&](const PastVersion& report) {
      if (report.item != reports.prefix) return false;
      const int64_t until_us = MomentOfPastReport(report);
      finished = until_us != 0;
      if (finished) lower(&copies.until_us, until_us);
      if (finished && is_folder) lower(&copies.folders_reported_at, report.index);
      return !finished;
    }));
    if (is_folder && !finished) {
      ASSIGN_OR_RETURN(finished, OnlyItsReportFollows(log, source, as_of, last));
    }
    if (!(is_folder ? finished : has_schema)) copies.unfinished.push_back(source);
  }
  return copies;
}

}  // namespace kembar
