// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/lineage.h"

#include <algorithm>

#include "replicator/log/record.h"
#include "replicator/schema/row_fit.h"
#include "tools/common/history/boundary_search.h"
#include "tools/common/history/gone_rows.h"
#include "tools/common/postgres/catalog.h"
#include "tools/common/sql/sql.h"
#include "tools/restore/repair/package_history.h"

namespace kembar::restore {
namespace {

using capture::TableRecord;
using capture::TableShape;

// Cuts the evolution after its last stage that `fits`. False: there is none.
template <class Fits>
bool TruncateAfter(TableEvolution* evolution, const Fits& fits) {
  const auto last = std::find_if(evolution->rbegin(), evolution->rend(),
                                 [&](const TableStage& one) { return fits(one.shape); });
  if (last == evolution->rend()) return false;
  evolution->erase(last.base(), evolution->end());
  return true;
}

// Another database may have been made from any earlier stage. So equal columns count first.
bool TruncateByName(TableEvolution* evolution, const TableShapes& tables) {
  const auto is_named = [&](const TableShape& one) { return tables.contains(one.name); };
  const auto is_alike = [&](const TableShape& one) {
    return is_named(one) && tables.at(one.name).columns == one.columns;
  };
  return TruncateAfter(evolution, is_alike) || TruncateAfter(evolution, is_named);
}

// Whether a row may have another item in the second shape.
bool RenamesRows(const TableShape& was, const TableShape& now) {
  const capture::RowFit fit(was, now);
  if (was.key.empty() || was.key != now.key) return was.key != now.key || !fit.ChangesNothing();
  capture::Row any{sql::PayloadColumns(was), {}};
  any.values.resize(any.columns.size(), "");
  capture::FitNotes notes;
  fit.Apply(any, &notes);
  return std::ranges::any_of(
      now.key, [&](const std::string& column) { return notes.unknown.contains(column); });
}

// Whether the catalog has shown all DDL before the table got its new file, as by VACUUM FULL.
bool ShowsPlainRewrite(const TableShape& before, const TableShape& between,
                       const TableShape& after) {
  return between.identity.width != 0 && between.identity.file == before.identity.file &&
         between.identity.file != after.identity.file && between.name == after.name &&
         between.key == after.key && capture::RowFit(between, after).ChangesNothing();
}

using RowFate = history::GoneRows::Fate;

// What has become of the rows that rebuilds have deleted, by the index of the deletion. It leaves
// out dropped tables, and the `rewrites` of a renamed table whose former name is not in use.
Result<std::map<uint64_t, RowFate>> FindFatesAfterRebuilds(history::LogReader* log,
                                                           Lineage* lineage,
                                                           const std::string& package,
                                                           const std::set<uint64_t>& rewrites,
                                                           const v1::AsOf& as_of,
                                                           const std::vector<ItemChange>& changes) {
  const capture::SchemaHistory& schema = lineage->history();
  const auto heir_of = [&schema](const TableName& table, uint64_t index) {
    return schema.ShapeAt(table) != nullptr ? table : schema.NewName(table, index).value_or(table);
  };
  std::map<TableName, std::map<uint64_t, std::string>> deleted;
  for (const ItemChange& change : changes) {
    const TableName table = ParseItem(change.item).table;
    if (!change.deleted) continue;
    const TableName heir = heir_of(table, change.index);
    if (schema.ShapeAt(heir) == nullptr || (heir != table && rewrites.contains(change.index)))
      continue;
    ASSIGN_OR_RETURN(const bool is_rebuilt,
                     lineage->IsOfRebuild(log, {.item = change.item, .index = change.index}));
    if (is_rebuilt) deleted[table][change.index] = change.item;
  }
  std::map<uint64_t, RowFate> fates;
  if (deleted.empty()) return fates;
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest, history::FindBoundary(log, {}, ""));
  for (const auto& [table, rows] : deleted) {
    for (auto at = rows.begin(); at != rows.end();) {
      ASSIGN_OR_RETURN(const auto before, history::BoundaryUpTo(log, at->first));
      ASSIGN_OR_RETURN(const auto end, history::FirstBoundaryAfter(log, at->first, newest.index));
      if (end.index < at->first) break;
      const history::TableSpan span{table, heir_of(table, at->first), before.index, end.index,
                                    package};
      ASSIGN_OR_RETURN(history::GoneRows gone, history::GoneRows::Read(log, schema, span));
      RETURN_IF_ERROR(gone.ReadLater(log, as_of));
      std::vector<std::string> items;
      for (auto one = at; one != rows.upper_bound(end.index); ++one) items.push_back(one->second);
      for (const RowFate fate : gone.FatesOf(items)) fates[(at++)->first] = fate;
    }
  }
  return fates;
}

}  // namespace

Result<TableShapes> ReadTableShapes(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(connection));
  TableShapes shapes;
  for (const postgres::TableInfo& table : tables) {
    if (table.has_rows) shapes[table.shape.name] = table.shape;
  }
  return shapes;
}

Result<Lineage> Lineage::Read(history::LogReader* log) {
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest, history::FindBoundary(log, {}, ""));
  Result<capture::SchemaHistory> history =
      history::ReadSchemaHistory(log, history::AtIndex(newest.index));
  // An old record is damaged. The rows are then fitted by name, and the answer says so.
  if (history.status().code() == Code::kCorrupt) return Lineage({}, {});
  RETURN_IF_ERROR(history.status());
  std::map<std::string, uint64_t> ends = {{"", newest.index}};  // by the database that follows
  for (const auto& [name, records] : history->by_name()) {
    for (const TableRecord& record : records) {
      if (!record.shape || record.shape->identity.database.empty()) continue;
      uint64_t& first =
          ends.try_emplace(record.shape->identity.database, record.index).first->second;
      first = std::min(first, record.index);
    }
  }
  std::vector<TableShape> last_sql;
  for (const auto& [database, index] : ends) {
    const history::ListQuery query{.package = kNoPackage,
                                   .item_prefix = capture::kSqlTablesItem,
                                   .as_of = history::AtIndex(index),
                                   .with_payload = true};
    RETURN_IF_ERROR(log->List(query, [&](const history::Version& version) {
      // A restore has fitted nothing by a record that it could not read.
      const Result<capture::SqlTables> sql = capture::DecodeSqlTables(version.payload);
      if (sql.ok() && version.item == query.item_prefix) last_sql.append_range(sql->changed);
      return Status::Ok();
    }));
  }
  return Lineage(*std::move(history), std::move(last_sql));
}

TableStage Lineage::StageOf(const TableName& table, const std::vector<std::string>& columns,
                            uint64_t index, uint64_t until) const {
  const TableRecord* const best = history_.RecordOfRow(table, columns, index, until);
  if (best != nullptr) return {*best->shape, best->index};
  TableShape bare{.name = table, .root = table};
  for (const std::string& column : columns) bare.columns.push_back({column, ""});
  for (const TableRecord& record : history_.Of(table)) {
    if (record.shape) bare.key = record.shape->key;
  }
  return {bare};
}

// Follows the last stage's table by its OID. Each later copy of the table is a stage. The records
// between copies only say that the table awaits one, and count only if they prove a plain rewrite.
void Lineage::AddOwnStages(TableEvolution* evolution) const {
  const TableShape* whole = nullptr;
  std::vector<const TableShape*> marks;  // the table's records since `whole`
  if (evolution->back().shape.identity.table == 0) return;
  for (const TableRecord* const own : history_.RecordsOf(IdOf(evolution->back().shape))) {
    const TableRecord& record = *own;
    TableStage& last = evolution->back();
    if (!record.is_copy()) {
      marks.push_back(&*record.shape);
      continue;
    }
    if (record.index > last.index) {
      if (whole != nullptr) last.shape = capture::WithNumbers(last.shape, *whole, *record.shape);
      const auto between = std::ranges::find_if(marks, [&](const TableShape* mark) {
        return ShowsPlainRewrite(last.shape, *mark, *record.shape);
      });
      if (between != marks.end()) evolution->push_back({**between, record.index});
      evolution->push_back({*record.shape, record.index});
    }
    marks.clear();
    whole = &*record.shape;
  }
  for (const TableShape& shape : last_sql_) {
    if (IsOneTable(shape, evolution->back().shape)) whole = &shape;
  }
  if (whole != nullptr && !whole->HasFormOf(evolution->back().shape))
    evolution->push_back({*whole, evolution->back().index, TableStage::Kind::kRestored});
}

// Where the OID ends, continues with the next copy under one of the table's names. False: none.
bool Lineage::AddSuccessor(TableEvolution* evolution) const {
  const TableStage last = evolution->back();
  const std::string& database = last.shape.identity.database;
  TableShapes next;
  std::map<TableName, uint64_t> indexes;
  for (const TableStage& stage : *evolution) {
    if (next.contains(stage.shape.name)) continue;
    for (const TableRecord& record : history_.Of(stage.shape.name)) {
      if (record.index <= last.index || !record.is_copy()) continue;
      // In the same database, a former name belongs to another table.
      if (record.name != last.shape.name && record.shape->identity.database == database) break;
      next[record.name] = *record.shape;
      indexes[record.name] = record.index;
      break;
    }
  }
  const bool stays =
      next.contains(last.shape.name) && next.at(last.shape.name).identity.database == database;
  if (!stays && !TruncateByName(evolution, next)) return false;
  const TableName name = evolution->back().shape.name;
  evolution->push_back({next.at(name), indexes.at(name)});
  return true;
}

// Alternates between following the OID and the name, until it meets a present table with that OID.
// If the log ends first, the present table is chosen by name.
TableEvolution Lineage::Follow(const TableStage& first, const TableShapes& present) const {
  TableEvolution evolution = {first};
  for (bool goes_on = first.index != 0; goes_on; goes_on = AddSuccessor(&evolution)) {
    AddOwnStages(&evolution);
    for (const auto& entry : present) {
      const TableShape& there = entry.second;
      if (!IsOneTable(there, evolution.back().shape)) continue;
      if (evolution.back().kind == TableStage::Kind::kRestored) evolution.pop_back();
      // The server may have been set back to an old copy of its disk.
      TruncateAfter(&evolution, [&](const TableShape& one) {
        return one.HasFormOf(there) && one.identity == there.identity;
      });
      evolution.push_back({there, 0, TableStage::Kind::kPresent});
      return evolution;
    }
  }
  TableShapes named;
  for (const TableStage& stage : evolution) {
    const TableName& name = stage.shape.name;
    if (!present.contains(name)) continue;
    // A former name does not count if the log knows it as that of another table.
    if (name == evolution.back().shape.name || !IsWhole(name)) named[name] = present.at(name);
  }
  if (!TruncateByName(&evolution, named)) return {};
  evolution.push_back({named.at(evolution.back().shape.name), 0, TableStage::Kind::kPresent});
  return evolution;
}

std::vector<TableEvolution> Lineage::FollowAll(uint64_t index, const TableShapes& present) const {
  std::vector<TableEvolution> evolutions;
  for (const auto& [name, records] : history_.by_name()) {
    const auto then = history_.Current(name, index);
    if (then.empty()) continue;
    TableEvolution evolution = Follow({*then.back().shape, then.back().index}, present);
    if (!evolution.empty()) evolutions.push_back(std::move(evolution));
  }
  if (!history_.by_name().empty()) return evolutions;
  for (const auto& [name, shape] : present)
    evolutions.push_back({TableStage{shape, 0, TableStage::Kind::kPresent}});
  return evolutions;
}

bool Lineage::IsWhole(const TableName& table) const {
  return history_.LastCopy(table) != nullptr && history_.OpenMark(table) == nullptr;
}

Result<history::TransactionBoundary> Lineage::BoundaryAt(history::LogReader* log, uint64_t index) {
  if (boundaries_.contains(index)) return boundaries_.at(index);
  const Result<history::TransactionBoundary> boundary =
      history::FindBoundary(log, history::AtIndex(index), "");
  if (boundary.status().code() != Code::kNotFound) RETURN_IF_ERROR(boundary.status());
  return boundaries_[index] = boundary.ok() ? *boundary : history::TransactionBoundary();
}

// A copy that was interrupted has several transactions. Its table is marked meanwhile.
Result<bool> Lineage::IsOfCopy(history::LogReader* log, const TableRecord& end, uint64_t index) {
  ASSIGN_OR_RETURN(history::TransactionBoundary next, BoundaryAt(log, end.index));
  if (index > next.index) return true;
  const TableRecord* const mark = history_.OpenMark(end.name, index);
  if (mark == nullptr) return false;
  // Find the first boundary after the record.
  for (uint64_t low = mark->index; low + 1 < next.index;) {
    const uint64_t middle = low + (next.index - low) / 2;
    ASSIGN_OR_RETURN(const history::TransactionBoundary found, BoundaryAt(log, middle));
    if (found.index > index) {
      next = found;
    } else {
      low = middle;
    }
  }
  return next.marker.xid == 0;  // only a copy has no transaction id
}

Result<const TableRecord*> Lineage::CopyOf(history::LogReader* log, const history::Version& row) {
  const ItemName name = ParseItem(row.item);
  const TableRecord* end =
      name.kind == ItemKind::kRow ? history_.NextEnd(name.table, row.index) : nullptr;
  if (end == nullptr) return end;
  ASSIGN_OR_RETURN(const bool copied, IsOfCopy(log, *end, row.index));
  if (!copied) end = nullptr;
  return end;
}

Result<bool> Lineage::IsOfRebuild(history::LogReader* log, const history::Version& row) {
  ASSIGN_OR_RETURN(const TableRecord* const after, CopyOf(log, row));
  if (after == nullptr) return false;
  const TableRecord* const before = history_.LastCopy(after->name, row.index);
  return before != nullptr && (!after->shape || !IsOneTable(*before->shape, *after->shape) ||
                               RenamesRows(*before->shape, *after->shape));
}

Result<Lineage::Cause> Lineage::CauseOf(history::LogReader* log, const history::Version& row) {
  ASSIGN_OR_RETURN(const TableRecord* const after, CopyOf(log, row));
  if (after == nullptr) return Cause::kApplication;
  const ItemName name = ParseItem(row.item);
  const TableRecord* const before = history_.LastCopy(name.table, row.index);
  if (before == nullptr)
    return after->shape && row.deleted ? Cause::kApplication : Cause::kMigration;
  const TableRecord& was = *before;
  const bool stays = after->shape && IsOneTable(*was.shape, *after->shape);
  if (!stays && history_.NewName(name.table, row.index)) return Cause::kMigration;
  if (!after->shape) return IsWhole(name.table) ? Cause::kApplication : Cause::kDrop;
  const bool migrated =
      RenamesRows(*was.shape, *after->shape) ||
      (!row.deleted && !capture::RowFit(*was.shape, *after->shape).ChangesNothing());
  return migrated ? Cause::kMigration : Cause::kApplication;
}

Status DiscountMigrations(history::LogReader* log, const std::string& package,
                          const v1::AsOf& as_of, std::vector<ItemChange>* changes) {
  const auto deletes_row = [](const ItemChange& one) {
    return one.deleted && !IsDocument(one.item);
  };
  if (std::ranges::none_of(*changes, deletes_row)) return {};
  Result<Lineage> lineage = Lineage::Read(log);
  if (lineage.status().code() == Code::kNotFound) return {};  // no database has these rows
  RETURN_IF_ERROR(lineage.status());
  std::set<std::string> living;
  for (ItemChange& change : *changes) {
    if (!IsDocument(change.item)) living.insert(change.item);
    if (!change.deleted) continue;
    ASSIGN_OR_RETURN(const TableRecord* const copy,
                     lineage->CopyOf(log, {.item = change.item, .index = change.index}));
    change.unseen = copy != nullptr;
  }
  // Only a copy gives rows other names. To find these, the node reads the package's whole history.
  std::set<uint64_t> rewrites;
  if (std::ranges::any_of(*changes, &ItemChange::unseen)) {
    ASSIGN_OR_RETURN(rewrites, ReadRewrites(log->node(), log->name(), package, as_of));
  }
  std::set<uint64_t> discounted;  // deletions
  for (const ItemChange& change : *changes) {
    if (!change.deleted) continue;
    if (rewrites.contains(change.index)) {
      discounted.insert(change.index);
    } else {
      living.erase(change.item);
    }
  }
  ASSIGN_OR_RETURN(auto fates,
                   FindFatesAfterRebuilds(log, &*lineage, package, rewrites, as_of, *changes));
  for (ItemChange& change : *changes) {
    const history::Version row{
        .item = change.item, .index = change.index, .deleted = change.deleted};
    const RowFate fate = change.deleted ? fates[change.index] : RowFate::kUntouched;
    // A row that a rebuild has lost stays deleted. If it is back in any form, or if only a
    // migration has written this record, the record is discounted.
    if (fate == RowFate::kGone) {
      discounted.erase(change.index);
      continue;
    }
    ASSIGN_OR_RETURN(const Lineage::Cause cause, lineage->CauseOf(log, row));
    const bool counts =
        cause == Lineage::Cause::kApplication || (cause == Lineage::Cause::kDrop && living.empty());
    if (counts && fate == RowFate::kUntouched) continue;
    if (change.deleted) discounted.insert(change.index);
    change.time_us = 0;  // the row lives, but it is older than any deletion
  }
  std::erase_if(*changes, [&](const ItemChange& one) {
    return one.deleted && discounted.contains(one.index);
  });
  return {};
}

Status DropRebuilds(history::LogReader* log, history::ItemVersions* deletions) {
  if (deletions->empty()) return {};
  ASSIGN_OR_RETURN(Lineage lineage, Lineage::Read(log));
  for (history::Version& one : std::exchange(*deletions, {})) {
    ASSIGN_OR_RETURN(const bool is_rebuilt, lineage.IsOfRebuild(log, one));
    if (!is_rebuilt) deletions->push_back(std::move(one));
  }
  return {};
}

std::optional<std::vector<std::string>> FormerColumns(const TableEvolution& evolution,
                                                      std::vector<std::string> columns) {
  for (size_t i = evolution.size() - 1; i > 0; --i) {
    const capture::RowFit fit(evolution[i - 1].shape, evolution[i].shape);
    for (std::string& column : columns) {
      std::optional<std::string> former = fit.SourceOf(column);
      if (!former) return std::nullopt;
      column = *std::move(former);
    }
  }
  return columns;
}

std::vector<postgres::ForeignKey> FormerKeys(const std::vector<TableEvolution>& evolutions,
                                             std::vector<postgres::ForeignKey> keys) {
  const auto rename = [&evolutions](TableName* table, std::vector<std::string>* columns) {
    for (const TableEvolution& evolution : evolutions) {
      if (evolution.back().shape.name != *table) continue;
      const auto former = FormerColumns(evolution, *columns);
      if (!former || (*former == *columns && evolution.front().shape.name == *table)) continue;
      *table = evolution.front().shape.name;
      *columns = *former;
      return;
    }
  };
  for (postgres::ForeignKey& key : keys) {
    rename(&key.child, &key.child_columns);
    rename(&key.parent, &key.parent_columns);
  }
  return keys;
}

}  // namespace kembar::restore
