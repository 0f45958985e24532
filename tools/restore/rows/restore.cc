// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/rows/restore.h"

#include "tools/restore/rows/kept_rows.h"
#include "tools/restore/rows/migration.h"
#include "tools/restore/rows/parallel_objects.h"
#include "tools/restore/rows/sequences.h"

namespace kembar::restore {
namespace {

Result<RestoredDatabase> WriteAllRows(postgres::Connection* connection, ConnectionPool* pool,
                                      history::LogReader* log,
                                      const history::CapturedDatabase& captured,
                                      const Migration& migration, const RestoreOptions& options,
                                      const history::OnProgress& progress) {
  ASSIGN_OR_RETURN(std::vector<postgres::TableInfo> tables, postgres::ListTables(connection));
  // Skip the standby's own tables, which stay when its database is filled again.
  std::erase_if(tables, [&](const postgres::TableInfo& table) {
    return history::IsOwn(table.shape.name) && !captured.tables.contains(table.shape.name);
  });
  std::optional<ConnectionPool> alone;
  if (pool == nullptr) {
    pool = &alone.emplace(connection);
  } else {
    RETURN_IF_ERROR(pool->CopySettings(connection));
    RETURN_IF_ERROR(connection->Execute("COMMIT; BEGIN"));  // the pool must see the tables
  }
  RowWriter writer(pool, tables, migration.Fitted(captured), options.on_refused);
  const history::ListQuery query{.item_prefix = kRowPrefix,
                                 .as_of = history::AtIndex(captured.boundary.index),
                                 .in_log_order = true,
                                 .progress = progress};
  // Most rows belong to the same table as the previous row, so its name is not parsed again.
  TableName current;
  std::string prefix;
  const auto add = [&](const history::Version& version) -> Status {
    if (prefix.empty() || !version.item.starts_with(prefix)) {
      ItemName name = ParseItem(version.item);
      if (name.kind != ItemKind::kRow) return {};
      current = std::move(name.table);
      prefix = RowPrefix(current);
    }
    const Status added = writer.Add(current, version.payload);
    return added.ok() ? added : added.Prepend(version.Which());
  };
  ValueProbe trial(connection, /*has_tables=*/true, add, [pool] { return pool->Wait(); });
  EachDoubtful doubtful;
  if (!options.strict) doubtful = std::bind_front(&ValueProbe::Add, &trial);
  ASSIGN_OR_RETURN(FitReport fitted, ListFittedRows(log, migration, query, add, doubtful));
  RETURN_IF_ERROR(trial.Flush());
  RETURN_IF_ERROR(writer.Flush());
  RowCounts counts = writer.counts();
  counts.left_out_columns.merge(fitted.dropped);
  counts.left_out_tables.merge(fitted.left_out);
  return RestoredDatabase{.rows = std::move(counts), .values = trial.refused()};
}

// With a pool, it commits the transaction of `connection` several times, and leaves one open.
Result<RestoredDatabase> FillWith(postgres::Connection* connection, ConnectionPool* pool,
                                  history::LogReader* log,
                                  const history::CapturedDatabase& captured,
                                  const Migration& migration, const RestoreOptions& options,
                                  const history::OnProgress& progress) {
  if (captured.pre_data.empty() || captured.post_data.empty()) {
    const std::string missing = captured.pre_data.empty() ? kPreDataItem : kPostDataItem;
    return Status(Code::kNotFound, Msg("the log holds no {} at that recovery point", {missing}),
                  Msg("it was not captured by kembar-agent, or the initial sync is not finished"));
  }
  const auto make = [&](const std::vector<SchemaObject>& objects) {
    return MakeObjects(connection, objects, options.on_refused);
  };
  const SchemaText before = SplitSchema(captured.pre_data);
  const SchemaText after = SplitSchema(captured.post_data);
  if (options.roles && !options.made_roles) {
    ASSIGN_OR_RETURN(const bool there, AreRolesThere(connection, before.roles));
    if (!there) RETURN_IF_ERROR(make(before.roles));
  }
  std::vector<SchemaObject> again;
  RETURN_IF_ERROR(MakeObjects(connection, before.objects, [&again](const RefusedPart& refused) {
    again.push_back(refused.object);
    return Status::Ok();
  }));
  ASSIGN_OR_RETURN(std::vector<SchemaObject> later, DropFunctionChecks(connection));
  RETURN_IF_ERROR(SetSearchPath(connection));
  // Objects that refer to others without a schema name can be created now.
  RETURN_IF_ERROR(make(again));

  ASSIGN_OR_RETURN(RestoredDatabase out,
                   WriteAllRows(connection, pool, log, captured, migration, options, progress));
  ASSIGN_OR_RETURN(out.large_objects,
                   sql::WriteLargeObjects(connection, log, captured.boundary.index, ""));

  std::vector<SchemaObject> event_triggers;  // they would fire for all that follows
  for (const SchemaObject& object : after.objects) {
    (object.type == "EVENT TRIGGER" ? event_triggers : later).push_back(object);
  }
  RETURN_IF_ERROR(pool == nullptr
                      ? make(later)
                      : MakeObjectsInParallel(connection, pool, later, options.on_refused));
  ASSIGN_OR_RETURN(out.sequences, options.standby ? SetSequences(connection, captured.sequences)
                                                  : ContinueSequences(connection, log, captured));
  if (options.standby) RETURN_IF_ERROR(SkipTakenNumbers(connection));
  ASSIGN_OR_RETURN(const bool analyzed,
                   pool == nullptr ? Result<bool>(false) : AnalyzeInParallel(connection, pool));
  if (!analyzed) RETURN_IF_ERROR(make({{"STATISTICS", connection->where(), "ANALYZE;\n"}}));
  RETURN_IF_ERROR(RefreshMaterializedViews(connection, options.on_refused));
  if (!options.standby) RETURN_IF_ERROR(make(before.forced));
  if (!options.standby) RETURN_IF_ERROR(MarkKeptRows(connection, log, captured.boundary.source));
  RETURN_IF_ERROR(make(event_triggers));
  if (options.roles && !options.standby) {
    RETURN_IF_ERROR(GivePrivileges(connection, captured, options.made_roles, options.on_refused));
  }
  return out;
}

}  // namespace

Status CheckEmpty(postgres::Connection* connection, const history::CapturedDatabase& captured) {
  std::set<std::string> schemas = captured.Schemas();
  schemas.insert("");  // matches nothing, but the list must not be empty
  const std::string sql =
      "SELECT concat(nspname, '.', relname) FROM pg_class c JOIN pg_namespace n ON n.oid = "
      "relnamespace"
      " WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname IN (" +
      sql::CommaList(schemas, postgres::QuoteLiteral) +
      ") AND NOT EXISTS (SELECT FROM pg_depend"
      " WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e') UNION ALL"
      " SELECT concat(count(*), ' large objects') FROM pg_largeobject_metadata HAVING count(*) > 0"
      " ORDER BY 1";
  ASSIGN_OR_RETURN(const postgres::Rows there, connection->Query(sql));
  std::vector<std::string> names;
  for (const auto& row : there) names.push_back(postgres::Text(row[0]));
  if (names.empty()) return {};
  return Status(Code::kExists,
                Msg("{} is not empty, it holds {}", {connection->where(), sql::NamesText(names)}),
                Msg("restore into a new database, or repair packages with --package"));
}

Result<RestoredDatabase> FillDatabase(postgres::Connection* connection, history::LogReader* log,
                                      const history::CapturedDatabase& captured,
                                      const Migration& migration, const RestoreOptions& options,
                                      const history::OnProgress& progress) {
  return FillWith(connection, nullptr, log, captured, migration, options, progress);
}

Result<RestoredDatabase> RestoreDatabase(history::LogReader* log,
                                         const history::CapturedDatabase& captured,
                                         const Migration& migration, const RestoreOptions& options,
                                         const history::OnProgress& progress) {
  return RestoreDatabaseInParallel(log, captured, migration, options, /*connections=*/0, progress);
}

Result<RestoredDatabase> RestoreDatabaseInParallel(
    history::LogReader* log, const history::CapturedDatabase& captured, const Migration& migration,
    const RestoreOptions& options, size_t connections, const history::OnProgress& progress) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  if (!options.trust_schema) RETURN_IF_ERROR(CheckRole(connection.get()));
  RETURN_IF_ERROR(CheckEmpty(connection.get(), captured));
  // Open them before the schema, whose settings of the database would apply to new sessions.
  ASSIGN_OR_RETURN(const auto pool,
                   ConnectionPool::Open(connection.get(), options.dsn, connections));
  RETURN_IF_ERROR(connection->Execute("BEGIN"));
  Result<RestoredDatabase> filled =
      FillWith(connection.get(), pool.get(), log, captured, migration, options, progress);
  if (!filled.ok()) return pool ? filled.status() : sql::RolledBack(filled.status());
  if (const Status committed = connection->Execute("COMMIT").Prepend(Msg("commit"));
      !committed.ok()) {
    return pool
               ? committed
               : committed.WithHint(Msg(
                     "check whether the database holds the tables: all or none of them are there"));
  }
  if (options.roles) {
    RETURN_IF_ERROR(GiveLargeObjects(connection.get(), log, captured.boundary, options.made_roles,
                                     options.on_refused)
                        .Prepend(Msg("all is restored but the owners of the large objects")));
  }
  return filled;
}

}  // namespace kembar::restore
