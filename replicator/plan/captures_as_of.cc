// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/captures_as_of.h"

#include <algorithm>
#include <map>
#include <optional>

#include "replicator/health/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

// 0: the initial sync is not finished. An agent of version 0.1.0 does not say that.
int64_t RecoveryPointOfReport(const LoggedVersion& version) {
  if (version.deleted) return 0;
  const std::optional<CaptureReport> report = DecodeCaptureReport(version.payload);
  if (!report) return version.time_us;
  if (report->until_us == 0) return 0;
  return std::min(report->until_us, version.time_us - report->behind_ms * 1'000);
}

Result<CaptureSigns> AskForSigns(LogHistory* log, uint64_t last) {
  CaptureSigns signs;
  for (const char* prefix : CaptureSigns::kPrefixes) {
    RETURN_IF_ERROR(log->Versions({kNoPackage, prefix, last}, [&](const LoggedVersion& version) {
      if (!version.deleted) signs.Add(version.item, version.index);
      return true;
    }));
  }
  return signs;
}

// The report that ends an initial sync comes a little after its last file.
Result<bool> OnlyItsReportFollows(LogHistory* log, const std::string& source, uint64_t as_of,
                                  uint64_t last) {
  const std::string report = kProgressPrefix + source, canary = DocumentItem(kCanaryFile);
  bool reported = false;
  RETURN_IF_ERROR(log->Records(as_of, last, [&](const LoggedVersion& record) {
    reported =
        record.package == kNoPackage && record.item == report && RecoveryPointOfReport(record) != 0;
    const bool copies = record.source == source && IsDocument(record.item) && record.item != canary;
    return !reported && !copies;
  }));
  return reported;
}

// The first transaction of a database leaves out a table that could not be read then.
Result<bool> WereAllTablesRead(LogHistory* log, uint64_t as_of) {
  bool begun = false, ended = false;
  const auto find = [&](const char* prefix, bool* found) {
    return log->Versions({kNoPackage, prefix, as_of}, [found](const LoggedVersion&) {
      *found = true;
      return false;
    });
  };
  RETURN_IF_ERROR(find(kTransactionPartPrefix, &begun));
  RETURN_IF_ERROR(find(kTransactionPrefix, &ended));
  if (begun && !ended) return false;  // no restore brings a part of that transaction
  bool all = true;
  const HistoryQuery tables{kNoPackage, kTablePrefix, as_of, /*older=*/false,
                            /*with_payload=*/true};
  RETURN_IF_ERROR(log->Versions(tables, [&all](const LoggedVersion& one) {
    all = all && !AwaitsCopy(one.payload);
    return all;
  }));
  return all;
}

}  // namespace

bool AwaitsCopy(std::string_view table) {
  const Result<capture::TableShape> shape = capture::DecodeTable(table);  // a deletion has none
  return shape.ok() && shape->storage.empty() && shape->identity.table != 0;
}

void CaptureSigns::Add(const std::string& item, uint64_t index) {
  const ItemName name = ParseItem(item);
  const std::string source =
      item.starts_with(kWriterPrefix) ? SourceOfWriterItem(item, WriterItem::kClaim) : name.key;
  if (!source.starts_with(kDatabaseSources) && !source.starts_with(kDocumentsSources)) return;
  Signs& signs = signs_[source];
  uint64_t& newest = name.kind == ItemKind::kRetired ? signs.retired : signs.last;
  newest = std::max(newest, index);
  if (name.kind == ItemKind::kProgress) signs.report = index;
}

std::map<std::string, uint64_t> CaptureSigns::Reports() const {
  std::map<std::string, uint64_t> reports;
  for (const auto& [source, signs] : signs_) {
    if (!IsRetired(source, signs.last)) reports[source] = signs.report;
  }
  return reports;
}

bool CaptureSigns::IsRetired(const std::string& source, uint64_t last_sign) const {
  return signs_.contains(source) && signs_.at(source).retired > last_sign;
}

Result<CapturesAsOf> FindCapturesAsOf(LogHistory* log, uint64_t as_of, uint64_t last) {
  const auto lower = [](auto* least, auto value) {
    if (*least == 0 || value < *least) *least = value;
  };
  bool has_schema = false;  // the initial sync of a database ends with it
  RETURN_IF_ERROR(log->Versions({kNoPackage, kPostDataItem, as_of}, [&](const LoggedVersion& one) {
    has_schema = !one.deleted;
    return false;
  }));
  CapturesAsOf copies;
  ASSIGN_OR_RETURN(const CaptureSigns signs, AskForSigns(log, last));
  for (const auto& [source, newest_report] : signs.Reports()) {
    const bool is_folder = source.starts_with(kDocumentsSources);
    HistoryQuery reports{kNoPackage, kProgressPrefix + source, as_of, /*older=*/false,
                         /*with_payload=*/true};
    bool finished = false;
    const auto take = [&](const LoggedVersion& report) {
      if (report.item != reports.prefix) return false;
      const int64_t until_us = RecoveryPointOfReport(report);
      finished = until_us != 0;
      if (finished) lower(&copies.until_us, until_us);
      if (finished && is_folder) lower(&copies.folders_reported_at, report.index);
      return !finished;
    };
    // The newest report mostly tells it. A node would read a thousand older ones for one answer.
    RETURN_IF_ERROR(log->Versions(reports, take));
    reports.older = true;
    if (!finished) RETURN_IF_ERROR(log->Versions(reports, take));
    if (!finished) {
      ASSIGN_OR_RETURN(finished, is_folder ? OnlyItsReportFollows(log, source, as_of, last)
                                           : WereAllTablesRead(log, as_of));
    }
    if (!finished || (!is_folder && !has_schema)) copies.unfinished.push_back(source);
  }
  return copies;
}

}  // namespace kembar
