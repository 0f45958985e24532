// SPDX-License-Identifier: Apache-2.0
// live_audit.cc — see compare.h: the audit of a running source.

#include <unistd.h>

#include <algorithm>

#include "tools/common/postgres/catalog.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/replication.h"
#include "tools/common/sql/sql.h"
#include "tools/restore/rows/compare.h"

namespace kembar::restore {
namespace {

constexpr int kPollMs = 200;
constexpr int kSnapshotsMax = 10;

// Commits one change, so that the capture gets a transaction that ends after the snapshot.
Status Nudge(const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(dsn));
  ASSIGN_OR_RETURN(const postgres::Value canary,
                   connection->QueryValue("SELECT to_regclass('kembar.canary')"));
  constexpr char kWrite[] =
      "INSERT INTO kembar.canary (source, at) VALUES ('audit', clock_timestamp())"
      " ON CONFLICT (source) DO UPDATE SET at = excluded.at";
  if (canary) return connection->Execute(kWrite).Prepend(Msg("write the canary"));
  // Some versions of pgoutput ignore this message. Then the source's own writes must advance the
  // log.
  return connection->Execute("SELECT pg_logical_emit_message(true, 'kembar', 'audit')");
}

// Starts the transaction with the snapshot of a temporary slot, and returns its LSN. The slot is
// then dropped, because it would only keep WAL.
Result<capture::Lsn> TakeSnapshot(postgres::Connection* connection, const std::string& dsn,
                                  const client::Deadline& deadline) {
  ASSIGN_OR_RETURN(const auto stream, postgres::OpenStreamForOperator(
                                          {.dsn = dsn, .application_name = "kembarctl audit"}));
  RETURN_IF_ERROR(stream->BeginCreateSlot("kembar_audit_" + std::to_string(getpid()), true));
  while (!deadline.expired()) {
    ASSIGN_OR_RETURN(const auto slot, stream->PollCreatedSlot(kPollMs));
    if (!slot) continue;
    RETURN_IF_ERROR(connection->BeginReading(slot->snapshot));
    return slot->consistent_point;
  }
  return Status(Code::kTimeout, Msg("the server did not come to a consistent point"),
                Msg("a transaction there has been open for a long time: see pg_stat_activity"));
}

// Locks all tables, so that nobody can truncate or rewrite them. False: that has already happened
// to one of them, so the snapshot does not show its rows.
Result<bool> LockWhole(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(std::vector<postgres::TableInfo> tables, postgres::ListTables(connection));
  std::erase_if(tables, [](const postgres::TableInfo& table) { return !table.has_rows; });
  if (tables.empty()) return true;
  const std::string list = sql::CommaList(
      tables, [](const auto& table) { return "ONLY " + postgres::QuoteTable(table.shape.name); });
  const std::string lock =
      "SET LOCAL lock_timeout = " + std::to_string(postgres::kBelowDeadlockMs) + "; LOCK TABLE " +
      list + " IN ACCESS SHARE MODE; SET LOCAL lock_timeout = 0";
  Status locked = connection->Execute("SAVEPOINT locks; " + lock);
  while (locked.code() == Code::kUnavailable && connection->sqlstate() == "55P03" &&
         !connection->is_lost())
    locked = connection->Execute("ROLLBACK TO SAVEPOINT locks; " + lock);
  if (connection->sqlstate() == "42P01") return false;  // a table was dropped since
  RETURN_IF_ERROR(locked.Prepend(Msg("lock the tables")));
  ASSIGN_OR_RETURN(const std::set<uint32_t> rewritten, postgres::ListRewritten(connection));
  return std::ranges::none_of(tables,
                              [&](const auto& table) { return rewritten.contains(table.oid); });
}

Status WaitForLog(history::LogReader* log, const std::string& source, capture::Lsn lsn,
                  const client::Deadline& deadline) {
  client::Backoff backoff{client::Millis(50), client::Millis(500)};
  for (;;) {
    ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                     history::FindBoundary(log, v1::AsOf(), source));
    if (newest.marker.lsn >= lsn) return {};
    if (backoff.Wait(deadline)) continue;
    return Status(Code::kTimeout,
                  Msg("the log of source {} is at {} and did not get past the snapshot at {}",
                      {source, capture::FormatLsn(newest.marker.lsn), capture::FormatLsn(lsn)}),
                  Msg("is kembar-agent running? a busy source needs a longer --timeout"));
  }
}

}  // namespace

Result<Audit> AuditSource(history::LogReader* log, const std::string& dsn,
                          const std::string& source, client::Millis timeout,
                          const history::OnProgress& progress) {
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest,
                   history::FindBoundary(log, v1::AsOf(), source));
  const client::Deadline deadline = client::Deadline::After(timeout);
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(dsn));
  for (int tries = 0; tries < kSnapshotsMax; ++tries) {
    if (tries > 0) RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
    ASSIGN_OR_RETURN(const capture::Lsn lsn, TakeSnapshot(connection.get(), dsn, deadline));
    RETURN_IF_ERROR(Nudge(dsn));
    // Wait before we lock any table. To reach the LSN, the agent may need table locks. They would
    // queue behind a TRUNCATE that waits for our locks.
    RETURN_IF_ERROR(WaitForLog(log, newest.source, lsn, deadline));
    ASSIGN_OR_RETURN(const bool whole, LockWhole(connection.get()));
    if (!whole) continue;
    ASSIGN_OR_RETURN(const history::TransactionBoundary boundary,
                     history::FindBoundaryAtLsn(log, newest.source, lsn));
    ASSIGN_OR_RETURN(auto report, CompareDatabase(connection.get(), log, boundary, {}, progress));
    return Audit{lsn, std::move(report)};
  }
  return Status(Code::kUnavailable, Msg("tables are truncated or rewritten all the time"),
                Msg("run it again when the source is quieter"));
}

}  // namespace kembar::restore
