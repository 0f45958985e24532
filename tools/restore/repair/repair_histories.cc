// SPDX-License-Identifier: Apache-2.0
// repair_histories.cc — see repair.h: reads what the log knows of the rows.
#include <algorithm>
#include <utility>

#include "tools/restore/repair/repair.h"

namespace kembar::restore {
namespace {

// Adds the rows that `query` selects. If `only` is set, adds only these items. False: none was
// found.
Result<bool> AddHistories(history::LogReader* log, uint64_t index, history::ListQuery query,
                          const std::set<std::string>* only, RowHistories* rows) {
  if (query.item_prefix.empty()) query.item_prefix = kRowPrefix;
  query.as_of = history::AtIndex(index);
  query.versions_max = history::kAllVersions;
  query.with_payload = only == nullptr;
  query.deleted = true;
  bool found = false;
  RETURN_IF_ERROR(log->List(query, [&](history::Version version) {
    const bool wanted = only != nullptr ? only->contains(version.item)
                                        : ParseItem(version.item).kind == ItemKind::kRow;
    if (!wanted) return Status::Ok();
    found = true;
    RowHistory& row = (*rows)[version.item];
    row.newest = std::max(row.newest, version.index);
    if (version.deleted) return Status::Ok();
    row.digests.insert(version.sha256);
    if (version.index > row.put.index) row.put = std::move(version);
    return Status::Ok();
  }));
  return found;
}

// Adds the rows that the numbers of these packages lead to, such as those of the table of files.
Status AddNeededRows(history::LogReader* log, uint64_t index,
                     const std::vector<std::string>& packages, RowHistories* rows) {
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(history::AtIndex(index), packages));
  for (const auto& [item, package] : needs.rows) {
    RowHistories found;  // also those whose names only begin with `item`
    RETURN_IF_ERROR(AddHistories(log, index, {package, item}, nullptr, &found).status());
    auto row = found.extract(item);
    if (!row) continue;
    RowHistory& known = (*rows)[item];  // an earlier mapping may have put it into the package
    row.mapped().digests.merge(known.digests);
    known = std::move(row.mapped());
  }
  return {};
}

}  // namespace

Result<RowHistories> ReadHistories(history::LogReader* log, uint64_t index,
                                   const RepairOptions& options, const postgres::Heirs& heirs) {
  RowHistories rows;
  for (const std::string& package : options.packages) {
    ASSIGN_OR_RETURN(const bool found, AddHistories(log, index, {package}, nullptr, &rows));
    if (found) continue;
    return Status(Code::kNotFound,
                  Msg("package {} has no rows in the log at that recovery point", {package}),
                  Msg("see kembarctl package list"));
  }
  if (!options.packages.empty()) {
    RETURN_IF_ERROR(AddNeededRows(log, index, options.packages, &rows));
  }
  for (const TableName& table : options.tables) {
    std::set<TableName> family = heirs.contains(table) ? heirs.at(table) : std::set<TableName>();
    family.insert(table);
    bool found = false;
    for (const TableName& one : family) {
      ASSIGN_OR_RETURN(const bool has_rows,
                       AddHistories(log, index, {.item_prefix = RowPrefix(one)}, nullptr, &rows));
      found = found || has_rows;
    }
    if (found) continue;
    return Status(Code::kNotFound,
                  Msg("table {} has no rows in the log at that recovery point", {table.Display()}),
                  Msg("name it as SCHEMA.TABLE"));
  }
  return rows;
}

Result<RowHistories> FindHistories(history::LogReader* log, uint64_t index,
                                   const std::set<std::string>& items) {
  RowHistories rows;
  if (!items.empty()) RETURN_IF_ERROR(AddHistories(log, index, {}, &items, &rows).status());
  return rows;
}

}  // namespace kembar::restore
