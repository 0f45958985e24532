// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/sequences.h"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "replicator/log/record.h"
#include "tools/common/postgres/catalog.h"
#include "tools/restore/rows/schema_objects.h"
#include "tools/restore/rows/sequence_rules.h"

namespace kembar::restore {
namespace {

// Keys that are at most this many numbers apart belong to one run.
constexpr int kRunGap = 99;

// Lists the ascending sequences with the columns that they feed. It searches the text of defaults,
// because old databases name the sequence as a string, without a dependency. Partitions are read
// through their root.
constexpr char kFed[] = R"sql(
  WITH fed AS (SELECT objid AS seq, refobjid AS rel, refobjsubid AS col,
      CASE deptype WHEN 'i' THEN '$1' ELSE '' END AS formula FROM pg_depend
    WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass
    AND deptype IN ('a', 'i') AND refobjsubid > 0
    AND (refobjid, refobjsubid) NOT IN (SELECT adrelid, adnum FROM pg_attrdef)
    UNION SELECT to_regclass(replace(name[1], '''''', '''')), adrelid, adnum,
      regexp_replace(pg_get_expr(adbin, adrelid),
        'nextval\(+''([^'']|'''')+''(::text\))?::regclass\)', '$1', 'g') FROM pg_attrdef,
    regexp_matches(pg_get_expr(adbin, adrelid), 'nextval\(+''((?:[^'']|'''')+)''', 'g') AS name)
  SELECT n.nspname, s.relname, m.nspname, c.relname, attname, formula, q.seqincrement,
    least(q.seqmax, CASE t.typlen WHEN 2 THEN 32767 WHEN 4 THEN 2147483647 END),
    coalesce(nullif(t.typbasetype, 0), t.oid)
      IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype, 'numeric'::regtype),
    EXISTS (SELECT FROM pg_index WHERE indrelid = rel AND indisunique AND indkey[0] = col
      AND indclass[1] IS NULL), q.seqcycle
  FROM fed JOIN pg_sequence q ON q.seqrelid = seq JOIN pg_class s ON s.oid = seq
    JOIN pg_namespace n ON n.oid = s.relnamespace JOIN pg_class c ON c.oid = rel
    JOIN pg_namespace m ON m.oid = c.relnamespace
    JOIN pg_attribute a ON a.attrelid = rel AND a.attnum = col JOIN pg_type t ON t.oid = a.atttypid
  WHERE q.seqincrement > 0 AND c.relkind IN ('r', 'p') AND NOT c.relispartition
  ORDER BY 1, 2, 3, 4, 5)sql";

struct FedColumn {
  TableName sequence, table;
  // `formula` is the default with "$1" for nextval(), or "$1" for an identity; empty: neither.
  std::string name, formula;
  // `highest` is the largest number that both the sequence and the column's type allow.
  int64_t increment = 1, highest = 0;
  bool numeric = false;
  bool unique = false;  // by itself, so its numbers cannot restart while the old rows stay
  bool cycles = false;

  bool IsPlain() const { return numeric && SequenceUsageOf(formula) == SequenceUsage::kPlain; }
  // The application may write the numbers of an owned sequence by itself.
  bool HoldsNumbers() const { return IsPlain() || (numeric && formula.empty()); }
};

Result<std::vector<FedColumn>> ListFedColumns(postgres::Connection* connection) {
  RETURN_IF_ERROR(SetSearchPath(connection));
  ASSIGN_OR_RETURN(const postgres::Rows rows, connection->Query(kFed));
  std::vector<FedColumn> columns;
  for (const auto& row : rows) {
    columns.push_back({{postgres::Text(row[0]), postgres::Text(row[1])},
                       {postgres::Text(row[2]), postgres::Text(row[3])},
                       postgres::Text(row[4]),
                       postgres::Text(row[5]),
                       postgres::Number<int64_t>(row[6]),
                       postgres::Number<int64_t>(row[7]),
                       row[8] == "t",
                       row[9] == "t",
                       row[10] == "t"});
  }
  return columns;
}

// The sequence gives only numbers above this one.
Result<int64_t> LastUsed(postgres::Connection* connection, const TableName& sequence) {
  ASSIGN_OR_RETURN(const postgres::Value last,
                   connection->QueryValue("SELECT greatest(last_value::numeric - (NOT "
                                          "is_called)::int, -9223372036854775808) FROM " +
                                          postgres::QuoteTable(sequence)));
  return postgres::Number<int64_t>(last);
}

// Also reads "17.00".
int64_t WholePart(std::string_view text) {
  return postgres::Number<int64_t>(std::string(text.substr(0, text.find('.'))));
}

std::string NumbersAhead(const FedColumn& column, int64_t last) {
  return postgres::QuoteIdent(column.name) + " > " + std::to_string(last) + " AND " +
         postgres::QuoteIdent(column.name) + " <= " + std::to_string(column.highest);
}

// The end of the run of keys that begins at most `reach` numbers ahead of the sequence.
Result<postgres::Value> EndOfRun(postgres::Connection* connection, const FedColumn& column,
                                 int reach) {
  if (!column.unique || !column.HoldsNumbers()) return postgres::Value();
  ASSIGN_OR_RETURN(const int64_t last, LastUsed(connection, column.sequence));
  const std::string name = postgres::QuoteIdent(column.name);
  const std::string from =
      " FROM " + postgres::QuoteTable(column.table) + " WHERE " + NumbersAhead(column, last);
  return connection->QueryValue("SELECT trunc(n::numeric) FROM (SELECT " + name + " AS n, lead(" +
                                    name + ") OVER (ORDER BY " + name + ") AS later" + from +
                                    ") AS x WHERE (SELECT min(" + name + ")" + from +
                                    ") <= $1::numeric + $2::numeric * $3::int AND (later IS NULL "
                                    "OR later > n + $2 * $4::int) ORDER BY n LIMIT 1",
                                {std::to_string(last), std::to_string(column.increment),
                                 std::to_string(reach), std::to_string(kRunGap)});
}

// The highest of the next `count` numbers after `last` whose formula gives a value of the column,
// or else `last`. Nothing: the server cannot compute the formula so far.
Result<std::optional<int64_t>> LastInFormula(postgres::Connection* connection,
                                             const FedColumn& column, int64_t last, int64_t count) {
  if (count > kMarginMax / column.increment) return std::optional<int64_t>();
  const std::string sql =
      "SELECT coalesce(max(n), $1::bigint) FROM generate_series($1::bigint + 1,"
      " $1::bigint + $2::bigint) AS n WHERE (" +
      absl::StrReplaceAll(column.formula, {{"$1", "n"}}) + ") IN (SELECT " +
      postgres::QuoteIdent(column.name) + " FROM " + postgres::QuoteTable(column.table) + ")";
  postgres::Value found;
  const auto ask = [&]() -> Status {
    ASSIGN_OR_RETURN(found,
                     connection->QueryValue(
                         sql, {std::to_string(last), std::to_string(count * column.increment)}));
    return {};
  };
  ASSIGN_OR_RETURN(const auto refused, TryInSavepoint(connection, ask));
  return refused ? std::nullopt : std::optional(postgres::Number<int64_t>(found));
}

struct SequenceHistory {
  capture::SequenceState state;
  uint64_t index = 0;           // of the newest record
  std::vector<int64_t> values;  // the newest first
};
using SequenceHistories = std::map<TableName, SequenceHistory>;

Result<SequenceHistories> ReadSequenceHistories(history::LogReader* log, const v1::AsOf& as_of,
                                                uint32_t versions) {
  SequenceHistories histories;
  const history::ListQuery query{.package = kNoPackage,
                                 .item_prefix = kSequencePrefix,
                                 .as_of = as_of,
                                 .versions_max = versions,
                                 .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&histories](const history::Version& version) {
    const ItemName name = ParseItem(version.item);
    const Result<capture::SequenceState> state = capture::DecodeSequence(version.payload);
    // ReadCaptured reports a wrong record of the restored boundary. Any other one only tells
    // nothing.
    if (name.kind != ItemKind::kSequence || !state.ok()) return Status::Ok();
    const auto history =
        histories.try_emplace(name.table, SequenceHistory{*state, version.index, {}}).first;
    history->second.values.push_back(WholePart(state->last_value));
    return Status::Ok();
  }));
  return histories;
}

// Counts the changes that the stream has brought after this record.
Result<uint64_t> CountChangesAfter(history::LogReader* log, const history::TransactionBoundary& end,
                                   uint64_t index) {
  constexpr uint64_t kMarkersMax = 50'000;
  const history::ListQuery newest_first{
      .package = kNoPackage,
      .item_prefix = TransactionItem(end.source, true),
      .as_of = history::AtIndex(end.index),
      .versions_max = static_cast<uint32_t>(std::min(end.index - index + 1, kMarkersMax)),
      .with_payload = true};
  std::map<capture::Lsn, uint64_t> changes;  // a marker is repeated after other records
  RETURN_IF_ERROR(log->List(newest_first, [&](const history::Version& version) {
    const Result<capture::Marker> marker = capture::DecodeMarker(version.payload);
    if (version.item == newest_first.item_prefix && marker.ok() && marker->xid != 0)
      changes[marker->lsn] = version.index > index ? marker->changes : 0;
    return Status::Ok();
  }));
  uint64_t sum = 0;
  for (const auto& [lsn, count] : changes) sum += count;
  return sum;
}

Result<std::vector<LowSequence>> FindBelowRecord(postgres::Connection* connection,
                                                 const SequenceStates& states) {
  std::vector<LowSequence> low;
  for (const auto& [name, state] : states) {
    const std::string sequence = postgres::QuoteTable(name);
    ASSIGN_OR_RETURN(const postgres::Value odd,
                     connection->QueryValue("SELECT seqincrement < 0 OR seqcycle FROM pg_sequence"
                                            " WHERE seqrelid = to_regclass($1)",
                                            {sequence}));
    if (!odd) low.push_back({name, state.last_value, "", state.last_value});
    if (odd != "f") continue;
    ASSIGN_OR_RETURN(
        const postgres::Value below,
        connection->QueryValue("SELECT last_value FROM " + sequence +
                                   " WHERE (last_value, is_called) < ($1::bigint, $2::bool)",
                               {state.last_value, state.is_called ? "t" : "f"}));
    if (below) low.push_back({name, state.last_value, *below, state.last_value});
  }
  return low;
}

// Each sequence is listed once, with the highest value that it needs.
Status AddLowSequence(postgres::Connection* connection, const SequenceStates& states,
                      const TableName& name, int64_t needed, std::vector<LowSequence>* low) {
  if (const auto known = std::ranges::find(*low, name, &LowSequence::name); known != low->end()) {
    known->needed = std::to_string(std::max(needed, WholePart(known->needed)));
    return {};
  }
  ASSIGN_OR_RETURN(const postgres::Value value,
                   connection->QueryValue("SELECT last_value FROM " + postgres::QuoteTable(name)));
  low->push_back({name, std::to_string(needed), postgres::Text(value),
                  states.contains(name) ? states.at(name).last_value : ""});
  return {};
}

// Moves the sequences from their recorded values past the numbers that were used since.
class SequenceContinuer {
 public:
  SequenceContinuer(postgres::Connection* connection, history::LogReader* log,
                    const history::CapturedDatabase& captured)
      : connection_(connection), log_(log), captured_(captured) {}

  Status Run() {
    RETURN_IF_ERROR(ReadPace());
    ASSIGN_OR_RETURN(const std::vector<FedColumn> columns, ListFedColumns(connection_));
    ASSIGN_OR_RETURN(tables_, postgres::ListTables(connection_));
    RETURN_IF_ERROR(SkipTakenNumbers(connection_));
    std::map<TableName, bool> shown;  // whether its columns show all its numbers
    for (const FedColumn& column : columns) {
      ASSIGN_OR_RETURN(const bool shows, RaiseFrom(column));
      shown.try_emplace(column.sequence, true).first->second &= shows;
    }
    for (const auto& [name, state] : captured_.sequences) {
      if (!shown[name]) RETURN_IF_ERROR(AddMargin(name));
    }
    return SkipTakenNumbers(connection_);
  }

 private:
  // Old records are only evidence. If one is damaged, the restore has lost nothing.
  Status ReadPace() {
    constexpr uint32_t kPaceVersions = 100;
    if (captured_.sequences.empty()) return {};
    const history::TransactionBoundary& end = captured_.boundary;
    const std::unique_ptr<history::LogReader> strict = log_->Strict();
    Result<SequenceHistories> histories =
        ReadSequenceHistories(strict.get(), history::AtIndex(end.index), kPaceVersions);
    if (histories.status().code() == Code::kCorrupt)
      histories = ReadSequenceHistories(log_, history::AtIndex(end.index), 1);
    ASSIGN_OR_RETURN(histories_, std::move(histories));
    uint64_t read_at = 0;  // the agent reads all sequences together
    for (const auto& [name, history] : histories_) read_at = std::max(read_at, history.index);
    Result<uint64_t> changes = CountChangesAfter(strict.get(), end, read_at);
    if (changes.status().code() == Code::kCorrupt) changes = end.index - read_at;
    ASSIGN_OR_RETURN(changes_, std::move(changes));
    return {};
  }

  // False: the column does not show which numbers are used.
  Result<bool> RaiseFrom(const FedColumn& column) {
    if (!column.numeric) return false;
    ASSIGN_OR_RETURN(const int64_t last, LastUsed(connection_, column.sequence));
    const bool recorded = captured_.sequences.contains(column.sequence);
    std::optional<int64_t> used;
    if (recorded ? column.IsPlain() : column.HoldsNumbers()) {
      std::set<int64_t> numbers;
      for (const postgres::TableInfo& table : tables_) {
        if (table.has_rows && table.shape.root == column.table)
          RETURN_IF_ERROR(AddNewNumbers(column, table.shape, last, &numbers));
      }
      // Without a record, the lowest number shows where the sequence has begun.
      const bool begins = !recorded && !numbers.empty() && *numbers.begin() <= column.highest / 2;
      used = LastDrawn(begins ? *numbers.begin() : last, numbers, column.highest);
    } else if (SequenceUsageOf(column.formula) == SequenceUsage::kFormula) {
      const int64_t margin =
          recorded ? MarginOf(histories_[column.sequence].values, column.increment, changes_)
                   : kMarginMax / column.increment;
      ASSIGN_OR_RETURN(used, LastInFormula(connection_, column, last, margin));
    }
    if (used > last)
      RETURN_IF_ERROR(RaiseSequence(connection_, column.sequence, std::to_string(*used)));
    return used.has_value();
  }

  // A row that is older than the sequence's record has not taken a later number from it.
  Status AddNewNumbers(const FedColumn& column, const capture::TableShape& table, int64_t last,
                       std::set<int64_t>* numbers) {
    constexpr size_t kAskedApartMax = 8;
    std::vector<std::string> read = table.key.empty() ? sql::PayloadColumns(table) : table.key;
    const auto at = static_cast<size_t>(std::ranges::find(read, column.name) - read.begin());
    if (at == read.size()) read.push_back(column.name);
    std::map<std::string, int64_t> ahead;  // by item
    RETURN_IF_ERROR(sql::ReadRows(connection_, table, read, NumbersAhead(column, last),
                                  [&](const sql::FoundRow& row) {
                                    ahead[row.item] = WholePart(row.values[at].value_or(""));
                                    return Status::Ok();
                                  }));
    std::set<std::string> prefixes;
    // But an unread table may still have the rows from before its sequence restarted.
    const uint64_t recorded =
        captured_.incomplete.contains(table.name) ? 0 : histories_[column.sequence].index;
    for (const auto& [item, number] : ahead) {
      if (recorded != 0)
        prefixes.insert(ahead.size() > kAskedApartMax ? RowPrefix(table.name) : item);
    }
    for (const std::string& prefix : prefixes) {
      RETURN_IF_ERROR(log_->List({.item_prefix = prefix, .as_of = history::AtIndex(recorded)},
                                 [&ahead](const history::Version& old) {
                                   ahead.erase(old.item);
                                   return Status::Ok();
                                 }));
    }
    for (const auto& [item, number] : ahead) numbers->insert(number);
    return {};
  }

  // Skips a margin of numbers that may have been used without a trace. It takes at most half of the
  // numbers that are left, and none if fewer than kFreeMargin are left.
  Status AddMargin(const TableName& name) {
    const std::string sequence = postgres::QuoteTable(name);
    ASSIGN_OR_RETURN(const postgres::Value increment,
                     connection_->QueryValue("SELECT seqincrement FROM pg_sequence WHERE seqrelid "
                                             "= to_regclass($1) AND NOT seqcycle",
                                             {sequence}));
    if (!increment) return {};
    const int64_t margin = MarginOf(histories_[name].values, WholePart(*increment), changes_);
    return connection_->Execute(
        "SELECT setval(seqrelid, (last_value + seqincrement * least($2::int, half))::bigint)"
        " FROM pg_sequence q, " +
            sequence +
            " s, div(CASE WHEN seqincrement > 0 THEN seqmax ELSE seqmin END"
            " - last_value::numeric, 2.0 * seqincrement) AS half WHERE seqrelid = $1::regclass AND "
            "2 * half >= $3::int",
        {sequence, std::to_string(margin), std::to_string(kFreeMargin)});
  }

  postgres::Connection* const connection_;
  history::LogReader* const log_;
  const history::CapturedDatabase& captured_;
  std::vector<postgres::TableInfo> tables_;
  SequenceHistories histories_;
  uint64_t changes_ = 0;  // of rows, since the agent last read the sequences
};

// The value that a sequence at `last` needs for the written `rows` of this column. `then` is its
// record from the time of these rows.
Result<int64_t> NeededForRows(postgres::Connection* connection, const FedColumn& column,
                              const std::vector<NumberedRow>& rows, const SequenceHistory& then,
                              int64_t last) {
  const int64_t recorded =
      then.index == 0
          ? last
          : std::max(last, WholePart(then.state.last_value) - (then.state.is_called ? 0 : 1));
  if (!column.HoldsNumbers()) {
    if (!column.unique || column.cycles || SequenceUsageOf(column.formula) == SequenceUsage::kOther)
      return last;
    ASSIGN_OR_RETURN(const auto used, LastInFormula(connection, column, recorded, kFreeMargin));
    return used.value_or(recorded);
  }
  int64_t needed = last;
  std::set<int64_t> later;  // the record of the sequence may not know these
  uint64_t ahead = 0;
  for (const NumberedRow& row : rows) {
    const capture::ValueView text = row.row->Text(column.name);
    if (row.table != column.table || !text || WholePart(*text) <= last) continue;
    ++ahead;
    const int64_t number = WholePart(*text);
    if (number <= recorded) needed = std::max(needed, number);
    if (row.index > then.index && column.IsPlain()) later.insert(number);
  }
  if (ahead == 0) return last;
  if (const int64_t drawn = LastDrawn(recorded, later, column.highest); drawn > recorded)
    needed = drawn;
  if (column.unique && !column.cycles) {
    ASSIGN_OR_RETURN(const postgres::Value end, EndOfRun(connection, column, kRunGap));
    return end ? std::max(needed, WholePart(*end)) : needed;
  }
  // If other rows are ahead too, the application has restarted its numbers.
  ASSIGN_OR_RETURN(
      const postgres::Value all,
      connection->QueryValue("SELECT count(*) FROM " + postgres::QuoteTable(column.table) +
                             " WHERE " + NumbersAhead(column, last)));
  return postgres::Number(all) > ahead ? last : needed;
}

}  // namespace

Result<std::vector<LowSequence>> FindLowSequences(postgres::Connection* connection,
                                                  const SequenceStates& states) {
  ASSIGN_OR_RETURN(const std::vector<FedColumn> columns, ListFedColumns(connection));
  ASSIGN_OR_RETURN(std::vector<LowSequence> low, FindBelowRecord(connection, states));
  for (const FedColumn& column : columns) {
    ASSIGN_OR_RETURN(const postgres::Value end, EndOfRun(connection, column, 1));
    if (end)
      RETURN_IF_ERROR(AddLowSequence(connection, states, column.sequence, WholePart(*end), &low));
  }
  return low;
}

Result<uint64_t> SetSequences(postgres::Connection* connection, const SequenceStates& states) {
  // A value may be newer than the limits in the SQL.
  constexpr char kSet[] =
      "SELECT setval(seqrelid, least(greatest($2::bigint, seqmin), seqmax), $3::bool)"
      " FROM pg_sequence WHERE seqrelid = to_regclass($1)";
  uint64_t set = 0;
  for (const auto& [name, state] : states) {
    ASSIGN_OR_RETURN(const auto done,
                     connection->Query(kSet, {postgres::QuoteTable(name), state.last_value,
                                              state.is_called ? "t" : "f"}));
    set += done.size();
  }
  return set;
}

Status SkipTakenNumbers(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const std::vector<FedColumn> columns, ListFedColumns(connection));
  // A sequence may feed several tables. Then the end of one run can lead into another.
  for (bool moved = true; std::exchange(moved, false);) {
    for (const FedColumn& column : columns) {
      ASSIGN_OR_RETURN(const postgres::Value end, EndOfRun(connection, column, kRunGap));
      if (!end) continue;
      ASSIGN_OR_RETURN(const int64_t last, LastUsed(connection, column.sequence));
      RETURN_IF_ERROR(RaiseSequence(connection, column.sequence, *end));
      moved = moved || WholePart(*end) > last;
    }
  }
  return {};
}

Result<uint64_t> ContinueSequences(postgres::Connection* connection, history::LogReader* log,
                                   const history::CapturedDatabase& captured) {
  ASSIGN_OR_RETURN(const uint64_t set, SetSequences(connection, captured.sequences));
  RETURN_IF_ERROR(SequenceContinuer(connection, log, captured).Run());
  return set;
}

Result<std::vector<LowSequence>> FindSequencesToRaise(postgres::Connection* connection,
                                                      history::LogReader* log,
                                                      const std::vector<NumberedRow>& rows,
                                                      uint64_t then) {
  ASSIGN_OR_RETURN(const SequenceHistories newest, ReadSequenceHistories(log, {}, 1));
  ASSIGN_OR_RETURN(SequenceHistories earlier,
                   ReadSequenceHistories(log, history::AtIndex(then), 1));
  SequenceStates states;
  for (const auto& [name, history] : newest) states[name] = history.state;
  ASSIGN_OR_RETURN(std::vector<LowSequence> low, FindBelowRecord(connection, states));
  std::erase_if(low, [](const LowSequence& one) { return one.database.empty(); });
  ASSIGN_OR_RETURN(const std::vector<FedColumn> columns, ListFedColumns(connection));
  for (const FedColumn& column : columns) {
    if (std::ranges::find(rows, column.table, &NumberedRow::table) == rows.end()) continue;
    ASSIGN_OR_RETURN(const int64_t last, LastUsed(connection, column.sequence));
    ASSIGN_OR_RETURN(const int64_t needed,
                     NeededForRows(connection, column, rows, earlier[column.sequence], last));
    if (needed > last)
      RETURN_IF_ERROR(AddLowSequence(connection, states, column.sequence, needed, &low));
  }
  for (const LowSequence& one : low) {
    ASSIGN_OR_RETURN(const postgres::Value may,
                     connection->QueryValue("SELECT has_sequence_privilege($1, 'UPDATE')",
                                            {postgres::QuoteTable(one.name)}));
    if (may == "t") continue;
    return Status(Code::kDenied,
                  Msg("this role may not raise the sequence {}", {one.name.Display()}),
                  Msg("connect as its owner"));
  }
  return low;
}

Status RaiseSequence(postgres::Connection* connection, const TableName& name,
                     const std::string& value) {
  return connection->Execute(
      "SELECT setval(seqrelid, least($2::bigint, seqmax)) FROM pg_sequence q, " +
          postgres::QuoteTable(name) +
          " s WHERE seqrelid = $1::regclass AND (last_value, is_called) < ($2::bigint, true)",
      {postgres::QuoteTable(name), value});
}

}  // namespace kembar::restore
