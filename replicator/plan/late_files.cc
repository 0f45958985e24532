// SPDX-License-Identifier: Apache-2.0
#include "replicator/plan/late_files.h"

#include <map>
#include <set>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/record.h"
#include "replicator/schema/document.h"
#include "replicator/schema/items.h"

namespace kembar {

Result<LateFiles> FindLateFiles(LogHistory* log, const ShortfallScope& scope) {
  const auto has_passed = [&scope](const LoggedVersion& one) {
    const auto report = DecodeCaptureReport(one.payload);
    return report && report->until_us >= scope.safe_until_us;
  };
  std::set<std::string> behind;  // the items of the reports that have not passed the restore target
  const HistoryQuery reports{.package = kNoPackage,
                             .prefix = kProgressPrefix + std::string(kDocumentsSources),
                             .as_of = scope.as_of,
                             .with_payload = true};
  RETURN_IF_ERROR(log->Versions(reports, [&](const LoggedVersion& one) {
    if (!one.deleted && !has_passed(one)) behind.insert(one.item);
    return true;
  }));
  LateFiles late;
  if (behind.empty()) return late;
  std::map<std::string, Spoiled> newest;  // by item
  const std::string canary = DocumentItem(kCanaryFile);
  RETURN_IF_ERROR(log->Records(scope.as_of, scope.last, [&](const LoggedVersion& one) {
    if (one.package == kNoPackage && behind.contains(one.item) && has_passed(one))
      behind.erase(one.item);
    if (IsDocument(one.item) && one.item != canary &&
        behind.contains(kProgressPrefix + one.source)) {
      late.possible = true;
      const Result<Document> file = DecodeDocument(one.payload);  // a deletion has none
      if (file.ok() && file->ctime_ns != 0 && file->ctime_ns / 1'000 <= scope.safe_until_us)
        newest[one.item] = {
            Spoiled::Kind::kLate, one.package, {ParseItem(one.item).key}, one.index};
    }
    return !behind.empty();
  }));
  for (const auto& [item, file] : newest) late.known.push_back(file);
  return late;
}

Result<bool> MayLackMigration(LogHistory* log, const std::string& source,
                              const ShortfallScope& scope) {
  bool found = false;
  RETURN_IF_ERROR(log->Records(scope.as_of, scope.last, [&](const LoggedVersion& one) {
    if (one.package != kNoPackage) return true;
    found = one.source == source &&
            (one.item.starts_with(kTablePrefix) || one.item.starts_with(kSchemaPrefix));
    if (!one.item.starts_with(kProgressPrefix)) return !found;
    const auto report = DecodeReportOf(source, one.item, one.payload);
    return !report || report->until_us < scope.safe_until_us;
  }));
  return found;
}

}  // namespace kembar
