// SPDX-License-Identifier: Apache-2.0
// migration.cc — see migration.h: finds out from the records of the tables what must be fitted.
#include "tools/restore/rows/migration.h"

#include <absl/strings/str_split.h>

#include <algorithm>

#include "replicator/log/record.h"
#include "replicator/schema/row_fit.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

using capture::SchemaHistory;
using capture::TableId;
using capture::TableRecord;
using capture::TableShape;

// What is dropped later than this after a table was created has not moved its values there.
constexpr int64_t kOneMigrationUs = int64_t{3'600} * 1'000'000;

// Divides the rows that a name has at `index` by their shapes.
std::vector<ShapeSpan> StretchesOf(const SchemaHistory& history, const TableName& name,
                                   uint64_t index) {
  std::vector<ShapeSpan> own;
  for (const TableRecord& record : history.Current(name)) {
    ShapeSpan next{*record.shape,    record.index, index,
                   record.is_copy(), record.index, record.time_us};
    next.shape.identity.missed = false;
    if (own.empty()) {
      // A copy writes its rows ahead of the table's record, and leaves equal rows as they are.
      const SchemaHistory::Records before = history.Of(name, record.index - 1);
      next.after = next.whole || before.empty() ? 0 : before.back().index;
    } else if (own.back().shape.HasFormOf(next.shape) &&
               own.back().shape.identity == next.shape.identity) {
      continue;
    } else {
      own.back().until = record.index;
    }
    own.push_back(std::move(next));
  }
  return own;
}

std::map<TableName, uint64_t> OpenMarks(const SchemaHistory& history) {
  std::map<TableName, uint64_t> marks;
  for (const auto& [name, records] : history.by_name()) {
    if (const TableRecord* const mark = history.OpenMark(name)) marks[name] = mark->index;
  }
  return marks;
}

// The columns that a copy has dropped.
std::vector<std::string> DroppedBy(const SchemaHistory& history, const TableRecord& copy) {
  const TableShape* was = &*copy.shape;
  for (const TableRecord* record : history.RecordsOf(IdOf(*copy.shape))) {
    if (record->is_copy() && record->index < copy.index) was = &*record->shape;
  }
  std::vector<std::string> dropped;
  for (size_t i = 0; i < was->identity.columns.size(); ++i) {
    if (std::ranges::count(copy.shape->identity.columns, was->identity.columns[i].number,
                           &capture::ColumnIdentity::number) == 0)
      dropped.push_back(was->columns[i].name);
  }
  return dropped;
}

class MigrationPlanner {
 public:
  // `history` ends at `index`.
  MigrationPlanner(const SchemaHistory& history, const capture::SqlTables& sql, uint64_t index)
      : history_(history), index_(index) {
    for (const uint32_t oid : sql.tables) {
      if (const TableRecord* const copy = history.LastCopyOf({sql.database, oid}))
        targets_[{sql.database, oid}] = *copy->shape;
    }
    for (const TableShape& shape : sql.changed) targets_[IdOf(shape)] = shape;
  }

  Migration Run() {
    plan_.since = OpenMarks(history_);
    std::vector<ChangingTable> tables = Gather();
    for (ChangingTable& table : tables) Examine(&table);
    // Two tables may have had the same name. If one of them is fitted, both are.
    const auto is_moved = [this](const ShapeSpan& one) {
      return plan_.moved.contains(one.shape.name);
    };
    for (size_t known = 0; std::exchange(known, plan_.moved.size()) != plan_.moved.size();) {
      for (const ChangingTable& table : tables) {
        if (std::ranges::any_of(table.stretches, is_moved)) Move(table);
      }
    }
    for (ChangingTable& table : tables) {
      if (is_moved(table.stretches.front())) plan_.tables.push_back(std::move(table));
    }
    return std::move(plan_);
  }

 private:
  // Rows whose table has ended belong to a table that has taken its name and is not copied yet.
  TableId OwnerOf(const TableShape& shape) const {
    if (targets_.contains(IdOf(shape))) return IdOf(shape);
    for (const auto& [number, target] : targets_) {
      if (target.name == shape.name && history_.LastCopyOf(number) == nullptr) return number;
    }
    return IdOf(shape);
  }

  std::vector<ChangingTable> Gather() {
    std::map<TableId, ChangingTable> found;
    for (const auto& [name, records] : history_.by_name()) {
      for (const ShapeSpan& stretch : StretchesOf(history_, name, index_)) {
        // The table has been copied under its new name, and the rows of the old one are left over.
        const capture::TableLineage course = history_.LineageOf({IdOf(stretch.shape)});
        if (course.copy != nullptr && course.copy->index > stretch.recorded) {
          plan_.moved.insert(name);
          continue;
        }
        ChangingTable& table = found[OwnerOf(stretch.shape)];
        table.stretches.push_back(stretch);
        for (const TableRecord* mark : course.marks)
          table.missed = table.missed || mark->shape->identity.missed;
      }
    }
    std::vector<ChangingTable> tables;
    for (auto& [number, table] : found) {
      std::ranges::stable_sort(table.stretches, {}, &ShapeSpan::recorded);
      if (targets_.contains(number)) table.target = targets_.at(number);
      tables.push_back(std::move(table));
    }
    return tables;
  }

  void Move(const ChangingTable& table) {
    for (const ShapeSpan& stretch : table.stretches) plan_.moved.insert(stretch.shape.name);
    if (table.target) plan_.moved.insert(table.target->name);
  }

  void Examine(ChangingTable* table) {
    uint64_t since = UINT64_MAX;
    for (const ShapeSpan& stretch : table->stretches) {
      if (const TableRecord* const mark = history_.OpenMark(stretch.shape.name))
        since = std::min(since, mark->index);
    }
    if (since == UINT64_MAX) return;
    const ShapeSpan& first = table->stretches.front();
    const TableName name = table->target ? table->target->name : first.shape.name;
    plan_.since[name] = table->since = since;
    if (table->missed) plan_.drops_are_doubtful = true;
    if (!first.whole && first.shape.identity.table != 0) NoteUnread(*table, name);
    if (!table->target) return Move(*table);
    const TableShape& target = *table->target;
    FindNumbers(table);
    FindOutdated(table);
    for (const ShapeSpan& stretch : table->stretches) {
      const capture::RowFit fit(stretch.shape, target, table->missed);
      if (fit.by_name() && first.whole) plan_.by_name.insert(name);
      if (!fit.ChangesNothing() || stretch.shape.name != name || stretch.shape.key != target.key) {
        Move(*table);
      } else if (stretch.until == index_) {
        plan_.current.insert(name);
      }
    }
  }

  // The log has no complete copy of this table. It may now hold rows that the log had.
  void NoteUnread(const ChangingTable& table, const TableName& name) {
    plan_.drops_are_doubtful = true;
    if (!table.target) return;
    bool lacks = history_.LastCopyOf(IdOf(*table.target)) != nullptr;
    const int64_t until_us = table.stretches.front().time_us + kOneMigrationUs;
    for (const auto& [other, records] : history_.by_name()) {
      for (const TableRecord& record : records) {
        if (record.index <= table.since || record.time_us >= until_us) continue;
        lacks = lacks || !record.shape;
        if (!record.is_copy()) continue;
        for (const std::string& column : DroppedBy(history_, record)) {
          lacks = true;
          plan_.unknown[other].insert(column);
        }
      }
    }
    if (lacks) plan_.unknown[name].insert("");
  }

  // The SQL may be older than a conversion that a record shows.
  static void FindOutdated(ChangingTable* table) {
    bool reached = false;
    for (const ShapeSpan& stretch : table->stretches) {
      reached = reached || stretch.shape.identity.file == table->target->identity.file;
      if (reached) table->target = capture::WithOutdated(*table->target, stretch.shape);
    }
  }

  // A shape from the stream (`width` 0) lacks the columns' attnums. Its neighbours supply them.
  static void FindNumbers(ChangingTable* table) {
    std::vector<ShapeSpan>& all = table->stretches;
    const auto has_numbers = [](const ShapeSpan& one) { return one.shape.identity.width != 0; };
    const TableShape* before = &*table->target;
    for (auto one = all.begin(); one != all.end(); ++one) {
      if (has_numbers(*one)) {
        before = &one->shape;
        continue;
      }
      const auto after = std::find_if(one, all.end(), has_numbers);
      one->shape = capture::WithNumbers(one->shape, *before,
                                        after == all.end() ? *table->target : after->shape);
    }
  }

  const SchemaHistory& history_;
  const uint64_t index_;
  std::map<TableId, TableShape> targets_;
  Migration plan_;
};

// ---- A log that does not tell the identities of the tables in its SQL ----

// The definitions of the columns, by the table's name. pg_dump writes each on a line.
using DumpedColumns = std::map<std::string, std::vector<std::string>>;
DumpedColumns ColumnsInDump(const std::string& dump) {
  constexpr std::string_view kIndent = "    ";
  DumpedColumns tables;
  for (const SchemaObject& object : SplitSchema(dump).objects) {
    if (object.type != "TABLE") continue;
    std::vector<std::string>& columns = tables[object.name];
    for (const auto piece : absl::StrSplit(object.sql, '\n')) {
      std::string line(piece);
      if (!line.starts_with(kIndent) || line.starts_with("    CONSTRAINT ")) continue;
      if (line.ends_with(',')) line.pop_back();
      columns.push_back(line.substr(kIndent.size()));
    }
  }
  return tables;
}

// Shows a definition as a column whose type is all that follows its name.
TableShape ShapeInDump(const std::vector<std::string>& lines) {
  TableShape shape;
  for (const std::string& line : lines) {
    const bool quoted = line.starts_with('"');
    shape.columns.push_back(
        {quoted ? line.substr(1, line.find("\" ") - 1) : line.substr(0, line.find(' ')), line});
  }
  return shape;
}

void NameOtherColumns(const TableShape& from, const TableShape& to, capture::FitNotes* notes) {
  capture::Row any{sql::PayloadColumns(from), {}};
  any.values.resize(any.columns.size(), "");
  capture::RowFit(from, to).Apply(any, notes);
}

// The rows stay as they are. Each column that has changed since its table was complete is unknown.
Result<Migration> ReadMigrationByName(history::LogReader* log,
                                      const history::CapturedDatabase& captured,
                                      const SchemaHistory& history) {
  Migration plan{.since = OpenMarks(history)};
  const DumpedColumns now = ColumnsInDump(captured.pre_data);
  std::map<uint64_t, DumpedColumns> earlier;  // by boundary
  for (const auto& [name, since] : plan.since) {
    const std::vector<ShapeSpan> stretches = StretchesOf(history, name, captured.boundary.index);
    const ShapeSpan& first = stretches.front();
    if (!now.contains(name.Display())) {
      plan.tables.push_back({stretches, std::nullopt});
      plan.moved.insert(name);
      plan.drops_are_doubtful = true;  // it may have been renamed
      continue;
    }
    if (!first.whole) continue;
    plan.by_name.insert(name);
    const Result<history::TransactionBoundary> before =
        history::FindBoundary(log, history::AtIndex(since - 1), "");
    if (before.status().code() == Code::kNotFound) continue;
    RETURN_IF_ERROR(before.status());
    if (!earlier.contains(before->index)) {
      ASSIGN_OR_RETURN(const history::CapturedDatabase then, history::ReadCaptured(log, *before));
      earlier[before->index] = ColumnsInDump(then.pre_data);
    }
    capture::FitNotes notes;
    NameOtherColumns(ShapeInDump(earlier[before->index][name.Display()]),
                     ShapeInDump(now.at(name.Display())), &notes);
    for (const ShapeSpan& stretch : stretches) {
      NameOtherColumns(first.shape, stretch.shape, &notes);
      if (stretch.shape.key != first.shape.key) notes.unknown.insert("");
    }
    if (!notes.unknown.empty()) plan.unknown[name] = std::move(notes.unknown);
  }
  return plan;
}

Result<Migration> ReadMigrationRecords(history::LogReader* log,
                                       const history::CapturedDatabase& captured) {
  const uint64_t index = captured.boundary.index;
  ASSIGN_OR_RETURN(const SchemaHistory history,
                   history::ReadSchemaHistory(log, history::AtIndex(index)));
  capture::SqlTables sql;
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = capture::kSqlTablesItem,
                                 .as_of = history::AtIndex(index),
                                 .in_log_order = true};
  RETURN_IF_ERROR(log->List(query, [&](const history::Version& version) -> Status {
    if (version.item != query.item_prefix || version.source != captured.boundary.source) return {};
    ASSIGN_OR_RETURN(sql, capture::DecodeSqlTables(version.payload).Prepend(version.Which()));
    return {};
  }));
  // An older agent records SQL and tables without their identities, and leaves this item as it is.
  const auto is_of_older_agent = [&sql](const auto& table) {
    return table.second.identity.table == 0 &&
           std::ranges::count(sql.changed, table.first, &TableShape::name) == 0;
  };
  if (sql.sql != ToHex(Sha256({captured.pre_data})) ||
      std::ranges::any_of(captured.tables, is_of_older_agent)) {
    return ReadMigrationByName(log, captured, history);
  }
  return MigrationPlanner(history, sql, index).Run();
}

}  // namespace

std::vector<std::string> ColumnNames(const ColumnsByTable& columns) {
  std::vector<std::string> names;
  for (const auto& [table, own] : columns) {
    for (const std::string& column : own)
      names.push_back(table.Display() + (column.empty() ? "" : "." + column));
  }
  return names;
}

history::CapturedDatabase Migration::Fitted(history::CapturedDatabase captured) const {
  for (const TableName& name : moved) captured.tables.erase(name);
  for (const ChangingTable& table : tables) {
    if (table.target) captured.tables[table.target->name] = *table.target;
  }
  return captured;
}

bool MovesRows(const TableShape& known, const TableShape& next) {
  // Only a copy has a `storage`. The OID 0 means that the table's identity is not known.
  if (!next.storage.empty() || next.identity.table == 0 ||
      next.identity.table != known.identity.table)
    return false;
  return known.name != next.name || !capture::RowFit(known, next).ChangesNothing();
}

Result<Migration> ReadMigration(history::LogReader* log,
                                const history::CapturedDatabase& captured) {
  if (captured.incomplete.empty() || captured.pre_data.empty()) return Migration();
  Result<Migration> read = ReadMigrationRecords(log, captured);
  if (read.status().code() != Code::kCorrupt) return read;
  // An old record is damaged. The rows can still be restored by name, if a person accepts that.
  Migration plan{.by_name = captured.incomplete};
  for (const TableName& name : captured.incomplete) {
    plan.unknown[name].insert("");
    plan.since[name] = 1;  // no earlier point is known to be whole
  }
  return plan;
}

}  // namespace kembar::restore
