// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/package_rows.h"

namespace kembar::restore {
namespace {

// SQL that selects at least the rows that ReadPackageRows returns.
Result<std::string> ConditionOfRows(const mapping::Mapping& mapping,
                                    const capture::TableShape& shape, const LoggedRows& logged,
                                    KeysByTable* keys) {
  const TableName& name = mapping.RuleTable(shape);
  std::vector<std::string> key = shape.key;
  std::map<std::vector<std::string>, std::vector<sql::RowKey>> values;  // by their columns
  if (mapping.FindPackage(name) != nullptr) values[key].append_range((*keys)[name]);
  for (const mapping::MemberTable& rule : mapping.members()) {
    if (rule.table != name) continue;
    values[{rule.column}].append_range((*keys)[rule.parent]);
    if (key.empty()) key = {rule.column};
  }
  for (const auto& [item, one] : logged) {
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(one.first.payload));
    const Result<sql::RowKey> value = sql::KeyOf(row, key);
    if (!value.ok()) return std::string("true");
    values[key].push_back(*value);
  }
  std::string all = "false";
  const auto add = [&all](const std::string& one) {
    all += " OR " + one;
    return Status::Ok();
  };
  for (const auto& [by, some] : values) RETURN_IF_ERROR(sql::ForKeys(shape.name, by, some, add));
  return all;
}

}  // namespace

Result<PayloadsByItem> ReadPackageRows(postgres::Connection* connection,
                                       const mapping::Mapping& mapping,
                                       const capture::TableShape& shape,
                                       const std::vector<std::string>& columns,
                                       const LoggedRows& logged, KeysByTable* keys) {
  constexpr size_t kConditionBytesMax = size_t{256} << 10;  // above, a scan is faster
  const TableName& name = mapping.RuleTable(shape);
  ASSIGN_OR_RETURN(const std::string condition, ConditionOfRows(mapping, shape, logged, keys));
  PayloadsByItem here;
  if (condition == "false") return here;
  // PostgreSQL refuses it if a rule's value is no plain column, or a column cannot hold such a
  // key. Then the whole table is read.
  const std::string trial = "EXPLAIN SELECT FROM ONLY " + sql::QuoteTable(shape.name) + " WHERE ";
  const bool fits =
      condition.size() <= kConditionBytesMax && connection->Query(trial + condition).ok();
  const auto take = [&](sql::FoundRow found) {
    const capture::Row row{columns, {found.values.begin(), found.values.end()}};
    sql::RowKey key;
    for (const std::string& column : shape.key) key.emplace_back(row.Text(column).value_or(""));
    const mapping::MemberTable* const rule = mapping.MemberFor(name, row);
    const bool is_ours = rule != nullptr
                             ? (*keys)[rule->parent].contains({rule->KeyIn(row).value_or("")})
                             : (*keys)[name].contains(key);
    if (is_ours) (*keys)[name].insert(key);
    if (is_ours) (*keys)[shape.name].insert(key);  // a rule may name a partition
    if (is_ours || logged.contains(found.item))
      here.emplace(std::move(found.item), std::move(found.payload));
    return Status::Ok();
  };
  RETURN_IF_ERROR(sql::ReadRows(connection, shape, columns, fits ? condition : "", take)
                      .Prepend(Msg("table {}", {shape.name.Display()})));
  return here;
}

}  // namespace kembar::restore
