// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/rows/captured_state.h"

namespace kembar::agent {

void CapturedState::BeginSession(std::map<TableName, TableShape> recorded) {
  tables = std::move(recorded);
  wide = WideRows();
  pending.clear();
  former.clear();
  names.clear();
  mixed.clear();
  copied.clear();
  vanished.clear();
  interrupted.clear();
}

void CapturedState::SetPackage(const std::string& item, const std::string& package) {
  std::string was = packages.Of(item);
  if (was == package) return;
  undo.Add([this, item, before = std::move(was)] { packages.Set(item, before); });
  packages.Set(item, package);
}

void CapturedState::SetEqualRows(const TableName& table, const Digest& row, uint32_t count) {
  RowCounts* const counts = &keyless[table];
  undo.Add([counts, row, was = counts->Of(row)] { counts->Set(row, was); });
  counts->Set(row, count);
}

void CapturedState::SetEqualRows(const TableName& table, RowCounts counts) {
  RowCounts* const own = &keyless[table];
  undo.Add(
      [own, was = std::exchange(*own, std::move(counts))]() mutable { *own = std::move(was); });
}

std::set<std::string> CapturedState::TakeOrphans(const std::string& parent) {
  std::set<std::string> children = orphans.Take(parent);
  for (const std::string& child : children) {
    undo.Add([this, parent, child] { orphans.Add(parent, child); });
  }
  return children;
}

void CapturedState::ReconcileMembers(const mapping::Mapping& mapping, size_t rank) {
  for (const auto& [name, table] : tables) {
    const TableName& rule = mapping.RuleTable(table);
    if (mapping.FindMember(rule) != nullptr && mapping.Rank(rule) >= rank) pending.insert(name);
  }
}

std::vector<Digest> TouchedRows::KeylessRows(const TableName& table, Lsn since) const {
  const std::string prefix = RowPrefix(table);
  std::vector<Digest> rows;
  for (const auto& [name, commit] : touched_) {
    if (commit < since || !name.starts_with(prefix)) continue;
    if (const auto key = ParseKeylessKey(name.substr(prefix.size()) + "/1"))
      rows.push_back(key->digest);
  }
  return rows;
}

}  // namespace kembar::agent
