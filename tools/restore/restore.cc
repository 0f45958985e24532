// SPDX-License-Identifier: Apache-2.0
// restore.cc — see restore.h.
#include "tools/restore/restore.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/postgres/catalog.h"
#include "tools/restore/sequences.h"
#include "tools/restore/sql.h"

namespace kembar::restore {
namespace {

// Lists the first column, for the message about a database that is not empty.
std::string NamesIn(const postgres::Rows& rows) {
  std::vector<std::string> names;
  for (const auto& row : rows) names.push_back(Text(row[0]));
  return NamesText(names);
}

Status CheckComplete(const Captured& captured) {
  if (!captured.pre_data.empty() && !captured.post_data.empty()) return {};
  const std::string missing = captured.pre_data.empty() ? kPreDataItem : kPostDataItem;
  return {Code::kNotFound, "the log holds no " + missing + " at that moment",
          "it was not captured by kembar-agent, or the first copy is not finished"};
}

class Filler {
 public:
  Filler(postgres::Connection* connection, LogReader* log, const FillOptions& options)
      : connection_(connection), log_(log), options_(options) {}

  Result<Restored> Run(const Captured& captured) {
    out_.boundary = captured.boundary;
    out_.incomplete = captured.incomplete;
    const SchemaText before = SplitSchema(captured.pre_data);
    SchemaText after = SplitSchema(captured.post_data);
    if (options_.roles) RETURN_IF_ERROR(Make(before.roles));
    std::vector<SchemaObject> again;
    const auto keep = [&again](const Refused& refused) {
      again.push_back(refused.object);
      return Status::Ok();
    };
    RETURN_IF_ERROR(MakeObjects(connection_, before.objects, keep));
    ASSIGN_OR_RETURN(std::vector<SchemaObject> later, TakeChecksOff(connection_));
    RETURN_IF_ERROR(FindNames(connection_));
    // Objects that refer to others without a schema name can be created now.
    RETURN_IF_ERROR(Make(again));
    RETURN_IF_ERROR(WriteRows(captured));
    RETURN_IF_ERROR(WriteLargeObjects());
    std::move(after.objects.begin(), after.objects.end(), std::back_inserter(later));
    // Event triggers would fire for all that follows.
    const auto last = std::stable_partition(
        later.begin(), later.end(),
        [](const SchemaObject& object) { return object.type != "EVENT TRIGGER"; });
    RETURN_IF_ERROR(Make({later.begin(), last}));
    ASSIGN_OR_RETURN(out_.sequences, SetSequences(connection_, captured.sequences,
                                                  options_.standby ? 0 : kFreeMargin));
    RETURN_IF_ERROR(RaiseSequences(connection_, {}).status());
    RETURN_IF_ERROR(Make({{"STATISTICS", connection_->where(), "ANALYZE;\n"}}));
    RETURN_IF_ERROR(FillViews(connection_, options_.on_refused));
    if (!options_.standby) RETURN_IF_ERROR(Make(before.forced));
    RETURN_IF_ERROR(Make({last, later.end()}));
    if (options_.roles && !options_.standby) {
      RETURN_IF_ERROR(Make(before.privileges));
      RETURN_IF_ERROR(Make(after.privileges));
    }
    return std::move(out_);
  }

 private:
  Status Make(const std::vector<SchemaObject>& objects) {
    return MakeObjects(connection_, objects, options_.on_refused);
  }

  Status WriteRows(const Captured& captured) {
    ASSIGN_OR_RETURN(std::vector<postgres::TableInfo> tables, postgres::ListTables(connection_));
    // Skip the sink's own tables, which stay when its database is filled again.
    std::erase_if(tables, [&](const postgres::TableInfo& table) {
      return IsOwn(table.shape.name) && !captured.tables.contains(table.shape.name);
    });
    RowWriter writer(connection_, tables, captured, options_.on_refused);
    const ItemQuery query{.item_prefix = kRowPrefix,
                          .as_of = AtIndex(out_.boundary.index),
                          .in_log_order = true,
                          .progress = options_.progress};
    // Most rows belong to the same table as the previous row, so its name is not parsed again.
    TableName current;
    std::string prefix;
    RETURN_IF_ERROR(log_->List(query, [&](const Version& version) -> Status {
      if (prefix.empty() || !version.item.starts_with(prefix)) {
        ItemName name = ParseItem(version.item);
        if (name.kind != ItemKind::kRow) return {};
        current = std::move(name.table);
        prefix = RowPrefix(current);
      }
      const Status added = writer.Add(current, version.payload);
      if (added.ok()) return {};
      return added.Prepend("record " + std::to_string(version.index) + ", " + version.item);
    }));
    RETURN_IF_ERROR(writer.Flush());
    out_.rows = writer.counts();
    return {};
  }

  Status WriteLargeObjects() {
    const ItemQuery query{.package = kNoPackage,
                          .item_prefix = kLargeObjectPrefix,
                          .as_of = AtIndex(out_.boundary.index),
                          .with_payload = true};
    std::set<std::string> made;
    RETURN_IF_ERROR(log_->List(query, [&](const Version& version) -> Status {
      const ItemName name = ParseItem(version.item);
      if (name.kind != ItemKind::kLargeObject) return {};
      made.insert(name.key.substr(0, name.key.find('/')));
      return WriteLargeObject(connection_, name.key, &version.payload).Prepend(version.item);
    }));
    out_.large_objects = made.size();
    return {};
  }

  postgres::Connection* const connection_;
  LogReader* const log_;
  const FillOptions& options_;
  Restored out_;
};

}  // namespace

Status CheckEmpty(postgres::Connection* connection, const Captured& captured) {
  const std::vector<std::string> schemas = captured.Schemas();
  ASSIGN_OR_RETURN(
      const postgres::Rows there,
      connection->Query("SELECT n.nspname || '.' || c.relname FROM pg_class c"
                        " JOIN pg_namespace n ON n.oid = c.relnamespace"
                        " WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND n.nspname IN " +
                        QuoteTexts(schemas) +
                        " AND NOT EXISTS (SELECT 1 FROM pg_depend d WHERE"
                        " d.classid = 'pg_class'::regclass AND d.objid = c.oid"
                        " AND d.deptype = 'e') ORDER BY 1"));
  if (!there.empty()) {
    return Status(Code::kExists, connection->where() + " is not empty, it holds " + NamesIn(there),
                  "restore into a new database, or repair packages with --package");
  }
  ASSIGN_OR_RETURN(const postgres::Rows objects,
                   connection->Query("SELECT oid::text FROM pg_largeobject_metadata ORDER BY oid"));
  if (objects.empty()) return {};
  return Status(Code::kExists,
                connection->where() + " is not empty, it holds large objects " + NamesIn(objects),
                "restore into a new database");
}

Result<Restored> FillDatabase(postgres::Connection* connection, LogReader* log,
                              const Captured& captured, const FillOptions& options) {
  RETURN_IF_ERROR(CheckComplete(captured));
  return Filler(connection, log, options).Run(captured);
}

Result<Restored> RestoreDatabase(LogReader* log, const RestoreOptions& options,
                                 const OnProgress& progress) {
  ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log, options.as_of, options.source));
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  if (!options.trust_schema) RETURN_IF_ERROR(CheckRole(connection.get()));
  RETURN_IF_ERROR(CheckEmpty(connection.get(), captured));
  Transaction transaction(connection.get());
  RETURN_IF_ERROR(transaction.Begin());
  Result<Restored> filled = FillDatabase(
      connection.get(), log, captured,
      {.roles = options.roles, .on_refused = options.on_refused, .progress = progress});
  if (!filled.ok()) return RolledBack(filled.status());
  const Status committed = transaction.Commit();
  if (committed.ok()) return filled;
  return Status(committed.code(), committed.message(),
                "check whether the database holds the tables: all or none of them are there");
}

}  // namespace kembar::restore
