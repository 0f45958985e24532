// SPDX-License-Identifier: Apache-2.0
// standby.cc — see standby.h.
#include "tools/restore/standby.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "replicator/schema/items.h"
#include "tools/postgres/catalog.h"
#include "tools/restore/sequences.h"
#include "tools/restore/sql.h"

namespace kembar::restore {
namespace {

// The number spells "kembar". The lock lets only one sink at a time work on a database.
constexpr char kLock[] = "SELECT pg_try_advisory_lock(118016253682034)";

// The table or its schema is not there.
bool IsMissing(std::string_view sqlstate) { return sqlstate == "42P01" || sqlstate == "3F000"; }

constexpr size_t kGatheredBytesMax = size_t{64} << 20;

// Objects of `a` that `b` does not have in the same form. Roles and privileges do not count: they
// are created when the standby is promoted.
std::vector<SchemaObject> Without(const std::string& a, const std::string& b) {
  const std::vector<SchemaObject> others = SplitSchema(b).objects;
  std::vector<SchemaObject> rest;
  for (const SchemaObject& object : SplitSchema(a).objects) {
    const bool there = std::any_of(others.begin(), others.end(), [&](const SchemaObject& other) {
      return other.name == object.name && other.sql == object.sql;
    });
    if (!there) rest.push_back(object);
  }
  return rest;
}

Result<SinkPosition> StandsAt(postgres::Connection* connection, const std::string& source) {
  ASSIGN_OR_RETURN(const std::optional<SinkPosition> position, ReadPosition(connection, source));
  if (position) return *position;
  return Status(Code::kNotFound, connection->where() + " is not a standby of " + source,
                "a sink of kembar-agent must have filled it; was it promoted already?");
}

// Returns the SQL that drops the objects of a schema, with NULL for objects of an extension. An
// object that belongs to another object is dropped together with it.
constexpr char kDropObjects[] =
    "SELECT CASE WHEN classid <> 'pg_extension'::regclass AND NOT 'e' = ANY (belongs) THEN"
    " format('DROP %s IF EXISTS %s CASCADE', type, CASE type WHEN 'aggregate'"
    " THEN replace(identity, '()', '(*)') ELSE identity END) END FROM (SELECT classid, objid,"
    " ARRAY(SELECT deptype::text FROM pg_depend o WHERE o.classid = d.classid"
    " AND o.objid = d.objid AND refobjid <> objid) AS belongs FROM pg_depend d"
    " WHERE refclassid = 'pg_namespace'::regclass AND refobjid = to_regnamespace($1)"
    " AND deptype = 'n') AS held, pg_identify_object(classid, objid, 0)"
    " WHERE NOT belongs && '{a,i}'";

Status DropSchema(postgres::Connection* connection, const std::string& schema) {
  const std::string name = QuoteIdent(schema);
  ASSIGN_OR_RETURN(const postgres::Rows objects, connection->Query(kDropObjects, {name}));
  const bool has_extension =
      std::any_of(objects.begin(), objects.end(), [](const auto& row) { return !row[0]; });
  if (!has_extension) {
    return connection->Execute("DROP SCHEMA IF EXISTS " + name + " CASCADE");
  }
  for (const auto& row : objects) {
    if (row[0]) RETURN_IF_ERROR(connection->Execute(*row[0]));
  }
  return {};
}

// Retries the objects that were refused during the filling. Rows are not retried: the log has them.
Status MakeLeftOut(postgres::Connection* connection, const std::vector<Refused>& left_out,
                   const OnRefused& on_refused) {
  std::vector<SchemaObject> objects;
  for (const Refused& part : left_out) {
    if (part.object.type != kRowsType) objects.push_back(part.object);
  }
  RETURN_IF_ERROR(MakeObjects(connection, objects, on_refused));
  for (const Refused& part : left_out) {
    if (part.object.type == kRowsType) RETURN_IF_ERROR(on_refused(part));
  }
  return {};
}

Status WaitForLevel(postgres::Connection* connection, const Boundary& newest,
                    const PromoteOptions& options) {
  const client::Deadline deadline = client::Deadline::After(options.timeout);
  client::Backoff backoff{client::Millis(100), client::Millis(1'000)};
  while (true) {
    ASSIGN_OR_RETURN(const SinkPosition position, StandsAt(connection, newest.source));
    if (position.index >= newest.index) return {};
    if (backoff.Wait(deadline)) continue;
    if (options.accept_behind) return {};
    return Status(Code::kPrecondition,
                  connection->where() + " is at record " + std::to_string(position.index) +
                      ", and the log has transactions up to " + std::to_string(newest.index),
                  "is the sink running? --accept-behind promotes it without the missing data");
  }
}

}  // namespace

SinkPosition SinkPosition::Of(const Boundary& boundary) {
  return {.index = boundary.index, .lsn = capture::FormatLsn(boundary.marker.lsn)};
}

Status TakeSinkRole(postgres::Connection* connection) {
  RETURN_IF_ERROR(CheckRole(connection));
  const Status role = connection->Execute("SET session_replication_role = replica");
  if (role.ok()) return {};
  return {Code::kUnavailable, role.message(),
          "GRANT SET ON PARAMETER session_replication_role TO the sink's user; "
          "this needs PostgreSQL 15"};
}

Result<std::unique_ptr<postgres::Connection>> ConnectStandby(const std::string& dsn) {
  ASSIGN_OR_RETURN(auto connection,
                   postgres::Connection::Open({.dsn = dsn, .application_name = "kembar-sink"}));
  ASSIGN_OR_RETURN(const postgres::Value locked, connection->QueryValue(kLock));
  if (locked != "t") {
    return Status(Code::kUnavailable, connection->where() + ": another sink works on it");
  }
  RETURN_IF_ERROR(TakeSinkRole(connection.get()));
  // If the server crashes, it loses changes and position together, so they are applied again.
  RETURN_IF_ERROR(connection->Execute("SET synchronous_commit = off"));
  return connection;
}

Result<std::optional<SinkPosition>> ReadPosition(postgres::Connection* connection,
                                                 const std::string& source) {
  ASSIGN_OR_RETURN(const postgres::Value there,
                   connection->QueryValue("SELECT to_regclass('kembar.sink_position')"));
  if (!there) return std::optional<SinkPosition>();
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query("SELECT log_index, lsn FROM kembar.sink_position WHERE source = $1",
                        {source}));
  if (rows.empty()) return std::optional<SinkPosition>();
  return std::optional(SinkPosition{postgres::Number(rows[0][0]), Text(rows[0][1])});
}

Status HoldPosition(postgres::Connection* connection, const std::string& source,
                    const SinkPosition& position) {
  const std::string index = std::to_string(position.index);
  const Result<postgres::Rows> held = connection->Query(
      "SELECT 1 FROM kembar.sink_position WHERE source = $1 AND log_index = $2 FOR UPDATE",
      {source, index});
  if (!held.ok() && !IsMissing(connection->sqlstate())) return held.status();
  if (held.ok() && held->size() == 1) return {};
  return Status(Code::kPrecondition,
                connection->where() +
                    ": kembar.sink_position no longer says that the database "
                    "is at index " +
                    index + ": it was taken away from the sink",
                "stop this sink; a new standby begins with an empty database");
}

Status MovePosition(postgres::Connection* connection, const Boundary& boundary) {
  return connection->Execute(
      "INSERT INTO kembar.sink_position (source, log_index, lsn, committed, applied) VALUES"
      " ($1, $2, $3, to_timestamp($4::numeric / 1000000), clock_timestamp()) ON CONFLICT (source)"
      " DO UPDATE SET log_index = excluded.log_index, lsn = excluded.lsn,"
      " committed = excluded.committed, applied = excluded.applied",
      {boundary.source, std::to_string(boundary.index), capture::FormatLsn(boundary.marker.lsn),
       std::to_string(boundary.time_us)});
}

Status MakePosition(postgres::Connection* connection, const Boundary& boundary,
                    const std::vector<Refused>& left_out) {
  RETURN_IF_ERROR(connection->Execute(
      "CREATE SCHEMA IF NOT EXISTS kembar; CREATE TABLE IF NOT EXISTS kembar.sink_position"
      " (source text PRIMARY KEY, log_index bigint NOT NULL, lsn text NOT NULL,"
      " committed timestamptz, applied timestamptz NOT NULL);"
      " CREATE TABLE IF NOT EXISTS kembar.sink_left_out (number int PRIMARY KEY,"
      " type text NOT NULL, name text NOT NULL, sql text NOT NULL, reason text NOT NULL);"
      " DELETE FROM kembar.sink_left_out"));
  for (size_t i = 0; i < left_out.size(); ++i) {
    const auto& [type, name, sql, drop] = left_out[i].object;
    RETURN_IF_ERROR(
        connection->Execute("INSERT INTO kembar.sink_left_out VALUES ($1, $2, $3, $4, $5)",
                            {std::to_string(i), type, name, sql, left_out[i].reason}));
  }
  return MovePosition(connection, boundary);
}

Result<std::vector<Refused>> ReadLeftOut(postgres::Connection* connection) {
  std::vector<Refused> left_out;
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   connection->Query(
                       "SELECT type, name, sql, reason FROM kembar.sink_left_out ORDER BY number"));
  for (const auto& row : rows) {
    left_out.push_back({{Text(row[0]), Text(row[1]), Text(row[2])}, Text(row[3]), ""});
  }
  return left_out;
}

Status DropCaptured(postgres::Connection* connection, const Captured& before,
                    const Captured& after) {
  std::set<std::string> schemas;
  for (const Captured* captured : {&before, &after}) {
    for (const std::string& schema : captured->Schemas()) {
      if (schema != "public") schemas.insert(schema);
    }
    for (const SchemaObject& object : SplitSchema(captured->pre_data).objects) {
      if (object.type == "SCHEMA") schemas.insert(object.name);
    }
  }
  // Most dumps assume that the schema public and its privileges exist.
  const bool makes_public = !schemas.insert("public").second;
  for (const std::string& schema : schemas) RETURN_IF_ERROR(DropSchema(connection, schema));
  if (!makes_public) {
    RETURN_IF_ERROR(connection->Execute(
        "CREATE SCHEMA IF NOT EXISTS public; GRANT USAGE ON SCHEMA public TO PUBLIC"));
  }
  // Large objects belong to no schema. Nobody else may write here, so delete them all.
  return connection->Execute("SELECT lo_unlink(oid) FROM pg_largeobject_metadata");
}

Result<std::unique_ptr<SinkApplier>> SinkApplier::Load(postgres::Connection* connection,
                                                       LogReader* log, Captured captured) {
  RETURN_IF_ERROR(FindNames(connection));
  ASSIGN_OR_RETURN(const auto tables, postgres::ListTables(connection));
  std::unique_ptr<SinkApplier> applier(new SinkApplier(connection, log, std::move(captured)));
  for (const postgres::TableInfo& table : tables) {
    applier->made_.emplace(table.shape.name, table.shape);
  }
  ASSIGN_OR_RETURN(auto sequences,
                   postgres::ListSequences(connection, [](const TableName&) { return true; }));
  applier->captured_.sequences.merge(sequences.readable);
  applier->writer_ = std::make_unique<RowWriter>(
      connection, tables, applier->captured_, [at = applier.get()](const Refused& refused) {
        at->refused_ = refused.sqlstate;
        return Status(Code::kInvalid, "rows of " + refused.object.name + ": " + refused.reason);
      });
  return applier;
}

Result<bool> SinkApplier::Apply(const v1::Record& record) {
  // SQL counts only if the capture itself has appended it.
  if (record.item().starts_with(kSchemaPrefix) && record.source() != captured_.boundary.source) {
    return false;
  }
  const ItemName name = ParseItem(record.item());
  if (ChangesSchema(record, name)) return true;
  const bool put = record.kind() == v1::RECORD_KIND_PUT;
  if (!put && record.kind() != v1::RECORD_KIND_DELETE) return false;
  switch (name.kind) {
    case ItemKind::kRow: RETURN_IF_ERROR(Gather(record, name)); break;
    case ItemKind::kTable:
      if (put) {
        ASSIGN_OR_RETURN(captured_.tables[name.table], capture::DecodeTable(record.payload()));
      }
      break;
    case ItemKind::kPostData:
      if (put && record.payload() != captured_.post_data) return ChangeIndexes(record.payload());
      break;
    case ItemKind::kSequence:
      if (put) {
        ASSIGN_OR_RETURN(auto state, capture::DecodeSequence(record.payload()));
        RETURN_IF_ERROR(SetSequences(connection_, {{name.table, std::move(state)}}, 0).status());
      }
      break;
    case ItemKind::kLargeObject:
      RETURN_IF_ERROR(WriteLargeObject(connection_, name.key, put ? &record.payload() : nullptr));
      break;
    default: break;
  }
  return false;
}

bool SinkApplier::ChangesSchema(const v1::Record& record, const ItemName& name) const {
  const bool put = record.kind() == v1::RECORD_KIND_PUT;
  switch (name.kind) {
    case ItemKind::kRow: return put && !captured_.tables.contains(name.table);
    case ItemKind::kPreData:
      return put && record.payload() != captured_.pre_data &&
             !(Without(record.payload(), captured_.pre_data).empty() &&
               Without(captured_.pre_data, record.payload()).empty());
    case ItemKind::kTable: {
      if (!put) return captured_.tables.contains(name.table);
      const Result<capture::TableShape> shape = capture::DecodeTable(record.payload());
      const auto has = [&](const std::map<TableName, capture::TableShape>& tables) {
        const auto known = tables.find(name.table);
        return shape.ok() && known != tables.end() && known->second.HasFormOf(*shape);
      };
      // The agent has not read this new table yet. Its SQL comes with the rows.
      if (shape.ok() && shape->storage.empty() && !captured_.tables.contains(name.table))
        return false;
      // The SQL may have come first, and the database was filled from it.
      return !has(captured_.tables) && !has(made_);
    }
    // A new sequence is a schema change, even if its SQL comes a little later.
    case ItemKind::kSequence: return put && !captured_.sequences.contains(name.table);
    default: return false;
  }
}

// True: something other than indexes was dropped or changed, or the server refuses a new object.
Result<bool> SinkApplier::ChangeIndexes(const std::string& post_data) {
  const std::vector<SchemaObject> gone = Without(captured_.post_data, post_data);
  const bool known = std::none_of(gone.begin(), gone.end(),
                                  [](const SchemaObject& object) { return object.drop.empty(); });
  if (!known) return true;
  RETURN_IF_ERROR(Flush());
  for (const SchemaObject& object : gone) RETURN_IF_ERROR(connection_->Execute(object.drop));
  bool made = true;
  RETURN_IF_ERROR(MakeObjects(connection_, Without(post_data, captured_.post_data),
                              [&made](const Refused& refused) {
                                made = made && refused.not_valid;
                                return Status::Ok();
                              }));
  if (made) captured_.post_data = post_data;
  return !made;
}

Result<std::string> SinkApplier::Before(const v1::Record& record) {
  ASSIGN_OR_RETURN(std::optional<Version> version,
                   log_->Get(record.package(), record.item(), AtIndex(record.index() - 1)));
  if (version) return std::move(version->payload);
  return Status(Code::kCorrupt, "the log does not have the row that it deletes");
}

Status SinkApplier::Gather(const v1::Record& record, const ItemName& name) {
  const auto table = captured_.tables.find(name.table);
  // A table that the server refused is missing until the database is filled again.
  if (table == captured_.tables.end() || !made_.contains(name.table)) return {};
  const bool put = record.kind() == v1::RECORD_KIND_PUT;
  std::string payload = record.payload();
  if (const std::optional<KeylessKey> key = ParseKeylessKey(name.key)) {
    EqualRows& equal = keyless_[name.table][key->digest];
    equal.more += put ? 1 : -1;
    if (!put && equal.payload.empty()) {
      ASSIGN_OR_RETURN(payload, Before(record));
    }
    if (equal.payload.empty()) equal.payload = std::move(payload);
  } else {
    Row row;
    if (auto values = RowKeyValues(name.key)) {
      row.key = *std::move(values);
    } else {
      // The name only has the key's digest.
      if (!put) {
        ASSIGN_OR_RETURN(payload, Before(record));
      }
      ASSIGN_OR_RETURN(const capture::Row decoded, capture::DecodeRow(payload));
      ASSIGN_OR_RETURN(row.key, KeyOf(decoded, table->second.key));
    }
    if (put) row.payload = std::move(payload);
    rows_[name.table].insert_or_assign(record.item(), std::move(row));
  }
  gathered_ += record.item().size() + record.payload().size();
  return gathered_ < kGatheredBytesMax ? Status::Ok() : Flush();
}

Status SinkApplier::Flush() {
  for (const auto& [table, rows] : rows_) {
    std::vector<std::vector<std::string>> keys;
    for (const auto& [item, row] : rows) keys.push_back(row.key);
    const std::string remove = "DELETE FROM ONLY " + QuoteTable(table) + " WHERE ";
    RETURN_IF_ERROR(ForKeys(
        table, captured_.tables.at(table).key, keys,
        [&](const std::string& condition) { return connection_->Execute(remove + condition); }));
  }
  for (const auto& [table, rows] : keyless_) {
    for (const auto& [digest, equal] : rows) {
      if (equal.more >= 0) continue;
      ASSIGN_OR_RETURN(const capture::Row row, capture::DecodeRow(equal.payload));
      RETURN_IF_ERROR(DeleteEqualRows(table, row, -equal.more));
    }
  }
  // The writer uses the connection until Flush returns, also after an error.
  const Status added = AddRows();
  const Status written = writer_->Flush();
  rows_.clear();
  keyless_.clear();
  gathered_ = 0;
  return added.ok() ? written : added;
}

Status SinkApplier::AddRows() {
  for (const auto& [table, rows] : rows_) {
    for (const auto& [item, row] : rows) {
      if (row.payload) RETURN_IF_ERROR(writer_->Add(table, *row.payload));
    }
  }
  for (const auto& [table, rows] : keyless_) {
    for (const auto& [digest, equal] : rows) {
      for (int64_t i = 0; i < equal.more; ++i) {
        RETURN_IF_ERROR(writer_->Add(table, equal.payload));
      }
    }
  }
  return {};
}

// format('%s') gives the text form, also of types that know no equality.
Status SinkApplier::DeleteEqualRows(const TableName& table, const capture::Row& row,
                                    int64_t count) {
  std::string where = "true";
  for (size_t i = 0; i < row.columns.size(); ++i) {
    const std::string column = QuoteIdent(row.columns[i]);
    // A composite value whose fields are all NULL "IS NULL", but it has a text form.
    where += row.values[i] ? " AND format('%s', " + column + ") = " + QuoteLiteral(*row.values[i])
                           : " AND " + column + " IS NULL";
  }
  const std::string name = QuoteTable(table);
  return connection_->Execute("DELETE FROM ONLY " + name + " WHERE ctid = ANY (ARRAY(SELECT ctid" +
                              " FROM ONLY " + name + " WHERE " + where + " LIMIT " +
                              std::to_string(count) + "))");
}

Result<Promoted> PromoteStandby(LogReader* log, const PromoteOptions& options) {
  ASSIGN_OR_RETURN(const Boundary newest, FindBoundary(log, v1::AsOf(), options.source));
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  if (!options.trust_schema) RETURN_IF_ERROR(CheckRole(connection.get()));
  RETURN_IF_ERROR(WaitForLevel(connection.get(), newest, options));
  Transaction transaction(connection.get());
  RETURN_IF_ERROR(transaction.Begin());
  // The lock waits for the sink's current transaction, and keeps it from starting another.
  RETURN_IF_ERROR(connection->Execute("LOCK TABLE kembar.sink_position"));
  ASSIGN_OR_RETURN(const SinkPosition position, StandsAt(connection.get(), newest.source));
  ASSIGN_OR_RETURN(const Captured captured,
                   ReadCaptured(log, AtIndex(position.index), newest.source));
  Promoted promoted{.boundary = captured.boundary};
  ASSIGN_OR_RETURN(const std::vector<Refused> left_out, ReadLeftOut(connection.get()));
  // The sink ends when it does not find its position, and no sink starts here again.
  RETURN_IF_ERROR(connection->Execute("DROP TABLE kembar.sink_position, kembar.sink_left_out"));
  RETURN_IF_ERROR(FindNames(connection.get()));
  ASSIGN_OR_RETURN(promoted.sequences,
                   SetSequences(connection.get(), captured.sequences, kFreeMargin));
  RETURN_IF_ERROR(RaiseSequences(connection.get(), {}).status());
  const SchemaText before = SplitSchema(captured.pre_data);
  const SchemaText after = SplitSchema(captured.post_data);
  RETURN_IF_ERROR(MakeObjects(connection.get(), before.roles, options.on_refused));
  RETURN_IF_ERROR(MakeLeftOut(connection.get(), left_out, options.on_refused));
  RETURN_IF_ERROR(FillViews(connection.get(), options.on_refused));
  for (const auto* objects : {&before.forced, &before.privileges, &after.privileges}) {
    RETURN_IF_ERROR(MakeObjects(connection.get(), *objects, options.on_refused));
  }
  RETURN_IF_ERROR(transaction.Commit());
  return promoted;
}

}  // namespace kembar::restore
