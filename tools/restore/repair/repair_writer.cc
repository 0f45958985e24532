// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/repair_writer.h"

#include <map>
#include <ranges>
#include <set>
#include <tuple>
#include <utility>

#include "tools/restore/repair/row_undo.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

// ---- Triggers, foreign keys and locks ----

// Lists the triggers of the tables $1, and their foreign keys if $2 is true. For each, it returns
// the SQL that suspends it until all rows are written, the SQL that restores it, and their
// TableLock.
constexpr char kSuspendRules[] =
    "SELECT format('ALTER TABLE %s DISABLE TRIGGER %I', tgrelid::regclass, tgname),"
    " format('ALTER TABLE %s ENABLE %s TRIGGER %I', tgrelid::regclass,"
    " CASE tgenabled WHEN 'A' THEN 'ALWAYS' END, tgname),"
    " format('LOCK TABLE %s IN EXCLUSIVE MODE', tgrelid::regclass), tgrelid::regclass, false"
    " FROM pg_trigger"
    " WHERE NOT tgisinternal AND tgenabled IN ('O', 'A') AND tgrelid = ANY ($1::oid[])"
    " UNION ALL SELECT format('ALTER TABLE %s ALTER CONSTRAINT %I DEFERRABLE',"
    " conrelid::regclass, conname), format('ALTER TABLE %s ALTER CONSTRAINT %I NOT DEFERRABLE',"
    " conrelid::regclass, conname), format('LOCK TABLE %s', conrelid::regclass), "
    "conrelid::regclass, true"
    " FROM pg_constraint WHERE $2::boolean AND contype = 'f' AND coninhcount = 0"
    " AND NOT condeferrable AND (conrelid = ANY ($1::oid[]) OR confrelid = ANY ($1::oid[]))";

// The columns of the table $1 that others may refer to, or that an update may be unable to change.
constexpr char kUniqueColumns[] =
    "SELECT attname FROM pg_attribute WHERE attrelid = $1::regclass AND (attidentity = 'a' OR"
    " EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND (indisunique OR indisexclusion)"
    " AND (attnum = ANY (indkey) OR indexprs IS NOT NULL OR indpred IS NOT NULL)))";

// The columns of the table $1 that refer to another table, each with the lock of that table.
constexpr char kLocksOfParents[] =
    "SELECT attname, format('LOCK TABLE %s IN EXCLUSIVE MODE', confrelid::regclass), "
    "confrelid::regclass"
    " FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY (conkey)"
    " WHERE contype = 'f' AND conrelid = $1::regclass AND has_table_privilege(confrelid, 'UPDATE')";

struct TableWrites {
  bool whole_rows = false;  // it gets or loses rows
  std::set<std::string> columns = {};
};
using WritesByTable = std::map<const capture::TableShape*, TableWrites>;

WritesByTable WritesOf(const std::vector<PlannedRow>& rows) {
  WritesByTable tables;
  for (const PlannedRow& row : rows) {
    TableWrites& writes = tables[row.table];
    writes.whole_rows = writes.whole_rows || row.columns.empty();
    writes.columns.insert(row.columns.begin(), row.columns.end());
  }
  return tables;
}

// To suspend a foreign key stops even the readers of its table. Most updates do not need that.
Result<postgres::Rows> RulesToSuspend(postgres::Connection* connection,
                                      const WritesByTable& written) {
  std::set<TableName> tables;
  bool defers = false;
  for (const auto& [table, writes] : written) {
    tables.insert({table->name, table->root});
    defers = defers || writes.whole_rows;
    if (defers) continue;
    ASSIGN_OR_RETURN(const auto unique,
                     connection->Query(kUniqueColumns, {postgres::QuoteTable(table->name)}));
    for (const auto& column : unique)
      defers = defers || writes.columns.contains(postgres::Text(column[0]));
  }
  const std::string names = sql::CommaList(tables, [](const TableName& name) {
    return postgres::QuoteLiteral(postgres::QuoteTable(name));
  });
  ASSIGN_OR_RETURN(const postgres::Value oids,
                   connection->QueryValue("SELECT ARRAY[" + names + "]::regclass[]::oid[]"));
  return connection->Query(kSuspendRules, {postgres::Text(oids), defers ? "t" : "f"});
}

// ---- Batches ----

// Rows of one table, which one statement can write.
using RowBatch = std::vector<const PlannedRow*>;

std::vector<RowBatch> InBatches(const std::vector<PlannedRow>& rows) {
  constexpr size_t kBatchRows = 1'000, kBatchValues = 30'000, kBatchBytes = size_t{4} << 20;
  const auto form = [](const PlannedRow* row) {
    return std::tie(row->table, row->deleted, row->columns, row->row.columns);
  };
  const auto by_form = [&](const PlannedRow* a, const PlannedRow* b) { return form(a) < form(b); };
  struct Filling {
    size_t batch = 0, values = 0, bytes = 0;
  };
  std::map<const PlannedRow*, Filling, decltype(by_form)> open(by_form);
  std::vector<RowBatch> batches;
  for (const PlannedRow& row : rows) {
    const auto [at, is_new] = open.try_emplace(&row, Filling{batches.size()});
    if (is_new) batches.emplace_back();
    Filling& filling = at->second;
    batches[filling.batch].push_back(&row);
    filling.values += row.row.values.size();
    for (const capture::Value& value : row.row.values)
      filling.bytes += postgres::Text(value).size();
    // DEFAULT VALUES makes only one row.
    if (filling.values == 0 || filling.values >= kBatchValues || filling.bytes >= kBatchBytes ||
        batches[filling.batch].size() >= kBatchRows)
      open.erase(at);
  }
  return batches;
}

std::vector<sql::RowKey> KeysOfBatch(const RowBatch& batch) {
  std::vector<sql::RowKey> keys(std::from_range, std::views::transform(batch, &PlannedRow::key));
  return keys;
}

// Returns "($1, $2), ($3, $4)" for two rows with four values.
std::string ParameterRows(size_t rows, size_t values) {
  std::string sql = "($1";
  for (size_t i = 1; i < values; ++i)
    sql.append(i % (values / rows) == 0 ? "), ($" : ", $").append(std::to_string(i + 1));
  return sql + ")";
}

Status InsertBatch(postgres::Connection* connection, const RowBatch& batch) {
  const PlannedRow& first = *batch.front();
  const std::vector<std::string>& columns = first.row.columns;
  const std::string sql = "INSERT INTO " + sql::CopyTarget(first.table->name, columns);
  if (columns.empty()) return connection->Execute(sql + " DEFAULT VALUES");
  std::vector<capture::ValueView> values;
  for (const PlannedRow* const row : batch) values.append_range(row->row.values);
  return connection->Execute(
      sql + " OVERRIDING SYSTEM VALUE VALUES " + ParameterRows(batch.size(), values.size()),
      values);
}

// The first row of VALUES matches nothing. It gives the parameters the types of their columns.
Status UpdateBatch(postgres::Connection* connection, const RowBatch& batch) {
  const PlannedRow& first = *batch.front();
  const std::string table = postgres::QuoteTable(first.table->name);
  std::vector<std::string> columns = first.table->key;
  columns.insert(columns.end(), first.columns.begin(), first.columns.end());
  std::vector<capture::ValueView> values;
  for (const PlannedRow* const row : batch) {
    for (const std::string& column : columns) values.push_back(row->row.Text(column));
  }
  size_t number = 0;
  const auto equals_next = [&number](const std::string& column) {
    return postgres::QuoteIdent(column) + " = v.column" + std::to_string(++number);
  };
  std::string where = "true";
  for (const std::string& column : first.table->key) where += " AND t." + equals_next(column);
  const std::string changes = sql::CommaList(first.columns, equals_next);
  const std::string types = sql::CommaList(columns, [&table](const std::string& column) {
    return "(NULL::" + table + ")." + postgres::QuoteIdent(column);
  });
  return connection->Execute("UPDATE ONLY " + table + " AS t SET " + changes + " FROM (VALUES (" +
                                 types + "), " + ParameterRows(batch.size(), values.size()) +
                                 ") AS v WHERE " + where,
                             values);
}

Status PutBatch(postgres::Connection* connection, const RowBatch& batch) {
  return (batch.front()->columns.empty() ? InsertBatch : UpdateBatch)(connection, batch);
}

// ---- Rows that are in each other's way ----

enum class Written : uint8_t { kDone, kInTheWay, kRefused };

Result<Written> TryToWrite(postgres::Connection* connection, const std::function<Status()>& write) {
  ASSIGN_OR_RETURN(const std::optional<RefusedPart> refused, TryInSavepoint(connection, write));
  if (!refused) return Written::kDone;
  // Another row has a unique value, or an identity column cannot be updated.
  return sql::Contains({"23505", "23P01", "428C9"}, refused->sqlstate) ? Written::kInTheWay
                                                                       : Written::kRefused;
}

// Deletes a row, and returns it as one to insert. It keeps the values that the plan does not have.
Result<PlannedRow> TakeRowOut(postgres::Connection* connection, PlannedRow row) {
  const capture::TableShape& table = *row.table;
  std::vector<std::string> others = sql::PayloadColumns(table);
  std::erase_if(others, [&row](const std::string& one) { return row.row.Find(one) != nullptr; });
  const std::string returning = others.empty() ? "" : " RETURNING " + sql::QuoteColumns(others);
  const auto remove = [&](const std::string& condition) -> Status {
    ASSIGN_OR_RETURN(postgres::Rows had,
                     connection->Query("DELETE FROM ONLY " + postgres::QuoteTable(table.name) +
                                       " WHERE " + condition + returning));
    if (!had.empty()) row.row = WithValues(std::move(row.row), {others, had.front()});
    return {};
  };
  RETURN_IF_ERROR(sql::ForKeys(table.name, table.key, {&row.key, 1}, remove));
  row.columns.clear();
  return row;
}

// Rows that exchange unique values, or whose identity column has changed, can't be updated. They
// are deleted and inserted, unless other rows would be lost or changed with them.
Status ReplaceRows(postgres::Connection* connection, const RowBatch& rows) {
  // Finds ON DELETE CASCADE, SET NULL or SET DEFAULT towards the table, and rules ON DELETE.
  constexpr char kTakesOthers[] =
      "SELECT 1 FROM pg_constraint WHERE contype = 'f' AND confrelid = $1::regclass"
      " AND confdeltype IN ('c', 'n', 'd') UNION ALL SELECT 1 FROM pg_rewrite"
      " WHERE ev_class = $1::regclass AND ev_type = '4'";
  std::vector<PlannedRow> anew;
  for (const PlannedRow* const row : rows) {
    anew.push_back(*row);
    if (row->columns.empty()) continue;  // it is not there
    ASSIGN_OR_RETURN(
        const postgres::Value takes_others,
        connection->QueryValue(kTakesOthers, {postgres::QuoteTable(row->table->name)}));
    if (takes_others) continue;
    ASSIGN_OR_RETURN(anew.back(), TakeRowOut(connection, *row));
  }
  for (const RowBatch& batch : InBatches(anew)) RETURN_IF_ERROR(PutBatch(connection, batch));
  return {};
}

// The error names the row.
Status PutOneByOne(postgres::Connection* connection, const RowBatch& rows) {
  for (const PlannedRow* const row : rows)
    RETURN_IF_ERROR(PutBatch(connection, {row}).Prepend(Msg::Plain(row->item)));
  return {};
}

// A row may need a unique value that another row releases only later. Each round goes the other
// way, so a chain of such rows needs only two.
Status PutInAnyOrder(postgres::Connection* connection, RowBatch waiting) {
  for (size_t before = 0; std::exchange(before, waiting.size()) != waiting.size();) {
    RowBatch refused;
    for (const PlannedRow* const row : waiting) {
      ASSIGN_OR_RETURN(const Written written,
                       TryToWrite(connection, [&] { return PutBatch(connection, {row}); }));
      if (written != Written::kDone) refused.push_back(row);
    }
    waiting.assign(refused.rbegin(), refused.rend());
  }
  ASSIGN_OR_RETURN(const Written replaced,
                   TryToWrite(connection, [&] { return ReplaceRows(connection, waiting); }));
  return replaced == Written::kDone ? Status() : PutOneByOne(connection, waiting);
}

Status WriteBatches(postgres::Connection* connection, std::vector<RowBatch> batches) {
  for (const RowBatch& batch : batches) {
    if (batch.front()->deleted)
      RETURN_IF_ERROR(sql::DeleteRows(connection, *batch.front()->table, KeysOfBatch(batch)));
  }
  std::erase_if(batches, [](const RowBatch& batch) { return batch.front()->deleted; });
  RowBatch in_the_way, refused;
  for (const RowBatch& batch : batches) {
    ASSIGN_OR_RETURN(const Written written,
                     TryToWrite(connection, [&] { return PutBatch(connection, batch); }));
    RowBatch& later = written == Written::kInTheWay ? in_the_way : refused;
    if (written != Written::kDone) later.insert(later.end(), batch.begin(), batch.end());
  }
  if (!in_the_way.empty()) RETURN_IF_ERROR(PutInAnyOrder(connection, std::move(in_the_way)));
  // The function of a CHECK may need the rows of another table.
  return PutOneByOne(connection, refused);
}

// Compares the planned rows with those that the database has now.
Status CheckBatch(postgres::Connection* connection, const RowBatch& batch) {
  const PlannedRow& first = *batch.front();
  if (first.key.empty()) return {};
  std::multimap<std::string, Digest> found;
  const auto read = [&](const std::string& condition) {
    return sql::ReadRows(connection, *first.table, first.row.columns, condition,
                         [&found](const sql::FoundRow& row) {
                           found.emplace(row.item, row.Sha256());
                           return Status::Ok();
                         });
  };
  RETURN_IF_ERROR(sql::ForKeys(first.table->name, first.table->key, KeysOfBatch(batch), read));
  for (const PlannedRow* const row : batch) {
    const size_t count = found.count(row->item);
    const auto is_equal = [&] {
      return found.find(row->item)->second == capture::StoredDigest(PayloadOf(row->row));
    };
    if (row->deleted ? count == 0 : count == 1 && is_equal()) continue;
    return {Code::kDiverged, Msg("{} is not as the log has it after writing it", {row->item}),
            Msg("a rule or a generated value of that table changes what is written")};
  }
  return {};
}

}  // namespace

Result<std::vector<TableLock>> LocksToWrite(postgres::Connection* connection,
                                            const std::vector<PlannedRow>& rows) {
  const WritesByTable written = WritesOf(rows);
  std::set<TableLock> locks;
  ASSIGN_OR_RETURN(const postgres::Rows rules, RulesToSuspend(connection, written));
  for (const auto& rule : rules)
    locks.insert(
        {postgres::Text(rule[2]), postgres::Text(rule[3]), postgres::Text(rule[4]) == "t"});
  for (const auto& [table, writes] : written) {
    const std::string name = postgres::QuoteTable(table->name);
    locks.insert({"LOCK TABLE ONLY " + name + " IN EXCLUSIVE MODE", name});
    ASSIGN_OR_RETURN(const postgres::Rows parents, connection->Query(kLocksOfParents, {name}));
    for (const auto& one : parents) {
      if (writes.whole_rows || writes.columns.contains(postgres::Text(one[0])))
        locks.insert({postgres::Text(one[1]), postgres::Text(one[2])});
    }
  }
  return std::vector(locks.begin(), locks.end());
}

Status WritePlanned(postgres::Connection* connection, const std::vector<PlannedRow>& rows) {
  ASSIGN_OR_RETURN(const postgres::Rows rules, RulesToSuspend(connection, WritesOf(rows)));
  for (const auto& rule : rules) RETURN_IF_ERROR(connection->Execute(postgres::Text(rule[0])));
  RETURN_IF_ERROR(connection->Execute("SET CONSTRAINTS ALL DEFERRED"));
  const std::vector<RowBatch> batches = InBatches(rows);
  RETURN_IF_ERROR(WriteBatches(connection, batches));
  RETURN_IF_ERROR(connection->Execute("SET CONSTRAINTS ALL IMMEDIATE"));
  for (const auto& rule : rules) RETURN_IF_ERROR(connection->Execute(postgres::Text(rule[1])));
  for (const RowBatch& batch : batches) RETURN_IF_ERROR(CheckBatch(connection, batch));
  return {};
}

// Each object gets the owner of the table that names it, or the application could not read it.
Result<std::vector<std::string>> AddLargeObjects(postgres::Connection* connection,
                                                 history::LogReader* log,
                                                 const std::vector<PlannedRow>& rows,
                                                 const std::vector<uint64_t>& indexes) {
  std::map<std::string, const capture::TableShape*> missing;
  for (const PlannedRow& row : rows) {
    for (const capture::Column& column : row.table->columns) {
      if (row.deleted ||
          (column.type != "oid" && column.type != "lo" && !column.type.ends_with(".lo")))
        continue;
      if (const auto oid = row.row.Text(column.name)) missing.emplace(*oid, row.table);
    }
  }
  std::vector<std::string> lacking;
  if (missing.empty()) return lacking;
  ASSIGN_OR_RETURN(const auto there, connection->Query("SELECT oid FROM pg_largeobject_metadata"));
  for (const auto& row : there) missing.erase(postgres::Text(row[0]));
  for (const auto& [oid, table] : missing) {
    uint64_t written = 0;
    for (const uint64_t index : indexes) {
      if (written != 0 || index == 0) continue;
      ASSIGN_OR_RETURN(written, sql::WriteLargeObjects(connection, log, index, oid + "/"));
    }
    if (written == 0) lacking.push_back(oid);
    ASSIGN_OR_RETURN(
        const auto statements,
        connection->Query("SELECT format('ALTER LARGE OBJECT %s OWNER TO %s', m.oid,"
                          " c.relowner::regrole) FROM pg_largeobject_metadata m, pg_class c"
                          " WHERE m.oid = $1::oid AND c.oid = $2::regclass"
                          " AND m.lomowner <> c.relowner",
                          {oid, postgres::QuoteTable(table->name)}));
    for (const auto& row : statements) RETURN_IF_ERROR(connection->Execute(postgres::Text(row[0])));
  }
  return lacking;
}

Status WithAdviceFor(const std::string& sqlstate, const Status& error) {
  // 23505, 23P01 and 23503: a unique, exclusion or foreign key violation. 42501: no privilege. The
  // classes 22, 23 and 42: other errors of data, of constraints, and of names or syntax.
  if (sqlstate == "23505" || sqlstate == "23P01")
    return error.WithHint(
        Msg("another row has this value now; change or delete that row in SPSE first"));
  if (sqlstate == "23503")
    return error.WithHint(
        Msg("a row would refer to one that is missing; restore the table of that row first"));
  if (!error.hint().empty()) return error;
  if (sqlstate == "42501") return error.WithHint(Msg("connect as its owner"));
  if (!sql::Contains({"22", "23", "42"}, sqlstate.substr(0, 2))) return error;
  return error.WithHint(
      Msg("today's table does not accept this row; restore postgres --as-of can write it into an "
          "empty database"));
}

// 55P03 is a lock timeout, and 40P01 a deadlock. A lock that comes just after its timeout is
// reported as a cancelled statement (57014).
bool IsLockTrouble(const std::string& sqlstate) {
  return sql::Contains({"55P03", "40P01", "57014"}, sqlstate);
}

std::optional<Msg> WhyCannotWrite(const std::string& sqlstate, const Status& error) {
  if (sqlstate == "25006") return Msg("this database can only be read");
  if (sqlstate == "42501" || error.code() == Code::kDenied)
    return Msg("this role lacks the rights");
  if (IsLockTrouble(sqlstate)) return Msg("these tables are in use");
  return std::nullopt;
}

}  // namespace kembar::restore
