// SPDX-License-Identifier: Apache-2.0
#include "tools/common/incidents/moved_rows.h"

#include <map>
#include <tuple>

#include "replicator/base/decimal.h"

namespace kembar::incidents {
namespace {

// A number may have another scale in its new column.
std::string WithoutScale(std::string value) {
  if (value.find('.') == std::string::npos || !IsDecimal(value)) return value;
  value.erase(value.find_last_not_of('0') + 1);
  if (value.ends_with('.')) value.pop_back();
  return value;
}

}  // namespace

MovedRows::MovedRows(const std::vector<Deleted>& rows) {
  std::map<std::string, size_t> of_table;
  std::map<std::tuple<std::string, size_t, capture::Value>, size_t> sharing;
  for (const Deleted& one : rows) {
    ++of_table[one.table];
    for (size_t i = 0; i < one.row.values.size(); ++i) ++sharing[{one.table, i, one.row.values[i]}];
  }
  for (const Deleted& one : rows) {
    // A heuristic: a value is its own if less than a quarter of the table's deleted rows repeat it.
    Sought& sought = sought_.emplace_back(Sought{one.name, one.table});
    for (size_t i = 0; i < one.row.values.size(); ++i) {
      const capture::Value& value = one.row.values[i];
      if (!value) continue;
      if (one.key.size() == 1 && one.key[0] == one.row.columns[i]) {
        sought.id = WithoutScale(*value);
      } else if (4 * (sharing[{one.table, i, value}] - 1) < of_table[one.table]) {
        by_value_.emplace(sought.own.emplace_back(WithoutScale(*value)), sought_.size() - 1);
      }
    }
  }
}

// Each value of the other row counts once.
bool MovedRows::Sought::IsAmong(std::multiset<std::string> values) const {
  constexpr size_t kNoChanceBytes = 12;
  size_t found = 0, bytes = 0;
  for (const std::string& value : own) {
    if (values.extract(value).empty()) continue;
    ++found;
    bytes += value.size();
  }
  return 2 * found > own.size() &&
         (bytes >= kNoChanceBytes || (id ? values.contains(*id) : found > 1));
}

void MovedRows::Take(const std::string& table, const capture::Row& row) {
  std::multiset<std::string> values;
  std::map<size_t, size_t> hits;  // by place in sought_
  for (const capture::Value& value : row.values) {
    if (!value) continue;
    for (auto [at, end] = by_value_.equal_range(*values.insert(WithoutScale(*value))); at != end;
         ++at)
      ++hits[at->second];
  }
  for (const auto& [place, count] : hits) {
    const Sought& one = sought_[place];
    if (2 * count > one.own.size() && one.table != table && one.IsAmong(values))
      destinations_[one.name].insert(table);
  }
}

}  // namespace kembar::incidents
