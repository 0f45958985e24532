// SPDX-License-Identifier: Apache-2.0
// audit.cc — see audit.h.
#include "tools/restore/audit.h"

#include <unistd.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "replicator/log/record.h"
#include "replicator/schema/items.h"
#include "tools/postgres/catalog.h"
#include "tools/postgres/replication.h"
#include "tools/restore/sql.h"

namespace kembar::restore {
namespace {

using Json = nlohmann::json;

constexpr int kPollMs = 200;
constexpr int kSnapshotsMax = 10;

// The slot is dropped when the connection ends.
Result<postgres::CreatedSlot> MakeSlot(postgres::ReplicationStream* stream,
                                       const client::Deadline& deadline) {
  RETURN_IF_ERROR(stream->BeginCreateSlot("kembar_audit_" + std::to_string(getpid()), true));
  while (!deadline.expired()) {
    ASSIGN_OR_RETURN(std::optional<postgres::CreatedSlot> slot, stream->PollCreatedSlot(kPollMs));
    if (slot) return *std::move(slot);
  }
  return Status(Code::kTimeout, "the server did not come to a consistent point",
                "a transaction there has been open for a long time: see pg_stat_activity");
}

// Commits one change, so that the capture gets a transaction that ends after the snapshot. It does
// not wait for a synchronous standby, which may be the capture itself.
Status Nudge(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
  RETURN_IF_ERROR(connection->Execute("SET synchronous_commit = local"));
  ASSIGN_OR_RETURN(const postgres::Value canary,
                   connection->QueryValue("SELECT to_regclass('kembar.canary')"));
  if (canary) {
    return connection
        ->Execute(
            "INSERT INTO kembar.canary (source, at) VALUES ('audit', clock_timestamp())"
            " ON CONFLICT (source) DO UPDATE SET at = excluded.at")
        .Prepend("write the canary");
  }
  // Some versions of pgoutput ignore this. Then the source's own writes must advance the log.
  return connection->Execute("SELECT pg_logical_emit_message(true, 'kembar', 'audit')");
}

// Starts the transaction with the snapshot of a temporary slot, and returns its LSN. The slot is
// then dropped, because it would only keep WAL.
Result<capture::Lsn> TakeSnapshot(postgres::Connection* connection, Transaction* transaction,
                                  const std::string& dsn, const client::Deadline& deadline) {
  ASSIGN_OR_RETURN(const auto stream, postgres::ReplicationStream::Open(
                                          {.dsn = dsn, .application_name = "kembarctl audit"}));
  ASSIGN_OR_RETURN(const postgres::CreatedSlot slot, MakeSlot(stream.get(), deadline));
  RETURN_IF_ERROR(transaction->Begin("ISOLATION LEVEL REPEATABLE READ READ ONLY"));
  RETURN_IF_ERROR(connection->Execute("SET TRANSACTION SNAPSHOT " + QuoteLiteral(slot.snapshot)));
  return slot.consistent_point;
}

// Locks all tables, so that nobody can truncate or rewrite them. False: that has already happened
// to one of them, so the snapshot does not show its rows.
Result<bool> LockWhole(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const std::vector<postgres::TableInfo> tables, postgres::ListTables(connection));
  std::string list;
  for (const postgres::TableInfo& table : tables) {
    if (!table.has_rows) continue;
    list += (list.empty() ? "ONLY " : ", ONLY ") + QuoteTable(table.shape.name);
  }
  constexpr std::string_view kUndefinedTable = "42P01";
  if (!list.empty()) {
    const Status locked = connection->Execute("LOCK TABLE " + list + " IN ACCESS SHARE MODE");
    if (!locked.ok() && connection->sqlstate() == kUndefinedTable) return false;  // dropped since
    RETURN_IF_ERROR(locked.Prepend("lock the tables"));
  }
  ASSIGN_OR_RETURN(const std::set<uint32_t> rewritten, postgres::ListRewritten(connection));
  return std::none_of(tables.begin(), tables.end(), [&rewritten](const postgres::TableInfo& table) {
    return rewritten.contains(table.oid);
  });
}

Status WaitForLog(LogReader* log, const std::string& source, capture::Lsn lsn,
                  const client::Deadline& deadline) {
  client::Backoff backoff{client::Millis(50), client::Millis(500)};
  for (;;) {
    ASSIGN_OR_RETURN(const Boundary newest, FindBoundary(log, v1::AsOf(), source));
    if (newest.marker.lsn >= lsn) return {};
    if (!backoff.Wait(deadline)) {
      return Status(Code::kTimeout,
                    "the log of source " + source + " is at " +
                        capture::FormatLsn(newest.marker.lsn) +
                        " and did not get past the snapshot at " + capture::FormatLsn(lsn),
                    "is kembar-agent running? a busy source needs a longer --timeout");
    }
  }
}

bool SaysEqual(const Json& checked) {
  return checked.contains("equal") && checked["equal"] == true;
}

std::string TextOf(const Json& table, const char* key, const char* otherwise) {
  const auto text = table.find(key);
  return text != table.end() && text->is_string() ? text->get<std::string>() : otherwise;
}

}  // namespace

Result<std::vector<RecordedAudit>> ReadAudits(LogReader* log, const std::string& source) {
  std::vector<RecordedAudit> audits;
  const ItemQuery query{.package = kNoPackage, .item_prefix = kAuditPrefix, .with_payload = true};
  RETURN_IF_ERROR(log->List(query, [&](Version version) {
    const ItemName name = ParseItem(version.item);
    if (name.kind != ItemKind::kAudit) return Status::Ok();
    if (!source.empty() && name.key != source) return Status::Ok();
    audits.push_back({name.key, version.index, version.time_us, std::move(version.payload)});
    return Status::Ok();
  }));
  return audits;
}

Result<std::set<std::string>> CapturedDatabases(LogReader* log) {
  std::set<std::string> sources;
  const ItemQuery query{.package = kNoPackage, .item_prefix = kTransactionPrefix};
  RETURN_IF_ERROR(log->List(query, [&sources](const Version& version) {
    ItemName name = ParseItem(version.item);
    if (name.kind == ItemKind::kTransaction) sources.insert(std::move(name.key));
    return Status::Ok();
  }));
  return sources;
}

std::vector<std::string> TroublesOf(const RecordedAudit& audit) {
  const Json payload = Json::parse(audit.payload, nullptr, false);
  const bool has_tables = payload.contains("tables");
  const bool has_files = payload.contains("files");
  const bool odd =
      (has_tables && !payload["tables"].is_array()) || (has_files && !payload["files"].is_object());
  // The audit of a database must have tables, and that of a directory must have files.
  const bool lacks = (audit.source.starts_with(kDatabaseSources) && !has_tables) ||
                     (audit.source.starts_with(kDocumentsSources) && !has_files);
  if (odd || lacks || (!has_tables && !has_files)) {
    return {"the audit of " + audit.source + " cannot be read"};
  }
  std::vector<std::string> troubles;
  if (has_tables) {
    for (const Json& table : payload["tables"]) {
      if (SaysEqual(table)) continue;
      const std::string name = TextOf(table, "name", "?");
      const std::string why = TextOf(table, "not_captured", "");
      troubles.push_back(why.empty() ? "table " + name + " is not equal"
                                     : "not captured: " + name + " (" + why + ")");
    }
  }
  if (has_files && !SaysEqual(payload["files"])) {
    troubles.push_back("the files of " + audit.source + " are not equal");
  }
  return troubles;
}

Result<Audit> AuditSource(LogReader* log, const AuditOptions& options, const OnProgress& progress) {
  ASSIGN_OR_RETURN(const Boundary newest, FindBoundary(log, v1::AsOf(), options.source));
  const client::Deadline deadline = client::Deadline::After(options.timeout);
  Audit audit;
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  std::optional<Transaction> transaction;
  bool whole = false;
  for (int tries = 0; !whole; ++tries) {
    if (tries == kSnapshotsMax) {
      return Status(Code::kUnavailable, "tables are truncated or rewritten all the time",
                    "run it again when the source is quieter");
    }
    transaction.emplace(connection.get());
    ASSIGN_OR_RETURN(audit.lsn,
                     TakeSnapshot(connection.get(), &*transaction, options.dsn, deadline));
    RETURN_IF_ERROR(Nudge(options.dsn));
    // Wait before we lock anything. To get there, the agent may need table locks, which would queue
    // behind a TRUNCATE that waits for us.
    RETURN_IF_ERROR(WaitForLog(log, newest.source, audit.lsn, deadline));
    ASSIGN_OR_RETURN(whole, LockWhole(connection.get()));
  }
  ASSIGN_OR_RETURN(const Boundary boundary, FindBoundaryAtLsn(log, newest.source, audit.lsn));
  ASSIGN_OR_RETURN(const Captured captured, ReadCaptured(log, boundary));
  ASSIGN_OR_RETURN(audit.report, CompareDatabase(connection.get(), log, captured, {}, progress));
  return audit;
}

}  // namespace kembar::restore
