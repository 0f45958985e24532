// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/change_list.h"

#include <algorithm>
#include <string_view>
#include <unordered_map>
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

using RowFilter = std::function<bool(const Version&)>;

// Counts the rows that each change has overwritten or deleted. A record does not say whether its
// row was there before. So the first writes of a stretch of the log are looked up together, at its
// beginning, and each later write follows from the one before it.
class HarmCounter {
 public:
  HarmCounter(LogReader* log, uint64_t after, size_t top) : log_(log), after_(after), top_(top) {}

  void TakeRow(const Version& row) {
    const auto [known, is_first] = rows_.try_emplace(row.item);
    RowState& state = known->second;
    if (is_first || state.last_change != changes_.size()) {
      if (is_first ? row.deleted : state.exists) ++open_harm_;
      if (is_first && !row.deleted) unknown_[row.item] = row.package;
      if (is_first) state.first_change = changes_.size();
    }
    state.last_change = changes_.size();
    state.exists = !row.deleted;
    has_rows_ = true;
  }

  Status TakeEnd(const Transaction& one) {
    constexpr size_t kRowsInMemory = 300'000;
    if (std::exchange(has_rows_, false)) changes_.push_back({one, std::exchange(open_harm_, 0)});
    if (!one.has_skipped_rows && rows_.size() < kRowsInMemory) return {};
    RETURN_IF_ERROR(EndStretch());
    after_ = one.end.index;
    return {};
  }

  Status EndStretch() {
    RETURN_IF_ERROR(ForEachRowThatWas(log_, after_, unknown_, [this](const std::string& item) {
      ++changes_[rows_.at(item).first_change].second;
    }));
    for (const auto& [change, harm] : changes_) {
      if (!change.is_change || harm == 0) continue;
      ++found;
      worst.emplace(std::pair(harm, change.end.index), change);
      if (worst.size() > top_) worst.erase(std::prev(worst.end()));
    }
    rows_.clear();
    unknown_.clear();
    changes_.clear();
    return {};
  }

  std::map<std::pair<uint64_t, uint64_t>, Transaction, std::greater<>> worst;  // by harm and index
  uint64_t found = 0;

 private:
  struct RowState {
    size_t first_change = 0, last_change = 0;  // places in `changes_`
    bool exists = false;
  };

  LogReader* const log_;
  uint64_t after_;
  const size_t top_;
  std::unordered_map<std::string, RowState> rows_;
  std::map<std::string, std::string> unknown_;  // as ForEachRowThatWas takes them
  std::vector<std::pair<Transaction, uint64_t>> changes_;
  uint64_t open_harm_ = 0;
  bool has_rows_ = false;
};

Status ListByHarm(LogReader* log, TransactionScan scan, const RowFilter& fits, size_t top,
                  ChangeList* list) {
  HarmCounter counter(log, scan.after.index, top);
  scan.on_row = [&](const Version& row) {
    if (fits(row)) counter.TakeRow(row);
  };
  scan.on_end = [&counter](const Transaction& one) { return counter.TakeEnd(one); };
  RETURN_IF_ERROR(ScanTransactions(log, scan));
  RETURN_IF_ERROR(counter.EndStretch());
  list->found = counter.found;
  for (const auto& [rank, change] : counter.worst) {
    ASSIGN_OR_RETURN(ListedChange one, Describe(log, change));
    if (one.rows == 0) --list->found;  // the agent has only moved rows to other packages
    if (one.rows != 0) list->largest.push_back(std::move(one));
  }
  return {};
}

Status ListBySize(LogReader* log, TransactionScan scan, const RowFilter& is_asked, size_t top,
                  ChangeList* list) {
  constexpr size_t kSpareCandidates = 10'000;
  std::multimap<size_t, Transaction> largest;  // by the number of their keys
  std::vector<size_t> keys;                    // hashes, of the open transaction
  bool fits = false;
  scan.on_row = [&](const Version& row) {
    keys.push_back(std::hash<std::string>()(row.item));
    fits = fits || is_asked(row);
  };
  scan.on_end = [&](const Transaction& one) {
    if (std::exchange(fits, false) && one.is_change) {
      ++list->found;
      std::ranges::sort(keys);
      keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
      largest.emplace(keys.size(), one);
      if (largest.size() > top + kSpareCandidates) largest.erase(largest.begin());
    }
    keys.clear();
    return Status();
  };
  RETURN_IF_ERROR(ScanTransactions(log, scan));
  // A change may have fewer rows than keys, because ForEachChangedKey leaves some out.
  std::map<std::pair<uint64_t, uint64_t>, ListedChange, std::greater<>> shown;  // by rows and index
  for (auto next = largest.rbegin(); next != largest.rend(); ++next) {
    if (shown.size() == top && shown.rbegin()->second.rows >= next->first) break;
    ASSIGN_OR_RETURN(ListedChange one, Describe(log, next->second));
    const std::pair rank(one.rows, one.end.index);
    if (rank.first == 0) --list->found;
    if (rank.first != 0) shown.emplace(rank, std::move(one));
    if (shown.size() > top) shown.erase(std::prev(shown.end()));
  }
  for (auto& [rank, one] : shown) list->largest.push_back(std::move(one));
  return {};
}

}  // namespace

Result<ChangeList> ListChanges(LogReader* log, const ChangeQuery& query) {
  ASSIGN_OR_RETURN(const Boundary newest, restore::FindBoundary(log, {}, ""));
  ChangeList list{.known_until_us = newest.time_us};
  if (query.table) {
    ASSIGN_OR_RETURN(list.tables, NamesOfFamily(log, *query.table));
  }
  TransactionScan scan{.until = newest.index, .skips_copies = true};
  ASSIGN_OR_RETURN(scan.after, BoundaryUpTo(log, std::min(query.after, newest.index)));
  const RowFilter fits = [&](const Version& row) {
    return (query.packages.empty() || query.packages.contains(row.package)) &&
           (list.tables.empty() || list.tables.contains(ParseItem(row.item).table));
  };
  RETURN_IF_ERROR((query.by_harm ? ListByHarm : ListBySize)(log, scan, fits, query.top, &list));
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
