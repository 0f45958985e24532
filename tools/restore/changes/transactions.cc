// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/transactions.h"

#include <unordered_map>
#include <utility>

#include "tools/restore/repair/row_tally.h"

namespace kembar::changes {
namespace {

using history::AtIndex, history::FirstBoundaryAfter, restore::RowTally, restore::TablePrefixOf;

class Scanner {
 public:
  Scanner(LogReader* log, const TransactionScan& scan)
      : log_(log), scan_(scan), last_(scan.after) {}

  Status Run() {
    while (last_.index < scan_.until) {
      if (const std::optional<uint64_t> far = FarRecord()) {
        if (*far > scan_.until) break;
        ASSIGN_OR_RETURN(last_, BoundaryUpTo(log_, *far));
      }
      const uint64_t from = last_.index + 1;
      RETURN_IF_ERROR(
          log_->Read(from, scan_.until, [this](const Version& one) { return Take(one); }));
      if (const uint64_t part = std::exchange(part_of_copy_, 0); part != 0) {
        ASSIGN_OR_RETURN(const TransactionBoundary end,
                         FirstBoundaryAfter(log_, part, scan_.until));
        RETURN_IF_ERROR(End(end, /*has_skipped_rows=*/true));
      } else if (!(last_.index >= from && FarRecord()) && last_.index < scan_.until) {
        return {Code::kUnavailable,
                Msg("the site has not sent all records up to {}", {scan_.until})};
      }
    }
    return {};
  }

 private:
  // The next record of `around`, if a leap to it is cheaper than reading on.
  std::optional<uint64_t> FarRecord() const {
    constexpr uint64_t kRecordsOfLeap = 2'000;
    if (!scan_.around) return std::nullopt;
    const auto next = scan_.around->upper_bound(last_.index);
    if (next == scan_.around->end()) return UINT64_MAX;
    return *next - last_.index > kRecordsOfLeap ? std::optional(*next) : std::nullopt;
  }

  // Returns whether to read on.
  Result<bool> Take(const Version& record) {
    if (record.item.starts_with(kRowPrefix)) {
      if (record.source.starts_with(kDatabaseSources) && !record.item.starts_with("row/kembar.")) {
        tally_.Take(record);
        scan_.on_row(record);
      }
    } else if (!record.deleted && (record.item.starts_with(kTransactionPrefix) ||
                                   record.item.starts_with(kTransactionPartPrefix))) {
      ASSIGN_OR_RETURN(const TransactionBoundary batch, history::DecodeBoundary(record));
      if (!first_) first_ = batch.marker;
      if (record.item.starts_with(kTransactionPrefix)) {
        RETURN_IF_ERROR(End(batch));
        return !FarRecord();
      }
      if (scan_.skips_copies && first_->xid == 0) {
        part_of_copy_ = record.index;
        return false;
      }
    }
    return true;
  }

  // A batch between two transactions repeats the last marker. A copy may end a transaction whose
  // last parts never came.
  Status End(const TransactionBoundary& end, bool has_skipped_rows = false) {
    const capture::Marker first = *std::exchange(first_, std::nullopt);
    const bool is_change = first.xid != 0 && first.xid == end.marker.xid && first.part == 1 &&
                           end.marker != last_.marker;
    Transaction ended{std::exchange(last_, end), end, is_change, has_skipped_rows};
    ended.updates_keys = tally_.UpdatesKeys(end.marker);
    const RowTally tally = std::exchange(tally_, {});
    ended.mixed_tables = tally.MixedTables();
    if (scan_.on_copy && !is_change && (has_skipped_rows || !tally.Tables().empty()))
      scan_.on_copy(ended, tally.Tables());
    return scan_.on_end ? scan_.on_end(ended) : Status();
  }

  LogReader* const log_;
  const TransactionScan& scan_;
  TransactionBoundary last_;
  std::optional<capture::Marker> first_;  // of the open transaction
  RowTally tally_;
  uint64_t part_of_copy_ = 0;  // the marker at which Run skips to the end of a copy; 0: none
};

struct WrittenKey {
  // A row leaves its package by a deletion there. So its first record is where it was before.
  std::string first_package;
  bool first_deletes = false;
  Version last = {};
};
using WrittenKeys = std::unordered_map<std::string, WrittenKey>;  // by item

// Finds each key's version at `index`. A scan of the table is much faster per row than point
// lookups (`asks`). Its size is not known, so the scan is given up when it has cost as much as they
// would.
Status LookUpEarlier(LogReader* log, uint64_t index, const std::string& prefix, WrittenKeys keys,
                     const std::function<Status(const ChangedKey&)>& each) {
  constexpr size_t kRowsForOneQuestion = 100, kAlwaysAsked = 50;
  const auto give = [&each](const Version* before, const WrittenKey& key) {
    const Version* const after = key.last.deleted ? nullptr : &key.last;
    const bool passing = before == nullptr && after == nullptr && !key.first_deletes;
    const bool moved = before != nullptr && after != nullptr && before->package != after->package &&
                       before->payload == after->payload;
    return passing || moved ? Status() : each({before, after, &key.last});
  };
  bool asks = keys.size() <= kAlwaysAsked;
  size_t budget = keys.size() * kRowsForOneQuestion;
  const auto take = [&](const Version& row) -> Status {
    const auto key = keys.find(row.item);
    if (key != keys.end() && key->second.first_package == row.package) {
      RETURN_IF_ERROR(give(&row, key->second));
      keys.erase(key);
    }
    asks = --budget == 0 || keys.empty();
    return asks ? Status(Code::kCancelled, Msg("it is found")) : Status();
  };
  if (!asks) {
    Status listed =
        log->List({.item_prefix = prefix, .as_of = AtIndex(index), .in_log_order = true}, take);
    if (!asks && !listed.ok()) return listed;
  }
  for (const auto& [item, key] : keys) {
    std::optional<Version> before;
    if (asks) {
      ASSIGN_OR_RETURN(before, log->Get(key.first_package, item, AtIndex(index)));
    }
    RETURN_IF_ERROR(give(before ? &*before : nullptr, key));
  }
  return {};
}

}  // namespace

Status ScanTransactions(LogReader* log, const TransactionScan& scan) {
  return Scanner(log, scan).Run();
}

Result<Transaction> TransactionAround(LogReader* log, uint64_t index) {
  constexpr uint64_t kRecordsAhead = 20;  // most transactions end within these
  Transaction found;
  ASSIGN_OR_RETURN(found.before, BoundaryUpTo(log, index));
  RETURN_IF_ERROR(log->Read(index, index + kRecordsAhead, [&](const Version& one) -> Result<bool> {
    if (one.deleted || !one.item.starts_with(kTransactionPrefix)) return true;
    ASSIGN_OR_RETURN(found.end, history::DecodeBoundary(one));
    return false;
  }));
  if (found.end.index == 0) {
    ASSIGN_OR_RETURN(const TransactionBoundary newest, history::FindBoundary(log, {}, ""));
    ASSIGN_OR_RETURN(found.end, FirstBoundaryAfter(log, index, newest.index));
  }
  found.is_change = found.end.marker.xid != 0 && found.end.marker != found.before.marker;
  return found;
}

Result<Transaction> FindChange(LogReader* log, uint64_t index) {
  ASSIGN_OR_RETURN(TransactionBoundary end, history::FindBoundary(log, {}, ""));
  if (index < end.index) {
    ASSIGN_OR_RETURN(end, BoundaryUpTo(log, index));
  }
  Transaction found;
  bool has_rows = false;
  if (end.index == index && end.marker.xid != 0) {
    TransactionScan scan{.until = index, .skips_copies = true};
    ASSIGN_OR_RETURN(scan.after, BoundaryUpTo(log, index - 1));
    scan.on_row = [&has_rows](const Version&) { has_rows = true; };
    scan.on_end = [&found](const Transaction& one) {
      found = one;
      return Status();
    };
    RETURN_IF_ERROR(ScanTransactions(log, scan));
  }
  if (found.is_change && has_rows) return found;
  return Status(Code::kNotFound, Msg("{} is not the number of a change", {index}),
                Msg("see kembarctl change list"));
}

// A very large transaction is read several times, each time for a share of its keys.
Status ForEachChangedKey(LogReader* log, const Transaction& change,
                         const std::function<Status(const ChangedKey&)>& each) {
  constexpr uint64_t kRecordsInMemory = 300'000;
  const uint64_t shares = 1 + (change.end.index - change.before.index) / kRecordsInMemory;
  for (uint64_t share = 0; share < shares; ++share) {
    std::map<std::string, WrittenKeys> tables;  // by the prefix of their rows
    const auto take = [&](const Version& row) {
      if (std::hash<std::string>()(row.item) % shares != share) return;
      WrittenKeys& keys = tables[TablePrefixOf(row.item)];
      keys.try_emplace(row.item, WrittenKey{row.package, row.deleted}).first->second.last = row;
    };
    RETURN_IF_ERROR(
        ScanTransactions(log, {.after = change.before, .until = change.end.index, .on_row = take}));
    for (auto& [prefix, keys] : tables)
      RETURN_IF_ERROR(LookUpEarlier(log, change.before.index, prefix, std::move(keys), each));
  }
  return {};
}

Status ForEachRowThatWas(LogReader* log, uint64_t index,
                         const std::map<std::string, std::string>& rows,
                         const std::function<Status(const Version&)>& each) {
  if (index == 0) return {};
  std::map<std::string, WrittenKeys> tables;
  // A row that ends as deleted is left out unless it was there before.
  for (const auto& [item, package] : rows)
    tables[TablePrefixOf(item)][item] = {package, false, {.item = item, .deleted = true}};
  for (auto& [prefix, keys] : tables) {
    RETURN_IF_ERROR(LookUpEarlier(log, index, prefix, std::move(keys),
                                  [&each](const ChangedKey& key) { return each(*key.before); }));
  }
  return {};
}

Result<bool> IsCaptured(LogReader* log, const Version& version) {
  std::string source = version.source;
  const auto take = [&source](const Version& record) -> Result<bool> {
    source = record.source;
    return false;
  };
  if (source.empty()) RETURN_IF_ERROR(log->Read(version.index, version.index, take));
  return source.starts_with(kDatabaseSources);
}

}  // namespace kembar::changes
