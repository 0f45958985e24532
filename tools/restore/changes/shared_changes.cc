// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/shared_changes.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>

#include "replicator/log/record.h"
#include "replicator/schema/attachment.h"
#include "tools/restore/changes/reinsertions.h"
#include "tools/restore/repair/row_tally.h"

namespace kembar::changes {
namespace {

// Each of these costs some calls, which may cross a slow link.
constexpr size_t kSharedChangesMax = 5, kOtherPackagesAsked = 20, kLostNumbersAsked = 20;
constexpr uint64_t kRecordsReadAround = 2'000;

// The records that have deleted the last row of each file number that the package still holds.
Result<std::set<uint64_t>> DeletionsOfNeededRows(LogReader* log, const std::string& package) {
  ASSIGN_OR_RETURN(const std::vector<NeededDocument> needed,
                   log->Documents(package, kNewestRecord));
  std::set<uint64_t> deletions;
  size_t asked = 0;
  for (const NeededDocument& one : needed) {
    if (one.flaw != Flaw::kNoRow || ++asked > kLostNumbersAsked) continue;
    uint64_t last = 0;
    const std::string rows = AttachmentsOf(HolderOfNumber(one.table, one.number));
    RETURN_IF_ERROR(log->Versions({kNoPackage, rows, kNewestRecord}, [&last](const Version& row) {
      if (row.deleted) last = std::max(last, row.index);
      return true;
    }));
    if (last != 0) deletions.insert(last);
  }
  return deletions;
}

bool HasRecordOf(const Transaction& change, const std::set<uint64_t>& records) {
  return records.upper_bound(change.before.index) != records.upper_bound(change.end.index);
}

// Leads from item to package. Of a large change, it reads only the records around `index`.
// Nothing: the undo may have to refuse this change.
Result<std::optional<std::map<std::string, std::string>>> RowsDeletedBy(
    LogReader* log, const Transaction& change, uint64_t index, const std::string& package) {
  const uint64_t from = index - std::min(index - change.before.index - 1, kRecordsReadAround);
  const uint64_t to = std::min(change.end.index, index + kRecordsReadAround);
  std::optional<std::map<std::string, std::string>> deleted(std::in_place);
  restore::RowTally tally;
  RETURN_IF_ERROR(log->Read(from, to, [&](const Version& row) -> Result<bool> {
    if (!row.item.starts_with(kRowPrefix)) return true;
    tally.Take(row);
    if (row.deleted) deleted->try_emplace(row.item, row.package);
    if (!row.deleted) deleted->erase(row.item);
    return true;
  }));
  // The undo refuses a change that both deletes and inserts keys of a table, unless these rows were
  // only reinserted. That can be checked only if the whole change was read.
  if (tally.MixedTables().empty()) return deleted;
  if (from == change.before.index + 1 && to == change.end.index) {
    ASSIGN_OR_RETURN(const Reinsertions saved, FindReinsertions(log, change, {}, package));
    for (const restore::ReinsertedRow& pair : saved.reinserted) deleted->erase(pair.deleted.item);
    if (!saved.replaces_keys) return deleted;
  }
  deleted.reset();
  return deleted;
}

Result<bool> OtherPackageLacksRow(LogReader* log, const std::string& package,
                                  const std::map<std::string, std::string>& deleted) {
  std::set<std::string> asked = {package, kNoPackage};
  for (const auto& [item, other] : deleted) {
    if (asked.size() > kOtherPackagesAsked || !asked.insert(other).second) continue;
    ASSIGN_OR_RETURN(const std::optional<Version> now, log->Get(other, item, {}));
    if (!now) return true;
  }
  return false;
}

// The rows of a table of files are in no package, so only those who need them can tell.
Result<bool> OtherPackageLacksFile(LogReader* log, const std::string& package,
                                   const Transaction& change) {
  v1::ListPackagesRequest search;
  search.set_lacking(true);
  ASSIGN_OR_RETURN(std::vector<v1::Package> others, log->Packages({}, search));
  std::erase_if(others, [&package](const v1::Package& one) {
    return one.missing_documents() == 0 || one.package() == package;
  });
  // An office may have many old gaps.
  std::ranges::sort(others, std::greater(), &v1::Package::last_index);
  for (size_t i = 0; i < std::min(others.size(), kOtherPackagesAsked); ++i) {
    ASSIGN_OR_RETURN(const auto deletions, DeletionsOfNeededRows(log, others[i].package()));
    if (HasRecordOf(change, deletions)) return true;
  }
  return false;
}

}  // namespace

Result<std::vector<SharedChange>> FindSharedChanges(LogReader* log, const std::string& package,
                                                    std::set<uint64_t> deletions) {
  ASSIGN_OR_RETURN(const std::set<uint64_t> needed, DeletionsOfNeededRows(log, package));
  deletions.insert(needed.begin(), needed.end());
  std::vector<SharedChange> found;
  for (size_t read = 0; read < kSharedChangesMax && !deletions.empty(); ++read) {
    const uint64_t index = *deletions.rbegin();
    ASSIGN_OR_RETURN(const Transaction change, TransactionAround(log, index));
    deletions.erase(deletions.upper_bound(change.before.index), deletions.end());
    if (!change.is_change) continue;
    ASSIGN_OR_RETURN(const auto deleted, RowsDeletedBy(log, change, index, package));
    if (!deleted) continue;
    ASSIGN_OR_RETURN(bool is_shared, OtherPackageLacksRow(log, package, *deleted));
    if (!is_shared && HasRecordOf(change, needed)) {
      ASSIGN_OR_RETURN(is_shared, OtherPackageLacksFile(log, package, change));
    }
    if (is_shared) found.push_back({change.end, read == 0 && deletions.empty()});
  }
  return found;
}

}  // namespace kembar::changes
