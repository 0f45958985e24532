// SPDX-License-Identifier: Apache-2.0
#include "node/view/newest_report.h"

#include <algorithm>
#include <vector>

#include "replicator/health/evidence/reports.h"
#include "replicator/log/items.h"
#include "replicator/log/record_time.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// An honest agent writes fewer between two own reports of its database.
constexpr size_t kCarriersLookedAtMax = 512;

// The record is damaged, or was just cut off. The alarm about it is not raised here.
bool IsOutOfReach(const Status& status) {
  return status.code() == Code::kCorrupt || status.code() == Code::kNotFound;
}

// The reports of all directories after the record `after`, the newest first.
Result<std::vector<uint64_t>> CarriersBetween(const Store& store, const std::string& log,
                                              uint64_t after, uint64_t as_of) {
  const ItemRange range{.package = kNoPackage,
                        .item_prefix = kProgressPrefix + std::string(kDocumentsSources),
                        .as_of = as_of,
                        .brief = true};
  std::vector<uint64_t> carriers;
  RETURN_IF_ERROR(store.VisitItems(log, range, [&](const ItemVersion& version) {
    if (version.index <= after) return Visit::kNextItem;
    carriers.push_back(version.index);
    return carriers.size() < kCarriersLookedAtMax ? Visit::kNext : Visit::kStop;
  }));
  std::sort(carriers.rbegin(), carriers.rend());
  return carriers;
}

}  // namespace

// A *carrier* is a report of a directory that includes the database's report. It counts only if it
// is newer than the database's own last report, and comes from the same agent.
Result<uint64_t> NewestReportOf(const Store& store, const std::string& log,
                                const std::string& source, uint64_t as_of) {
  if (as_of == 0) return uint64_t{0};
  ASSIGN_OR_RETURN(const uint64_t index,
                   store.NewestIndexOf(log, kNoPackage, kProgressPrefix + source, as_of));
  if (index == 0 || !source.starts_with(kDatabaseSources)) return index;
  const Result<Record> own = ReadRecord(store, log, index);
  if (IsOutOfReach(own.status())) return index;
  RETURN_IF_ERROR(own.status());
  ASSIGN_OR_RETURN(std::vector<uint64_t> carriers, CarriersBetween(store, log, index, as_of));
  if (carriers.size() == kCarriersLookedAtMax) {
    // The directory has gone on for long without the database. Only its first reports can count,
    // because a captured database gets a report of its own every kOwnReportEveryUs.
    const Result<uint64_t> last =
        IndexAtTime(store, log, as_of, RecordTime(*own) + 2 * kOwnReportEveryUs);
    if (IsOutOfReach(last.status())) return index;
    RETURN_IF_ERROR(last.status());
    ASSIGN_OR_RETURN(carriers, CarriersBetween(store, log, index, *last));
  }
  for (const uint64_t carrier : carriers) {
    const Result<Record> record = ReadRecord(store, log, carrier);
    if (IsOutOfReach(record.status())) continue;
    RETURN_IF_ERROR(record.status());
    if (record->source == own->source &&
        DecodeCarriedReports(record->item, record->payload).contains(source)) {
      return carrier;
    }
  }
  return index;
}

// `behind_ms` is the age of the recovery point when the report was made, measured without the wall
// clock. The agent's own time `until_us` is more exact, so it counts as far as it agrees with that
// age by the primary's clock, allowing for the time that the report has travelled.
int64_t RecoveryPointIn(const CaptureReport& report, int64_t taken_us) {
  constexpr int64_t kReportTravelsUs = 10'000'000;
  const int64_t latest_us = taken_us - report.behind_ms * 1'000;
  return std::clamp(report.until_us, latest_us - kReportTravelsUs, latest_us);
}

}  // namespace kembar
