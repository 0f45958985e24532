// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/change_list.h"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/plan/package_links.h"
#include "replicator/schema/row.h"
#include "tools/restore/repair/reinserted_rows.h"

namespace kembar::changes {
namespace {

// The table with its partitions and heirs, under all their names.
Result<std::set<TableName>> NamesOfFamily(LogReader* log, const TableName& table) {
  ASSIGN_OR_RETURN(const capture::SchemaHistory history, history::ReadSchemaHistory(log, {}));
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

// Counts the rows that one change deletes and inserts again under a new key (reinserted_rows.h).
// Both have the same fingerprint; 0: the row cannot be paired. Equal rows must match one to one, so
// they count only if as many were inserted as deleted.
class PairCounter {
 public:
  void Take(size_t fingerprint, bool deleted) {
    if (fingerprint != 0) ++(deleted ? rows_[fingerprint].first : rows_[fingerprint].second);
  }
  uint64_t pairs() const {
    uint64_t sum = 0;
    for (const auto& [fingerprint, count] : rows_)
      sum += count.first == count.second ? count.first : 0;
    return sum;
  }

 private:
  std::map<size_t, std::pair<uint64_t, uint64_t>> rows_;
};

// What the parts of one listing share.
struct ChangeListing {
  LogReader* log;
  restore::ReinsertedRows reinserted;
  history::CapturedDatabase captured = {};
  mapping::Mapping mapping = {};
  // For each package of the query: PackageLinks::NumberedRows.
  std::map<std::string, std::multimap<std::string, proof::Period>> numbered = {};

  // The packages of the query that this row has led to a file.
  std::set<std::string> UsersOf(const Version& row) const {
    std::set<std::string> users;
    for (const auto& [package, rows] : numbered) {
      for (auto [at, end] = rows.equal_range(row.item); at != end; ++at) {
        if (row.index > at->second.from && row.index < at->second.to) users.insert(package);
      }
    }
    return users;
  }

  // The items of the files and folders that this row names.
  Result<std::vector<std::string>> FilesOf(const Version& version) const {
    const auto table = captured.tables.find(ParseItem(version.item).table);
    std::vector<std::string> items = version.documents;
    if (table == captured.tables.end()) return items;
    const TableName& ruled = mapping.RuleTable(table->second);
    if (mapping.attachments().Find(ruled) == nullptr) return items;
    ASSIGN_OR_RETURN(const auto row, capture::DecodeRow(version.payload).Prepend(version.Which()));
    const Attachment names = mapping.attachments().Of(ruled, row).attachment;
    items.push_back(names.document.value_or(names.folder));
    std::erase(items, "");
    return items;
  }
};

Result<ListedChange> Describe(ChangeListing* listing, const Transaction& change) {
  ListedChange listed{change.end};
  std::map<TableName, PairCounter> pairs;
  std::set<std::string> still_named;
  RETURN_IF_ERROR(ForEachChangedKey(listing->log, change, [&](const ChangedKey& key) -> Status {
    ++listed.rows;
    listed.packages.insert(key.last->package);
    listed.packages.merge(listing->UsersOf(*key.last));
    if (key.before != nullptr) listed.packages.insert(key.before->package);
    const TableName name = ParseItem(key.last->item).table;
    TableChange& table = listed.tables[name];
    ++(key.after == nullptr    ? table.deleted
       : key.before == nullptr ? table.inserted
                               : table.updated);
    if (key.before != nullptr) {
      ASSIGN_OR_RETURN(const auto files, listing->FilesOf(*key.before));
      listed.files.insert_range(files);
    }
    if (key.after != nullptr) {
      ASSIGN_OR_RETURN(const auto files, listing->FilesOf(*key.after));
      still_named.insert_range(files);
    }
    if (key.before != nullptr && key.after != nullptr)
      return AddChangedColumns(*key.before, *key.after, &table);
    const Version* const row = key.before != nullptr ? key.before : key.after;
    if (row == nullptr || change.updates_keys || !change.mixed_tables.contains(name)) return {};
    ASSIGN_OR_RETURN(const size_t fingerprint, listing->reinserted.Fingerprint(*row));
    pairs[name].Take(fingerprint, row == key.before);
    return {};
  }));
  for (const auto& [name, counter] : pairs) listed.tables[name].reinserted = counter.pairs();
  listed.packages.erase(kNoPackage);
  for (const std::string& item : still_named) listed.files.erase(item);
  return listed;
}

// The records after `after` that may concern these packages. Unset: any may, because one of their
// numbered rows can be in another package.
Result<std::optional<std::set<uint64_t>>> RecordsOfPackages(const ChangeListing& listing,
                                                            uint64_t after) {
  std::map<std::string, std::set<std::string>> names;  // by package
  for (const auto& [package, rows] : listing.numbered) {
    names[package].insert(kRowPrefix);
    for (const std::string& row : std::views::keys(rows)) {
      const auto table = listing.captured.tables.find(ParseItem(row).table);
      if (table == listing.captured.tables.end() ||
          listing.mapping.FindMember(listing.mapping.RuleTable(table->second)) != nullptr)
        return std::optional<std::set<uint64_t>>();
      names[kNoPackage].insert(row);
    }
  }
  std::set<uint64_t> records;
  const auto take = [&](const LoggedVersion& version) {
    if (version.index > after) records.insert(version.index);
    return true;
  };
  for (const auto& [package, some] : names) {
    HistoryQuery query{.package = package, .as_of = kNewestRecord, .older = true, .brief = true};
    query.names.assign_range(some);
    RETURN_IF_ERROR(listing.log->Versions(query, take));
  }
  return std::optional(std::move(records));
}

using RowFilter = std::function<bool(const Version&)>;

// Counts the rows whose values each change has overwritten or deleted. A record does not say what
// its row was before. So the first writes of a stretch of the log are looked up together, at its
// beginning, and each later write follows from the one before it.
class HarmCounter {
 public:
  HarmCounter(ChangeListing* listing, uint64_t after, size_t top)
      : listing_(listing), after_(after), top_(top) {}

  Status TakeRow(const Version& row) {
    const size_t next = writes_.size();
    const auto [known, is_first] = rows_.try_emplace(row.item, RowWrites{next, next});
    size_t& last = known->second.last;
    // `writes_` has one entry for each row and change. The earlier values of a row's first write
    // are looked up by EndStretch, if the row is in `unknown_`. A deleted row has existed, so its
    // values need no lookup (kUnread), and it waits in `open_deletions_` until TakeEnd decides.
    if (is_first) {
      writes_.push_back({.before = {.values = row.deleted ? kUnread : 0}});
      (row.deleted ? open_deletions_ : unknown_)[row.item] = row.package;
    } else if (last < open_from_) {
      writes_.push_back({.before = writes_[std::exchange(last, next)].after});
    } else if (!row.deleted) {
      unknown_.insert(open_deletions_.extract(row.item));  // it may be back with the same values
    }
    ASSIGN_OR_RETURN(writes_[last].after, StateOf(row));
    return {};
  }

  Status TakeEnd(const Transaction& one) {
    constexpr size_t kRowsInMemory = 300'000, kWritesInMemory = 1'000'000;
    // The values of a deleted row matter only if the change may have inserted it again.
    for (const auto& row : std::exchange(open_deletions_, {})) {
      if (one.is_change && one.mixed_tables.contains(ParseItem(row.first).table))
        unknown_.insert(row);
    }
    if (std::exchange(open_from_, writes_.size()) < writes_.size())
      changes_.emplace_back(one, writes_.size());
    // After a copy whose rows were skipped, the known values may be outdated, so a new stretch
    // begins.
    if (!one.has_skipped_rows && rows_.size() < kRowsInMemory && writes_.size() < kWritesInMemory)
      return {};
    RETURN_IF_ERROR(EndStretch());
    after_ = one.end.index;
    return {};
  }

  Status EndStretch() {
    RETURN_IF_ERROR(
        ForEachRowThatWas(listing_->log, after_, unknown_, [this](const Version& row) -> Status {
          ASSIGN_OR_RETURN(writes_[rows_.at(row.item).first].before, StateOf(row));
          return {};
        }));
    size_t from = 0;
    for (const auto& [change, to] : changes_) {
      const uint64_t harm = HarmOf(change, std::exchange(from, to), to);
      if (!change.is_change || harm == 0) continue;
      ++found;
      worst.emplace(std::pair(harm, change.end.index), change);
      if (worst.size() > top_) worst.erase(std::prev(worst.end()));
    }
    rows_.clear();
    unknown_.clear();
    changes_.clear();
    writes_.clear();
    open_from_ = 0;
    return {};
  }

  std::map<std::pair<uint64_t, uint64_t>, Transaction, std::greater<>> worst;  // by harm and index
  uint64_t found = 0;

 private:
  static constexpr size_t kUnread = 1;  // as `values`
  struct RowState {
    size_t values = 0;  // a hash; 0: there is no such row
    size_t fingerprint = 0;
  };
  struct Write {  // of one row by one change
    RowState before = {}, after = {};
  };
  struct RowWrites {
    size_t first = 0, last = 0;  // indexes into `writes_`
  };

  Result<RowState> StateOf(const Version& row) {
    if (row.deleted) return RowState();
    ASSIGN_OR_RETURN(const size_t fingerprint, listing_->reinserted.Fingerprint(row));
    return RowState{std::hash<std::string>()(row.payload), fingerprint};
  }

  uint64_t HarmOf(const Transaction& change, size_t from, size_t to) const {
    uint64_t harm = 0;
    PairCounter reinserted;
    for (; from < to; ++from) {
      const auto& [before, after] = writes_[from];
      if (before.values != 0 && before.values != after.values) ++harm;
      if (change.updates_keys || change.mixed_tables.empty()) continue;
      if (after.values == 0) reinserted.Take(before.fingerprint, /*deleted=*/true);
      if (before.values == 0) reinserted.Take(after.fingerprint, /*deleted=*/false);
    }
    return harm - reinserted.pairs();
  }

  ChangeListing* const listing_;
  uint64_t after_;
  const size_t top_;
  std::unordered_map<std::string, RowWrites> rows_;
  std::map<std::string, std::string> unknown_, open_deletions_;  // as ForEachRowThatWas takes them
  std::vector<Write> writes_;
  size_t open_from_ = 0;                                 // the first write of the open transaction
  std::vector<std::pair<Transaction, size_t>> changes_;  // each with the end of its writes
};

Status ListByHarm(ChangeListing* listing, TransactionScan scan, const RowFilter& fits, size_t top,
                  ChangeList* list) {
  HarmCounter counter(listing, scan.after.index, top);
  Status taken;
  scan.on_row = [&](const Version& row) {
    if (taken.ok() && fits(row)) taken = counter.TakeRow(row);
  };
  scan.on_end = [&](const Transaction& one) { return taken.ok() ? counter.TakeEnd(one) : taken; };
  RETURN_IF_ERROR(ScanTransactions(listing->log, scan));
  RETURN_IF_ERROR(counter.EndStretch());
  list->found = counter.found;
  for (const auto& [rank, change] : counter.worst) {
    ASSIGN_OR_RETURN(ListedChange one, Describe(listing, change));
    if (one.rows == 0) --list->found;  // the agent has only moved rows to other packages
    if (one.rows != 0) list->largest.push_back(std::move(one));
  }
  return {};
}

Status ListBySize(ChangeListing* listing, TransactionScan scan, const RowFilter& is_asked,
                  size_t top, ChangeList* list) {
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
  RETURN_IF_ERROR(ScanTransactions(listing->log, scan));
  // A change may have fewer rows than keys, because ForEachChangedKey leaves some out.
  std::map<std::pair<uint64_t, uint64_t>, ListedChange, std::greater<>> shown;  // by rows and index
  for (auto next = largest.rbegin(); next != largest.rend(); ++next) {
    if (shown.size() == top && shown.rbegin()->second.rows >= next->first) break;
    ASSIGN_OR_RETURN(ListedChange one, Describe(listing, next->second));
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
  ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log, {}, ""));
  ChangeList list{.known_until_us = newest.time_us};
  if (query.table) {
    ASSIGN_OR_RETURN(list.tables, NamesOfFamily(log, *query.table));
  }
  TransactionScan scan{.until = newest.index, .skips_copies = true};
  ASSIGN_OR_RETURN(scan.after, BoundaryUpTo(log, std::min(query.after, newest.index)));
  ChangeListing listing{log, {log, {}}};
  ASSIGN_OR_RETURN(listing.captured, history::ReadCaptured(log, {}, ""));
  // If a newer agent has written the mapping, only the records themselves name files.
  Result<mapping::Mapping> parsed = mapping::Mapping::Parse(listing.captured.mapping, "mapping");
  if (parsed.ok()) listing.mapping = *std::move(parsed);
  for (const std::string& package : query.packages) {
    LogReader now = log->AsOf({});
    ASSIGN_OR_RETURN(const PackageLinks history, PackageLinks::Read(&now, package, kNewestRecord,
                                                                    PackageLinks::With::kNothing));
    listing.numbered[package] = history.NumberedRows();
  }
  if (!query.packages.empty()) {
    ASSIGN_OR_RETURN(scan.around, RecordsOfPackages(listing, scan.after.index));
  }
  const RowFilter fits = [&](const Version& row) {
    return (query.packages.empty() || query.packages.contains(row.package) ||
            !listing.UsersOf(row).empty()) &&
           (list.tables.empty() || list.tables.contains(ParseItem(row.item).table));
  };
  std::vector<Reconciled> copies;
  scan.on_copy = [&copies](const Transaction& copy, std::set<TableName> tables) {
    copies.push_back({copy, std::move(tables)});
  };
  RETURN_IF_ERROR(
      (query.by_harm ? ListByHarm : ListBySize)(&listing, scan, fits, query.top, &list));
  const Result<capture::SchemaHistory> schema = history::ReadSchemaHistory(log, {});
  if (!schema.ok()) {
    list.reconciled = schema.status();
    return list;
  }
  list.reconciled = FindChangesOfCopies(log, *schema, copies, list.tables, query.packages);
  for (const auto& [name, records] : schema->by_name()) {
    const bool is_asked = list.tables.empty() ? !history::IsOwn(name) : list.tables.contains(name);
    if (is_asked && schema->OpenMark(name) != nullptr) list.awaited.insert(name);
  }
  return list;
}

Result<LaterWork> CountLaterWork(LogReader* log, const TransactionBoundary& after, uint64_t until,
                                 const std::map<std::string, std::string>& rows) {
  LaterWork work;
  if (rows.empty()) return work;
  // `open` has the rows of the transaction that is being read. A row that both the largest change
  // and another one have written is in both of the other sets.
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
