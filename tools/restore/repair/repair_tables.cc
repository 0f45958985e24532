// SPDX-License-Identifier: Apache-2.0
// repair_tables.cc — see repair.h: finds the rows of the named tables or packages, and repairs
// them.
#include <set>

#include "tools/common/postgres/local_login.h"
#include "tools/restore/repair/lineage.h"
#include "tools/restore/repair/repair.h"
#include "tools/restore/repair/repair_plan.h"
#include "tools/restore/repair/table_locks.h"
#include "tools/restore/rows/schema_objects.h"

namespace kembar::restore {
namespace {

// A table may have had another name at that recovery point.
Result<std::set<TableName>> TablesAsTheyWere(const TableShapes& present, history::LogReader* log,
                                             uint64_t index, const std::set<TableName>& tables) {
  ASSIGN_OR_RETURN(const Lineage lineage, Lineage::Read(log));
  std::set<TableName> former, others = tables;
  for (const TableEvolution& way : lineage.FollowAll(index, present)) {
    if (!tables.contains(way.back().shape.name)) continue;
    former.insert(way.front().shape.name);
    others.erase(way.back().shape.name);
  }
  former.merge(others);
  return former;
}

Status RebuildIndexes(postgres::Connection* connection, const TableName& table,
                      const RepairOptions& options) {
  const std::string name = postgres::QuoteTable(table);
  const std::vector<TableLock> locks = {{"LOCK TABLE " + name, name, /*stops_readers=*/true}};
  TableLocker locker(connection, locks);
  const auto reindex = [&] {
    RETURN_IF_ERROR(connection->Execute("BEGIN"));
    RETURN_IF_ERROR(SetSearchPath(connection));
    RETURN_IF_ERROR(locker.Take(locks));
    return connection->Execute("REINDEX TABLE " + name + "; COMMIT");
  };
  RETURN_IF_ERROR(
      locker.Retry(client::Deadline::After(options.patience), options.on_wait, reindex));
  if (options.on_wait)
    options.on_wait(Msg("The indexes of the damaged table {} were rebuilt.", {table.Display()}));
  return {};
}

}  // namespace

Result<RepairReport> Repair(history::LogReader* log, const history::CapturedDatabase& captured,
                            const RepairOptions& options) {
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(options.dsn));
  for (const TableName& table : options.damaged)
    RETURN_IF_ERROR(RebuildIndexes(connection.get(), table, options));
  ASSIGN_OR_RETURN(postgres::Heirs heirs, postgres::ListHeirs(connection.get()));
  // The table also lacks the rows of a partition that was dropped since.
  ASSIGN_OR_RETURN(const TableShapes present, ReadTableShapes(connection.get()));
  for (const auto& [name, shape] : captured.tables) {
    if (shape.root != name && !present.contains(name)) heirs[shape.root].insert(name);
  }
  RepairOptions then = options;
  ASSIGN_OR_RETURN(then.tables,
                   TablesAsTheyWere(present, log, captured.boundary.index, options.tables));
  ASSIGN_OR_RETURN(const RowHistories rows,
                   ReadHistories(log, captured.boundary.index, then, heirs));
  return RepairRows(connection.get(), log, captured, rows,
                    {.overwrite = options.overwrite,
                     .dry_run = options.dry_run,
                     .given = options.given,
                     .named = options.tables,
                     .on_wait = options.on_wait,
                     .patience = options.patience});
}

}  // namespace kembar::restore
