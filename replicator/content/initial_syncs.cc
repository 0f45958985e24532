// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/initial_syncs.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "replicator/content/file_finder.h"
#include "replicator/health/reports.h"
#include "replicator/log/items.h"
#include "replicator/plan/captures_as_of.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

class InitialSyncReader {
 public:
  InitialSyncReader(const Store& store, const std::string& log, uint64_t as_of)
      : store_(store), log_(log), as_of_(as_of) {}

  Result<InitialSyncs> Run() {
    for (const char* prefix : CaptureSigns::kPrefixes) {
      ASSIGN_OR_RETURN(const Indices items, Newest(prefix, ""));
      for (const auto& [name, index] : items) signs_.Add(prefix + name, index);
    }
    InitialSyncs unfinished;
    ASSIGN_OR_RETURN(unfinished.of_rows, OfRows());
    ASSIGN_OR_RETURN(unfinished.of_files, OneReportsInitialSync(kDocumentsSources));
    if (unfinished.of_files) {
      ASSIGN_OR_RETURN(unfinished.by_paths, PathsMayAssign(store_, log_, as_of_));
    }
    ASSIGN_OR_RETURN(unfinished.lost_at, LostAt());
    return unfinished;
  }

 private:
  using Indices = std::map<std::string, uint64_t>;

  // The living items of one kind of sources, by their names without the prefix.
  Result<Indices> Newest(const std::string& prefix, std::string_view sources) const {
    Indices found;
    const ItemRange range{.package = kNoPackage,
                          .item_prefix = prefix + std::string(sources),
                          .as_of = as_of_,
                          .brief = true};
    RETURN_IF_ERROR(store_.VisitItems(log_, range, [&](const ItemVersion& version) {
      if (version.kind != RecordKind::kDelete)
        found[version.item.substr(prefix.size())] = version.index;
      return Visit::kNextItem;
    }));
    return found;
  }

  Result<bool> OfRows() const {
    ASSIGN_OR_RETURN(const Indices begun, Newest(kTransactionPartPrefix, kDatabaseSources));
    ASSIGN_OR_RETURN(const Indices ended, Newest(kTransactionPrefix, kDatabaseSources));
    const bool copies = std::ranges::any_of(begun, [&](const auto& one) {
      return !ended.contains(one.first) && !signs_.IsRetired(one.first, one.second);
    });
    if (copies) return true;
    ASSIGN_OR_RETURN(const bool has_no_recovery_point, OneReportsInitialSync(kDatabaseSources));
    return has_no_recovery_point ? HasUnreadTable() : Result<bool>(false);
  }

  // The first transaction leaves out a table that could not be read then.
  Result<bool> HasUnreadTable() const {
    ASSIGN_OR_RETURN(const Indices tables, Newest(kTablePrefix, ""));
    for (const auto& [name, index] : tables) {
      const Result<Record> record = ReadRecord(store_, log_, index);
      if (record.status().code() != Code::kCorrupt) RETURN_IF_ERROR(record.status());
      if (!record.ok() || AwaitsCopy(record->payload)) return true;
    }
    return false;
  }

  Result<bool> OneReportsInitialSync(std::string_view sources) const {
    for (const auto& [source, index] : signs_.Reports()) {
      if (!source.starts_with(sources)) continue;
      ASSIGN_OR_RETURN(const bool copies, ReportsInitialSync(source, index));
      if (copies) return true;
    }
    return false;
  }

  Result<uint64_t> LostAt() const {
    std::set<uint64_t, std::greater<>> moves;
    const ItemRange range{
        .package = kNoPackage, .item_prefix = kWriterPrefix, .as_of = as_of_, .brief = true};
    RETURN_IF_ERROR(store_.VisitItems(log_, range, [&moves](const ItemVersion& version) {
      if (SourceOfWriterItem(version.item, WriterItem::kMove).empty()) return Visit::kNextItem;
      moves.insert(version.index);
      return Visit::kNext;
    }));
    for (const uint64_t index : moves) {
      const Result<Record> record = ReadRecord(store_, log_, index);
      if (record.status().code() == Code::kCorrupt) return index;  // until it is repaired
      RETURN_IF_ERROR(record.status());
      WriterItems items;
      items.Add(record->item, record->payload, index, 0);
      if (!items.move || !items.move->initial_sync_lost) continue;
      if (SourceOfWriterItem(record->item, WriterItem::kMove).starts_with(kDatabaseSources))
        return index;
      ASSIGN_OR_RETURN(const bool by_paths, PathsMayAssign(store_, log_, index));
      if (by_paths) return index;
    }
    return uint64_t{0};
  }

  // The newest report that is not damaged decides. An agent of version 0.1.0 does not say it.
  Result<bool> ReportsInitialSync(const std::string& source, uint64_t index) const {
    while (index > 1) {
      const Result<Record> record = ReadRecord(store_, log_, index);
      if (record.ok()) {
        const std::optional<CaptureReport> report = DecodeCaptureReport(record->payload);
        return report && report->until_us == 0;
      }
      if (record.status().code() != Code::kCorrupt) return record.status();
      ASSIGN_OR_RETURN(index,
                       store_.NewestIndexOf(log_, kNoPackage, kProgressPrefix + source, index - 1));
    }
    return true;
  }

  const Store& store_;
  const std::string& log_;
  const uint64_t as_of_;
  CaptureSigns signs_;
};

}  // namespace

Result<InitialSyncs> UnfinishedInitialSyncs(const Store& store, const std::string& log,
                                            uint64_t as_of) {
  return InitialSyncReader(store, log, as_of).Run();
}

Result<bool> MayHaveLostFiles(const Store& store, const std::string& log,
                              const InitialSyncs& copies, const std::string& package) {
  bool existed = false;
  if (copies.lost_at == 0) return existed;
  const ItemRange then{.package = package, .as_of = copies.lost_at, .brief = true};
  RETURN_IF_ERROR(store.VisitItems(log, then, [&existed](const ItemVersion&) {
    existed = true;
    return Visit::kStop;
  }));
  return existed;
}

}  // namespace kembar
