// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/repair_plan.h"

#include <algorithm>
#include <map>
#include <utility>

namespace kembar::restore {

Result<PlannedRow> PlanRow(OldRowFitter* old_rows, const FloatText& floats,
                           const history::Version& logged, uint64_t until) {
  PlannedRow planned;
  ASSIGN_OR_RETURN(static_cast<OldRow&>(planned),
                   old_rows->Fit(logged, until).Prepend(logged.Which()));
  planned.package = logged.package;
  planned.item = logged.item;
  planned.index = logged.index;
  planned.until = until;
  if (planned.table == nullptr || !sql::KeyOf(planned.row, planned.table->key).ok()) return planned;
  const uint64_t n = ParseKeylessKey(ParseItem(logged.item).key).value_or(KeylessKey{.n = 1}).n;
  const std::vector<capture::ValueView> values(planned.row.values.begin(),
                                               planned.row.values.end());
  history::Version put{.index = logged.index,
                       .payload = capture::EncodeRow(planned.row.columns, values)};
  // A row's item comes from its key, or from its hash if it has none. Rewriting floating-point
  // numbers can change either, so this runs again afterwards. That does not count as `renamed`.
  const auto name = [&]() -> Status {
    ASSIGN_OR_RETURN(planned.key, sql::KeyOf(planned.row, planned.table->key));
    const std::vector<std::string_view> key(planned.key.begin(), planned.key.end());
    planned.sha256 = capture::StoredDigest(put.payload);
    planned.found_as = key.empty() ? KeylessRowItem(planned.table->name, planned.sha256, n)
                                   : RowItem(planned.table->name, key);
    return {};
  };
  RETURN_IF_ERROR(name());
  planned.renamed = planned.found_as != logged.item;
  if (!floats.Concerns(planned.table->name)) return planned;
  put.item = planned.found_as;
  RETURN_IF_ERROR(floats.Rewrite({&put, 1}));
  ASSIGN_OR_RETURN(planned.row, capture::DecodeRow(put.payload));
  RETURN_IF_ERROR(name());
  return planned;
}

void SettleRenamed(std::vector<PlannedRow>* rows) {
  if (std::ranges::none_of(*rows, &PlannedRow::renamed)) return;
  std::ranges::stable_sort(*rows, {}, &PlannedRow::renamed);
  std::map<std::string, std::pair<uint64_t, uint64_t>> newest;  // the index and the stage
  std::map<std::pair<TableName, Digest>, uint64_t> numbers;
  for (PlannedRow& row : *rows) {
    if (row.key.empty() && row.deleted) continue;
    while (row.key.empty() && row.renamed && newest.contains(row.found_as))
      row.found_as =
          KeylessRowItem(row.table->name, row.sha256, ++numbers[{row.table->name, row.sha256}]);
    auto& last = newest[row.found_as];
    last = std::max(last, {row.deleted ? row.until + 1 : row.index, row.stage});
  }
  std::erase_if(*rows, [&](const PlannedRow& row) {
    return row.renamed && newest.at(row.found_as).second != row.stage;
  });
}

std::vector<std::string> PrefixesOf(const capture::TableShape& table,
                                    const std::vector<std::string>& columns,
                                    const std::set<sql::RowKey>& rows) {
  constexpr size_t kPrefixesMax = 16;
  if (columns != table.key || rows.size() > kPrefixesMax) return {RowPrefix(table.name)};
  std::vector<std::string> items;
  items.reserve(rows.size());
  for (const sql::RowKey& key : rows) {
    items.push_back(RowItem(table.name, std::vector<std::string_view>(key.begin(), key.end())));
  }
  return items;
}

Status CheckGivenColumns(GivenValues given, const TableShapes& tables) {
  for (const auto& [name, table] : tables) {
    for (const std::string& column : sql::PayloadColumns(table))
      given.erase(name.Display() + "." + column);
  }
  if (given.empty()) return {};
  return {Code::kNotFound, Msg("--set: the database has no column {}", {given.begin()->first}),
          Msg("write SCHEMA.TABLE.COLUMN=VALUE")};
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
