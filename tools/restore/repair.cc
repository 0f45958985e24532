// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair.h"

#include <algorithm>
#include <map>
#include <optional>

#include "tools/capture/row.h"
#include "tools/postgres/catalog.h"
#include "tools/postgres/foreign_keys.h"
#include "tools/postgres/local_login.h"
#include "tools/restore/compare.h"
#include "tools/restore/float_text.h"
#include "tools/restore/migration.h"
#include "tools/restore/objects.h"

namespace kembar::restore {
namespace {

// Adds the rows that `query` selects. If `only` is set, adds only these items. False: none was
// found.
Result<bool> AddHistories(LogReader* log, uint64_t index, ListQuery query,
                          const std::set<std::string>* only, RowHistories* rows) {
  if (query.item_prefix.empty()) query.item_prefix = kRowPrefix;
  query.as_of = AtIndex(index);
  query.versions_max = kAllVersions;
  query.with_payload = only == nullptr;
  query.deleted = true;
  bool found = false;
  RETURN_IF_ERROR(log->List(query, [&](Version version) {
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
Status AddNeededRows(LogReader* log, uint64_t index, const std::vector<std::string>& packages,
                     RowHistories* rows) {
  ASSIGN_OR_RETURN(const client::Needs needs, log->NeedsOf(AtIndex(index), packages));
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

// A row as the log has it, and what has to be done with it.
struct PlannedRow {
  const capture::TableShape* table = nullptr;
  std::string package, item;
  std::string found_as;  // its name as ReadRows gives it, see FloatText
  capture::Row row;
  Digest sha256{};
  RowKey key;                        // empty: the table has no key
  std::vector<std::string> columns;  // those that differ; empty: the database lacks the row
  bool deleted = false;
};
using Plan = std::vector<PlannedRow>;

RowNote NoteOf(const PlannedRow& row) {
  return {row.package, row.table->name, ParseItem(row.item).key, row.columns};
}

// A row that was deleted long ago may have columns that the table no longer has. Without a key, it
// would also seem to equal rows that differ from it only in a newer column.
std::vector<std::string> ColumnsToRead(const PlannedRow& row) {
  if (!row.deleted) return row.row.columns;
  const std::vector<std::string> now = PayloadColumns(*row.table);
  const auto dropped = [&now](const std::string& column) { return !Contains(now, column); };
  return row.key.empty() || std::ranges::any_of(row.row.columns, dropped) ? now : row.row.columns;
}

// Returns prefixes of items that cover the rows of `table` with these values in `columns`. The node
// searches all packages for each prefix, so for many rows it is faster to read the whole table.
std::vector<std::string> PrefixesOf(const capture::TableShape& table,
                                    const std::vector<std::string>& columns,
                                    const std::set<RowKey>& rows) {
  constexpr size_t kPrefixesMax = 16;
  if (columns != table.key || rows.size() > kPrefixesMax) return {RowPrefix(table.name)};
  std::vector<std::string> items;
  items.reserve(rows.size());
  for (const RowKey& key : rows) {
    items.push_back(RowItem(table.name, std::vector<std::string_view>(key.begin(), key.end())));
  }
  return items;
}

// Lists the triggers and foreign keys of the tables $1. For each, it returns the SQL that suspends
// it until all rows are written, and the SQL that restores it.
constexpr char kSuspendRules[] =
    "SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),"
    " format('ALTER TABLE %s ENABLE %s TRIGGER %I', tgrelid::regclass,"
    " CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname) FROM pg_trigger"
    " WHERE NOT tgisinternal AND tgenabled IN ('O', 'A') AND tgrelid = ANY ($1::oid[])"
    " UNION ALL SELECT format('ALTER TABLE %s ALTER CONSTRAINT %I DEFERRABLE',"
    " conrelid::regclass, conname), format('ALTER TABLE %s ALTER CONSTRAINT %I NOT DEFERRABLE',"
    " conrelid::regclass, conname) FROM pg_constraint WHERE contype = 'f' AND coninhcount = 0"
    " AND NOT condeferrable AND (conrelid = ANY ($1::oid[]) OR confrelid = ANY ($1::oid[]))";

class Repairer {
 public:
  Repairer(postgres::Connection* connection, LogReader* log, const Captured& captured,
           const FloatText& floats, const RowRules& rules)
      : connection_(connection), log_(log), captured_(captured), floats_(floats), rules_(rules) {}

  Result<RepairReport> Run(const RowHistories& rows) {
    report_.boundary = captured_.boundary;
    RETURN_IF_ERROR(FindNames(connection_));
    ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(connection_));
    for (const postgres::TableInfo& table : tables) tables_[table.shape.name] = table;
    ASSIGN_OR_RETURN(Plan logged, DecodeAndLock(rows));
    RETURN_IF_ERROR(Judge(rows, std::move(logged)));
    if (!report_.refused.empty() && !rules_.keep_refused) return std::move(report_);
    RETURN_IF_ERROR(AddParents());
    for (const PlannedRow& row : plan_) {
      TableRepair& count = report_.tables[row.table->name];
      ++(row.deleted ? count.deleted : row.columns.empty() ? count.inserted : count.updated);
    }
    if (!rules_.dry_run) RETURN_IF_ERROR(Write());
    return std::move(report_);
  }

 private:
  // ---- What must be written ----

  // Old records of tables are read only for a row that needs them. If they are damaged, the row
  // keeps its names.
  Result<Version> WithPresentNames(const capture::TableShape& there, Version put) {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(put.payload));
    const std::vector<std::string> columns = PayloadColumns(there);
    if (row.columns == columns || row.columns.size() != columns.size()) return put;
    if (!shapes_) shapes_.emplace(ReadShapeRecords(log_, captured_.boundary.index));
    if (shapes_->status().code() == Code::kCorrupt) return put;
    RETURN_IF_ERROR(shapes_->status());
    return WithNamesOf(there, **shapes_, std::move(put));
  }

  Result<PlannedRow> Decode(const Version& logged, bool deleted = false) {
    const TableName name = ParseItem(logged.item).table;
    if (!captured_.tables.contains(name)) {
      return Status(Code::kCorrupt, Msg("the log does not describe table {}", {name.Display()}));
    }
    Version put = logged;
    if (!deleted && tables_.contains(name)) {
      ASSIGN_OR_RETURN(put, WithPresentNames(tables_.at(name).shape, std::move(put)));
    }
    RETURN_IF_ERROR(floats_.Rewrite({&put, 1}));
    PlannedRow planned{.table = &captured_.tables.at(name),
                       .package = put.package,
                       .item = logged.item,
                       .found_as = put.item,
                       .sha256 = capture::StoredDigest(put.payload),
                       .deleted = deleted};
    ASSIGN_OR_RETURN(planned.row, capture::DecodeRow(put.payload));
    ASSIGN_OR_RETURN(planned.key, KeyOf(planned.row, planned.table->key));
    return planned;
  }

  // Also locks the tables of the rows against other writers.
  Result<Plan> DecodeAndLock(const RowHistories& rows) {
    Plan logged;
    std::set<TableName> locked;
    for (const auto& [item, history] : rows) {
      const TableName table = ParseItem(item).table;
      // A table that has only deleted rows need not exist.
      const bool exists = captured_.tables.contains(table) && tables_.contains(table);
      if (history.put.index == 0 || (history.deleted() && !exists)) continue;
      ASSIGN_OR_RETURN(logged.emplace_back(),
                       Decode(history.put, history.deleted()).Prepend(history.put.Which()));
      if (!exists) {
        return Status(Code::kNotFound,
                      Msg("{} has no table {}", {connection_->where(), table.Display()}),
                      Msg("bring its schema to the state of the log first"));
      }
      if (rules_.dry_run || !locked.insert(table).second) continue;
      RETURN_IF_ERROR(connection_->Execute("LOCK TABLE ONLY " + QuoteTable(table) +
                                           " IN SHARE ROW EXCLUSIVE MODE"));
    }
    return logged;
  }

  // Reads the database's version of each row, by item, in the log's encoding; empty: it has none.
  Result<std::map<std::string, std::string>> Find(const Plan& rows) {
    std::map<std::pair<const capture::TableShape*, std::vector<std::string>>, std::vector<RowKey>>
        groups;
    std::map<std::string, std::string> found;
    std::map<std::string, std::string> items;  // by found_as
    for (const PlannedRow& row : rows) {
      // After an upgrade of the source, the log has deleted a row and has it with another text.
      if (!row.deleted || !items.contains(row.found_as)) items[row.found_as] = row.item;
      groups[{row.table, ColumnsToRead(row)}].push_back(row.key);
      found[row.item] = "";
    }
    for (const auto& [group, keys] : groups) {
      const capture::TableShape& table = *group.first;
      const std::vector<std::string>& columns = group.second;
      std::map<Digest, uint64_t> equal;  // the log numbers equal rows of a table without key
      const auto take = [&](FoundRow row) {
        if (table.key.empty()) {
          row.item = KeylessRowItem(table.name, row.Sha256(), ++equal[row.Sha256()]);
        }
        if (items.contains(row.item)) found[items.at(row.item)] = std::move(row.payload);
        return Status::Ok();
      };
      const auto read = [&](const std::string& condition) {
        return ReadRows(connection_, table, columns, condition, take);
      };
      RETURN_IF_ERROR(table.key.empty() ? read("") : ForKeys(table.name, table.key, keys, read));
    }
    return found;
  }

  // Whether a version of the row has this digest when its numbers are written by this server.
  Result<bool> HadInOtherText(const PlannedRow& row, const Digest& digest) const {
    if (!floats_.Concerns(row.table->name)) return false;
    const ListQuery query{.package = row.package,
                          .item_prefix = row.item,
                          .as_of = AtIndex(report_.boundary.index),
                          .versions_max = kAllVersions,
                          .with_payload = true};
    std::vector<Version> versions;
    RETURN_IF_ERROR(log_->List(query, [&](Version version) {
      if (version.item == row.item) versions.push_back(std::move(version));
      return Status::Ok();
    }));
    RETURN_IF_ERROR(floats_.Rewrite(versions));
    return std::ranges::count(versions, digest, &Version::sha256) != 0;
  }

  // Decides what to do with each row. A row that equals no version in the log is kept.
  Status Judge(const RowHistories& rows, Plan logged) {
    ASSIGN_OR_RETURN(const auto found, Find(logged));
    Plan odd;
    std::set<std::string> odd_items;
    for (PlannedRow& row : logged) {
      const std::string& there = found.at(row.item);
      const Digest digest = capture::StoredDigest(there);
      if (there.empty()) {
        if (!row.deleted) plan_.push_back(std::move(row));
      } else if (!row.deleted && digest == row.sha256) {
        ++report_.tables[row.table->name].unchanged;
      } else {
        ASSIGN_OR_RETURN(const capture::Row now, capture::DecodeRow(there));
        if (!row.deleted) row.columns = DifferingColumns(row.row, now);
        if (!rules_.overwrite && rules_.changed_later.contains(row.item)) {
          report_.refused.push_back(NoteOf(row));
          continue;
        }
        const bool clear =
            !row.deleted && (rules_.overwrite || rows.at(row.item).digests.contains(digest));
        if (!clear) odd_items.insert(row.item);
        (clear ? plan_ : odd).push_back(std::move(row));
      }
    }
    // Rows move between packages. Another package may have this version, or may have the row now.
    ASSIGN_OR_RETURN(const auto all, FindHistories(log_, report_.boundary.index, odd_items));
    for (const PlannedRow& row : odd) {
      const RowHistory& history = all.at(row.item);
      if (row.deleted && !history.deleted()) continue;
      const Digest digest = capture::StoredDigest(found.at(row.item));
      bool known = history.digests.contains(digest);
      if (!known) {
        ASSIGN_OR_RETURN(known, HadInOtherText(row, digest));
      }
      if (known && (!row.deleted || (rules_.overwrite && !row.key.empty()))) {
        plan_.push_back(row);
      } else {
        (row.deleted ? report_.deleted_in_log : report_.refused).push_back(NoteOf(row));
      }
    }
    return {};
  }

  // Adds the rows that the planned rows refer to and that the database lacks, and their parents.
  Status AddParents() {
    ASSIGN_OR_RETURN(const auto keys, postgres::ListForeignKeys(connection_));
    for (size_t from = 0; from < plan_.size();) {
      const size_t next = plan_.size();
      for (const auto& key : keys) RETURN_IF_ERROR(AddParentsBy(key, from, next));
      from = next;
    }
    return {};
  }

  // Adds the parents of the planned rows with the numbers [from, to).
  Status AddParentsBy(const postgres::ForeignKey& key, size_t from, size_t to) {
    const auto is_parent = [&key](const capture::TableShape& table) {
      return table.name == key.parent || table.root == key.parent;
    };
    std::set<RowKey> wanted;
    for (const PlannedRow& row : std::span(plan_).subspan(from, to - from)) {
      if (row.deleted || row.table->name != key.child) continue;
      const Result<RowKey> values = KeyOf(row.row, key.child_columns);
      if (values.ok()) wanted.insert(*values);  // a column that is NULL refers to nothing
    }
    // Removes a row from `wanted`. Returns whether it was there.
    const auto take = [&](const capture::Row& parent) {
      const Result<RowKey> values = KeyOf(parent, key.parent_columns);
      return values.ok() && wanted.erase(*values) > 0;
    };
    if (wanted.empty()) return {};
    for (const PlannedRow& row : plan_) {
      if (!row.deleted && is_parent(*row.table)) take(row.row);
    }
    const std::string select = "SELECT " + QuoteColumns(key.parent_columns) + " FROM " +
                               QuoteTable(key.parent) + " WHERE ";
    const auto take_existing = [&](const std::string& condition) -> Status {
      ASSIGN_OR_RETURN(const postgres::Rows there, connection_->Query(select + condition));
      for (const auto& values : there) take({key.parent_columns, values});
      return {};
    };
    const std::vector<RowKey> keys(wanted.begin(), wanted.end());
    RETURN_IF_ERROR(ForKeys(key.parent, key.parent_columns, keys, take_existing));
    const auto take_logged = [&](const Version& version) -> Status {
      ASSIGN_OR_RETURN(const capture::Row parent, capture::DecodeRow(version.payload));
      if (!take(parent)) return {};
      ASSIGN_OR_RETURN(plan_.emplace_back(), Decode(version));
      report_.parents.insert(version.item);
      return {};
    };
    for (const uint64_t index : {report_.boundary.index, rules_.earlier}) {
      ListQuery query{.as_of = AtIndex(index), .in_log_order = true};
      for (const auto& [name, table] : captured_.tables) {
        if (index == 0 || wanted.empty() || !is_parent(table)) continue;
        for (const std::string& prefix : PrefixesOf(table, key.parent_columns, wanted)) {
          query.item_prefix = prefix;
          RETURN_IF_ERROR(log_->List(query, take_logged));
        }
      }
    }
    return {};
  }

  // ---- Writing ----

  Status Write() {
    std::set<uint32_t> oids;
    for (const PlannedRow& row : plan_) {
      oids.insert({tables_[row.table->name].oid, tables_[row.table->root].oid});
    }
    const std::string list = CommaList(oids, [](uint32_t oid) { return std::to_string(oid); });
    ASSIGN_OR_RETURN(const auto rules, connection_->Query(kSuspendRules, {"{" + list + "}"}));
    for (const auto& rule : rules) RETURN_IF_ERROR(connection_->Execute(Text(rule[0])));
    RETURN_IF_ERROR(connection_->Execute("SET CONSTRAINTS ALL DEFERRED"));
    RETURN_IF_ERROR(WriteRows());
    RETURN_IF_ERROR(connection_->Execute("SET CONSTRAINTS ALL IMMEDIATE"));
    for (const auto& rule : rules) RETURN_IF_ERROR(connection_->Execute(Text(rule[1])));
    RETURN_IF_ERROR(Check());
    RETURN_IF_ERROR(AddLargeObjects());
    ASSIGN_OR_RETURN(report_.sequences_raised, RaiseSequences(connection_, captured_.sequences));
    return {};
  }

  Status DeleteRow(const PlannedRow& row) {
    return DeleteRows(connection_, *row.table, {&row.key, 1}).Prepend(Msg::Plain(row.item));
  }

  // Inserts the row. If it has columns that differ, updates these.
  Status PutRow(const PlannedRow& row) {
    std::string sql = "INSERT INTO " + QuoteTable(row.table->name);
    size_t number = 0;
    const auto parameter = [&number](const std::string&) { return "$" + std::to_string(++number); };
    sql += row.row.columns.empty()
               ? " DEFAULT VALUES"
               : " (" + QuoteColumns(row.row.columns) + ") OVERRIDING SYSTEM VALUE VALUES (" +
                     CommaList(row.row.columns, parameter) + ")";
    if (!row.columns.empty()) {
      const auto set = [](const std::string& column) {
        return QuoteIdent(column) + " = excluded." + QuoteIdent(column);
      };
      sql += " ON CONFLICT (" + QuoteColumns(row.table->key) + ") DO UPDATE SET " +
             CommaList(row.columns, set);
    }
    const std::vector<capture::ValueView> values(row.row.values.begin(), row.row.values.end());
    return connection_->Execute(sql, values).Prepend(Msg::Plain(row.item));
  }

  Status PutRows(const std::vector<PlannedRow*>& rows) {
    for (const PlannedRow* const row : rows) RETURN_IF_ERROR(PutRow(*row));
    return {};
  }

  Status WriteRows() {
    std::vector<PlannedRow*> waiting;
    for (PlannedRow& row : plan_) {
      if (row.deleted) RETURN_IF_ERROR(DeleteRow(row));
      if (!row.deleted) waiting.push_back(&row);
    }
    ASSIGN_OR_RETURN(const auto trouble, Try(connection_, [&] { return PutRows(waiting); }));
    // A row may need a unique value that another row releases only later.
    while (trouble && !waiting.empty()) {
      std::vector<PlannedRow*> refused;
      for (PlannedRow* const row : waiting) {
        ASSIGN_OR_RETURN(const auto refusal, Try(connection_, [&] { return PutRow(*row); }));
        if (refusal) refused.push_back(row);
      }
      if (refused.size() == waiting.size()) return Replace(refused);
      waiting = std::move(refused);
    }
    return {};
  }

  // Rows that exchange unique values, or whose identity column has changed, can't be updated. They
  // are deleted and inserted, unless other rows or unknown columns would be lost with them.
  Status Replace(const std::vector<PlannedRow*>& rows) {
    constexpr char kTakesOthers[] =
        "SELECT 1 FROM pg_constraint WHERE contype = 'f' AND confrelid = $1::regclass"
        " AND confdeltype IN ('c', 'n', 'd')";
    for (PlannedRow* const row : rows) {
      if (row->columns.empty()) continue;  // it is not there
      const capture::TableShape& table = tables_[row->table->name].shape;
      ASSIGN_OR_RETURN(const postgres::Value takes_others,
                       connection_->QueryValue(kTakesOthers, {QuoteTable(table.name)}));
      if (takes_others || PayloadColumns(table).size() > row->row.columns.size()) continue;
      RETURN_IF_ERROR(DeleteRow(*row));
      row->columns.clear();
    }
    return PutRows(rows);
  }

  // Compares the planned rows with those that the database has now.
  Status Check() {
    ASSIGN_OR_RETURN(const auto found, Find(plan_));
    for (const PlannedRow& row : plan_) {
      const std::string& there = found.at(row.item);
      const bool right = row.deleted ? there.empty() : capture::StoredDigest(there) == row.sha256;
      if (right || row.key.empty()) continue;
      return Status(Code::kDiverged,
                    Msg("{} is not as the log has it after writing it", {row.item}),
                    Msg("a rule or a generated value of that table changes what is written"));
    }
    return {};
  }

  // Adds the large objects that the planned rows refer to and that the database lacks. Each gets
  // the owner of the table that names it, or the application could not read it.
  Status AddLargeObjects() {
    std::map<std::string, const capture::TableShape*> missing;
    for (const PlannedRow& row : plan_) {
      for (const capture::Column& column : row.table->columns) {
        if (row.deleted || (column.type != "oid" && column.type != "lo")) continue;
        if (const auto oid = row.row.Text(column.name)) missing.emplace(*oid, row.table);
      }
    }
    if (missing.empty()) return {};
    ASSIGN_OR_RETURN(const auto there,
                     connection_->Query("SELECT oid FROM pg_largeobject_metadata"));
    for (const auto& row : there) missing.erase(Text(row[0]));
    for (const auto& [oid, table] : missing) {
      ASSIGN_OR_RETURN(const uint64_t written,
                       WriteLargeObjects(connection_, log_, report_.boundary.index, oid + "/"));
      if (written == 0 && rules_.earlier != 0) {
        RETURN_IF_ERROR(WriteLargeObjects(connection_, log_, rules_.earlier, oid + "/").status());
      }
      ASSIGN_OR_RETURN(
          const auto statements,
          connection_->Query("SELECT format('ALTER LARGE OBJECT %s OWNER TO %s', m.oid,"
                             " c.relowner::regrole) FROM pg_largeobject_metadata m, pg_class c"
                             " WHERE m.oid = $1::oid AND c.oid = $2::regclass"
                             " AND m.lomowner <> c.relowner",
                             {oid, QuoteTable(table->name)}));
      for (const auto& row : statements) RETURN_IF_ERROR(connection_->Execute(Text(row[0])));
    }
    return {};
  }

  postgres::Connection* const connection_;
  LogReader* const log_;
  const Captured& captured_;
  const FloatText& floats_;
  const RowRules& rules_;
  std::map<TableName, postgres::TableInfo> tables_;  // the tables of the database
  std::optional<Result<std::vector<ShapeRecord>>> shapes_;
  Plan plan_;
  RepairReport report_;
};

}  // namespace

Result<RowHistories> ReadHistories(LogReader* log, uint64_t index, const RepairOptions& options,
                                   const postgres::Heirs& heirs) {
  RowHistories rows;
  for (const std::string& package : options.packages) {
    ASSIGN_OR_RETURN(const bool found, AddHistories(log, index, {package}, nullptr, &rows));
    if (found) continue;
    return Status(Code::kNotFound,
                  Msg("package {} has no rows in the log at that moment", {package}),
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
                  Msg("table {} has no rows in the log at that moment", {table.Display()}),
                  Msg("name it as SCHEMA.TABLE"));
  }
  return rows;
}

Result<RowHistories> FindHistories(LogReader* log, uint64_t index,
                                   const std::set<std::string>& items) {
  RowHistories rows;
  if (!items.empty()) RETURN_IF_ERROR(AddHistories(log, index, {}, &items, &rows).status());
  return rows;
}

Result<RepairReport> Repair(LogReader* log, const RepairOptions& options) {
  ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log, options.as_of, options.source));
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(options.dsn));
  ASSIGN_OR_RETURN(const postgres::Heirs heirs, postgres::ListHeirs(connection.get()));
  ASSIGN_OR_RETURN(const RowHistories rows,
                   ReadHistories(log, captured.boundary.index, options, heirs));
  return RepairRows(connection.get(), log, captured, rows, {.overwrite = options.overwrite});
}

Result<RepairReport> RepairRows(postgres::Connection* connection, LogReader* log,
                                const Captured& captured, const RowHistories& rows,
                                const RowRules& rules) {
  RETURN_IF_ERROR(connection->Execute(rules.dry_run ? "BEGIN READ ONLY" : "BEGIN"));
  ASSIGN_OR_RETURN(const FloatText floats, FloatText::Find(connection, captured));
  Result<RepairReport> report = Repairer(connection, log, captured, floats, rules).Run(rows);
  if (!report.ok()) return RolledBack(report.status());
  const bool written = !rules.dry_run && (report->refused.empty() || rules.keep_refused);
  if (written && rules.before_commit) {
    if (const Status done = rules.before_commit(); !done.ok()) return RolledBack(done);
  }
  RETURN_IF_ERROR(connection->Execute(written ? "COMMIT" : "ROLLBACK").Prepend(Msg("commit")));
  return report;
}

uint64_t RepairReport::Written() const {
  uint64_t rows = 0;
  for (const auto& [name, table] : tables) rows += table.inserted + table.updated + table.deleted;
  return rows;
}

}  // namespace kembar::restore
