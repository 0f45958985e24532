// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/repair/taken_rows.h"

#include <algorithm>
#include <utility>

#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {

TakenRows::TakenRows(postgres::Connection* connection, history::LogReader* log,
                     const history::CapturedDatabase& present,
                     const std::vector<postgres::ForeignKey>& keys, const RowRules& rules)
    : connection_(connection), log_(log), tables_(present.tables), keys_(keys), rules_(rules) {
  // If a newer agent has written the mapping, only the log can name packages.
  Result<mapping::Mapping> mapping = mapping::Mapping::Parse(present.mapping, "mapping");
  if (mapping.ok()) mapping_ = *std::move(mapping);
  for (const std::string& item : rules.files_away) AddAway(item);
}

bool TakenRows::IsPartOf(const capture::TableShape& table, const TableName& named) const {
  return table.name == named || table.root == named || mapping_.RuleTable(table) == named;
}

std::optional<TakenRows::Reference> TakenRows::ParentByRule(const capture::TableShape& table,
                                                            const capture::Row& row) const {
  const mapping::MemberTable* const rule = mapping_.MemberFor(mapping_.RuleTable(table), row);
  if (rule == nullptr) return std::nullopt;
  for (const auto& [name, parent] : tables_) {
    if (parent.key.size() == 1 && IsPartOf(parent, rule->parent))
      return Reference(rule->parent, parent.key, sql::RowKey{rule->KeyIn(row).value_or("")});
  }
  return std::nullopt;
}

std::vector<TakenRows::Reference> TakenRows::ParentsOf(const capture::TableShape& table,
                                                       const capture::Row& row) const {
  std::vector<Reference> parents;
  if (auto parent = ParentByRule(table, row)) parents.push_back(*std::move(parent));
  for (const postgres::ForeignKey& key : keys_) {
    if (key.child != table.name) continue;
    const Result<sql::RowKey> values =
        sql::KeyOf(row, key.child_columns);  // NULL refers to nothing
    if (values.ok()) parents.emplace_back(key.parent, key.parent_columns, *values);
  }
  return parents;
}

std::vector<TakenRows::Reference> TakenRows::ReferencesTo(const PlannedRow& row) const {
  std::vector<Reference> references;
  references.emplace_back(mapping_.RuleTable(*row.table), row.table->key, row.key);
  for (const postgres::ForeignKey& key : keys_) {
    if (key.parent != row.table->name && key.parent != row.table->root) continue;
    const Result<sql::RowKey> values = sql::KeyOf(row.row, key.parent_columns);
    if (values.ok()) references.emplace_back(key.parent, key.parent_columns, *values);
  }
  return references;
}

// The packages of the database's row with these values. It recurses upwards through PackagesOf, and
// is memoized in `packages_`.
Result<TakenRows::Packages> TakenRows::PackagesAt(const Reference& reference) {
  const auto [known, is_new] = packages_.try_emplace(reference);  // this also ends a cycle
  if (!is_new) return known->second;
  for (const auto& entry : tables_) {
    const capture::TableShape& table = entry.second;
    if (!IsPartOf(table, std::get<0>(reference))) continue;
    std::string payload;
    const auto read = [&](const std::string& condition) {
      return sql::ReadRows(connection_, table, sql::PayloadColumns(table), condition,
                           [&](sql::FoundRow found) {
                             payload = std::move(found.payload);
                             return Status::Ok();
                           });
    };
    const auto find = [&] {
      return sql::ForKeys(table.name, std::get<1>(reference), {&std::get<2>(reference), 1}, read);
    };
    // A value of another type, or a table that this role may not read, leads to no package.
    RETURN_IF_ERROR(TryInSavepoint(connection_, find).status());
    if (payload.empty()) continue;
    ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(payload));
    ASSIGN_OR_RETURN(known->second, PackagesOf(table, row));
    break;
  }
  return known->second;
}

Result<TakenRows::Packages> TakenRows::PackagesOf(const capture::TableShape& table,
                                                  const capture::Row& row) {
  const TableName& name = mapping_.RuleTable(table);
  Packages packages;
  if (mapping_.FindPackage(name) == nullptr && mapping_.FindMember(name) == nullptr) {
    for (const Reference& parent : ParentsOf(table, row)) {
      ASSIGN_OR_RETURN(Packages above, PackagesAt(parent));
      packages.merge(above);
    }
    return packages;
  }
  const Result<sql::RowKey> key = sql::KeyOf(row, table.key);
  if (!key.ok()) return packages;  // a payload has no generated column
  const std::vector<std::string_view> parts(key->begin(), key->end());
  const std::string item = parts.empty() ? "" : RowItem(table.name, parts);
  const std::string package =
      mapping::PackageIndex(&mapping_).Place(table, item, row).NamedPackage();
  if (package != kNoPackage) return Packages{package};
  if (const auto parent = ParentByRule(table, row)) return PackagesAt(*parent);
  return packages;
}

const std::string& TakenRows::LoggedPackageOf(const PlannedRow& row) const {
  const auto dependent = rules_.dependents.find(row.item);
  return dependent == rules_.dependents.end() ? row.package : dependent->second;
}

Result<std::string> TakenRows::PlaceOf(const PlannedRow& row, const capture::Row& values) {
  const std::string& logged_package = LoggedPackageOf(row);
  if (logged_package == kNoPackage) return logged_package;
  ASSIGN_OR_RETURN(const Packages packages, PackagesOf(*row.table, values));
  if (packages.empty()) return std::string(kNoPackage);
  return packages.contains(logged_package) ? logged_package : *packages.begin();
}

Result<std::map<std::string, RowTaker>> TakenRows::FindTakers(
    const std::vector<PlannedRow>& rows, const std::map<std::string, std::string>& found) {
  std::map<std::string, RowTaker> takers;
  std::map<TableName, std::set<sql::RowKey>> keys;
  std::map<std::string, const PlannedRow*> doubted;  // by today's item
  for (const PlannedRow& row : rows) {
    if (rules_.taken.contains(row.item)) {
      takers[row.item] = {rules_.taken.at(row.item)};
    } else if (!row.key.empty()) {
      ASSIGN_OR_RETURN(const capture::Row now, capture::DecodeRow(found.at(row.item)));
      ASSIGN_OR_RETURN(const std::string package, PlaceOf(row, now));
      if (package == LoggedPackageOf(row)) continue;
      if (package != kNoPackage) takers[row.item] = {package};
      keys[row.table->name].insert(row.key);
      doubted[row.found_as] = &row;
    }
  }
  // The mapping may not fit today's tables. Then only the log knows the package.
  const auto check_version = [&](const history::Version& now) {
    const auto at = doubted.find(now.item);
    if (at == doubted.end()) return Status::Ok();
    const PlannedRow& row = *at->second;
    if (now.package == row.package) {
      if (takers.contains(row.item)) takers.at(row.item).may_be_older = true;
    } else if (now.package != kNoPackage && now.package != LoggedPackageOf(row)) {
      takers.try_emplace(row.item, RowTaker{now.package});
    }
    return Status::Ok();
  };
  for (const auto& [name, of_table] : keys) {
    const capture::TableShape& table = tables_.at(name);
    for (const std::string& prefix : PrefixesOf(table, table.key, of_table))
      RETURN_IF_ERROR(log_->List({.item_prefix = prefix}, check_version));
  }
  return takers;
}

void TakenRows::AddAway(const std::string& item) {
  for (std::vector<std::string> next = {item}; !next.empty();) {
    const auto [one, is_new] = away_items_.insert(next.back());
    next.pop_back();
    const auto tied = rules_.ties.find(*one);
    if (is_new && tied != rules_.ties.end())
      next.insert(next.end(), tied->second.begin(), tied->second.end());
  }
}

void TakenRows::StayAway(const PlannedRow& row) {
  AddAway(row.item);
  for (Reference& reference : ReferencesTo(row)) away_.insert(std::move(reference));
}

// The memo is first seeded with the planned rows, so that packages are judged as after the repair.
Result<std::vector<PlannedRow>> TakenRows::TakeTied(std::vector<PlannedRow>* plan) {
  packages_.clear();
  for (const PlannedRow& row : *plan) {
    if (row.deleted || LoggedPackageOf(row) == kNoPackage) continue;
    for (const Reference& reference : ReferencesTo(row))
      packages_[reference] = {LoggedPackageOf(row)};
  }
  for (const PlannedRow& row : *plan) {
    const TableName& table = mapping_.RuleTable(*row.table);
    const mapping::MemberTable* const rule = mapping_.MemberFor(table, row.row);
    // Such a row names its package itself, whatever a migration has made of that name.
    if (row.deleted || mapping_.FindPackage(rule == nullptr ? table : rule->parent) != nullptr)
      continue;
    ASSIGN_OR_RETURN(const std::string package, PlaceOf(row, row.row));
    if (package != kNoPackage && package != LoggedPackageOf(row)) AddAway(row.item);
  }
  const auto is_away = [this](const Reference& parent) { return away_.contains(parent); };
  // Iterate to a fixed point: a missing row that stays away takes its own children with it. A row
  // that exists is only left unchanged, so its children still have their parent.
  std::vector<PlannedRow> tied;
  for (bool more = !away_items_.empty(); std::exchange(more, false);) {
    for (PlannedRow& row : std::exchange(*plan, {})) {
      const bool stays =
          !row.deleted && (away_items_.contains(row.item) ||
                           std::ranges::any_of(ParentsOf(*row.table, row.row), is_away));
      if (stays && row.columns.empty()) {
        StayAway(row);
        more = true;
      }
      (stays ? tied : *plan).push_back(std::move(row));
    }
  }
  return tied;
}

}  // namespace kembar::restore
