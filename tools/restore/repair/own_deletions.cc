// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/own_deletions.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <set>

#include "replicator/log/record.h"
#include "replicator/schema/other_data.h"
#include "tools/common/client/ignored.h"
#include "tools/common/client/reader.h"
#include "tools/common/mapping/mapping.h"
#include "tools/restore/plan/incidents.h"
#include "tools/restore/repair/lineage.h"
#include "tools/restore/repair/reinserted_rows.h"

namespace kembar::restore {
namespace {

using history::Version;
using Versions = ItemVersions;

// The times of the deletions that the last few copies of each table may have found. A copy writes
// its own deletions after all others.
std::set<int64_t> TimesOfLastCopies(const capture::SchemaHistory& schema,
                                    const std::map<std::string, Versions>& items) {
  constexpr size_t kCopiesMax = 3;
  std::map<TableName, std::map<uint64_t, const Version*, std::greater<>>> last_by_copy;
  for (const auto& [item, versions] : items) {
    if (!versions[0].deleted || !IsRowItem(item)) continue;
    const TableName table = ParseItem(item).table;
    const capture::TableRecord* const end = schema.NextEnd(table, versions[0].index);
    if (end == nullptr) continue;
    const Version*& last = last_by_copy[table][end->index];
    if (last == nullptr || last->index < versions[0].index) last = versions.data();
  }
  std::set<int64_t> times;
  for (const auto& copies : std::views::values(last_by_copy)) {
    for (const Version* const last : copies | std::views::values | std::views::take(kCopiesMax))
      times.insert(last->time_us);
  }
  return times;
}

class DeletionFinder {
 public:
  DeletionFinder(history::LogReader* log, const std::string& package, OwnDeletions* found)
      : log_(log), package_(package), found_(found) {}

  // Each deletion costs calls, and a job may delete rows every night. So it looks only as far back
  // as it must.
  Result<std::optional<Deletion>> Find(const std::map<std::string, Versions>& items,
                                       const v1::AsOf& as_of) {
    constexpr size_t kFirstTimes = 3;
    std::set<int64_t, std::greater<>> times;
    for (const auto& [item, versions] : items) {
      if (versions[0].deleted && IsRowItem(item)) times.insert(versions[0].time_us);
    }
    ASSIGN_OR_RETURN(const std::string own_row, OwnRow(as_of));
    if (times.size() <= kFirstTimes) return DeletionAmong(items, own_row, as_of);
    ASSIGN_OR_RETURN(const Lineage lineage, Lineage::Read(log_));
    const std::set<int64_t> maybe_unseen = TimesOfLastCopies(lineage.history(), items);
    for (size_t count = kFirstTimes; count < times.size(); count *= 4) {
      int64_t from_us = *std::next(times.begin(), static_cast<ptrdiff_t>(count) - 1);
      if (items.contains(own_row) && items.at(own_row)[0].deleted)
        from_us = std::min(from_us, items.at(own_row)[0].time_us);
      const std::map<std::string, Versions> recent(
          std::from_range, items | std::views::filter([&](const auto& one) {
                             const Version& last = one.second[0];
                             return !last.deleted || !IsRowItem(last.item) ||
                                    last.time_us >= from_us || maybe_unseen.contains(last.time_us);
                           }));
      ASSIGN_OR_RETURN(auto deletion, DeletionAmong(recent, own_row, as_of));
      if (deletion && deletion->settled_us >= from_us) return deletion;
    }
    return DeletionAmong(items, own_row, as_of);
  }

 private:
  // Finds the last deletion among these items. It drops what is no loss:
  // reinserted rows, moves to other packages, migrations, and accepted clean-ups. Those come last,
  // because other real losses around them make them count. DiscountMigrations sets `unseen`.
  Result<std::optional<Deletion>> DeletionAmong(const std::map<std::string, Versions>& items,
                                                const std::string& own_row, const v1::AsOf& as_of) {
    std::vector<ItemChange> changes;
    std::map<uint64_t, std::string> deleted;
    for (const auto& [item, versions] : items) {
      if (!IsDocument(item) && !IsRowItem(item)) continue;
      if (versions.front().deleted) deleted[versions.front().index] = item;
      for (const Version& version : versions) {
        if (!version.deleted) changes.push_back({item, version.index, version.time_us, false});
      }
    }
    ASSIGN_OR_RETURN(const auto successors, FindSuccessors(log_, package_, items, as_of));
    std::erase_if(deleted, [&](const auto& one) { return successors.contains(one.second); });
    std::erase_if(changes, [&](const auto& one) { return successors.contains(one.item); });
    if (deleted.empty()) return std::optional<Deletion>();
    ASSIGN_OR_RETURN(const auto moves, FindMoves(log_, deleted));
    for (const auto& [index, item] : deleted) {
      const Versions& versions = items.at(item);
      const auto move = moves.find(index);
      if (move == moves.end()) {
        changes.push_back({item, index, versions[0].time_us, true});
      } else if (move->second.package() == kNoPackage) {
        ASSIGN_OR_RETURN(const auto end, EndOutside(versions, move->second, as_of));
        if (end) changes.push_back(*end);
      }
    }
    RETURN_IF_ERROR(DiscountMigrations(log_, package_, as_of, &changes));
    std::vector<Version> deletions;
    for (const ItemChange& one : changes) {
      if (one.deleted)
        deletions.push_back({package_, one.item, one.index, one.time_us, true, {}, {}});
    }
    ASSIGN_OR_RETURN(const auto expired, FindCleanedUpRows(log_, deletions, kDeletionGapUs));
    std::erase_if(changes,
                  [&](const auto& one) { return one.deleted && expired.contains(one.item); });
    found_->unseen.clear();
    std::ranges::copy_if(changes, std::back_inserter(found_->unseen), &ItemChange::unseen);
    return LastDeletion(std::move(changes), own_row);
  }

  // An item that has left for "-" counts as deleted if it was deleted there, or if it was changed
  // as it left. If it left unchanged, only the mapping or its parent has changed.
  Result<std::optional<ItemChange>> EndOutside(const Versions& inside, const v1::Record& left,
                                               const v1::AsOf& as_of) {
    ASSIGN_OR_RETURN(auto listed, ListVersions(log_, kNoPackage, left.item(), as_of, false));
    const Versions& outside = listed[left.item()];
    const Version* const was = NewestPut(inside, {});
    std::optional<ItemChange> end;
    if (outside.empty() || was == nullptr) return end;
    const Version& last = outside.front();
    if (last.deleted) {
      ASSIGN_OR_RETURN(const auto moves, FindMoves(log_, {{last.index, last.item}}));
      if (moves.empty()) end = {last.item, last.index, last.time_us, true};
    } else if (!IsDocument(last.item) && last.index == left.index() && last.sha256 != was->sha256) {
      found_->detached[last.item] = last.sha256;
      end = {last.item, inside.front().index, last.time_us, true};
    }
    return end;
  }

  // Returns the item of the package's own row; empty: no mapping names it.
  Result<std::string> OwnRow(const v1::AsOf& as_of) {
    ASSIGN_OR_RETURN(const auto mappings, history::ReadItems(log_, kMappingPrefix, as_of));
    std::string prefix, row;
    for (const Version& text : mappings) {
      const Result<mapping::Mapping> mapping = mapping::Mapping::Parse(text.payload, text.item);
      if (!mapping.ok()) continue;  // a newer agent has written it
      for (const mapping::PackageTable& table : mapping->packages()) {
        if (!package_.starts_with(table.prefix) || table.prefix.size() < prefix.size()) continue;
        prefix = table.prefix;
        row = RowPrefix(table.table) + package_.substr(prefix.size());
      }
    }
    return row;
  }

  history::LogReader* const log_;
  const std::string& package_;
  OwnDeletions* const found_;
};

}  // namespace

Result<OwnDeletions> FindOwnDeletions(history::LogReader* log, const std::string& package,
                                      const std::map<std::string, ItemVersions>& items,
                                      const v1::AsOf& as_of) {
  OwnDeletions found;
  if (std::ranges::none_of(items, [](const auto& one) { return one.second[0].deleted; }))
    return found;
  ASSIGN_OR_RETURN(found.last, DeletionFinder(log, package, &found).Find(items, as_of));
  return found;
}

Result<std::map<uint64_t, v1::Record>> FindMoves(history::LogReader* log,
                                                 const std::map<uint64_t, std::string>& deleted) {
  constexpr uint64_t kReadAcross = 16;
  std::map<uint64_t, v1::Record> moves;
  const auto take = [&](const v1::Record& record) {
    const auto before = deleted.find(record.index() - 1);
    if (before != deleted.end() && before->second == record.item() &&
        record.kind() == v1::RECORD_KIND_PUT && client::IsCountedItem(record)) {
      moves[before->first] = record;
    }
    return true;
  };
  for (auto at = deleted.begin(); at != deleted.end();) {
    auto request = client::RequestFor<v1::ReadRequest>(log->name());
    request.set_from(at->first);
    request.set_to(at->first + 1);
    for (; at != deleted.end() && at->first <= request.to() + kReadAcross; ++at) {
      request.set_to(at->first + 1);
    }
    RETURN_IF_ERROR(client::ReadRecords(log->node(), request, client::Deadline::Never(), take));
  }
  return moves;
}

}  // namespace kembar::restore
