// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/setup_checks.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/service/clock.h"
#include "node/service/disk.h"
#include "replicator/base/postgres_command.h"
#include "replicator/schema/writer.h"
#include "tools/agent/postgres/server/commit_checks.h"
#include "tools/agent/postgres/server/fatal_settings.h"
#include "tools/agent/postgres/server/guard.h"
#include "tools/agent/postgres/server/publish.h"
#include "tools/common/sql/sql.h"
#include "tools/common/target/evidence.h"
#include "tools/common/target/identity.h"

namespace kembar::agent {
namespace {

// Asks the log what the running agent says of its sessions. A report may be a few seconds old, so
// an agent that has just recovered gets the time to take it back.
Status CheckRunningCapture(const common::PostgresConfig& source, SourceDatabase* database,
                           LogClient* log) {
  const client::Deadline deadline = client::Deadline::After(client::Millis(5'000));
  while (true) {
    ASSIGN_OR_RETURN(const auto trouble_item,
                     log->Get(kNoPackage, kTroublePrefix + source.Source()));
    const std::vector<Alarm> alarms = DecodeTrouble(trouble_item.value_or("[]"), source.Source());
    const auto fails = std::ranges::find_if(alarms, [](const Alarm& alarm) {
      return alarm.condition == Condition::kCaptureFails ||
             alarm.condition == Condition::kCaptureBlocked;
    });
    if (fails == alarms.end()) return {};
    ASSIGN_OR_RETURN(const WaitSample server, ReadWaits(database->connection(), source));
    if (!server.agent_runs) return {};
    if (deadline.expired())
      return Status(Code::kPrecondition, AlarmMsg(*fails), Msg("journalctl -u kembar-agent"))
          .Because(fails->cause);
    client::WaitUnlessStopped({}, deadline.Within(client::Millis(500)).when());
  }
}

// A command is the fix only if it can be typed on this server.
Status WithNewSettings(const Status& fault, const std::string& place,
                       std::vector<std::string> statements) {
  statements.emplace_back("SELECT pg_reload_conf()");
  return RemoteHostOf(place).empty() ? fault.Fix(PsqlCommand(place, statements))
                                     : fault.WithHint(PsqlHint(place, statements));
}

Status UnlimitedWal(const ServerFacts& facts, const std::string& place) {
  const Status fault(
      Code::kPrecondition,
      Msg("while this agent is down, the server keeps WAL for it until its disk is full"));
  const std::string set =
      "ALTER SYSTEM SET max_slot_wal_keep_size = " +
      postgres::QuoteLiteral(facts.disk ? postgres::WalLimitFor(facts.disk->free_bytes) : "SIZE");
  if (facts.disk) return WithNewSettings(fault, place, {set});
  return fault.WithHint(
      Msg("for SIZE, write half of the free space on the disk of pg_wal, in MB or GB: {}",
          {PsqlHint(place, {set, "SELECT pg_reload_conf()"})}));
}

Status CheckNextStart(postgres::Connection* connection) {
  ASSIGN_OR_RETURN(const std::vector<FatalSetting> fatal, ReadFatalSettings(connection));
  if (fatal.empty()) return {};
  std::vector<std::string> statements;
  statements.reserve(fatal.size());
  for (const FatalSetting& one : fatal)
    statements.push_back("ALTER SYSTEM SET " + one.name + " = " + one.running_value);
  return WithNewSettings(
      {Code::kPrecondition, AlarmMsg({Condition::kRestartWillFail, {fatal.front().name}})},
      connection->where(), statements);
}

// Says what protects the server's disk while the slot is not read.
CheckResult CheckSpaceForWal(const ServerFacts& facts, const common::PostgresConfig& config,
                             const std::string& place) {
  CheckResult check{.what = Msg("disk space for WAL").English(), .result = {}};
  for (const Alarm& alarm : HarmAlarms(facts, config)) {
    if (alarm.condition != Condition::kWalFillsDisk) continue;
    check.result = {Code::kFull, AlarmMsg(alarm), AdviceOf(alarm)};
    return check;
  }
  if (!config.wal_dir.empty() && !facts.disk) {
    const Status why = MeasureDisk(config.wal_dir).status();  // it names the directory
    check.result = {Code::kInvalid,
                    Msg("postgres.wal_dir cannot be measured: {}",
                        {why.ok() ? Msg::Plain(config.wal_dir) : why.what()}),
                    Msg("name a directory on the disk of pg_wal that the agent's user can reach")};
  }
  if (facts.limits_wal || !check.result.ok()) return check;
  if (facts.version >= postgres::kFirstVersionWithWalLimit) {
    check.result = UnlimitedWal(facts, place);
    return check;
  }
  const Msg no_limit = Msg("PostgreSQL {} has no limit for the WAL that it keeps for this agent",
                           {facts.version / 10'000});
  if (!config.guard) {
    check.result = {Code::kPrecondition, Msg("{}, and postgres.guard is false", {no_limit}),
                    Msg("set postgres.guard = true")};
    return check;
  }
  Msg when;
  if (facts.disk)
    when = Msg("when less than {} MiB are free in {}",
               {FreeSpaceLimit(*facts.disk, config) >> 20, facts.disk->measured});
  if (const uint64_t limit = KeptWalLimit(facts, config); limit > 0) {
    when = facts.disk ? Msg("{}, or when it keeps {} MiB", {when, limit >> 20})
                      : Msg("(the free space cannot be measured from here) when it keeps {} MiB",
                            {limit >> 20});
  }
  Msg hint = Msg("kembar-guard.timer must run: systemctl is-active kembar-guard.timer");
  if (!facts.disk || !facts.disk->certain) {
    hint =
        Msg("{}; and set postgres.wal_dir to a directory on the disk of pg_wal, or "
            "postgres.retained_wal_max to half of the free space there",
            {hint});
  }
  check.warning = {Code::kPrecondition,
                   Msg("{}, so the guard gives up the slot {}", {no_limit, when}), hint};
  return check;
}

Status CheckLeftBehind(const ServerFacts& facts, const std::string& place) {
  for (const KembarSlot& slot : facts.slots) {
    if (!slot.IsLeftBehind()) continue;
    return {Code::kPrecondition,
            Msg("no agent reads slot {} of database {}, and it keeps {} MiB of WAL",
                {slot.name, slot.database, slot.retained_bytes >> 20}),
            Msg("start its agent; or if that capture has ended: {}",
                {common::DropSlotHint(place, slot.name)})};
  }
  return {};
}

CheckResult CheckStatements(const ServerFacts& facts, const common::PostgresConfig& config,
                            SourceDatabase* database) {
  CheckResult check{.what = "statements", .result = {}};
  if (!facts.failing.empty()) {
    const std::string statement = UnpublishStatement(config, facts.failing.front());
    check.result = {Code::kPrecondition,
                    Msg("the server refuses updates and deletes in {}", {NamesText(facts.failing)}),
                    PsqlHint(database->connection()->where(), {statement}, /*in_database=*/true)};
    return check;
  }
  const Result<TableInventory> inventory = ReadInventory(database->connection(), config);
  check.result = inventory.status();
  if (!inventory.ok()) return check;
  std::vector<std::string> left_out;
  for (const auto& [table, why] : inventory->refused) {
    if (std::ranges::count(inventory->without_identity, table) > 0) continue;
    left_out.push_back(table.Display() + " (" + why + ")");
  }
  Msg advice =
      Msg("give each a primary key of ordinary columns and REPLICA IDENTITY DEFAULT, or name it in "
          "postgres.exclude");
  if (!inventory->unlogged.empty()) {
    const Msg set_logged =
        Msg("change each unlogged table with ALTER TABLE NAME SET LOGGED, or name it in "
            "postgres.exclude");
    advice =
        left_out.empty() ? set_logged : Msg("{}. For the other tables: {}", {set_logged, advice});
  }
  for (const TableName& table : inventory->unlogged) {
    left_out.push_back(table.Display() + " (" + Msg("it is unlogged").English() + ")");
  }
  if (left_out.empty()) return check;
  check.warning = {
      Code::kPrecondition,
      Msg("these tables are not captured, so that the application can still change them: {}",
          {sql::NamesText(left_out)}),
      advice};
  return check;
}

}  // namespace

Status CheckStart(const common::AgentConfig& config, SourceDatabase* database, LogClient* log) {
  const common::PostgresConfig& source = *config.postgres;
  ASSIGN_OR_RETURN(const auto stream,
                   postgres::ReplicationStream::Open(database->Options("check")));
  ASSIGN_OR_RETURN(const postgres::SystemIdentity server, stream->IdentifySystem());
  if (log != nullptr) {
    ASSIGN_OR_RETURN(const auto recorded, log->Get(kNoPackage, kIdentityPrefix + source.Source()));
    bool moving = false;
    RETURN_IF_ERROR(log->Read([&](history::LogReader* reader, const v1::AsOf&) -> Status {
      ASSIGN_OR_RETURN(const WriterItems writer, common::ReadWriterItems(reader, source.Source()));
      moving = writer.IsMoving(WallUs());
      return {};
    }));
    if (recorded && !moving) {
      const postgres::SystemIdentity known = common::DecodeIdentity(*recorded);
      if (Status same = common::CheckSameDatabase(source.Source(), known, server); !same.ok()) {
        const Result<common::StartFacts> facts =
            log->CompareWith(source, database->connection(), known, server);
        if (!facts.ok() || !common::IsSuccessor(*facts)) return database->ExplainOther(same);
      }
    }
    ASSIGN_OR_RETURN(const SourceCursor cursor, log->ReadCursor());
    const bool captured_before = cursor.marker.lsn != 0;
    RETURN_IF_ERROR(database->ReadPublication(/*ours=*/captured_before).status());
    if (captured_before && !moving) RETURN_IF_ERROR(database->CheckNotEmptied());
  }
  RETURN_IF_ERROR(database->CheckKeys());
  RETURN_IF_ERROR(database->ReadSlot().status());
  return log != nullptr ? CheckRunningCapture(source, database, log) : Status::Ok();
}

std::vector<CheckResult> CheckCapture(const common::AgentConfig& config, SourceDatabase* database) {
  const common::PostgresConfig& source = *config.postgres;
  std::vector<CheckResult> checks = {
      {"pg_dump", postgres::FindPgDump(database->connection()->server_version()).status()}};
  const Result<ServerFacts> facts = ReadServerFacts(database->connection(), source);
  if (!facts.ok()) {
    checks.push_back({Msg("disk space for WAL").English(), facts.status()});
    return checks;
  }
  const std::string& place = database->connection()->where();
  checks.push_back(CheckSpaceForWal(*facts, source, place));
  if (Status next = CheckNextStart(database->connection()); !next.ok())
    checks.push_back({Msg("next start").English(), std::move(next)});
  checks.push_back({Msg("other slots").English(), CheckLeftBehind(*facts, place)});
  checks.append_range(CheckCommits(database->connection(), source));
  checks.push_back(CheckStatements(*facts, source, database));
  return checks;
}

}  // namespace kembar::agent
