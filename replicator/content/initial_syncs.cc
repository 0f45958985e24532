// SPDX-License-Identifier: Apache-2.0
#include "replicator/content/initial_syncs.h"

#include <functional>
#include <set>

#include "replicator/content/file_finder.h"
#include "replicator/content/local_log_history.h"
#include "replicator/log/items.h"
#include "replicator/plan/captures_as_of.h"
#include "replicator/schema/items.h"
#include "replicator/schema/writer.h"

namespace kembar {
namespace {

// Each count of the packages reads these. After an initial sync, only an agent that starts with a
// wrong clock reports no recovery point. If it does so for longer, the packages become unproven.
constexpr uint32_t kReportsReadForPackages = 16;

// The newest record that has moved a source to another server and given up its unfinished initial
// sync; 0: none. That of a folder counts only if paths may assign files: otherwise the rows tell
// which files are missing.
Result<uint64_t> InitialSyncLostAt(const Store& store, const std::string& log, uint64_t as_of) {
  std::set<uint64_t, std::greater<>> moves;
  const ItemRange range{
      .package = kNoPackage, .item_prefix = kWriterPrefix, .as_of = as_of, .brief = true};
  RETURN_IF_ERROR(store.VisitItems(log, range, [&moves](const ItemVersion& version) {
    if (SourceOfWriterItem(version.item, WriterItem::kMove).empty()) return Visit::kNextItem;
    moves.insert(version.index);
    return Visit::kNext;
  }));
  for (const uint64_t index : moves) {
    const Result<Record> record = ReadRecord(store, log, index);
    if (record.status().code() == Code::kCorrupt) return index;  // until it is repaired
    RETURN_IF_ERROR(record.status());
    WriterItems items;
    items.Add(record->item, record->payload, index, 0);
    if (!items.move || !items.move->initial_sync_lost) continue;
    if (SourceOfWriterItem(record->item, WriterItem::kMove).starts_with(kDatabaseSources))
      return index;
    ASSIGN_OR_RETURN(const bool by_paths, PathsMayAssign(store, log, index));
    if (by_paths) return index;
  }
  return uint64_t{0};
}

}  // namespace

Result<InitialSyncs> UnfinishedInitialSyncs(const Store& store, const std::string& log,
                                            uint64_t as_of) {
  LocalLogHistory history(&store, {.log = log, .as_of = as_of}, SkippingDamage());
  ASSIGN_OR_RETURN(const CapturesAsOf captures,
                   FindCapturesAsOf(&history, as_of, as_of, kReportsReadForPackages));
  InitialSyncs unfinished;
  for (const std::string& source : captures.copying)
    (source.starts_with(kDatabaseSources) ? unfinished.of_rows : unfinished.of_files) = true;
  if (unfinished.of_files) {
    ASSIGN_OR_RETURN(unfinished.by_paths, PathsMayAssign(store, log, as_of));
  }
  ASSIGN_OR_RETURN(unfinished.lost_at, InitialSyncLostAt(store, log, as_of));
  return unfinished;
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
