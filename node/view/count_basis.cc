// SPDX-License-Identifier: Apache-2.0
#include "node/view/count_basis.h"

#include <algorithm>
#include <utility>

#include "replicator/health/evidence/proof.h"
#include "replicator/health/evidence/reports.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

// The follower and the mirrors are always slightly behind. Beyond these, they have a backlog.
constexpr uint64_t kRecordsUnderWayMax = 1'000;

bool InitialSyncMayHaveEnded(const CountBasis& basis, const CountMarks& now) {
  const uint64_t counted = basis.inputs.scope.as_of;
  return (basis.unfinished.of_rows && now.rows_copied > counted) ||
         (basis.unfinished.of_files && now.files_copied > counted);
}

}  // namespace

bool JudgesAlike(const InventoryScope& a, const InventoryScope& b, uint64_t last) {
  const auto alike = [last](uint64_t x, uint64_t y) {
    return std::min(x, last) == std::min(y, last);
  };
  const auto hold_alike = [&alike](const SiteHolds& x, const SiteHolds& y) {
    if (!alike(x.records_to, y.records_to)) return false;
    if (x.documents == nullptr || y.documents == nullptr) return x.documents == y.documents;
    return alike(x.documents->known_to, y.documents->known_to) &&
           x.documents->missing == y.documents->missing;
  };
  const DocumentsHere &was = a.documents, &is = b.documents;
  const bool lack_alike =
      was.missing == is.missing || (was.missing && is.missing && *was.missing == *is.missing);
  return lack_alike && alike(was.checked_to, is.checked_to) && was.damaged == is.damaged &&
         a.others.needed == b.others.needed &&
         std::ranges::equal(a.others.sites, b.others.sites, hold_alike);
}

void CountMarks::Add(const RecordView& record) {
  // Index 0 is a damaged record. A canary is an item that the agent writes to prove that it works.
  if (record.index == 0 || !IsItem(record.kind)) return;
  const std::string_view item = record.item;
  const bool loose = record.package == kNoPackage;
  if (loose && IsCanaryOfAgent(item)) return;
  if (item.starts_with(kRowPrefix)) row = record.index;
  if (IsDocument(item)) {
    package = document = record.index;
  } else if (!loose || item.starts_with(kAttachmentPrefix) || item.starts_with(kMappingPrefix)) {
    package = record.index;
  } else if (item.starts_with(kTransactionPrefix)) {
    rows_copied = record.index;
  } else if (item.starts_with(kRetiredPrefix)) {
    rows_copied = files_copied = record.index;
  } else if (item.starts_with(kProgressPrefix) &&
             item.substr(sizeof kProgressPrefix - 1).starts_with(kDocumentsSources)) {
    const auto report = DecodeCaptureReport(record.payload);
    // `until_us` stays 0 until the initial sync is finished.
    if (!report || report->until_us != 0) files_copied = record.index;
  }
}

bool CountInputs::FollowerLags() const { return local_index > scope.as_of + kRecordsUnderWayMax; }

bool CountInputs::IsLevel() const {
  if (!scope.waiting.empty()) return false;
  const DocumentsHere& here = scope.documents;
  if (catches_up || FollowerLags() || here.checked_to < marks.document) return false;
  if (here.missing != nullptr && !here.missing->empty()) return false;
  const auto holds_all = [this](const SiteHolds& site) {
    if (site.records_to < marks.package) return false;
    if (site.documents == nullptr) return marks.document == 0;
    return site.documents->known_to >= marks.document && site.documents->missing.empty();
  };
  return std::cmp_greater_equal(std::ranges::count_if(scope.others.sites, holds_all),
                                scope.others.needed);
}

bool CountInputs::IsFarBehind() const {
  const auto& missing = scope.documents.missing;
  if (catches_up || FollowerLags()) return true;
  if (missing != nullptr && missing->size() > kDocumentsUnderWayMax) return true;
  const auto keeps_up = [this](const SiteHolds& site) {
    return site.records_to + kRecordsUnderWayMax >= local_index &&
           (site.documents == nullptr ? marks.document == 0
                                      : site.documents->missing.size() <= kDocumentsUnderWayMax);
  };
  return std::cmp_less(std::ranges::count_if(scope.others.sites, keeps_up), scope.others.needed);
}

bool CountBasis::IsOutdated(const CountInputs& now) const {
  const InventoryScope& then = inputs.scope;
  if (now.marks.package > then.as_of || now.scope.as_of < then.as_of) return true;
  if (now.FollowerLags() || InitialSyncMayHaveEnded(*this, now.marks)) return true;
  // No package has changed, and the sites held everything both times. So only damage can differ.
  // Its sets are compared as pointers, because Repairs makes a new set for each change.
  if (inputs.IsLevel() && now.IsLevel())
    return then.documents.damaged != now.scope.documents.damaged;
  return !JudgesAlike(then, now.scope, needs_to);
}

bool CountBasis::InitialSyncGoesOn(const CountMarks& now) const {
  return SyncOfRowsGoesOn(now) || (unfinished.of_files && now.files_copied <= inputs.scope.as_of);
}

bool CountBasis::SyncOfRowsGoesOn(const CountMarks& now) const {
  return unfinished.of_rows && now.rows_copied <= inputs.scope.as_of;
}

bool CountBasis::IsOvertaken(const CountInputs& now, bool fell_behind) const {
  if (now.catches_up || now.FollowerLags()) return false;
  if (InitialSyncMayHaveEnded(*this, now.marks)) return true;
  // During an initial sync, the sites fall behind and catch up again and again.
  if (InitialSyncGoesOn(now.marks)) return false;
  return (fell_behind || !inputs.IsLevel()) && now.IsLevel() && IsOutdated(now);
}

}  // namespace kembar
