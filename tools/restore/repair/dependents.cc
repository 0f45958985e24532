// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/dependents.h"

#include <set>
#include <string>
#include <utility>

#include "replicator/log/record.h"
#include "tools/common/sql/sql.h"

namespace kembar::restore {
namespace {

// A foreign key may name a partitioned table. Its rows are in the partitions.
bool IsPartOf(const history::CapturedDatabase& captured, const TableName& table,
              const TableName& named) {
  const auto shape = captured.tables.find(table);
  return table == named || (shape != captured.tables.end() && shape->second.root == named);
}

// Returns the values that a child of one of `rows` has in the columns of `key`.
Result<std::set<sql::RowKey>> ReferredValues(const history::CapturedDatabase& captured,
                                             const postgres::ForeignKey& key,
                                             const std::vector<history::Version>& rows) {
  std::set<sql::RowKey> values;
  for (const history::Version& version : rows) {
    if (!IsPartOf(captured, ParseItem(version.item).table, key.parent)) continue;
    ASSIGN_OR_RETURN(const capture::Row row,
                     capture::DecodeRow(version.payload).Prepend(version.Which()));
    if (const Result<sql::RowKey> value = sql::KeyOf(row, key.parent_columns); value.ok()) {
      values.insert(*value);
    }
  }
  return values;
}

}  // namespace

Result<std::vector<history::Version>> FindDependents(history::LogReader* log,
                                                     const TableShapes& present,
                                                     const std::vector<postgres::ForeignKey>& keys,
                                                     uint64_t index,
                                                     std::vector<history::Version> rows) {
  ASSIGN_OR_RETURN(const history::CapturedDatabase captured,
                   history::ReadCaptured(log, history::AtIndex(index), ""));
  ASSIGN_OR_RETURN(const Lineage lineage, Lineage::Read(log));
  const auto former_keys = FormerKeys(lineage.FollowAll(index, present), keys);
  std::vector<history::Version> all;
  std::set<std::string> seen;
  for (const history::Version& row : rows) seen.insert(row.item);
  // Breadth-first search along the foreign keys. `rows` is the frontier, and `seen` ends cycles.
  while (!rows.empty()) {
    std::vector<history::Version> children;
    for (const postgres::ForeignKey& key : former_keys) {
      ASSIGN_OR_RETURN(const std::set<sql::RowKey> values, ReferredValues(captured, key, rows));
      const auto take = [&](history::Version version) -> Status {
        ASSIGN_OR_RETURN(const capture::Row row,
                         capture::DecodeRow(version.payload).Prepend(version.Which()));
        const Result<sql::RowKey> value =
            sql::KeyOf(row, key.child_columns);  // NULL refers to nothing
        if (value.ok() && values.contains(*value) && seen.insert(version.item).second) {
          children.push_back(std::move(version));
        }
        return {};
      };
      for (const auto& [table, shape] : captured.tables) {
        if (values.empty() || !IsPartOf(captured, table, key.child)) continue;
        const history::ListQuery query{.package = kNoPackage,
                                       .item_prefix = RowPrefix(table),
                                       .as_of = history::AtIndex(index),
                                       .in_log_order = true};
        RETURN_IF_ERROR(log->List(query, take));
      }
    }
    all.insert(all.end(), children.begin(), children.end());
    rows = std::move(children);
  }
  return all;
}

}  // namespace kembar::restore
