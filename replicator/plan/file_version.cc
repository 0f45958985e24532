// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/file_version.h"

#include <algorithm>
#include <utility>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/plan/late_files.h"
#include "replicator/schema/file_fit.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// An application may close a file just after it has committed the row.
constexpr int64_t kFileAfterRowUs = 2'000'000;

// When the content was written: the file's ctime, or its mtime if that is not known. It cannot be
// later than the log's first record of this content, whatever the office's clock says.
int64_t WrittenUs(const LoggedContent& content) {
  const Document& file = content.document;
  return std::min(file.ReceivedUs(content.time_us),
                  (file.ctime_ns != 0 ? file.ctime_ns : file.mtime_ns) / 1'000);
}

}  // namespace

LoggedContents ContentsOf(std::vector<LoggedVersion> versions) {
  std::ranges::sort(versions, std::greater{}, &LoggedVersion::index);
  LoggedContents contents;
  uint64_t until = kNewestRecord;
  uint64_t first_filled = kNewestRecord;
  for (LoggedVersion& one : versions) {
    Result<Document> document = DecodeDocument(one.payload);
    if (!one.deleted && (!document.ok() || document->size > 0)) first_filled = one.index;
    if (document.ok() && !one.deleted) {
      contents.push_back(
          {one.index, until, *std::move(document), one.time_us, std::move(one.package)});
    }
    until = one.index - 1;
  }
  for (LoggedContent& content : contents) content.had_content = first_filled < content.index;
  return contents;
}

// A file that moves to another package is deleted in the old one afterwards.
bool LivesAt(const LoggedContent& content, const std::vector<LoggedVersion>& versions,
             uint64_t index) {
  return content.index <= index && std::ranges::none_of(versions, [&](const LoggedVersion& one) {
           return one.package == content.package && one.index > content.index && one.index <= index;
         });
}

Result<std::optional<int64_t>> RowsArrivedUntil(LogHistory* log, uint64_t as_of) {
  std::optional<int64_t> until_us;
  const HistoryQuery query{kNoPackage, kProgressPrefix, as_of, /*older=*/false,
                           /*with_payload=*/true};
  RETURN_IF_ERROR(log->Versions(query, [&until_us](const LoggedVersion& one) {
    // A capture reports its recovery point in its item "progress/SOURCE". To save records, a
    // folder's report may carry that of the database, so both kinds of item are read.
    CarriedReports reports = DecodeCarriedReports(one.item, one.payload);
    reports[ParseItem(one.item).key] = DecodeCaptureReport(one.payload).value_or(CaptureReport());
    for (const auto& [source, report] : reports) {
      if (!source.starts_with(kDatabaseSources)) continue;
      // `until_us` is by the agent's clock, which may be ahead. The record's time less the age of
      // that point (`behind_ms`) is the same moment by the primary's clock. The earlier one is
      // safe.
      const int64_t its_us = std::min(report.until_us, one.time_us - report.behind_ms * 1'000);
      // A log captures one database, so these are its older and newer reports, or those of a
      // retired predecessor. Each is a lower bound, so the latest counts.
      until_us = std::max(until_us.value_or(0), its_us);
    }
    return true;
  }));
  return until_us;
}

bool Transit::Excludes(const LoggedVersion& version) const {
  if (version.index <= arrived) return false;
  const Result<Document> file = DecodeDocument(version.payload);  // a deletion has none
  return !file.ok() || WrittenUs({.document = *file, .time_us = version.time_us}) > target_us;
}

Result<Transit> FindTransit(LogHistory* log, uint64_t as_of, bool later_is_suspect,
                            int64_t target_us) {
  Transit transit{.as_of = as_of, .target_us = target_us};
  if (target_us != 0) {
    ASSIGN_OR_RETURN(transit.arrived, log->IndexAt(target_us, kNewestRecord));
  }
  ASSIGN_OR_RETURN(const std::optional<int64_t> until_us, RowsArrivedUntil(log, as_of));
  if (until_us > 0) transit.rows_until_us = *until_us;
  // No row of a retired database is on its way.
  const HistoryQuery retired{kNoPackage, kRetiredPrefix + std::string(kDatabaseSources), as_of};
  RETURN_IF_ERROR(log->Versions(retired, [&transit](const LoggedVersion& one) {
    if (!one.deleted && one.time_us >= transit.rows_until_us) transit.rows_until_us = INT64_MAX;
    return true;
  }));
  if (later_is_suspect) return transit;
  RETURN_IF_ERROR(
      log->Versions({kNoPackage, kTransactionPrefix, as_of}, [&](const LoggedVersion& one) {
        if (!one.deleted) transit.last_row_us = std::max(transit.last_row_us, one.time_us);
        return true;
      }));
  if (target_us == 0) return transit;
  ASSIGN_OR_RETURN(const LateFiles late,
                   FindLateFiles(log, {transit.arrived, kNewestRecord, target_us}));
  for (const Spoiled& one : late.known) transit.as_of = std::max(transit.as_of, one.as_of);
  return transit;
}

Flaw MismatchOf(const Document& document, const std::vector<StatedFile>& stated, bool had_content) {
  for (const StatedFile& one : stated) {
    const Flaw flaw = FitToRow(MarksOf(document), had_content, MarksOf(one));
    if (IsLack(flaw)) return flaw;
  }
  return Flaw::kNone;
}

const LoggedContent* ChooseVersion(const LoggedContents& contents,
                                   const std::vector<StatedFile>& stated, const Transit& transit) {
  if (contents.empty()) return nullptr;
  const auto fits = [&](size_t at) { return MismatchOf(contents[at], stated) == Flaw::kNone; };
  // `contents` has the newest first. The first search below goes to later versions, and the second
  // to earlier ones. An earlier one counts only if the rows may not know its successor yet.
  size_t nearest = 0;
  while (nearest + 1 < contents.size() && contents[nearest].index > transit.as_of) ++nearest;
  if (fits(nearest)) return &contents[nearest];
  for (size_t at = nearest; transit.last_row_us != 0 && at-- > 0;) {
    if (WrittenUs(contents[at]) > transit.last_row_us + kFileAfterRowUs) break;
    if (fits(at)) return &contents[at];
  }
  // No size or hash speaks for an earlier content of an emptied file, so a person must choose it.
  if (MismatchOf(contents[nearest], stated) == Flaw::kEmptied) return &contents[nearest];
  for (size_t at = nearest + 1; at < contents.size(); ++at) {
    if (WrittenUs(contents[at - 1]) <= transit.rows_until_us) break;
    if (fits(at)) return &contents[at];
  }
  return &contents[nearest];
}

}  // namespace kembar
