// SPDX-License-Identifier: Apache-2.0
// repair.cc — see repair.h.
#include "tools/restore/repair.h"

#include <set>
#include <utility>

#include "replicator/schema/items.h"
#include "tools/capture/parts.h"
#include "tools/postgres/catalog.h"
#include "tools/restore/compare.h"
#include "tools/restore/objects.h"
#include "tools/restore/sequences.h"
#include "tools/restore/sql.h"

namespace kembar::restore {
namespace {

using Key = std::vector<std::string>;

// A row as the log has it, and what has to be done with it.
struct PlannedRow {
  const capture::TableShape* table = nullptr;
  std::string package;
  capture::Row row;
  Digest sha256{};
  Key key;                           // its values; empty: the table has no key
  std::vector<std::string> columns;  // that differ in the database; empty: the row is not there
  bool deleted = false;
};
using Plan = std::map<std::string, PlannedRow>;  // by item

class Repairer {
 public:
  Repairer(postgres::Connection* connection, LogReader* log, const Captured& captured,
           bool overwrite)
      : connection_(connection), log_(log), captured_(captured), overwrite_(overwrite) {}

  Result<RepairReport> Run(const RowHistories& rows) {
    report_.boundary = captured_.boundary;
    RETURN_IF_ERROR(FindNames(connection_));
    ASSIGN_OR_RETURN(Plan logged, Decode(rows));
    RETURN_IF_ERROR(LockTables(&logged));
    RETURN_IF_ERROR(Judge(rows, std::move(logged)));
    if (report_.refused.empty()) RETURN_IF_ERROR(Write());
    return std::move(report_);
  }

 private:
  Result<PlannedRow> ToRow(const std::string& item, const Version& put) const {
    PlannedRow planned{.package = put.package, .row = {}, .sha256 = put.sha256};
    const TableName name = ParseItem(item).table;
    const auto table = captured_.tables.find(name);
    if (table == captured_.tables.end()) {
      return Status(Code::kCorrupt, "the log does not describe table " + name.Display());
    }
    planned.table = &table->second;
    ASSIGN_OR_RETURN(planned.row, capture::DecodeRow(put.payload));
    ASSIGN_OR_RETURN(planned.key, KeyOf(planned.row, planned.table->key));
    return planned;
  }

  Result<Plan> Decode(const RowHistories& rows) const {
    Plan logged;
    for (const auto& [item, versions] : rows) {
      const bool deleted = versions.front().deleted;
      const Version* const put = NewestPut(versions);
      // Skip the deleted rows of a table that no longer exists.
      if (put == nullptr || (deleted && !captured_.tables.contains(ParseItem(item).table)))
        continue;
      Result<PlannedRow> row = ToRow(item, *put);
      if (!row.ok()) {
        return row.status().Prepend("record " + std::to_string(put->index) + ", " + item);
      }
      row->deleted = deleted;
      logged.emplace(item, *std::move(row));
    }
    return logged;
  }

  // Locks the tables against other writers. A table that has only deleted rows need not exist.
  Status LockTables(Plan* logged) {
    ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(connection_));
    for (const postgres::TableInfo& table : tables) {
      columns_.emplace(table.shape.name, PayloadColumns(table.shape).size());
    }
    std::erase_if(*logged, [&](const auto& entry) {
      return entry.second.deleted && !columns_.contains(entry.second.table->name);
    });
    std::set<TableName> needed;
    for (const auto& [item, row] : *logged) needed.insert(row.table->name);
    for (const TableName& table : needed) {
      if (!columns_.contains(table)) {
        return Status(Code::kNotFound, connection_->where() + " has no table " + table.Display(),
                      "bring its schema to the state of the log first");
      }
      RETURN_IF_ERROR(connection_->Execute("LOCK TABLE ONLY " + QuoteTable(table) +
                                           " IN SHARE ROW EXCLUSIVE MODE"));
    }
    return {};
  }

  // Reads the database's version of each row with a key, by item, in the log's encoding.
  Result<std::map<std::string, std::string>> Find(const Plan& rows) {
    std::map<std::pair<const capture::TableShape*, std::vector<std::string>>, std::vector<Key>>
        groups;
    for (const auto& [item, row] : rows) {
      if (!row.key.empty()) groups[{row.table, row.row.columns}].push_back(row.key);
    }
    std::map<std::string, std::string> found;
    for (const auto& [group, keys] : groups) {
      const std::vector<std::string>& columns = group.second;
      const capture::TableShape& table = *group.first;
      const auto take = [&](FoundRow row) {
        found.emplace(std::move(row.item), std::move(row.payload));
        return Status::Ok();
      };
      RETURN_IF_ERROR(ForKeys(table.name, table.key, keys, [&](const std::string& condition) {
        return ReadRows(connection_, table, columns, condition, take);
      }));
    }
    return found;
  }

  // Decides what to do with each row. A row that equals no version in the log is kept.
  Status Judge(const RowHistories& rows, Plan logged) {
    ASSIGN_OR_RETURN(const auto found, Find(logged));
    std::set<std::string> odd;
    std::map<TableName, Plan> keyless;
    for (auto& [item, row] : logged) {
      const auto there = found.find(item);
      if (row.key.empty()) {
        keyless[row.table->name].emplace(item, std::move(row));
      } else if (there == found.end()) {
        if (!row.deleted) plan_.emplace(item, std::move(row));
      } else if (!row.deleted && capture::StoredDigest(there->second) == row.sha256) {
        ++report_.tables[row.table->name].unchanged;
      } else {
        ASSIGN_OR_RETURN(const capture::Row now, capture::DecodeRow(there->second));
        row.columns = DifferingColumns(row.row, now);
        const bool older = HasVersion(rows.at(item), capture::StoredDigest(there->second));
        if (!row.deleted && (older || overwrite_)) {
          plan_.emplace(item, std::move(row));
        } else {
          odd.insert(item);
        }
      }
    }
    for (auto& [table, of_table] : keyless) RETURN_IF_ERROR(JudgeKeyless(std::move(of_table)));
    if (odd.empty()) return {};
    // Rows move between packages. Another package may have this version, or may have the row now.
    ASSIGN_OR_RETURN(const RowHistories all, FindHistories(log_, report_.boundary.index, odd));
    for (const std::string& item : odd) {
      PlannedRow& row = logged.at(item);
      const std::vector<Version>& versions = all.at(item);
      const bool known = HasVersion(versions, capture::StoredDigest(found.at(item)));
      if (row.deleted && !versions.front().deleted) continue;
      if (known && (!row.deleted || overwrite_)) {
        plan_.emplace(item, std::move(row));
      } else {
        (row.deleted ? report_.deleted_in_log : report_.refused).push_back(Note(item, row));
      }
    }
    return {};
  }

  static RowNote Note(const std::string& item, const PlannedRow& row) {
    return {row.package, row.table->name, ParseItem(item).key,
            row.deleted ? std::vector<std::string>() : row.columns};
  }

  // Equal rows are interchangeable, so only their number counts.
  Status JudgeKeyless(Plan rows) {
    const PlannedRow& any = rows.begin()->second;
    const TableName& table = any.table->name;
    std::map<Digest, uint64_t> found;
    RETURN_IF_ERROR(
        ReadRows(connection_, *any.table, any.row.columns, "", [&](const FoundRow& row) {
          ++found[row.sha256];
          return Status::Ok();
        }));
    for (const bool deleted : {false, true}) {
      for (auto& [item, row] : rows) {
        if (row.deleted != deleted) continue;
        uint64_t& count = found[row.sha256];
        if (count > 0) {
          --count;
          if (deleted) report_.deleted_in_log.push_back(Note(item, row));
          if (!deleted) ++report_.tables[table].unchanged;
        } else if (!deleted) {
          plan_.emplace(item, std::move(row));
        }
      }
    }
    return {};
  }

  Status Write() {
    RETURN_IF_ERROR(AddParents());
    ASSIGN_OR_RETURN(const postgres::Rows rules, Rules());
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

  // Lists the triggers and foreign keys of the tables. For each, it returns the SQL that suspends
  // it until all rows are written, and the SQL that restores it.
  Result<postgres::Rows> Rules() {
    std::set<TableName> names;
    for (const auto& [item, row] : plan_) names.insert({row.table->name, row.table->root});
    std::string tables = "(NULL";
    for (const TableName& name : names) {
      tables += ", to_regclass(" + QuoteLiteral(QuoteTable(name)) + ")";
    }
    tables += ")";
    return connection_->Query(
        "SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),"
        " format('ALTER TABLE %s ENABLE %s TRIGGER %I', tgrelid::regclass,"
        " CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname) FROM pg_trigger"
        " WHERE NOT tgisinternal AND tgenabled IN ('O', 'A') AND tgrelid IN " +
        tables +
        " UNION ALL SELECT format('ALTER TABLE %s ALTER CONSTRAINT %I DEFERRABLE',"
        " conrelid::regclass, conname), format('ALTER TABLE %s ALTER CONSTRAINT %I NOT DEFERRABLE',"
        " conrelid::regclass, conname) FROM pg_constraint WHERE contype = 'f' AND coninhcount = 0"
        " AND NOT condeferrable AND (conrelid IN " +
        tables + " OR confrelid IN " + tables + ")");
  }

  Status DeleteRow(const PlannedRow& row) {
    return connection_->Execute("DELETE FROM ONLY " + QuoteTable(row.table->name) + " WHERE " +
                                InKeys(row.table->name, row.table->key, {&row.key, 1}));
  }

  // `update`: the row may already exist.
  Status PutRow(const PlannedRow& row, bool update) {
    std::string set, numbers;
    for (const std::string& column : row.columns) {
      const std::string quoted = QuoteIdent(column);
      set += (set.empty() ? "" : ", ") + quoted + " = excluded." + quoted;
    }
    for (size_t i = 1; i <= row.row.columns.size(); ++i) {
      numbers += (i > 1 ? ", $" : "$") + std::to_string(i);
    }
    std::string sql = "INSERT INTO " + QuoteTable(row.table->name);
    sql += numbers.empty() ? " DEFAULT VALUES"
                           : " (" + QuoteColumns(row.row.columns) +
                                 ") OVERRIDING SYSTEM VALUE VALUES (" + numbers + ")";
    if (update && !set.empty()) {
      sql += " ON CONFLICT (" + QuoteColumns(row.table->key) + ") DO UPDATE SET " + set;
    }
    const std::vector<capture::ValueView> values(row.row.values.begin(), row.row.values.end());
    return connection_->Execute(sql, values);
  }

  using Entry = const Plan::value_type*;

  Status WriteRows() {
    std::vector<Entry> waiting;
    for (const auto& entry : plan_) {
      const PlannedRow& row = entry.second;
      TableRepair& count = report_.tables[row.table->name];
      ++(row.deleted ? count.deleted : row.columns.empty() ? count.inserted : count.updated);
      if (row.deleted) RETURN_IF_ERROR(DeleteRow(row).Prepend(entry.first));
      if (!row.deleted) waiting.push_back(&entry);
    }
    ASSIGN_OR_RETURN(const auto trouble, Try(connection_, [&]() -> Status {
                       for (const Entry entry : waiting) {
                         RETURN_IF_ERROR(PutRow(entry->second, true));
                       }
                       return {};
                     }));
    if (!trouble) return {};
    // A row may need a unique value that another row releases only later.
    while (!waiting.empty()) {
      std::vector<Entry> refused;
      for (const Entry entry : waiting) {
        ASSIGN_OR_RETURN(const auto refusal,
                         Try(connection_, [&] { return PutRow(entry->second, true); }));
        if (refusal) refused.push_back(entry);
      }
      if (refused.size() == waiting.size()) return Replace(refused);
      waiting = std::move(refused);
    }
    return {};
  }

  // Rows that exchange unique values, or whose identity column has changed, can't be updated. They
  // are deleted and inserted, unless other rows or unknown columns would be lost with them.
  Status Replace(const std::vector<Entry>& rows) {
    std::set<Entry> kept;
    for (const Entry entry : rows) {
      const PlannedRow& row = entry->second;
      if (row.columns.empty()) continue;  // it is not there
      const TableName& table = row.table->name;
      ASSIGN_OR_RETURN(const postgres::Value takes_others,
                       connection_->QueryValue(
                           "SELECT 1 FROM pg_constraint WHERE contype = 'f'"
                           " AND confrelid = $1::regclass AND confdeltype IN ('c', 'n', 'd')",
                           {QuoteTable(table)}));
      if (takes_others || columns_[table] > row.row.columns.size()) {
        kept.insert(entry);
      } else {
        RETURN_IF_ERROR(DeleteRow(row).Prepend(entry->first));
      }
    }
    for (const Entry entry : rows) {
      RETURN_IF_ERROR(PutRow(entry->second, kept.contains(entry)).Prepend(entry->first));
    }
    return {};
  }

  // Compares the planned rows with those that the database has now.
  Status Check() {
    ASSIGN_OR_RETURN(const auto found, Find(plan_));
    for (const auto& [item, row] : plan_) {
      const auto there = found.find(item);
      const bool equal = there != found.end() && capture::StoredDigest(there->second) == row.sha256;
      if (row.key.empty() || (row.deleted ? there == found.end() : equal)) continue;
      return Status(Code::kDiverged, item + " is not as the log has it after writing it",
                    "a rule or a generated value of that table changes what is written");
    }
    return {};
  }

  // Adds the large objects that the planned rows refer to and that the database lacks.
  Status AddLargeObjects() {
    std::set<std::string> missing;
    for (const auto& [item, row] : plan_) {
      if (row.deleted) continue;
      for (const capture::Column& column : row.table->columns) {
        const capture::Value* const value = row.row.Find(column.name);
        const bool names_one = column.type == "oid" || column.type == "lo";
        if (names_one && value != nullptr && *value) missing.insert(**value);
      }
    }
    if (missing.empty()) return {};
    ASSIGN_OR_RETURN(const postgres::Rows there,
                     connection_->Query("SELECT oid FROM pg_largeobject_metadata"));
    for (const auto& row : there) missing.erase(row[0].value_or(""));
    for (const std::string& oid : missing) {
      const ItemQuery parts{.package = kNoPackage,
                            .item_prefix = kLargeObjectPrefix + oid + "/",
                            .as_of = AtIndex(report_.boundary.index),
                            .with_payload = true};
      RETURN_IF_ERROR(log_->List(parts, [this](const Version& version) {
        return WriteLargeObject(connection_, ParseItem(version.item).key, &version.payload);
      }));
    }
    return {};
  }

  // Adds the rows outside the packages that the planned rows refer to and that the database lacks.
  Status AddParents() {
    ASSIGN_OR_RETURN(const auto foreign_keys, postgres::ListForeignKeys(connection_));
    for (Plan children = plan_; !children.empty();) {
      std::set<std::string> missing;
      for (const postgres::ForeignKey& key : foreign_keys) {
        RETURN_IF_ERROR(FindMissing(key, children, &missing));
      }
      ASSIGN_OR_RETURN(const std::vector<Version> rows,
                       FindLiving(log_, report_.boundary.index, missing));
      children.clear();
      for (const Version& version : rows) {
        ASSIGN_OR_RETURN(PlannedRow parent, ToRow(version.item, version));
        children.emplace(version.item, parent);
        plan_.emplace(version.item, std::move(parent));
      }
    }
    return {};
  }

  Status FindMissing(const postgres::ForeignKey& key, const Plan& children,
                     std::set<std::string>* missing) {
    std::set<Key> wanted;
    for (const auto& [item, row] : children) {
      if (row.deleted || row.table->name != key.child) continue;
      // A column that is NULL refers to nothing.
      Result<Key> values = KeyOf(row.row, key.child_columns);
      if (values.ok()) wanted.insert(*std::move(values));
    }
    if (wanted.empty()) return {};
    const std::vector<Key> keys(wanted.begin(), wanted.end());
    ASSIGN_OR_RETURN(const postgres::Rows there,
                     connection_->Query("SELECT " + QuoteColumns(key.parent_columns) + " FROM " +
                                        QuoteTable(key.parent) + " WHERE " +
                                        InKeys(key.parent, key.parent_columns, keys)));
    for (const auto& row : there) {
      Key values;
      for (const capture::Value& value : row) values.push_back(Text(value));
      wanted.erase(values);
    }
    for (const auto& [name, table] : captured_.tables) {
      if (name != key.parent && table.root != key.parent) continue;
      bool named = true;  // the values name the parent's item
      for (const Key& values : wanted) {
        const Result<Key> own =
            KeyOf({key.parent_columns, {values.begin(), values.end()}}, table.key);
        named = own.ok() && !own->empty();
        if (!named) break;
        const std::vector<std::string_view> views(own->begin(), own->end());
        const std::string item = RowItem(name, views);
        if (!plan_.contains(item)) missing->insert(item);
      }
      if (!named) RETURN_IF_ERROR(SearchParents(name, key.parent_columns, wanted, missing));
    }
    return {};
  }

  // Foreign keys may refer to unique columns which are not the primary key.
  Status SearchParents(const TableName& table, const std::vector<std::string>& columns,
                       const std::set<Key>& wanted, std::set<std::string>* missing) {
    const ItemQuery query{.item_prefix = RowPrefix(table),
                          .as_of = AtIndex(report_.boundary.index),
                          .with_payload = true};
    return log_->List(query, [&](const Version& version) -> Status {
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(version.payload));
      const Result<Key> values = KeyOf(row, columns);
      const bool is_parent = values.ok() && wanted.contains(*values);
      if (is_parent && !plan_.contains(version.item)) missing->insert(version.item);
      return {};
    });
  }

  postgres::Connection* const connection_;
  LogReader* const log_;
  const Captured& captured_;
  const bool overwrite_;
  RepairReport report_;
  std::map<TableName, size_t> columns_;  // the number of columns of each database table
  Plan plan_;
};

}  // namespace

Result<RepairReport> Repair(LogReader* log, const RepairOptions& options) {
  ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log, options.as_of, options.source));
  const uint64_t index = captured.boundary.index;
  ASSIGN_OR_RETURN(const RowHistories rows, options.tables.empty()
                                                ? ReadPackages(log, index, options.packages)
                                                : ReadTables(log, index, options.tables));
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  Transaction transaction(connection.get());
  RETURN_IF_ERROR(transaction.Begin());
  Result<RepairReport> report =
      Repairer(connection.get(), log, captured, options.overwrite).Run(rows);
  if (!report.ok()) return RolledBack(report.status());
  if (report->refused.empty()) RETURN_IF_ERROR(transaction.Commit());
  return report;
}

}  // namespace kembar::restore
