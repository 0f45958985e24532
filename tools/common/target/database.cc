// SPDX-License-Identifier: Apache-2.0
#include "tools/common/target/database.h"

#include <algorithm>
#include <array>

#include "tools/common/history/captured.h"
#include "tools/common/history/standby_position.h"
#include "tools/common/history/utc_time.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/settings/agent_config.h"
#include "tools/common/target/evidence.h"

namespace kembar::common {
namespace {

using history::UtcTimeUs;

// COPY calls no function, whatever somebody has made of the table. A table that is missing, damaged
// or closed to this role has no rows here, because it must not prevent a repair.
Result<postgres::Rows> CopyOwnTable(postgres::Connection* connection, const std::string& table,
                                    const std::string& columns) {
  postgres::Rows rows;
  ASSIGN_OR_RETURN(
      const postgres::Value readable,
      connection->QueryValue(
          "SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname ="
          " 'kembar' AND relname = $1 AND relkind = 'r' AND NOT relrowsecurity AND"
          " has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')",
          {table}));
  if (!readable) return rows;
  RETURN_IF_ERROR(connection->Execute("BEGIN; SET LOCAL lock_timeout = '5s'"));
  const Status copied = connection->CopyOut("COPY kembar." + table + " (" + columns + ") TO STDOUT",
                                            [&rows](std::span<const postgres::ValueView> row) {
                                              rows.emplace_back(row.begin(), row.end());
                                              return Status();
                                            });
  RETURN_IF_ERROR(connection->Execute("ROLLBACK"));
  if (!copied.ok()) rows.clear();
  return rows;
}

Status ReadSignsOfServer(history::LogReader* log, postgres::Connection* connection,
                         const std::string& name, DatabaseSigns* signs) {
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(connection));
  for (const postgres::Slot& slot : slots) {
    if (slot.database != name) continue;
    const bool of_agent = SeemsOwn(slot, {}, /*beside_canary=*/signs->canary != CanarySign::kNone);
    signs->has_slot = true;
    signs->has_agent |= of_agent;
    signs->agent_reads |= of_agent && slot.active();
  }
  if (log == nullptr) return {};
  ASSIGN_OR_RETURN(
      const postgres::Rows server,
      connection->Query("SELECT extract(epoch FROM pg_postmaster_start_time()),"
                        " has_function_privilege('pg_control_system()'::text, 'EXECUTE'::text)"));
  ASSIGN_OR_RETURN(const std::vector<RecordedWriterInstance> instances,
                   ReadWriterInstances(log, kDatabaseSources));
  // An agent's claim names its database in this form: the server's start time, and the name.
  const std::string run = postgres::Text(server.at(0)[0]) + " " + name;
  signs->known_run = std::ranges::any_of(
      instances, [&run](const RecordedWriterInstance& one) { return one.instance.object == run; });
  // The agents of the first releases made no claims, so a clone cannot be told from the office.
  if (instances.empty()) signs->agent_reads = false;
  if (server[0][1] != "t") return {};
  ASSIGN_OR_RETURN(const postgres::Value system,
                   connection->QueryValue("SELECT (pg_control_system()).system_identifier"));
  ASSIGN_OR_RETURN(const std::vector<DatabasePlace> places, ReadDatabasePlaces(log, ""));
  signs->known_place = std::ranges::count(places, DatabasePlace{postgres::Text(system), name}) != 0;
  return {};
}

Status ReadSignsInside(history::LogReader* log, postgres::Connection* connection,
                       DatabaseSigns* signs) {
  ASSIGN_OR_RETURN(
      const postgres::Rows rows,
      connection->Query(
          "SELECT EXISTS (SELECT FROM pg_class WHERE oid >= 16384::oid) OR EXISTS (SELECT FROM"
          " pg_largeobject_metadata), EXISTS (SELECT FROM pg_tables WHERE schemaname = 'kembar' AND"
          " tablename = 'sink_position')"));
  signs->filled = rows.at(0)[0] == "t";
  signs->warm = rows.at(0)[1] == "t";
  if (log == nullptr) return {};
  ASSIGN_OR_RETURN(const DatabaseCanary canary, ReadDatabaseCanary(log, connection));
  signs->canary = canary.sign;
  ASSIGN_OR_RETURN(const std::vector<WarmDatabaseState> standings,
                   ReadWarmDatabaseStates(log, connection));
  signs->at_boundary = std::ranges::any_of(standings, &WarmDatabaseState::at_boundary);
  return {};
}

Result<TargetInspection> InspectConnected(history::LogReader* log,
                                          postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Value name, connection->QueryValue("SELECT current_database()"));
  return InspectDatabase(log, connection, postgres::Text(name));
}

}  // namespace

Result<std::vector<WarmDatabaseState>> ReadWarmDatabaseStates(history::LogReader* log,
                                                              postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Rows rows,
                   CopyOwnTable(connection, "sink_position", history::StandbyPosition::kColumns));
  std::vector<WarmDatabaseState> standings;
  for (const auto& row : rows) {
    const auto position = history::StandbyPosition::OfRow(row);
    WarmDatabaseState one{.source = position.source, .index = position.index};
    if (one.index == 0) continue;
    const auto boundary = history::FindBoundary(log, history::AtIndex(one.index), one.source);
    one.at_boundary = boundary.ok() && history::StandbyPosition::Of(*boundary) == position;
    one.ahead = boundary.status().code() == Code::kGap;
    standings.push_back(std::move(one));
  }
  return standings;
}

Result<TargetInspection> InspectDatabase(history::LogReader* log, postgres::Connection* connection,
                                         const std::string& name) {
  DatabaseSigns signs;
  ASSIGN_OR_RETURN(const postgres::Value here, connection->QueryValue("SELECT current_database()"));
  // The inside comes first, because its canary decides which slots count as an agent's.
  if (here == name) RETURN_IF_ERROR(ReadSignsInside(log, connection, &signs));
  RETURN_IF_ERROR(ReadSignsOfServer(log, connection, name, &signs));
  TargetInspection inspection = JudgeDatabaseSigns(signs);
  inspection.place = name;
  inspection.streams = signs.agent_reads;
  return inspection;
}

// The best sign among the rows of its canary.
Result<DatabaseCanary> ReadDatabaseCanary(history::LogReader* log,
                                          postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const postgres::Rows rows, CopyOwnTable(connection, "canary", "source, at"));
  CanarySign best = CanarySign::kNone;
  uint64_t newest = 0, next = 0;
  for (const auto& row : rows) {
    const int64_t written_us = UtcTimeUs(postgres::Text(row.at(1)));
    if (written_us == 0) continue;
    const std::array<std::string_view, 1> key = {postgres::Text(row[0])};
    ASSIGN_OR_RETURN(const ItemVersions canaries,
                     ReadCanaries(log, RowItem(kCanaryTable, key), written_us));
    best = std::max(best, CanarySign::kAhead);
    // The canary is a row whose time the agent renews. Versions come newest first, so `first` ends
    // as the oldest record with the database's time, and `later` as the one after those with that
    // time.
    uint64_t first = 0, later = 0;
    for (const history::Version& version : canaries) {
      const Result<capture::Row> canary = capture::DecodeRow(version.payload);
      const int64_t logged_us = canary.ok() ? UtcTimeUs(canary->Text("at").value_or("")) : 0;
      if (logged_us == written_us) first = version.index;
      if (first == 0) later = version.index;
      if (logged_us > written_us) best = CanarySign::kStrange;
    }
    if (first > newest) next = later;
    newest = std::max(newest, first);
  }
  return DatabaseCanary{newest == 0 ? best : CanarySign::kEarlier, newest, next};
}

Status MarkRestoredDatabase(postgres::Connection* connection, const std::string& name,
                            const std::string& mark) {
  return connection->Execute("COMMENT ON DATABASE " + postgres::QuoteIdent(name) + " IS " +
                             postgres::QuoteLiteral(mark));
}

Result<std::string> ReadTakeoverMark(postgres::Connection* connection, const std::string& name) {
  ASSIGN_OR_RETURN(const postgres::Value mark,
                   connection->QueryValue("SELECT pg_catalog.shobj_description(oid, 'pg_database')"
                                          " FROM pg_catalog.pg_database WHERE datname = $1",
                                          {name}));
  return postgres::Text(mark);
}

Status DatabaseRefusal(const TargetInspection& inspection) {
  if (inspection.warm) {
    return {Code::kPrecondition,
            Msg("the database {} is a warm standby, and this log does not have its state",
                {inspection.place}),
            Msg("check the database and --log")};
  }
  if (inspection.occupant == Occupant::kInUse) {
    return {Code::kPrecondition,
            Msg("the agent of another office records the database {}", {inspection.place}),
            Msg("check the database and --log; only if no other office needs it, drop its "
                "replication slot")};
  }
  return {Code::kPrecondition,
          Msg("the database {} has a canary that this log never had, so it may be another office's",
              {inspection.place}),
          Msg("check the database and --log; only if it is this office's: DELETE FROM "
              "kembar.canary")};
}

Status CheckDatabaseToRepair(history::LogReader* log, postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const TargetInspection inspection, InspectConnected(log, connection));
  return inspection.target_office == TargetOffice::kAnotherOffice ? DatabaseRefusal(inspection)
                                                                  : Status();
}

Status CheckDatabaseToRepair(history::LogReader* log, const std::string& dsn) {
  ASSIGN_OR_RETURN(const auto connection, postgres::OpenForOperator(dsn));
  return CheckDatabaseToRepair(log, connection.get());
}

}  // namespace kembar::common
