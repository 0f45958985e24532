// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/package_summary.h"

#include <algorithm>
#include <optional>

#include "replicator/content/file_finder.h"
#include "replicator/health/evidence/proof.h"
#include "replicator/schema/items.h"

namespace kembar {
namespace {

constexpr size_t kChangedNamesMax = 100'000;  // after more changes, all packages count as touched
// One package alone costs as much as so many in a pass, because it shares no block with the others.
constexpr size_t kSinglePackageCost = 8;
constexpr size_t kSinglePackagesAlways = 64;

}  // namespace

Result<PackageRules> ReadPackageRules(const Store& store, const std::string& log, uint64_t as_of) {
  PackageRules rules;
  ASSIGN_OR_RETURN(rules.assignment, AssignmentOfLog(store, log, as_of));
  ASSIGN_OR_RETURN(rules.doubtful_files, HasDoubtfulFiles(store, log, as_of));
  ASSIGN_OR_RETURN(rules.unfinished, UnfinishedInitialSyncs(store, log, as_of));
  return rules;
}

void PackageChanges::Add(const RecordView& record) {
  has_records_ = true;
  if (record.index == 0) TouchAll();  // it is damaged, so its package is not known
  if (all_ || !IsItem(record.kind)) return;
  const std::string_view item = record.item;
  if (item.starts_with(kMappingPrefix)) return TouchAll();  // it names the columns with codes
  tables_ = tables_ || item.starts_with(kTablePrefix);
  if (record.package != kNoPackage) {
    if (!packages_.contains(record.package)) packages_.emplace(record.package);
  }
  if (const std::optional<AttachmentName> attachment = ParseAttachmentItem(item)) {
    names_.insert(attachment->holder);
  }
  if (IsDocument(item)) names_.insert(IdOfName(item));
  for (const std::string_view folder : FoldersOfDocument(item)) names_.insert(IdOfName(folder));
  if (names_.size() > kChangedNamesMax) TouchAll();
}

void PackageChanges::TouchAll() {
  *this = PackageChanges(after_);
  all_ = true;
}

bool PackageChanges::Touches(const std::string& package, const PackageContents& summary) const {
  return packages_.contains(package) || TouchesFromOutside(summary);
}

bool PackageChanges::TouchesFromOutside(const PackageContents& summary) const {
  if (all_) return true;
  // The record after a deletion, or the end of a renamed table, may show that the row only moved.
  if (summary.deleted && has_records_ && (tables_ || summary.last_index == after_)) return true;
  return std::cmp_less(names_.size(), summary.names.size())
             ? std::ranges::any_of(
                   names_, [&](NameId id) { return std::ranges::binary_search(summary.names, id); })
             : std::ranges::any_of(summary.names, [&](NameId id) { return names_.contains(id); });
}

bool IsCanaryOfAgent(std::string_view item) {
  return item.starts_with("row/kembar.") || (IsDocument(item) && item == DocumentItem(kCanaryFile));
}

bool IsWorthOnePass(size_t wanted, size_t all) {
  return wanted > std::max(kSinglePackagesAlways, all / kSinglePackageCost);
}

}  // namespace kembar
