// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/sequences.h"

#include <set>

#include "tools/restore/objects.h"

namespace kembar::restore {
namespace {

// Lists each sequence, the highest number that counts, and one column that it feeds. $1 is
// kFreeMargin. It also searches the text of defaults, because old databases name the sequence as a
// string, without a dependency. Partitions are read through their root. If a sequence cycles, rows
// of the previous cycle may be far ahead of it. Only rows slightly ahead are newer than its value
// in the log.
constexpr char kFed[] = R"sql(
  WITH fed AS (SELECT objid AS seq, refobjid AS rel, refobjsubid AS col FROM pg_depend
    WHERE classid = 'pg_class'::regclass AND refclassid = 'pg_class'::regclass
    AND deptype IN ('a', 'i') AND refobjsubid > 0
    UNION SELECT to_regclass(replace(name[1], '''''', '''')), adrelid, adnum FROM pg_attrdef,
    regexp_matches(pg_get_expr(adbin, adrelid), 'nextval\(+''((?:[^'']|'''')+)''', 'g') AS name)
  SELECT n.nspname, s.relname, CASE WHEN q.seqcycle THEN
    format('(SELECT least(last_value, %s) + %s FROM %s)', q.seqmax - $1::int, $1::int,
    seq::regclass) ELSE q.seqmax::text END, c.oid::regclass, quote_ident(attname)
  FROM fed JOIN pg_sequence q ON q.seqrelid = seq JOIN pg_class s ON s.oid = seq
    JOIN pg_namespace n ON n.oid = s.relnamespace JOIN pg_class c ON c.oid = rel
    JOIN pg_attribute a ON a.attrelid = rel AND a.attnum = col JOIN pg_type t ON t.oid = a.atttypid
  WHERE q.seqincrement > 0 AND c.relkind IN ('r', 'p') AND NOT c.relispartition
    AND coalesce(nullif(t.typbasetype, 0), t.oid)
    IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype, 'numeric'::regtype) ORDER BY 1, 2)sql";

}  // namespace

Result<std::vector<LowSequence>> FindLowSequences(postgres::Connection* connection,
                                                  const SequenceStates& states) {
  RETURN_IF_ERROR(FindNames(connection));
  std::vector<LowSequence> low;
  for (const auto& [name, state] : states) {
    const std::string sequence = QuoteTable(name);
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
  ASSIGN_OR_RETURN(const auto fed, connection->Query(kFed, {std::to_string(kFreeMargin)}));
  for (const auto& row : fed) {
    const TableName name{Text(row[0]), Text(row[1])};
    ASSIGN_OR_RETURN(
        const postgres::Rows below,
        connection->Query("SELECT m, last_value FROM (SELECT trunc(max(" + Text(row[4]) +
                          ")) AS m FROM " + Text(row[3]) + " WHERE " + Text(row[4]) +
                          " <= " + row[2].value_or("0") + ") AS x, " + QuoteTable(name) +
                          " WHERE (m, true) > (last_value, is_called)"));
    if (below.empty()) continue;
    const std::string in_log = states.contains(name) ? states.at(name).last_value : "";
    low.push_back({name, Text(below[0][0]), Text(below[0][1]), in_log});
  }
  return low;
}

Result<uint64_t> RaiseSequences(postgres::Connection* connection, const SequenceStates& states) {
  ASSIGN_OR_RETURN(const std::vector<LowSequence> low, FindLowSequences(connection, states));
  uint64_t raised = 0;
  for (const LowSequence& sequence : low) {
    if (sequence.database.empty()) continue;
    const std::string name = QuoteTable(sequence.name);
    // Another column may have raised it further.
    ASSIGN_OR_RETURN(const postgres::Rows set,
                     connection->Query("SELECT setval($1::regclass, $2::bigint) FROM " + name +
                                           " WHERE (last_value, is_called) < ($2::bigint, true)",
                                       {name, sequence.needed}));
    raised += set.size();
  }
  return raised;
}

Result<uint64_t> SetSequences(postgres::Connection* connection, const SequenceStates& states,
                              int margin) {
  std::set<TableName> raised;  // sequences that are raised from their columns
  if (margin != 0) {
    ASSIGN_OR_RETURN(const auto fed, connection->Query(kFed, {std::to_string(kFreeMargin)}));
    for (const auto& row : fed) raised.insert({Text(row[0]), Text(row[1])});
  }
  constexpr char kSet[] =
      "SELECT CASE WHEN $4 <> '0' AND NOT seqcycle AND far BETWEEN seqmin AND seqmax"
      " THEN setval(seqrelid, far::bigint) ELSE setval(seqrelid, $2::bigint, $3::bool) END"
      " FROM (SELECT *, $2::numeric + $4::int * seqincrement AS far FROM pg_sequence) AS q"
      " WHERE seqrelid = to_regclass($1)";
  uint64_t set = 0;
  for (const auto& [name, state] : states) {
    const std::string skip = std::to_string(raised.contains(name) ? 0 : margin);
    ASSIGN_OR_RETURN(const auto done, connection->Query(kSet, {QuoteTable(name), state.last_value,
                                                               state.is_called ? "t" : "f", skip}));
    set += done.size();
  }
  return set;
}

}  // namespace kembar::restore
