// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/parallel_objects.h"

#include <deque>

namespace kembar::restore {
namespace {

// An object of these types never needs another one of the same type.
bool IsIndependent(const SchemaObject& object) {
  return sql::Contains({"CONSTRAINT", "INDEX", "FK CONSTRAINT"}, object.type);
}

// Sets `made`, unless the server refuses the object or ends its transaction in a deadlock.
Status TryInPool(postgres::Connection* connection, const SchemaObject& object, bool* made) {
  bool refused = false;
  Status done = MakeObjects(connection, {object}, [&refused](const RefusedPart&) {
    refused = true;
    return Status();
  });
  // Class 40 is "transaction rollback", which includes deadlocks.
  if (!done.ok() && !connection->sqlstate().starts_with("40")) return done;
  *made = done.ok() && !refused;
  return *made ? Status() : connection->Execute("ROLLBACK; BEGIN");
}

// Returns the objects that were not created.
Result<std::vector<SchemaObject>> MakeInPool(postgres::Connection* connection, ConnectionPool* pool,
                                             const std::vector<SchemaObject>& objects) {
  RETURN_IF_ERROR(pool->CopySettings(connection));
  RETURN_IF_ERROR(connection->Execute("COMMIT"));
  std::deque<bool> made(objects.size());  // the elements of a vector<bool> would share bytes
  for (size_t i = 0; i < objects.size(); ++i) {
    const auto job = [&objects, &made, i](postgres::Connection* own) {
      return TryInPool(own, objects[i], &made[i]);
    };
    if (!pool->Start(job).ok()) break;  // Wait returns the error, when no job uses `made` any more
  }
  RETURN_IF_ERROR(pool->Wait());
  RETURN_IF_ERROR(connection->Execute("BEGIN"));
  std::vector<SchemaObject> left;
  for (size_t i = 0; i < objects.size(); ++i) {
    if (!made[i]) left.push_back(objects[i]);
  }
  return left;
}

}  // namespace

Status MakeObjectsInParallel(postgres::Connection* connection, ConnectionPool* pool,
                             const std::vector<SchemaObject>& objects,
                             const OnRefused& on_refused) {
  for (auto next = objects.begin(); next != objects.end();) {
    // A comment follows its object in the dump. Nothing needs it, so it waits for the whole group.
    std::vector<SchemaObject> group{*next++}, comments;
    for (; IsIndependent(group[0]) && next != objects.end(); ++next) {
      if (next->type != group[0].type && next->type != "COMMENT") break;
      (next->type == "COMMENT" ? comments : group).push_back(*next);
    }
    if (group.size() > 1) {
      ASSIGN_OR_RETURN(group, MakeInPool(connection, pool, group));
    }
    RETURN_IF_ERROR(MakeObjects(connection, group, on_refused));
    RETURN_IF_ERROR(MakeObjects(connection, comments, on_refused));
  }
  return {};
}

Result<bool> AnalyzeInParallel(postgres::Connection* connection, ConnectionPool* pool) {
  // A partitioned table is analyzed with its partitions. The largest tables come first.
  ASSIGN_OR_RETURN(
      const postgres::Rows tables,
      connection->Query("SELECT nspname, relname FROM pg_catalog.pg_class JOIN"
                        " pg_catalog.pg_namespace n ON n.oid = relnamespace WHERE relkind IN"
                        " ('r', 'p', 'm') AND NOT relispartition ORDER BY relpages DESC"));
  std::vector<SchemaObject> statistics;
  for (const auto& row : tables) {
    const TableName name{postgres::Text(row[0]), postgres::Text(row[1])};
    statistics.push_back(
        {"STATISTICS", name.Display(), "ANALYZE " + postgres::QuoteTable(name) + ";\n"});
  }
  ASSIGN_OR_RETURN(const std::vector<SchemaObject> left, MakeInPool(connection, pool, statistics));
  return left.empty();
}

}  // namespace kembar::restore
