// SPDX-License-Identifier: Apache-2.0
// compare_rows.cc — what compare.h says about single rows, and about a report.
#include <algorithm>
#include <cstdlib>

#include "tools/restore/rows/compare.h"

namespace kembar::restore {

std::vector<std::string> DifferingColumns(const capture::Row& a, const capture::Row& b,
                                          const std::vector<capture::Column>& types) {
  std::vector<std::string> columns;
  for (size_t i = 0; i < a.columns.size(); ++i) {
    const capture::Value* other = b.Find(a.columns[i]);
    if (other == nullptr || *other != a.values[i]) columns.push_back(a.columns[i]);
  }
  for (const std::string& column : b.columns) {
    if (a.Find(column) == nullptr) columns.push_back(column);
  }
  for (const capture::Column& column : types) {
    const capture::Value* const one = a.Find(column.name);
    const capture::Value* const other = b.Find(column.name);
    if (one == nullptr || other == nullptr || !*one || !*other) continue;
    const char *x = (*one)->c_str(), *y = (*other)->c_str();
    const bool same =
        (column.type == "real" && strtof(x, nullptr) == strtof(y, nullptr)) ||
        (column.type == "double precision" && strtod(x, nullptr) == strtod(y, nullptr));
    if (same) std::erase(columns, column.name);
  }
  return columns;
}

Result<std::string> ExtraRowPlacer::Place(const capture::TableShape& table, const std::string& item,
                                          const capture::Row& row) {
  index_.Learn(table);
  const mapping::MemberTable* const member = mapping_->MemberFor(mapping_->RuleTable(table), row);
  if (const capture::Value owner = member ? member->KeyIn(row) : std::nullopt) {
    const capture::ValueView key = *owner;
    // The index must know the parent first. It may be in any partition of its table.
    for (const auto& [name, shape] : captured_->tables) {
      const bool is_parent = name == member->parent || mapping_->RuleTable(shape) == member->parent;
      if (!is_parent || shape.key.size() != 1) continue;
      const std::string parent_item = RowItem(name, std::span(&*key, 1));
      if (!placed_.insert(parent_item).second) continue;
      ASSIGN_OR_RETURN(const auto parent, find_row_(shape, std::string(*key)));
      if (parent) RETURN_IF_ERROR(Place(shape, parent_item, *parent).status());
    }
  }
  std::string package = index_.Place(table, item, row).NamedPackage();
  index_.Set(item, package);
  return package;
}

bool CompareReport::Identical() const {
  return differing.empty() && missing.empty() && extra.empty() && sequences_behind.empty() &&
         std::ranges::all_of(tables, &TableFinding::Equal);
}

}  // namespace kembar::restore
