// SPDX-License-Identifier: Apache-2.0
#include "tools/restore/changes/capture_wait.h"

#include <optional>

#include "tools/common/client/writer_gate.h"
#include "tools/common/target/database.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/handover.h"

namespace kembar::changes {

Status CheckRecordedDatabase(history::LogReader* log, postgres::Connection* connection) {
  RETURN_IF_ERROR(common::CheckDatabaseToRepair(log, connection));
  ASSIGN_OR_RETURN(const history::TransactionBoundary newest, history::FindBoundary(log, {}, ""));
  ASSIGN_OR_RETURN(const auto places, common::ReadDatabasePlaces(log, newest.source));
  ASSIGN_OR_RETURN(
      const postgres::Rows here,
      connection->Query("SELECT (pg_control_system()).system_identifier, current_database()"));
  const common::DatabasePlace place(postgres::Text(here.at(0)[0]), postgres::Text(here.at(0)[1]));
  if (!places.empty() && places.front() == place) return {};
  return {
      Code::kPrecondition,
      Msg("the agent does not record {}, so its later work is not known", {connection->where()}),
      Msg("name SPSE's database")};
}

Status AwaitCapture(const client::LogHandle& handle, history::LogReader* log,
                    postgres::Connection* connection) {
  const client::Deadline deadline = handle.deadline();
  const client::Deadline quiet = client::Deadline::After(client::Millis(300));
  ASSIGN_OR_RETURN(const postgres::Rows start,
                   connection->Query("SELECT pg_current_wal_insert_lsn(), current_database()"));
  ASSIGN_OR_RETURN(const capture::Lsn lsn, capture::ParseLsn(postgres::Text(start.at(0)[0])));
  std::optional<Result<uint64_t>> order;
  bool streams = false;
  client::Backoff pause(client::Millis(50), client::Millis(200));
  do {
    // A clone, or a server that was set back, has positions that mean nothing in this log.
    if (!streams) {
      ASSIGN_OR_RETURN(const common::TargetInspection inspection,
                       common::InspectDatabase(log, connection, postgres::Text(start[0][1])));
      streams = inspection.streams;
      if (!streams) continue;
    }
    ASSIGN_OR_RETURN(const history::TransactionBoundary newest, history::FindBoundary(log, {}, ""));
    if (newest.marker.lsn >= lsn) return {};
    ASSIGN_OR_RETURN(client::PrimaryFollower* const primary, handle.Follower());
    ASSIGN_OR_RETURN(const WriterItems writer,
                     client::WriterItemsReader(primary, newest.source).Read(handle.deadline()));
    if (order && order->ok() && common::HasFlushed(writer, **order)) return {};
    // A takeover judges a stopped agent by its last answer.
    if (order || !quiet.expired() || writer.IsStopped()) continue;
    order = common::OrderFlush(handle, newest.source, writer);
    if (order->ok()) continue;
    handle.audience()->Note(Msg("The agent cannot be asked, so this may need --timeout 90: {}",
                                {order->status().what()}));
  } while (pause.Wait(deadline));
  return {Code::kTimeout,
          Msg("the capture has not caught up with the database, so the latest work is not known"),
          streams ? Msg("see kembarctl status, or wait longer with --timeout")
                  : Msg("no agent reads this database now; see kembarctl status")};
}

}  // namespace kembar::changes
