// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/captures_as_of.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/database_items.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

// 0: the initial sync is not finished. An agent of version 0.1.0 writes empty reports, so their
// record's time counts. `until_us` is by the agent's clock, which may be ahead; the record's time
// less the report's age (`behind_ms`) is the same moment by the primary's clock.
int64_t RecoveryPointOfReport(const LoggedVersion& version) {
  if (version.deleted) return 0;
  const std::optional<CaptureReport> report = DecodeCaptureReport(version.payload);
  if (!report) return version.time_us;
  if (report->until_us == 0) return 0;
  return std::min(report->until_us, version.time_us - report->behind_ms * 1'000);
}

using RecordsBySource = std::map<std::string, uint64_t>;

// The databases that are inside their first transaction. No restore brings a part of it.
Result<RecordsBySource> FindOpenFirstTransactions(LogHistory* log, uint64_t as_of) {
  constexpr std::string_view kParts = kTransactionPartPrefix, kBoth = "transaction";
  static_assert(kParts.starts_with(kBoth) && kParts < kTransactionPrefix &&
                std::string_view(kTransactionPrefix).starts_with(kBoth));
  RecordsBySource open;
  // One listing has both items of a source, sorted by name: first the marker of an unfinished
  // transaction, then that of a finished one. A source with any of the latter is past its first.
  const HistoryQuery parts_then_ends{kNoPackage, std::string(kBoth), as_of};
  RETURN_IF_ERROR(log->Versions(parts_then_ends, [&open](const LoggedVersion& one) {
    const ItemName name = ParseItem(one.item);
    if (!one.deleted && name.kind == ItemKind::kTransactionPart) open[name.key] = one.index;
    if (!one.deleted && name.kind == ItemKind::kTransaction) open.erase(name.key);
    return true;
  }));
  return open;
}

// Adds to `signs` the newest record that shows each capture to exist: its claim, alarm or report.
// It removes the captures that were retired after that. A capture claims its source before it
// records anything. One that cannot begin has only its alarm.
Result<RecordsBySource> FindActiveCaptures(LogHistory* log, uint64_t last, RecordsBySource signs) {
  RecordsBySource retired;
  const auto take = [&](const LoggedVersion& one) {
    const ItemName name = ParseItem(one.item);
    const std::string source = one.item.starts_with(kWriterPrefix)
                                   ? SourceOfWriterItem(one.item, WriterItem::kClaim)
                                   : name.key;
    if (one.deleted) return true;
    uint64_t& newest = (name.kind == ItemKind::kRetired ? retired : signs)[source];
    newest = std::max(newest, one.index);
    return true;
  };
  for (const char* prefix : {kWriterPrefix, kTroublePrefix, kProgressPrefix, kRetiredPrefix})
    RETURN_IF_ERROR(log->Versions({kNoPackage, prefix, last}, take));
  std::erase_if(signs, [&retired](const auto& sign) {
    return retired[sign.first] > sign.second ||
           !(sign.first.starts_with(kDatabaseSources) || sign.first.starts_with(kDocumentsSources));
  });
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

// The first transaction of a database leaves out a table that could not be read then. A table that
// the agent refuses has an alarm instead, and no wait brings it. A damaged record proves nothing.
Result<bool> WereAllTablesRead(LogHistory* log, uint64_t as_of) {
  bool all = true;
  HistoryQuery tables{kNoPackage, kTablePrefix, as_of};
  tables.with_payload = tables.strict = true;
  const Status listed = log->Versions(tables, [&all](const LoggedVersion& one) {
    const auto shape = capture::DecodeTable(one.payload);  // a deletion has none
    // An empty `storage` says that the table awaits a copy (database_items.h).
    all = all && !(shape.ok() && shape->storage.empty() && shape->identity.table != 0);
    return all;
  });
  if (listed.code() != Code::kCorrupt) RETURN_IF_ERROR(listed);
  return all && listed.ok();
}

}  // namespace

Result<CapturesAsOf> FindCapturesAsOf(LogHistory* log, uint64_t as_of, uint64_t last,
                                      uint32_t reports_max) {
  const auto lower = [](auto* least, auto value) {
    if (*least == 0 || value < *least) *least = value;
  };
  bool has_schema = false;  // the initial sync of a database ends with it
  RETURN_IF_ERROR(log->Versions({kNoPackage, kPostDataItem, as_of}, [&](const LoggedVersion& one) {
    has_schema = !one.deleted;
    return false;
  }));
  CapturesAsOf copies;
  ASSIGN_OR_RETURN(const RecordsBySource open, FindOpenFirstTransactions(log, as_of));
  ASSIGN_OR_RETURN(const RecordsBySource active, FindActiveCaptures(log, last, open));
  for (const auto& [source, sign] : active) {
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
    reports.older_max = reports_max;
    if (!finished) RETURN_IF_ERROR(log->Versions(reports, take));
    if (!finished) {
      ASSIGN_OR_RETURN(finished, is_folder ? OnlyItsReportFollows(log, source, as_of, last)
                                           : WereAllTablesRead(log, as_of));
    }
    finished = finished && !open.contains(source);  // an agent of 0.1.0 reports that early
    if (!finished) copies.copying.push_back(source);
    if (!finished || (!is_folder && !has_schema)) copies.unfinished.push_back(source);
  }
  return copies;
}

}  // namespace kembar
