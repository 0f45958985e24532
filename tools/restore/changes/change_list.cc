// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/change_list.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/row.h"

namespace kembar::changes {
namespace {

// The table with its partitions and heirs, under all their names.
Result<std::set<TableName>> NamesOfFamily(LogReader* log, const TableName& table) {
  ASSIGN_OR_RETURN(const capture::SchemaHistory history, restore::ReadSchemaHistory(log, {}));
  std::set<TableName> names;
  for (const auto& [name, records] : history.by_name()) {
    for (const capture::TableRecord& record : records) {
      if (!record.shape) continue;
      const capture::TableShape& shape = *record.shape;
      if (name == table || shape.root == table || std::ranges::count(shape.inherits, table) != 0)
        names.merge(history.NamesOf(IdOf(shape)));
    }
  }
  if (!names.empty()) return names;
  return Status(Code::kNotFound, Msg("the log does not hold the table {}", {table.Display()}),
                Msg("name it as SCHEMA.TABLE"));
}

Status AddChangedColumns(const Version& before, const Version& after, TableChange* table) {
  ASSIGN_OR_RETURN(const auto was, capture::DecodeRow(before.payload).Prepend(before.Which()));
  ASSIGN_OR_RETURN(const auto now, capture::DecodeRow(after.payload).Prepend(after.Which()));
  for (size_t i = 0; i < now.columns.size(); ++i) {
    if (was.Text(now.columns[i]) != now.values[i]) table->columns.insert(now.columns[i]);
  }
  return {};
}

Result<ListedChange> Describe(LogReader* log, const Transaction& change) {
  ListedChange listed{change.end};
  RETURN_IF_ERROR(ForEachChangedKey(log, change, [&listed](const ChangedKey& key) {
    ++listed.rows;
    listed.packages.insert(key.last->package);
    if (key.before != nullptr) listed.packages.insert(key.before->package);
    TableChange& table = listed.tables[ParseItem(key.last->item).table];
    ++(key.after == nullptr    ? table.deleted
       : key.before == nullptr ? table.inserted
                               : table.updated);
    if (key.before == nullptr || key.after == nullptr) return Status();
    return AddChangedColumns(*key.before, *key.after, &table);
  }));
  listed.packages.erase(kNoPackage);
  return listed;
}

}  // namespace

Result<ChangeList> ListChanges(LogReader* log, const ChangeQuery& query) {
  ASSIGN_OR_RETURN(const Boundary newest, restore::FindBoundary(log, {}, ""));
  std::set<TableName> tables;
  if (query.table) {
    ASSIGN_OR_RETURN(tables, NamesOfFamily(log, *query.table));
  }
  constexpr size_t kSpareCandidates = 10'000;
  ChangeList list;
  std::multimap<size_t, Transaction> largest;  // by the number of their keys
  std::vector<size_t> keys;                    // hashes, of the open transaction
  bool fits = false;
  TransactionScan scan{.until = newest.index, .skips_copies = true};
  ASSIGN_OR_RETURN(scan.after, BoundaryUpTo(log, std::min(query.after, newest.index)));
  scan.on_row = [&](const Version& row) {
    keys.push_back(std::hash<std::string>()(row.item));
    fits = fits || ((query.packages.empty() || query.packages.contains(row.package)) &&
                    (tables.empty() || tables.contains(ParseItem(row.item).table)));
  };
  scan.on_end = [&](const Transaction& one) {
    if (std::exchange(fits, false) && one.is_change) {
      ++list.found;
      std::ranges::sort(keys);
      keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
      largest.emplace(keys.size(), one);
      if (largest.size() > query.top + kSpareCandidates) largest.erase(largest.begin());
    }
    keys.clear();
    return Status();
  };
  RETURN_IF_ERROR(ScanTransactions(log, scan));
  // A change may have fewer rows than keys, because ForEachChangedKey leaves some out.
  std::map<std::pair<uint64_t, uint64_t>, ListedChange, std::greater<>> shown;  // by rows and index
  for (auto next = largest.rbegin(); next != largest.rend(); ++next) {
    if (shown.size() == query.top && shown.rbegin()->second.rows >= next->first) break;
    ASSIGN_OR_RETURN(ListedChange one, Describe(log, next->second));
    const std::pair rank(one.rows, one.end.index);
    if (rank.first == 0) --list.found;
    if (rank.first != 0) shown.emplace(rank, std::move(one));
    if (shown.size() > query.top) shown.erase(std::prev(shown.end()));
  }
  for (auto& [rank, one] : shown) list.largest.push_back(std::move(one));
  return list;
}

Result<LaterWork> CountLaterWork(LogReader* log, const Boundary& after, uint64_t until,
                                 const std::map<std::string, std::string>& rows) {
  LaterWork work;
  if (rows.empty()) return work;
  std::set<std::string_view> open, of_largest, of_others;
  TransactionScan scan{.after = after, .until = until, .skips_copies = true};
  scan.on_row = [&](const Version& row) {
    if (const auto known = rows.find(row.item); known != rows.end()) open.insert(known->second);
  };
  scan.on_end = [&](const Transaction& one) {
    if (one.is_change && !open.empty()) {
      ++work.changes;
      if (open.size() > of_largest.size()) {
        open.swap(of_largest);
        work.largest = one.end.index;
      }
      of_others.merge(open);
    }
    open.clear();
    return Status();
  };
  RETURN_IF_ERROR(ScanTransactions(log, scan));
  work.rows_of_largest = of_largest.size();
  work.rows_of_others = of_others.size();
  of_largest.merge(of_others);
  work.rows = of_largest.size();
  return work;
}

}  // namespace kembar::changes
