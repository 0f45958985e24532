// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/renamed_rows.h"

#include <algorithm>
#include <map>
#include <set>
#include <vector>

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

// Each row of the log has the values of the new key, so it can be looked up.
Status TraceByKey(const Reconciliation& job, const TablePast& past, const postgres::TableInfo& now,
                  const LaterDeletions& deletions, KeptRows* found) {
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
        deletions.Follows(ParseItem(item).key, version.index))
      return {};
    if (lost.insert(IdOfName(item)).second) ++found->summary.dropped;
    found->summary.packages.insert(version.package);
    return {};
  });
}

// The table must have its old rows, less one for each later deletion. New rows can hide lost ones.
Status TraceByCount(const Reconciliation& job, const TablePast& past,
                    const postgres::TableInfo& now, uint64_t named_until, uint64_t deletions,
                    KeptRows* found) {
  std::map<std::string, int64_t> lacking;  // by package
  RETURN_IF_ERROR(ListSettledRows(job, past.whole.name, [&](const restore::Version& row) {
    if (row.index <= named_until) ++lacking[row.package];
    return Status();
  }));
  const std::vector<std::string> columns = restore::PayloadColumns(now.shape);
  const auto count = [&](const restore::FoundRow& row) {
    --lacking[job.state->packages.Place(now.shape, row.item, columns, row.values).package];
    return job.tick();
  };
  RETURN_IF_ERROR(ReadSnapshotTable(job.snapshot, now, count, &found->failure));
  int64_t lost = -static_cast<int64_t>(deletions);
  for (const auto& [package, rows] : lacking) lost += rows;
  if (!found->failure.ok() || lost <= 0) return {};
  found->summary.dropped += static_cast<uint64_t>(lost);
  for (const auto& [package, rows] : lacking) {
    if (rows > 0) found->summary.packages.insert(package);
  }
  return {};
}

}  // namespace

Status LaterDeletions::Read(const Reconciliation& job, const TablePast& past, uint64_t after) {
  if (after >= job.damage->index) return {};
  std::set<TableName> names = {past.whole.name};
  for (const auto& [index, shape] : past.elsewhere) names.insert(shape.name);
  const auto take = [&](const restore::Version& row) {
    if (row.deleted && row.index > after && row.index <= job.damage->index) {
      ++count_;
      uint64_t& newest = newest_[IdOfName(ParseItem(row.item).key)];
      newest = std::max(newest, row.index);
    }
    return job.tick();
  };
  for (const TableName& name : names) {
    RETURN_IF_ERROR(job.log->List(
        {.item_prefix = RowPrefix(name), .versions_max = restore::kAllVersions, .deleted = true},
        take));
  }
  return {};
}

bool LaterDeletions::Follows(const std::string& key, uint64_t index) const {
  const auto found = newest_.find(IdOfName(key));
  return found != newest_.end() && found->second > index;
}

Status TraceRenamedRows(const Reconciliation& job, const TablePast& past,
                        const postgres::TableInfo& now, KeptRows* found) {
  const Tracing tracing = HowToTrace(past, now.shape, StreamOf(job));
  if (tracing.by == Tracing::By::kNothing) return {};
  LaterDeletions deletions;
  RETURN_IF_ERROR(deletions.Read(job, past, tracing.named_until));
  if (tracing.by == Tracing::By::kKey) return TraceByKey(job, past, now, deletions, found);
  return TraceByCount(job, past, now, tracing.named_until, deletions.count(), found);
}

}  // namespace kembar::agent
