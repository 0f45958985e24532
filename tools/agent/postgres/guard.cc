// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/guard.h"

#include <fmt/core.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <utility>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/log.h"
#include "replicator/base/time.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/log_client.h"
#include "tools/agent/postgres/publish.h"
#include "tools/agent/reporter.h"
#include "tools/postgres/publication_note.h"

namespace kembar::agent {
namespace {

using postgres::Connection;
using postgres::Rows;
using postgres::Text;

constexpr std::chrono::seconds kWatchEvery{2};
constexpr int kLooksBetweenPings = 3;
constexpr int64_t kStalledAfterNs = 10'000'000'000;

std::optional<WalDisk> MeasureDirectory(const std::string& directory) {
  struct statvfs disk {};
  if (::statvfs(directory.c_str(), &disk) != 0) return std::nullopt;
  return WalDisk{.measured = directory,
                 .total_bytes = uint64_t{disk.f_blocks} * disk.f_frsize,
                 .free_bytes = uint64_t{disk.f_bavail} * disk.f_frsize};
}

// Only the user postgres may enter the server's directory. So this measures the nearest directory
// above it that can be reached, unless another disk is mounted in between.
std::optional<WalDisk> MeasureWalDisk(const std::filesystem::path& wal) {
  std::filesystem::path above = wal;
  std::optional<WalDisk> disk;
  while (!(disk = MeasureDirectory(above))) {
    if (errno != EACCES || !above.has_relative_path()) return std::nullopt;
    above = above.parent_path();
  }
  if (above == wal) return disk;
  disk->certain = false;
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(above, error);
  std::istringstream file(ContentOrNothing("/proc/self/mountinfo"));
  const std::string mounts(std::istreambuf_iterator<char>(file), {});
  if (error || !IsOnDiskOf(mounts, real, real / wal.lexically_relative(above))) return std::nullopt;
  return disk;
}

Status ReadKembarSlots(Connection* connection, const PostgresConfig& config, ServerFacts* facts) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          "SELECT slot_name, database, database = current_database(), temporary, active_pid,"
          " pg_wal_lsn_diff(pg_current_wal_lsn(), restart_lsn)::bigint, confirmed_flush_lsn"
          " FROM pg_replication_slots WHERE plugin = 'pgoutput' ORDER BY 1"));
  for (const auto& row : rows) {
    const std::string& name = Text(row[0]);
    const bool streamed = row[2] == "t" && name == config.slot;
    const bool temporary = row[3] == "t";
    const bool own = streamed || (row[2] == "t" && temporary && IsSnapshotSlot(config, name));
    if (!own && (temporary || (name != config.slot && !name.starts_with("kembar_")))) continue;
    facts->slots.push_back({name, Text(row[1]), own, row[4].has_value(), postgres::Number(row[5])});
    if (!streamed) continue;
    facts->streams = row[4].has_value();
    if (const auto lsn = capture::ParseLsn(Text(row[6])); lsn.ok()) facts->confirmed = *lsn;
    if (!facts->streams || facts->standby_names.empty()) continue;
    ASSIGN_OR_RETURN(
        const postgres::Value lock,
        connection->QueryValue("SELECT relation::regclass || ', which session ' ||"
                               " array_to_string(pg_blocking_pids(pid), ' and ') || ' holds'"
                               " FROM pg_locks WHERE pid = $1::int AND NOT granted",
                               {Text(row[4])}));
    facts->lock = Text(lock);
  }
  return {};
}

// The server refuses to update or delete rows of a published table that has no replica identity.
// From version 18 on, it also refuses if a generated column belongs to that identity.
Result<std::vector<TableName>> ReadFailingTables(Connection* connection,
                                                 const PostgresConfig& config) {
  const std::string generated =
      std::string("SELECT FROM pg_attribute WHERE attrelid = c.oid AND NOT attisdropped AND ") +
      (connection->server_version() >= kVersionGeneratedIdentity ? "attgenerated <> ''" : "false");
  const std::string sql =
      "SELECT nspname, relname FROM pg_publication p JOIN pg_publication_rel ON prpubid = p.oid"
      " JOIN pg_class c ON c.oid = prrelid JOIN pg_namespace n ON n.oid = relnamespace"
      " WHERE pubname = $1 AND pubinsert AND pubupdate AND pubdelete AND relkind = 'r'"
      " AND CASE relreplident WHEN 'n' THEN true WHEN 'f' THEN EXISTS (" +
      generated +
      ") ELSE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisvalid"
      " AND indimmediate AND CASE relreplident WHEN 'd' THEN indisprimary ELSE indisreplident END"
      " AND NOT EXISTS (" +
      generated + " AND attnum = ANY ((indkey::int2[])[0:" +
      (connection->server_version() >= kVersionGeneratedIdentity ? "indnkeyatts" : "indnatts") +
      " - 1]))) END ORDER BY 1, 2";
  ASSIGN_OR_RETURN(const Rows rows, connection->Query(sql, {config.publication}));
  std::vector<TableName> tables;
  tables.reserve(rows.size());
  for (const auto& row : rows) tables.push_back({Text(row[0]), Text(row[1])});
  return tables;
}

// A role may end its own sessions. The slot is free only when that session has gone.
Status DropKembarSlot(Connection* connection, const KembarSlot& slot) {
  constexpr int kTries = 50;
  const std::string of_slot = " FROM pg_replication_slots WHERE slot_name = $1";
  Status status;
  for (int i = 0; i < kTries; ++i) {
    if (slot.own) {
      RETURN_IF_ERROR(
          connection->Execute("SELECT pg_terminate_backend(active_pid)" + of_slot, {slot.name}));
    }
    status =
        connection->Execute("SELECT pg_drop_replication_slot(slot_name)" + of_slot, {slot.name});
    if (status.ok() || status.code() == Code::kNotFound) return {};
    if (connection->sqlstate() != "55006") break;
    RETURN_IF_ERROR(connection->Execute("SELECT pg_sleep(0.05)"));
  }
  return status;
}

// An empty `why` removes the note.
Status NoteGivenUp(Connection* connection, const PostgresConfig& config, const std::string& why) {
  ASSIGN_OR_RETURN(postgres::PublicationNote note,
                   postgres::ReadPublicationNote(connection, config.publication));
  note.given_up = why;
  return connection->Execute(postgres::CommentStatement(config.publication, note));
}

Status GiveUpSlot(Connection* connection, const PostgresConfig& config, const KembarSlot& slot,
                  ServerFacts* facts) {
  RETURN_IF_ERROR(DropKembarSlot(connection, slot).Prepend(Msg("give up slot {}", {slot.name})));
  std::erase_if(facts->slots, [&](const KembarSlot& one) { return one.name == slot.name; });
  facts->given_up = fmt::format("{} kept {} MiB of WAL at {}", slot.name, slot.retained_bytes >> 20,
                                JsonTime(WallUs()));
  if (facts->disk) {
    facts->given_up += fmt::format(", {} MiB were free", facts->disk->free_bytes >> 20);
  }
  LogError("source={} a slot was given up, so that the server's disk does not fill: {}",
           config.Source(), facts->given_up);
  const Status noted = NoteGivenUp(connection, config, facts->given_up);
  if (!noted.ok()) LogWarning("source={} {}", config.Source(), noted.ToString());
  return {};
}

// Removes the harm that it can, and takes it out of `facts`. One failure does not stop the rest.
Status RemoveHarm(Connection* connection, const PostgresConfig& config, ServerFacts* facts) {
  Status failure;
  for (const KembarSlot& slot : SlotsToGiveUp(*facts, config)) {
    if (Status status = GiveUpSlot(connection, config, slot, facts); !status.ok()) failure = status;
  }
  std::erase_if(facts->failing, [&](const TableName& table) {
    const Status status = connection->Execute(UnpublishStatement(config, table));
    LogWarning("source={} the server refuses to update {} while it is published: {}",
               config.Source(), table.Display(),
               status.ok() ? "it was taken out of the publication" : status.ToString());
    return status.ok() || status.code() == Code::kNotFound;
  });
  return failure;
}

// Ends the agent's reading sessions for which a statement has waited a second. Cancelling would not
// do: the server ignores that while it waits to send rows, and CREATE INDEX CONCURRENTLY waits for
// the snapshot itself. Every role may see these columns, and may end its own sessions.
Status LetGo(Connection* connection, const PostgresConfig& config, std::atomic<uint64_t>* count) {
  const std::string in_the_way =
      " FROM pg_stat_activity WHERE usename = session_user AND datname = current_database()"
      " AND application_name IN (left($1, 63), left($2, 63), $3) AND pid IN"
      " (SELECT pg_catalog.unnest(pg_blocking_pids(pid)) FROM pg_locks WHERE NOT granted)";
  const Database names(config);
  const std::string copy = names.Options("copy").application_name;
  const std::string snapshot = names.Options("snapshot").application_name;
  std::vector<postgres::ValueView> readers = {copy, snapshot, postgres::kSchemaReader};
  ASSIGN_OR_RETURN(const postgres::Value seen,
                   connection->QueryValue("SELECT array_agg(pid)" + in_the_way, readers));
  if (!seen) return {};
  RETURN_IF_ERROR(connection->Execute("SELECT pg_sleep(1)"));
  readers.emplace_back(*seen);
  ASSIGN_OR_RETURN(const Rows still,
                   connection->Query("SELECT pid" + in_the_way + " AND pid = ANY ($4)", readers));
  for (const auto& row : still) {
    if (count != nullptr) ++*count;
    LogInfo("source={} a statement waits for the agent, so it lets go and reads on later",
            config.Source());
    RETURN_IF_ERROR(connection->Execute("SELECT pg_terminate_backend($1)", {Text(row[0])}));
  }
  return {};
}

Result<std::unique_ptr<Connection>> OpenForGuard(const postgres::ConnectOptions& options) {
  ASSIGN_OR_RETURN(auto connection, Connection::Open(options));
  const std::string set = connection->in_transaction() ? "SET LOCAL " : "SET ";
  RETURN_IF_ERROR(
      connection->Execute(set + "synchronous_commit = 'local'; " + set + "lock_timeout = 200"));
  return connection;
}

// A "smart" shutdown lets nobody in, and waits until all clients have gone. The capture goes on
// while the application works, because its commits may wait for the agent. Every role may see these
// columns of each session.
Result<bool> ShutdownWaitsForAgent(Connection* connection, const PostgresConfig& config) {
  ASSIGN_OR_RETURN(
      const postgres::Value other,
      connection->QueryValue(
          "SELECT 1 FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL"
          " AND pid NOT IN (SELECT pid FROM pg_stat_replication) AND (usename <> session_user"
          " OR application_name !~ '^kembar-' AND strpos(application_name, left($1, 63)) <> 1) "
          "LIMIT 1",
          {config.application_name + "-"}));
  return !other && postgres::RejectsEverybody(Database(config).Options("watch"));
}

// Replaces the alarms about harm among those that the log has of this capture.
Status ReportHarm(const AgentConfig& config, std::vector<Alarm> alarms) {
  RETURN_IF_ERROR(UseTls(config.tls));
  LogClient log(config, "agent/" + config.name, client::Millis(3'000));
  RETURN_IF_ERROR(log.Connect());
  const std::string item = kTroublePrefix + config.postgres->Source();
  ASSIGN_OR_RETURN(const auto recorded, log.Get(kNoPackage, item));
  for (Alarm& alarm : alarms) alarm.since_us = WallUs();
  for (const Alarm& old : recorded ? DecodeTrouble(*recorded, "") : std::vector<Alarm>()) {
    const auto same = std::ranges::find(alarms, old.condition, &Alarm::condition);
    if (!IsHarm(old.condition)) {
      alarms.push_back(old);
    } else if (same != alarms.end()) {
      same->since_us = old.since_us;
    }
  }
  if (alarms.empty()) return recorded ? log.Append({DeleteDraft(item)}) : Status::Ok();
  std::string trouble = EncodeTrouble(WorstFirst(std::move(alarms)));
  return trouble == recorded ? Status::Ok() : log.Append({PutDraft(item, std::move(trouble))});
}

}  // namespace

// The agent refuses a pooler. But an earlier release may have made a slot through one.
Result<std::unique_ptr<Connection>> ConnectGuard(const PostgresConfig& config,
                                                 Status* database_trouble) {
  postgres::ConnectOptions options = Database(config).Options("guard");
  options.one_transaction_will_do = true;
  Result<std::unique_ptr<Connection>> connection = OpenForGuard(options);
  *database_trouble = connection.status();
  if (connection.ok()) return connection;
  // A database that was renamed still has its slot, and every database shows it.
  options.database = "postgres";
  connection = OpenForGuard(options);
  if (!connection.ok()) return *database_trouble;
  return connection;
}

Result<ServerFacts> ReadServerFacts(Connection* connection, const PostgresConfig& config) {
  const Database names(config);
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->Query(
          "SELECT current_setting('synchronous_standby_names'), pg_current_wal_lsn(),"
          " current_setting('max_slot_wal_keep_size', true) <> '-1',"
          " (SELECT setting FROM pg_settings WHERE name = 'data_directory'),"
          " inet_client_addr() IS NOT DISTINCT FROM inet_server_addr()"
          " OR inet_server_addr() << '127.0.0.0/8',"
          " (SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = $1),"
          " EXISTS (SELECT FROM pg_stat_activity WHERE application_name = left($2, 63)),"
          " EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')",
          {config.publication, names.Options("watch").application_name}));
  const std::vector<postgres::Value>& row = rows.at(0);
  ServerFacts facts;
  facts.version = connection->server_version();
  facts.standby_names = Text(row[0]);
  ASSIGN_OR_RETURN(facts.written, capture::ParseLsn(Text(row[1])));
  facts.limits_wal = row[2] == "t";
  if (!config.wal_dir.empty()) {
    facts.disk = MeasureDirectory(config.wal_dir);
  } else if (row[3] && row[4] == "t") {
    facts.disk = MeasureWalDisk(Text(row[3]) + "/pg_wal");
  }
  facts.given_up = postgres::ParsePublicationNote(Text(row[5])).given_up;
  facts.agent_runs = row[6] == "t";
  facts.commit_waits = row[7] == "t";
  RETURN_IF_ERROR(ReadKembarSlots(connection, config, &facts));
  ASSIGN_OR_RETURN(facts.failing, ReadFailingTables(connection, config));
  return facts;
}

void ServerWatch::Run(const std::stop_token& stop, const PostgresConfig& config,
                      const Hooks& hooks) {
  std::string said;
  do {
    const Status ended = WatchUntilFailure(stop, config, hooks);
    if (ended.code() == Code::kUnavailable && !stop.stop_requested() &&
        postgres::RejectsEverybody(Database(config).Options("watch"))) {
      hooks.on_shutdown();
    }
    if (!ended.ok() && std::exchange(said, ended.message()) != ended.message()) {
      LogWarning("source={} the server is not watched: {}", config.Source(), ended.ToString());
    }
  } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kWatchEvery));
}

Status ServerWatch::WatchUntilFailure(const std::stop_token& stop, const PostgresConfig& config,
                                      const Hooks& hooks) {
  ASSIGN_OR_RETURN(const auto connection, OpenForGuard(Database(config).Options("watch")));
  std::optional<Lsn> awaited;  // what was confirmed at the last look, if the server was ahead
  int64_t moved_ns = MonoNs();
  int64_t uncopied_ns = MonoNs();
  uint64_t looks = 0;
  do {
    if (++looks % kLooksBetweenPings == 0) {
      ASSIGN_OR_RETURN(const bool awaited_to_go, ShutdownWaitsForAgent(connection.get(), config));
      if (awaited_to_go) return {Code::kUnavailable, kServerShutsDown};
    }
    if (Status freed = LetGo(connection.get(), config, &let_go_); !freed.ok()) {
      if (connection->is_lost()) return freed;
      LogError("source={} {}", config.Source(), freed.ToString());
    }
    ASSIGN_OR_RETURN(ServerFacts facts, ReadServerFacts(connection.get(), config));
    if (awaited != facts.confirmed) moved_ns = MonoNs();
    awaited = facts.confirmed < facts.written ? std::optional(facts.confirmed) : std::nullopt;
    facts.stalled = awaited && MonoNs() - moved_ns >= kStalledAfterNs;
    // The alarm outlasts the new copy, because it can reach the log only when the line is back.
    if (facts.given_up.empty() || !facts.streams || !hooks.is_copied()) uncopied_ns = MonoNs();
    const bool told = MonoNs() - uncopied_ns >= 2 * config.lag_warn_s * 1'000'000'000;
    Status status = told ? NoteGivenUp(connection.get(), config, "") : Status::Ok();
    const size_t failing = facts.failing.size();
    if (Status removed = RemoveHarm(connection.get(), config, &facts); !removed.ok()) {
      status = removed;
    }
    if (facts.failing.size() < failing) hooks.on_unpublished();
    if (!status.ok()) LogError("source={} {}", config.Source(), status.ToString());
    const MutexLock lock(&mutex_);
    seen_ = {std::move(facts), WallUs()};
  } while (client::WaitUnlessStopped(stop, std::chrono::steady_clock::now() + kWatchEvery));
  return {};
}

Status GuardOnce(const AgentConfig& config) {
  if (!config.postgres) return {};
  const PostgresConfig& source = *config.postgres;
  Status failure;
  ASSIGN_OR_RETURN(const auto connection, ConnectGuard(source, &failure));
  ASSIGN_OR_RETURN(ServerFacts facts, ReadServerFacts(connection.get(), source));
  facts.stalled = !facts.streams && !facts.agent_runs;
  // An agent that is frozen keeps its locks. This comes first, because behind a pooler a note that
  // cannot be written ends the one transaction.
  if (Status freed = LetGo(connection.get(), source, nullptr); !freed.ok()) failure = freed;
  if (Status removed = RemoveHarm(connection.get(), source, &facts); !removed.ok()) {
    failure = removed;
  }
  if (connection->in_transaction()) RETURN_IF_ERROR(connection->Execute("COMMIT"));
  const std::vector<Alarm> alarms = HarmAlarms(facts, source);
  for (const Alarm& alarm : alarms) LogWarning("source={} {}", source.Source(), AlarmText(alarm));
  if (const Status told = facts.agent_runs ? Status::Ok() : ReportHarm(config, alarms);
      !told.ok()) {
    LogWarning("cannot write the alarms to the log: {}", told.ToString());
    const Status raised = RaiseAtNodes(config, source.Source(), alarms);
    if (!raised.ok()) LogWarning("cannot tell any node of them: {}", raised.ToString());
  }
  RETURN_IF_ERROR(failure);
  for (const KembarSlot& slot : facts.slots) {
    if ((!slot.own && slot.active) || !FillsDisk(slot, facts, source)) continue;
    return {Code::kFull,
            Msg("the WAL of slot {} fills the server's disk, but the slot stays, because {}",
                {slot.name,
                 source.guard ? Msg("commits may wait for it") : Msg("postgres.guard is false")}),
            Msg("make room on that disk; or to give up the slot: {}",
                {source.guard ? Msg(kReleaseCommits) : Msg("set postgres.guard = true")})};
  }
  return {};
}

}  // namespace kembar::agent
