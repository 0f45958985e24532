// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/found_changes.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "replicator/log/record.h"

namespace kembar::changes {
namespace {

// The tables that the copy may have changed. If the scan has skipped its rows, the tables' records
// tell: a copy writes one for each table that it changes. Only an audit need not, so all count.
Result<std::set<TableName>> TablesOfCopy(LogReader* log, const capture::SchemaHistory& schema,
                                         const Reconciled& one) {
  std::set<TableName> tables = one.tables;
  if (!one.copy.has_skipped_rows) return tables;
  const uint64_t from = one.copy.before.index, until = one.copy.end.index;
  ASSIGN_OR_RETURN(const auto audits,
                   history::ReadItems(log, kAuditPrefix, history::AtIndex(until)));
  const bool is_audit =
      std::ranges::any_of(audits, [from](const Version& audit) { return audit.index > from; });
  for (const auto& [name, records] : schema.by_name()) {
    if (is_audit || schema.Of(name, until).size() > schema.Of(name, from).size())
      tables.insert(name);
  }
  return tables;
}

// Whether the table was renamed to make way for another one, and has been dropped since. Its rows
// count under the name that it gave up.
bool IsDroppedLeftover(const capture::SchemaHistory& schema, const TableName& table,
                       uint64_t index) {
  const capture::TableShape* const then = schema.ShapeAt(table, index);
  if (then == nullptr) return false;
  const capture::TableId id = IdOf(*then);
  bool has_successor = false;
  for (const TableName& name : schema.NamesOf(id)) {
    const capture::TableShape* const now = schema.ShapeAt(name);
    if (now != nullptr && IdOf(*now) == id) return false;
    if (now != nullptr && name != table) has_successor = true;
  }
  return has_successor && schema.RecordsOf(id).back()->name == table &&
         schema.RecordsOf(id).front()->name != table;
}

// The rows of a renamed table are expected under its new name, unless another has taken the old.
Result<FoundChange> FindChangeOfTable(LogReader* log, const capture::SchemaHistory& schema,
                                      const Transaction& copy, const TableName& table,
                                      const std::set<std::string>& packages) {
  history::TableSpan span{table, table, copy.before.index, copy.end.index};
  if (schema.ShapeAt(table) == nullptr)
    span.heir = schema.NewName(table, span.from).value_or(table);
  if (packages.size() == 1 && span.heir == table) span.package = *packages.begin();
  ASSIGN_OR_RETURN(history::GoneRows rows, history::GoneRows::Read(log, schema, span));
  RETURN_IF_ERROR(rows.ReadLater(log, {}));
  FoundChange found{table, span.from, copy.end.time_us, schema.ShapeAt(span.heir) == nullptr};
  for (const auto& [package, count] : rows.ByPackage()) {
    if (!packages.empty() && !packages.contains(package)) continue;
    found.packages[package] = count;
    found.rows.gone += count.gone;
    found.rows.overwritten += count.overwritten;
  }
  return found;
}

}  // namespace

Result<std::vector<FoundChange>> FindChangesOfCopies(LogReader* log,
                                                     const capture::SchemaHistory& schema,
                                                     const std::vector<Reconciled>& copies,
                                                     const std::set<TableName>& tables,
                                                     const std::set<std::string>& packages) {
  std::vector<FoundChange> all;
  for (const Reconciled& one : copies) {
    ASSIGN_OR_RETURN(const std::set<TableName> copied, TablesOfCopy(log, schema, one));
    for (const TableName& table : copied) {
      if (history::IsOwn(table) || (!tables.empty() && !tables.contains(table))) continue;
      if (IsDroppedLeftover(schema, table, one.copy.before.index)) continue;
      ASSIGN_OR_RETURN(FoundChange found,
                       FindChangeOfTable(log, schema, one.copy, table, packages));
      if (!found.packages.empty()) all.push_back(std::move(found));
    }
  }
  std::ranges::stable_sort(all, std::greater(), [](const FoundChange& one) {
    return std::tuple(one.packages.size() > one.packages.count(kNoPackage), one.rows.gone,
                      one.rows.overwritten, one.as_of);
  });
  return all;
}

}  // namespace kembar::changes
