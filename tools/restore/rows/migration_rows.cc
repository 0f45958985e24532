// SPDX-License-Identifier: Apache-2.0
// migration_rows.cc — see migration.h: reads and fits the rows.
#include <algorithm>
#include <unordered_map>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/row_fit.h"
#include "tools/common/sql/row_item.h"
#include "tools/restore/rows/migration.h"

namespace kembar::restore {
namespace {

void PutFitted(const capture::TableShape& table, const capture::Row& row,
               history::Version* version) {
  const std::vector<capture::ValueView> values(row.values.begin(), row.values.end());
  version->payload = capture::EncodeRow(row.columns, values);
  version->sha256 = capture::StoredDigest(version->payload);
  const uint64_t n = ParseKeylessKey(ParseItem(version->item).key).value_or(KeylessKey{.n = 1}).n;
  version->item =
      sql::ItemByKey(table, row).value_or(KeylessRowItem(table.name, version->sha256, n));
}

// Lists the rows of one table. A row may have another name in each stretch. The newest one counts.
class TableFitter {
 public:
  TableFitter(history::LogReader* log, const Migration& migration, const ChangingTable& table,
              const EachDoubtful& doubtful, FitReport* report)
      : log_(log),
        migration_(migration),
        table_(table),
        doubtful_(doubtful),
        report_(report),
        written_(table.stretches.size()) {}

  Status Run(const history::LogReader::EachVersion& each) {
    if (!table_.target) return LeaveOut();
    RETURN_IF_ERROR(FindWritten());
    for (const std::string& column : DroppedBefore(table_.stretches.back())) saved_[column];
    for (const ShapeSpan& stretch : table_.stretches) RETURN_IF_ERROR(Fit(stretch, each));
    // A value has found no row, and a row no value. That row may have got another key.
    for (const std::string& column : unsaved_) {
      if (!saved_[column].empty()) report_->unknown[table_.target->name].insert(column);
    }
    return {};
  }

 private:
  Status List(const ShapeSpan& stretch, history::ListQuery query,
              const history::LogReader::EachVersion& each) const {
    query.item_prefix = RowPrefix(stretch.shape.name);
    query.as_of = history::AtIndex(stretch.until);
    return log_->List(query, [&](history::Version row) {
      return row.index > stretch.after ? each(std::move(row)) : Status::Ok();
    });
  }

  Status LeaveOut() {
    for (const ShapeSpan& stretch : table_.stretches) {
      RETURN_IF_ERROR(List(stretch, {}, [&](const history::Version&) {
        ++report_->left_out[stretch.shape.name];
        if (stretch.whole && migration_.drops_are_doubtful)
          report_->unknown[stretch.shape.name].insert("");
        return Status::Ok();
      }));
    }
    return {};
  }

  // Only the rows that were written or deleted during the migration are held in memory.
  Status FindWritten() {
    if (written_.size() == 1) return {};
    for (size_t i = 0; i < written_.size(); ++i) {
      const ShapeSpan& stretch = table_.stretches[i];
      RETURN_IF_ERROR(List(stretch, {.deleted = true}, [&](const history::Version& row) {
        if (row.index < table_.since && stretch.whole) return Status::Ok();
        uint64_t& newest = written_[i][row.item];
        newest = std::max(newest, row.index);
        return Status::Ok();
      }));
    }
    return {};
  }

  // Whether another stretch has a newer record of this row. `to_others` fit the row to each
  // stretch. `doubt` is set if one may have it under another name.
  bool IsOutdated(const ShapeSpan& own, const history::Version& version, const capture::Row& row,
                  const std::vector<capture::RowFit>& to_others, bool* doubt) const {
    for (size_t i = 0; i < written_.size(); ++i) {
      const ShapeSpan& other = table_.stretches[i];
      if (&other == &own || other.until < version.index) continue;
      capture::FitNotes notes;
      const auto item = sql::ItemByKey(other.shape, to_others[i].Apply(row, &notes));
      const auto found = written_[i].find(item.value_or(version.item));
      if (found != written_[i].end() && found->second > version.index) return true;
      // A TRUNCATE deletes no row that has a former name.
      const bool renamed = item ? *item != version.item : own.shape.name != other.shape.name;
      const bool may_be_truncated = renamed && own.shape.identity.file != other.shape.identity.file;
      const bool lacks_key = !item && !other.shape.key.empty() && !written_[i].empty();
      if (may_be_truncated || lacks_key) *doubt = true;
    }
    return false;
  }

  // The columns that the SQL still has, although they were dropped before this stretch.
  std::set<std::string> DroppedBefore(const ShapeSpan& stretch) const {
    const capture::TableShape& target = *table_.target;
    const capture::RowFit fit(stretch.shape, target);
    std::set<std::string> dropped;
    for (size_t i = 0; i < target.identity.columns.size() && !fit.by_name(); ++i) {
      const std::string& name = target.columns[i].name;
      // `width` is the highest attnum that the table had by then. A higher one came later.
      if (target.identity.columns[i].number <= stretch.shape.identity.width && !fit.SourceOf(name))
        dropped.insert(name);
    }
    return dropped;
  }

  // The values of such a column may have moved to a table that the log does not know yet. So a
  // row keeps those of its outdated version.
  void SaveDropped(const capture::RowFit& fit, const capture::Row& outdated) {
    if (saved_.empty()) return;
    capture::FitNotes notes;
    const capture::Row row = fit.Apply(outdated, &notes);
    const std::optional<std::string> item = sql::ItemByKey(*table_.target, row);
    for (auto& [column, values] : saved_) {
      if (item && fit.SourceOf(column)) values[*item] = row.Text(column);
    }
  }
  void TakeSaved(const std::set<std::string>& dropped, capture::Row* row) {
    for (size_t i = 0; i < row->columns.size() && !dropped.empty(); ++i) {
      const std::string& column = row->columns[i];
      if (!dropped.contains(column)) continue;
      auto saved = saved_[column].extract(sql::ItemByKey(*table_.target, *row).value_or(""));
      if (saved) {
        row->values[i] = std::move(saved.mapped());
      } else {
        unsaved_.insert(column);
      }
    }
  }

  Status Fit(const ShapeSpan& stretch, const history::LogReader::EachVersion& each) {
    const capture::TableShape& target = *table_.target;
    const capture::RowFit fit(stretch.shape, target, table_.missed);
    const std::set<std::string> dropped = DroppedBefore(stretch);
    std::vector<capture::RowFit> to_others;
    to_others.reserve(table_.stretches.size());
    for (const ShapeSpan& other : table_.stretches)
      to_others.emplace_back(stretch.shape, other.shape);
    return List(stretch, {.in_log_order = true}, [&](history::Version version) -> Status {
      ASSIGN_OR_RETURN(const capture::Row row,
                       capture::DecodeRow(version.payload).Prepend(version.Which()));
      bool doubt = table_.missed;
      if (IsOutdated(stretch, version, row, to_others, &doubt)) {
        SaveDropped(fit, row);
        return {};
      }
      capture::FitNotes notes;
      capture::Row fitted = fit.Apply(row, &notes);
      TakeSaved(dropped, &fitted);
      if (doubt) notes.unknown.insert("");
      for (const std::string& column : notes.dropped) ++report_->dropped[{target.name, column}];
      if (migration_.drops_are_doubtful) notes.unknown.merge(notes.dropped);
      PutFitted(target, fitted, &version);
      if (notes.unknown.empty()) return each(std::move(version));
      report_->unknown[target.name].insert(notes.unknown.begin(), notes.unknown.end());
      if (!history::IsOwn(target.name)) report_->doubtful.Add(version);
      return doubtful_ ? doubtful_(target, std::move(version), notes.unknown)
                       : each(std::move(version));
    });
  }

  history::LogReader* const log_;
  const Migration& migration_;
  const ChangingTable& table_;
  const EachDoubtful& doubtful_;
  FitReport* const report_;
  std::vector<std::unordered_map<std::string, uint64_t>> written_;  // by stretch: item -> index
  std::map<std::string, std::unordered_map<std::string, capture::Value>> saved_;  // column, item
  std::set<std::string> unsaved_;  // the columns in which a row has found no saved value
};

}  // namespace

Result<FitReport> FitChangingTables(history::LogReader* log, const Migration& migration,
                                    const history::LogReader::EachVersion& each,
                                    const EachDoubtful& doubtful) {
  FitReport report{.unknown = migration.unknown};
  for (const ChangingTable& table : migration.tables)
    RETURN_IF_ERROR(TableFitter(log, migration, table, doubtful, &report).Run(each));
  std::erase_if(report.unknown, [](const auto& table) { return history::IsOwn(table.first); });
  return report;
}

Result<UnknownValues> FindUnknowns(history::LogReader* log,
                                   const history::CapturedDatabase& captured,
                                   const Migration& migration) {
  ASSIGN_OR_RETURN(FitReport report, FitChangingTables(log, migration, [](const history::Version&) {
                     return Status::Ok();
                   }));
  UnknownValues found{.values = std::move(report.unknown)};
  uint64_t first = captured.boundary.index;
  for (const auto& [name, since] : migration.since) {
    if (found.values.contains(name)) first = std::min(first, since);
  }
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = capture::UncopiedItem(captured.boundary.source),
                                 .as_of = history::AtIndex(captured.boundary.index),
                                 .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&](const history::Version& version) -> Status {
    if (version.item != query.item_prefix) return {};
    ASSIGN_OR_RETURN(const auto tables,
                     capture::DecodeUncopied(version.payload).Prepend(version.Which()));
    // The empty column name means that the table lacks whole rows.
    for (const TableName& table : tables) found.values[table].insert("");
    if (!tables.empty()) first = std::min(first, version.index);
    return {};
  }));
  if (!found.values.empty()) found.since = first;
  const auto lacks_rows = [](const auto& table) { return table.second.contains(""); };
  if (migration.unknown.empty() && report.doubtful.rows > 0 &&
      std::ranges::none_of(found.values, lacks_rows))
    found.rows = std::move(report.doubtful);
  return found;
}

Result<FitReport> ListFittedRows(history::LogReader* log, const Migration& migration,
                                 const history::ListQuery& query,
                                 const history::LogReader::EachVersion& each,
                                 const EachDoubtful& doubtful) {
  const history::LogReader::EachVersion unless_moved = [&](history::Version row) {
    return migration.moved.contains(ParseItem(row.item).table) ? Status::Ok()
                                                               : each(std::move(row));
  };
  RETURN_IF_ERROR(log->List(query, migration.moved.empty() ? each : unless_moved));
  return FitChangingTables(log, migration, each, doubtful);
}

}  // namespace kembar::restore
