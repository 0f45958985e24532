// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/reinsertions.h"

#include <algorithm>
#include <map>
#include <utility>

namespace kembar::changes {
namespace {

using ValueChanges = std::set<std::pair<capture::Value, capture::Value>>;

Status NoteValueChanges(const Version& before, const Version& after, ValueChanges* changes) {
  ASSIGN_OR_RETURN(const auto was, capture::DecodeRow(before.payload).Prepend(before.Which()));
  ASSIGN_OR_RETURN(const auto now, capture::DecodeRow(after.payload).Prepend(after.Which()));
  for (size_t i = 0; i < now.columns.size(); ++i) {
    const capture::Value* const old = was.Find(now.columns[i]);
    if (old != nullptr && *old != now.values[i]) changes->emplace(*old, now.values[i]);
  }
  return {};
}

}  // namespace

Result<Reinsertions> FindReinsertions(LogReader* log, Transaction change,
                                      const std::vector<postgres::ForeignKey>& keys,
                                      const std::string& package) {
  Reinsertions reinsertions;
  TransactionScan scan{.after = change.before, .until = change.end.index};
  scan.on_row = [&reinsertions](const Version& row) {
    if (row.deleted) reinsertions.deleted.insert(row.item);
    if (!row.deleted) reinsertions.deleted.erase(row.item);
  };
  scan.on_end = [&change](const Transaction& read) {
    change = read;
    return Status();
  };
  RETURN_IF_ERROR(ScanTransactions(log, scan));
  if (change.mixed_tables.empty()) return reinsertions;  // no table both loses and gains rows

  std::vector<Version> deleted, inserted;
  std::map<TableName, std::pair<size_t, size_t>> counts;  // of these two
  ValueChanges updates;
  RETURN_IF_ERROR(ForEachChangedKey(log, change, [&](const ChangedKey& key) -> Status {
    if (key.before != nullptr && key.after != nullptr)
      return NoteValueChanges(*key.before, *key.after, &updates);
    const TableName table = ParseItem(key.last->item).table;
    if (!change.mixed_tables.contains(table)) return {};
    if (key.before != nullptr) deleted.push_back(*key.before);
    if (key.after != nullptr) inserted.push_back(*key.after);
    ++(key.after == nullptr ? counts[table].first : counts[table].second);
    return {};
  }));
  const v1::AsOf before = history::AtIndex(change.before.index);
  restore::ReinsertedRows rows(log, before);
  // The log shows an UPDATE of a key as a deletion and an insertion too, but that is no
  // reinsertion.
  if (!change.updates_keys) {
    ASSIGN_OR_RETURN(reinsertions.reinserted, rows.Pair(deleted, inserted));
  }
  // A value that has followed a row to its new key refers to it, even if nothing declares that.
  std::erase_if(reinsertions.reinserted, [&updates](const restore::ReinsertedRow& pair) {
    return updates.contains({ParseItem(pair.deleted.item).key, ParseItem(pair.inserted.item).key});
  });
  RETURN_IF_ERROR(rows.DropReferenced(
      keys, {.package = package, .as_of = before, .in_log_order = true}, &reinsertions.reinserted));
  std::map<TableName, size_t> paired;
  for (const auto& pair : reinsertions.reinserted) ++paired[ParseItem(pair.deleted.item).table];
  reinsertions.replaces_keys = std::ranges::any_of(counts, [&paired](const auto& table) {
    return std::min(table.second.first, table.second.second) > paired[table.first];
  });
  return reinsertions;
}

}  // namespace kembar::changes
