// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/audit.h"

#include <unistd.h>

#include <nlohmann/json.hpp>

#include <algorithm>

#include "tools/postgres/catalog.h"
#include "tools/postgres/replication.h"
#include "tools/restore/sql.h"

namespace kembar::restore {
namespace {

using Json = nlohmann::json;

constexpr int kPollMs = 200;
constexpr int kSnapshotsMax = 10;

// Commits one change, so that the capture gets a transaction that ends after the snapshot. It does
// not wait for a synchronous standby, which may be the capture itself.
Status Nudge(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = dsn}));
  RETURN_IF_ERROR(connection->Execute("SET synchronous_commit = local"));
  ASSIGN_OR_RETURN(const postgres::Value canary,
                   connection->QueryValue("SELECT to_regclass('kembar.canary')"));
  constexpr char kWrite[] =
      "INSERT INTO kembar.canary (source, at) VALUES ('audit', clock_timestamp())"
      " ON CONFLICT (source) DO UPDATE SET at = excluded.at";
  if (canary) return connection->Execute(kWrite).Prepend("write the canary");
  // Some versions of pgoutput ignore this. Then the source's own writes must advance the log.
  return connection->Execute("SELECT pg_logical_emit_message(true, 'kembar', 'audit')");
}

// Starts the transaction with the snapshot of a temporary slot, and returns its LSN. The slot is
// then dropped, because it would only keep WAL.
Result<capture::Lsn> TakeSnapshot(postgres::Connection* connection, const std::string& dsn,
                                  const client::Deadline& deadline) {
  ASSIGN_OR_RETURN(const auto stream, postgres::ReplicationStream::Open(
                                          {.dsn = dsn, .application_name = "kembarctl audit"}));
  RETURN_IF_ERROR(stream->BeginCreateSlot("kembar_audit_" + std::to_string(getpid()), true));
  while (!deadline.expired()) {
    ASSIGN_OR_RETURN(const auto slot, stream->PollCreatedSlot(kPollMs));
    if (!slot) continue;
    RETURN_IF_ERROR(connection->Execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"));
    RETURN_IF_ERROR(
        connection->Execute("SET TRANSACTION SNAPSHOT " + QuoteLiteral(slot->snapshot)));
    return slot->consistent_point;
  }
  return Status(Code::kTimeout, "the server did not come to a consistent point",
                "a transaction there has been open for a long time: see pg_stat_activity");
}

// Locks all tables, so that nobody can truncate or rewrite them. False: that has already happened
// to one of them, so the snapshot does not show its rows.
Result<bool> LockWhole(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(std::vector<postgres::TableInfo> tables, postgres::ListTables(connection));
  std::erase_if(tables, [](const postgres::TableInfo& table) { return !table.has_rows; });
  if (tables.empty()) return true;
  const std::string list =
      CommaList(tables, [](const auto& table) { return "ONLY " + QuoteTable(table.shape.name); });
  const Status locked = connection->Execute("LOCK TABLE " + list + " IN ACCESS SHARE MODE");
  if (connection->sqlstate() == "42P01") return false;  // a table was dropped since
  RETURN_IF_ERROR(locked.Prepend("lock the tables"));
  ASSIGN_OR_RETURN(const std::set<uint32_t> rewritten, postgres::ListRewritten(connection));
  return std::ranges::none_of(tables,
                              [&](const auto& table) { return rewritten.contains(table.oid); });
}

Status WaitForLog(LogReader* log, const std::string& source, capture::Lsn lsn,
                  const client::Deadline& deadline) {
  client::Backoff backoff{client::Millis(50), client::Millis(500)};
  for (;;) {
    ASSIGN_OR_RETURN(const Boundary newest, FindBoundary(log, v1::AsOf(), source));
    if (newest.marker.lsn >= lsn) return {};
    if (backoff.Wait(deadline)) continue;
    return Status(Code::kTimeout,
                  "the log of source " + source + " is at " +
                      capture::FormatLsn(newest.marker.lsn) +
                      " and did not get past the snapshot at " + capture::FormatLsn(lsn),
                  "is kembar-agent running? a busy source needs a longer --timeout");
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
  ASSIGN_OR_RETURN(const auto items, ReadItems(log, kAuditPrefix, v1::AsOf()));
  std::vector<RecordedAudit> audits;
  for (const Version& audit : items) {
    const std::string of = ParseItem(audit.item).key;
    if (!source.empty() && of != source) continue;
    audits.push_back({of, audit.index, audit.time_us, audit.payload});
  }
  return audits;
}

Result<std::set<std::string>> CapturedDatabases(LogReader* log) {
  ASSIGN_OR_RETURN(const auto markers, ReadItems(log, kTransactionPrefix, v1::AsOf()));
  std::set<std::string> sources;
  for (const Version& marker : markers) sources.insert(ParseItem(marker.item).key);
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
  for (const Json& table : payload.value("tables", Json::array())) {
    if (SaysEqual(table)) continue;
    const std::string name = TextOf(table, "name", "?");
    const std::string why = TextOf(table, "not_captured", "");
    troubles.push_back(why.empty() ? "table " + name + " is not equal"
                                   : "not captured: " + name + " (" + why + ")");
  }
  if (has_files && !SaysEqual(payload["files"])) {
    troubles.push_back("the files of " + audit.source + " are not equal");
  }
  return troubles;
}

Result<Audit> AuditSource(LogReader* log, const AuditOptions& options, const OnProgress& progress) {
  ASSIGN_OR_RETURN(const Boundary newest, FindBoundary(log, v1::AsOf(), options.source));
  const client::Deadline deadline = client::Deadline::After(options.timeout);
  ASSIGN_OR_RETURN(const auto connection, postgres::Connection::Open({.dsn = options.dsn}));
  for (int tries = 0; tries < kSnapshotsMax; ++tries) {
    if (tries > 0) RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
    ASSIGN_OR_RETURN(const capture::Lsn lsn, TakeSnapshot(connection.get(), options.dsn, deadline));
    RETURN_IF_ERROR(Nudge(options.dsn));
    // Wait before we lock anything. To get there, the agent may need table locks, which would queue
    // behind a TRUNCATE that waits for us.
    RETURN_IF_ERROR(WaitForLog(log, newest.source, lsn, deadline));
    ASSIGN_OR_RETURN(const bool whole, LockWhole(connection.get()));
    if (!whole) continue;
    ASSIGN_OR_RETURN(const Boundary boundary, FindBoundaryAtLsn(log, newest.source, lsn));
    ASSIGN_OR_RETURN(auto report, CompareDatabase(connection.get(), log, boundary, {}, progress));
    return Audit{lsn, std::move(report)};
  }
  return Status(Code::kUnavailable, "tables are truncated or rewritten all the time",
                "run it again when the source is quieter");
}

}  // namespace kembar::restore
