// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/renamed_rows.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "node/service/log.h"

namespace kembar::agent {
namespace {

// Lists the rows that a capture has recorded, and that are not newer than the snapshot.
Status ListSettledRows(const Reconciliation& job, const TableName& table,
                       const std::function<Status(const restore::Version&)>& each) {
  return job.log->List(
      {.item_prefix = RowPrefix(table), .in_log_order = true}, [&](const restore::Version& row) {
        RETURN_IF_ERROR(job.tick());
        const bool settled =
            row.source.starts_with(kDatabaseSources) && !job.touches->HasRow(row.item, job.lsn);
        return settled ? each(row) : Status::Ok();
      });
}

// Lists the rows under each name of the table. The versions of a row come the newest first.
Status ListAllVersions(const Reconciliation& job, const TablePast& past,
                       const std::function<Status(const restore::Version&)>& each) {
  std::set<TableName> names = {past.whole.name};
  for (const auto& [index, shape] : past.elsewhere) names.insert(shape.name);
  for (const TableName& name : names) {
    RETURN_IF_ERROR(job.log->List(
        {.item_prefix = RowPrefix(name), .versions_max = restore::kAllVersions, .deleted = true},
        each));
  }
  return {};
}

// How many more keys the log has of the table than at record `after`.
Result<int64_t> GrowthSince(const Reconciliation& job, const TablePast& past, uint64_t after) {
  struct Newest {
    uint64_t index = 0;
    bool lives = false;
  };
  struct Key {
    Newest then, now;
  };
  std::unordered_map<NameId, Key> changed;
  const auto note = [](const restore::Version& row, Newest* newest) {
    if (row.index > newest->index) *newest = {row.index, !row.deleted};
  };
  // Two passes need memory only for the keys that have changed.
  RETURN_IF_ERROR(ListAllVersions(job, past, [&](const restore::Version& row) {
    if (row.index > after && row.index <= job.damage->index)
      note(row, &changed[IdOfName(ParseItem(row.item).key)].now);
    return job.tick();
  }));
  const std::string own = RowPrefix(past.whole.name);
  RETURN_IF_ERROR(ListAllVersions(job, past, [&](const restore::Version& row) {
    const auto key = changed.find(IdOfName(ParseItem(row.item).key));
    if (key != changed.end() && row.index <= after && row.item.starts_with(own))
      note(row, &key->second.then);
    return job.tick();
  }));
  int64_t growth = 0;
  for (const auto& [id, key] : changed) growth += int64_t{key.now.lives} - int64_t{key.then.lives};
  return growth;
}

// Each row of the log has the values of the new key, so it can be looked up.
Status TraceByKey(const Reconciliation& job, const TablePast& past, const postgres::TableInfo& now,
                  const LaterChanges& later, KeptRows* found) {
  std::vector<NameId> present;
  const auto note = [&](const restore::FoundRow& row) {
    present.push_back(IdOfName(row.item));
    return job.tick();
  };
  RETURN_IF_ERROR(ReadSnapshotTable(job.snapshot, now, note, &found->failure));
  if (!found->failure.ok()) return {};
  std::ranges::sort(present);
  std::set<NameId> lost;  // the log may have a row under both names
  return ListSettledRows(job, past.whole.name, [&](const restore::Version& version) -> Status {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
    const Result<restore::RowKey> key = restore::KeyOf(row, now.shape.key);
    if (!key.ok()) return {};
    const std::string item =
        RowItem(now.shape.name, std::vector<std::string_view>(key->begin(), key->end()));
    if (std::ranges::binary_search(present, IdOfName(item)) || job.touches->HasRow(item, job.lsn) ||
        later.Deletes(ParseItem(item).key, version.index))
      return {};
    if (lost.insert(IdOfName(item)).second) ++found->summary.dropped;
    found->summary.packages.insert(version.package);
    return {};
  });
}

// Passes on the records from `next` up to this reconciliation, and returns how many are damaged.
// Those have their own alarm, and must not stop the capture.
Result<uint64_t> ReadPastDamage(const Reconciliation& job, uint64_t next,
                                const std::function<Status(const restore::Version&)>& each) {
  Status ticked;
  const auto take = [&](const restore::Version& record) -> Status {
    ticked = job.tick();
    RETURN_IF_ERROR(ticked);
    RETURN_IF_ERROR(each(record));
    next = record.index + 1;
    return {};
  };
  for (uint64_t damaged = 0;; ++damaged, ++next) {
    const Status read = job.log->ReadFrom(next, job.damage->index, take);
    if (read.ok()) return damaged;
    if (read.code() != Code::kCorrupt || !ticked.ok()) return read;
    RETURN_IF_ERROR(job.tick());
  }
}

// The rows that the stream has added since the table was marked.
struct Additions {
  std::map<std::string, int64_t> by_package;
  uint64_t emptied_at = 0;  // if not 0, the table was empty at this record, and they came later
  uint64_t unread = 0;      // damaged records, which may have counted further rows
};

// Counts the transactions that have committed up to `until`.
Result<Additions> ReadAdditions(const Reconciliation& job, const TablePast& past, Lsn until) {
  Additions found;
  const auto take = [&](const restore::Version& record) -> Status {
    if (record.deleted || (record.item != TransactionItem(record.source, true) &&
                           record.item != TransactionItem(record.source, false)))
      return {};
    ASSIGN_OR_RETURN(const Marker marker, capture::DecodeMarker(record.payload));
    // A part names the beginning of the commit record, and the last batch names its end.
    if (marker.last ? marker.lsn > until : marker.lsn >= until) return {};
    ASSIGN_OR_RETURN(const capture::AddedRows added, capture::DecodeAddedRows(record.payload));
    const uint32_t table = OidOf(past.whole);
    if (const auto after = added.find({table, kEmptied}); after != added.end())
      found = {.by_package = {}, .emptied_at = record.index - 1 - after->second};
    for (const auto& [place, rows] : added) {
      if (place.first == table && place.second != kEmptied) found.by_package[place.second] += rows;
    }
    return {};
  };
  ASSIGN_OR_RETURN(found.unread, ReadPastDamage(job, past.FirstMark(), take));
  if (found.unread > 0) {
    LogWarning("{} damaged records of the log make the count of the rows of {} uncertain",
               found.unread, past.whole.name.Display());
  }
  return found;
}

// The table must have its old rows and the added ones, less one for each later deletion.
Status TraceByCount(const Reconciliation& job, const TablePast& past,
                    const postgres::TableInfo& now, const Tracing& tracing, const Absence& absence,
                    KeptRows* found) {
  ASSIGN_OR_RETURN(const Additions added, ReadAdditions(job, past, job.lsn));
  const uint64_t old_until =
      std::max(added.emptied_at, std::min(tracing.named_until, past.FirstMark()));
  LaterChanges later;
  RETURN_IF_ERROR(later.Read(job, past, old_until));
  std::map<std::string, int64_t> lacking = later.replaced();  // by package
  for (const auto& [package, rows] : later.inserted()) lacking[package] += rows;
  for (const auto& [package, rows] : added.by_package) lacking[package] += rows;
  // A damaged record may have told of a TRUNCATE, but that leaves no old row in the log.
  bool unread_truncate = added.unread > 0;
  RETURN_IF_ERROR(ListSettledRows(job, past.whole.name, [&](const restore::Version& row) {
    if (row.index > old_until) return Status();
    ++lacking[row.package];
    unread_truncate = false;
    return Status();
  }));
  const std::vector<std::string> columns = restore::PayloadColumns(now.shape);
  uint64_t present = 0;
  const auto count = [&](const restore::FoundRow& row) {
    ++present;
    --lacking[job.state->packages.Place(now.shape, row.item, columns, row.values).package];
    return job.tick();
  };
  RETURN_IF_ERROR(ReadSnapshotTable(job.snapshot, now, count, &found->failure));
  int64_t lost = -static_cast<int64_t>(later.deletions());
  for (const auto& [package, rows] : lacking) lost += rows;
  // After a TRUNCATE, the stream has brought each row that the table has.
  const bool certain = !(tracing.may_be_emptied || unread_truncate) || present > later.puts();
  // Then a row that came again is counted twice, although the log has it once.
  if (!certain)
    lost = std::min(lost,
                    static_cast<int64_t>(absence.absent) - static_cast<int64_t>(absence.unknown));
  if (!found->failure.ok() || lost <= 0) return {};
  for (const auto& [package, rows] : lacking) {
    if (rows > 0 && certain) found->summary.packages.insert(package);
    if (rows > 0 && !certain && IsOfPackage(job, now.shape, package))
      found->unseen.AddRow(package, now.shape.name.Display());
  }
  if (certain) found->summary.dropped += static_cast<uint64_t>(lost);
  if (found->unseen.rows > 0) found->unseen.rows = static_cast<uint64_t>(lost);
  return {};
}

}  // namespace

Status LaterChanges::Read(const Reconciliation& job, const TablePast& past, uint64_t after) {
  if (after >= job.damage->index) return {};
  const std::string own = RowPrefix(past.whole.name);
  std::vector<std::pair<uint64_t, NameId>> deleted, put;  // each with its index
  std::pair<std::string, std::string> changed;  // package and item of the last later version
  std::map<uint64_t, std::string> fresh;        // the package of each put that replaced no row
  uint64_t newer = 0;                           // the index of the last later version
  const auto take = [&](const restore::Version& row) {
    if (!row.deleted && changed.first == row.package && changed.second == row.item)
      fresh.erase(newer);
    if (row.index <= after) {
      const bool is_replaced = std::exchange(changed, {}) == std::pair(row.package, row.item);
      if (is_replaced && !row.deleted && row.item.starts_with(own) &&
          !job.touches->HasRow(row.item, job.lsn)) {
        ++replaced_[row.package];
      }
      return job.tick();
    }
    changed = {row.package, row.item};
    newer = row.index;
    if (row.index > job.damage->index) return job.tick();
    // After the mark, an update under a converted key may look like an insert.
    if (!row.deleted && row.index < past.FirstMark() && row.item.starts_with(own) &&
        !job.touches->HasRow(row.item, job.lsn))
      fresh[row.index] = row.package;
    (row.deleted ? deleted : put).emplace_back(row.index, IdOfName(row.item));
    if (row.deleted) {
      uint64_t& newest = newest_[IdOfName(ParseItem(row.item).key)];
      newest = std::max(newest, row.index);
    }
    return job.tick();
  };
  RETURN_IF_ERROR(ListAllVersions(job, past, take));
  // A row that moves into a package is deleted and put again. So is one that is updated under a
  // name which the log did not know.
  std::ranges::sort(put);
  for (const auto& [index, name] : deleted) {
    if (std::ranges::binary_search(put, std::pair(index + 1, name))) {
      moves_.insert(index + 1);
    } else {
      ++deletions_;
    }
  }
  for (const auto& [index, package] : fresh) {
    if (!IsMove(index)) ++inserted_[package];
  }
  puts_ = put.size();
  return {};
}

bool LaterChanges::Deletes(const std::string& key, uint64_t index) const {
  const auto found = newest_.find(IdOfName(key));
  return found != newest_.end() && found->second > index;
}

// An update under a new name adds a key without an insert, and a deletion there takes none away.
Result<bool> StreamShowsNewNames(const Reconciliation& job, const TablePast& past,
                                 const TableShape& now, const Absence& absence) {
  if (absence.absent == 0 || now.key.empty() || past.FirstMark() > job.damage->index ||
      !MayHaveConvertedKey(past, now) || MayBeRenamed(past, now, absence) ||
      HowToTrace(past, now, absence).by == Tracing::By::kNothing)
    return false;
  ASSIGN_OR_RETURN(const Additions added, ReadAdditions(job, past, UINT64_MAX));
  if (added.unread > 0) return false;
  const uint64_t after = std::max(added.emptied_at, past.FirstMark());
  LaterChanges later;
  RETURN_IF_ERROR(later.Read(job, past, after));
  ASSIGN_OR_RETURN(int64_t surplus, GrowthSince(job, past, after));
  for (const auto& [package, rows] : added.by_package) surplus -= rows;
  return surplus + static_cast<int64_t>(later.deletions()) > 0;
}

Status TraceRenamedRows(const Reconciliation& job, const TablePast& past,
                        const postgres::TableInfo& now, const Absence& absence, KeptRows* found) {
  const Tracing tracing = HowToTrace(past, now.shape, absence);
  if (tracing.by == Tracing::By::kNothing) return {};
  if (tracing.by == Tracing::By::kCount)
    return TraceByCount(job, past, now, tracing, absence, found);
  LaterChanges later;
  RETURN_IF_ERROR(later.Read(job, past, tracing.named_until));
  return TraceByKey(job, past, now, later, found);
}

}  // namespace kembar::agent
