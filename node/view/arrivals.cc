// SPDX-License-Identifier: Apache-2.0
#include "node/view/arrivals.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "node/view/newest_report.h"
#include "replicator/health/evidence/cross_check.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/attachment.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

constexpr uint64_t kNothingArrives = UINT64_MAX;
constexpr int64_t kPrimaryLostMs = 30'000;
constexpr int64_t kCommitOverdueUs = 10'000'000;
constexpr size_t kWaitingTailBytesMax = size_t{4} << 20;

// The newest report of each capture of documents that is not retired, by its name.
Result<std::map<std::string, uint64_t>> DocumentReports(const Store& store, const std::string& log,
                                                        uint64_t as_of) {
  std::map<std::string, uint64_t> reports;
  for (const std::string prefix : {kProgressPrefix, kRetiredPrefix}) {
    const ItemRange range{.package = kNoPackage,
                          .item_prefix = prefix + std::string(kDocumentsSources),
                          .as_of = as_of,
                          .brief = true};
    RETURN_IF_ERROR(store.VisitItems(log, range, [&](const ItemVersion& version) {
      const std::string source = version.item.substr(prefix.size());
      if (prefix == kProgressPrefix) {
        reports[source] = version.index;
      } else if (reports.contains(source) && reports[source] < version.index) {
        reports.erase(source);
      }
      return Visit::kNextItem;
    }));
  }
  return reports;
}

// Nothing: the capture has stopped, or names no recovery point.
std::optional<CaptureReport> ReportOfLivingCapture(const Record& record, int64_t now_us) {
  if (std::abs(now_us - RecordTime(record)) > kCaptureStoppedMs * 1'000) return std::nullopt;
  return DecodeCaptureReport(record.payload);
}

bool NamesOneOfFiles(const Record& record, const std::set<std::string>& files) {
  const auto is_one = [&files](const std::string& item) { return files.contains(item); };
  if (!record.item.starts_with(kAttachmentPrefix))
    return std::ranges::any_of(record.documents, is_one);
  const Result<Attachment> row = DecodeAttachment(record.payload);  // a deletion has none
  return row.ok() && row->document && is_one(*row->document);
}

// An application may commit a row just before it stores the file. Then the recovery point passes
// that row, and waits for the file. Returns the record before the transaction that names one of the
// `awaited` files, or else `at_point`.
Result<uint64_t> BeforeRowsOfAwaited(const Store& store, const std::string& log, uint64_t at_point,
                                     int64_t recovery_point_us,
                                     const std::set<std::string>& awaited) {
  constexpr uint64_t kAwaitedReadsMax = 2'000;
  if (awaited.empty()) return at_point;
  bool named = false;
  uint64_t index = at_point;
  for (; index > 0 && at_point - index < kAwaitedReadsMax; --index) {
    const Result<Record> record = ReadRecord(store, log, index);
    if (record.status().code() == Code::kCorrupt) break;  // that is an alarm of its own
    RETURN_IF_ERROR(record.status());
    if (RecordTime(*record) < recovery_point_us - kOtherHalfWithinUs) break;
    if (named && record->item.starts_with(kTransactionPrefix)) break;
    named = named || NamesOneOfFiles(*record, awaited);
  }
  return named ? index : at_point;
}

}  // namespace

Result<uint64_t> FilledTo(const Store& store, const InventoryScope& scope) {
  if (scope.documents.missing == nullptr || scope.documents.missing->empty()) return uint64_t{0};
  WriterItems items;
  const ItemQuery query{.package = kNoPackage,
                        .item_prefix = kWriterPrefix + std::string(kDocumentsSources),
                        .as_of = scope.as_of};
  const Status read = ForEachRecord(store, scope.log, query, [&items](const Record& record) {
    if (record.kind == RecordKind::kPut)
      items.Add(record.item, record.payload, record.index, RecordTime(record));
    return true;
  });
  if (read.code() != Code::kCorrupt) RETURN_IF_ERROR(read);  // that is an alarm of its own
  return items.OpenFill() == nullptr ? 0 : items.fill->restored;
}

Result<uint64_t> ArrivingAfter(const Store& store, const std::string& log, uint64_t as_of,
                               const ReplicaStatus& status, int64_t now_us) {
  const bool lost =
      status.state == LogState::kNoPrimary && status.primary_contact_ms_ago > kPrimaryLostMs;
  if (lost || as_of == 0) return kNothingArrives;
  ASSIGN_OR_RETURN(const auto reports, DocumentReports(store, log, as_of));
  if (reports.empty()) return kNothingArrives;
  // While the primary commits nothing, no report of a capture is seen, unless it runs ahead. So a
  // capture's silence counts only up to the last record.
  const bool sees_reports = status.runs_ahead && as_of > status.commit_index;
  if (status.role == Role::kPrimary && status.state == LogState::kStalled && !sees_reports) {
    const Result<Record> last = ReadRecord(store, log, as_of);
    if (last.status().code() == Code::kCorrupt) return kNothingArrives;
    RETURN_IF_ERROR(last.status());
    now_us = RecordTime(*last);
  }
  int64_t recovery_point_us =
      INT64_MAX;  // by the primary's clock, which also gives rows their times
  std::set<std::string> awaited;
  for (const auto& [source, index] : reports) {
    const Result<Record> record = ReadRecord(store, log, index);
    if (record.status().code() == Code::kCorrupt) return kNothingArrives;  // it proves nothing
    RETURN_IF_ERROR(record.status());
    const std::optional<CaptureReport> report = ReportOfLivingCapture(*record, now_us);
    if (!report) return kNothingArrives;
    // During the initial sync (`until_us` is 0) there is no recovery point, so any file may come.
    const bool is_synced = report->until_us != 0;
    recovery_point_us =
        std::min(recovery_point_us, is_synced ? RecoveryPointIn(*report, RecordTime(*record)) : 0);
    if (!report->waits_for.empty()) awaited.insert(DocumentItem(report->waits_for));
  }
  ASSIGN_OR_RETURN(uint64_t at_point, IndexAtTime(store, log, as_of, recovery_point_us));
  ASSIGN_OR_RETURN(at_point, BeforeRowsOfAwaited(store, log, at_point, recovery_point_us, awaited));
  // Files whose rows an earlier primary has taken do not arrive any more. So the result is at least
  // the record before the present primary's first epoch.
  for (const EpochEntry& entry : status.history.entries()) {
    if (SamePrimary(entry.epoch, status.history.LastEpoch())) {
      return std::max(at_point, entry.first_index - 1);  // that record is no row
    }
  }
  return at_point;
}

Result<PackageNames> PackagesWithoutRows(const Store& store, const std::string& log,
                                         uint64_t as_of) {
  PackageNames names;
  if (as_of == 0) return names;
  ASSIGN_OR_RETURN(const auto reports, DocumentReports(store, log, as_of));
  for (const auto& [source, index] : reports) {
    const Result<Record> record = ReadRecord(store, log, index);
    if (record.status().code() == Code::kCorrupt) continue;  // that is an alarm of its own
    RETURN_IF_ERROR(record.status());
    const SourceDoubt doubt = DecodeCaptureReport(record->payload).value_or(CaptureReport{}).doubt;
    names.insert(doubt.packages.begin(), doubt.packages.end());
  }
  return names;
}

PackageNames WaitingPackages(const Store& store, const std::string& log,
                             const ReplicaStatus& status, int64_t now_us, uint64_t seen) {
  PackageNames names;
  uint64_t next = std::max(status.commit_index, seen) + 1;
  if (status.role == Role::kMirror || next > status.durable_index) return names;
  // The first read takes only the oldest uncommitted record, which is usually too young to matter.
  for (const uint64_t last : {next, status.durable_index}) {
    const Result<FrameBatch> batch = store.Read(log, next, last, kWaitingTailBytesMax);
    if (!batch.ok()) break;
    const Result<std::vector<RecordView>> records = ViewRecords(*batch);
    if (!records.ok()) break;
    for (const RecordView& record : *records) {
      if (now_us - RecordTime(record) < kCommitOverdueUs) return names;
      if (IsItem(record.kind) && record.package != kNoPackage) names.emplace(record.package);
    }
    next = batch->last_index() + 1;
    if (next > status.durable_index) return names;
  }
  names.emplace("");  // not all was read, so any package may have a waiting record
  return names;
}

}  // namespace kembar
