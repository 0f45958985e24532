// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/guard.h"

#include <fmt/core.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <thread>
#include <utility>

#include "node/service/files.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/base/time.h"
#include "tools/agent/base/log_client.h"
#include "tools/agent/base/reporter.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/agent/postgres/server/fatal_settings.h"
#include "tools/agent/postgres/server/last_known.h"
#include "tools/agent/postgres/server/publish.h"
#include "tools/common/postgres/access_facts.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/postgres/publication_note.h"

namespace kembar::agent {
namespace {

using postgres::Connection;
using postgres::Rows;
using postgres::Text;

constexpr std::chrono::seconds kWatchEvery{2};
constexpr int kProbesBetweenPings = 3;
constexpr client::Millis kProbeAgain{500};  // while a session waits
constexpr int64_t kLetGoAfterMs = 1'000;
constexpr int64_t kSettingsEveryMs = 30'000;
constexpr int64_t kBlindAfterMs = 4'000;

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

Status ReadKembarSlots(Connection* connection, const common::PostgresConfig& config,
                       ServerFacts* facts) {
  ASSIGN_OR_RETURN(const auto slots, postgres::ReadSlots(connection));
  for (const postgres::Slot& slot : slots) {
    if (!IsOwn(slot, {config.slot}) || (slot.temporary && !slot.here)) continue;
    const bool streamed = slot.here && slot.name == config.slot;
    facts->slots.push_back({slot.name, slot.database, streamed || slot.temporary, slot.active(),
                            slot.retained_bytes()});
    if (streamed) facts->confirmed = slot.confirmed;
  }
  return {};
}

// An empty `why` removes the note.
Status NoteGivenUp(Connection* connection, const common::PostgresConfig& config,
                   const std::string& why) {
  ASSIGN_OR_RETURN(postgres::PublicationNote note,
                   postgres::ReadPublicationNote(connection, config.publication));
  note.given_up = why;
  return connection->Execute(postgres::CommentStatement(config.publication, note));
}

Status GiveUpSlot(Connection* connection, const common::PostgresConfig& config,
                  const KembarSlot& slot, ServerFacts* facts) {
  RETURN_IF_ERROR(postgres::DropSlot(connection, slot.name, {config.slot}, {.end = slot.own})
                      .status()
                      .Prepend(Msg("give up slot {}", {slot.name})));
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
Status RemoveHarm(Connection* connection, const common::PostgresConfig& config,
                  ServerFacts* facts) {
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

// Ends reading sessions of the agent. Cancelling would not do: the server ignores that while it
// waits to send rows, and CREATE INDEX CONCURRENTLY waits for the snapshot itself. Every role may
// end its own sessions.
Status LetGo(Connection* connection, const common::PostgresConfig& config,
             const std::vector<std::string>& readers) {
  for (const std::string& reader : readers) {
    LogInfo("source={} a statement waits for the agent, so it lets go and reads on later",
            config.Source());
    RETURN_IF_ERROR(connection->Execute("SELECT pg_terminate_backend($1)", {reader}));
  }
  return {};
}

// A "smart" shutdown lets nobody in, and waits until all clients have gone. The capture goes on
// while the application works, because its commits may wait for the agent.
Result<bool> ShutdownWaitsForAgent(Connection* connection, const common::PostgresConfig& config) {
  ASSIGN_OR_RETURN(const auto sessions, postgres::ReadSessions(connection));
  const postgres::OwnNames own = postgres::NamesOfSelf(config.application_name, sessions);
  const auto is_other_client = [&own](const postgres::Session& session) {
    return session.has_login && !session.is_sender && !IsOwn(session, own);
  };
  return std::ranges::none_of(sessions, is_other_client) &&
         postgres::RejectsEverybody(SourceDatabase(config).Options("watch"));
}

// The disk must be guarded even if the settings cannot be read.
std::vector<FatalSetting> FatalSettingsOrNone(Connection* connection,
                                              const common::PostgresConfig& config) {
  const Result<std::vector<FatalSetting>> fatal = ReadFatalSettings(connection);
  if (fatal.ok()) return *fatal;
  LogWarning("source={} cannot read the settings: {}", config.Source(), fatal.status().ToString());
  return {};
}

// Replaces the alarms about harm among those that the log has of this capture.
Status ReportHarm(const common::AgentConfig& config, std::vector<Alarm> alarms) {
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

// The log's item belongs to an agent that may still write it. So beside one, only the nodes are
// notified.
void RaiseHarmAlarms(const common::AgentConfig& config, std::vector<Alarm> alarms,
                     bool agent_may_run) {
  const Status tls = UseTls(config.tls);
  if (tls.ok() && !agent_may_run) {
    const Status reported = ReportHarm(config, alarms);
    if (reported.ok()) alarms.clear();
    if (!reported.ok()) LogWarning("cannot write the alarms to the log: {}", reported.ToString());
  }
  const Status raised = tls.ok() ? RaiseAtNodes(config, config.postgres->Source(), alarms) : tls;
  if (!raised.ok()) LogWarning("cannot tell any node of the alarms: {}", raised.ToString());
}

// While commits wait for the agent, each canary is a transaction in the log.
Status RaiseWithoutProbe(const common::AgentConfig& config) {
  constexpr int64_t kUsualCanaryS = 30;
  const common::PostgresConfig& source = *config.postgres;
  RETURN_IF_ERROR(UseTls(config.tls));
  ASSIGN_OR_RETURN(const LastKnown known, ReadLastKnown(config));
  const int64_t canary_s = source.canary_every_s > 0 ? source.canary_every_s : kUsualCanaryS;
  if ((WallUs() - known.transaction_us) / 1'000 < canary_s * 1'000 + kStallMs) return {};
  const std::vector<Alarm> alarms =
      StallAlarmsWithoutProbe(known.standby_names, source.application_name);
  for (const Alarm& alarm : alarms) LogWarning("source={} {}", source.Source(), AlarmText(alarm));
  return alarms.empty() ? Status() : RaiseAtNodes(config, source.Source(), alarms);
}

// Looks until the answer is sure. An agent that is frozen keeps its locks, so its readers are
// ended.
Result<WaitSample> ProbeUntilSure(const common::PostgresConfig& config,
                                  GuardConnection* guard_connection,
                                  StallDetector* stall_detector) {
  const client::Deadline deadline = client::Deadline::After(client::Millis(3 * kStallMs));
  while (true) {
    ASSIGN_OR_RETURN(WaitSample sample, guard_connection->Probe());
    stall_detector->Take(sample, MonoMs());
    const Status freed = LetGo(guard_connection->connection(), config,
                               stall_detector->ReadersInTheWay(kLetGoAfterMs));
    if (!freed.ok()) LogError("source={} {}", config.Source(), freed.ToString());
    RETURN_IF_ERROR(guard_connection->Rest());
    if (stall_detector->sure_ms() || deadline.expired()) return sample;
    client::WaitUnlessStopped({}, std::chrono::steady_clock::now() + kProbeAgain);
  }
}

}  // namespace

Result<ServerFacts> ReadServerFacts(Connection* connection, const common::PostgresConfig& config) {
  ASSIGN_OR_RETURN(
      const Rows rows,
      connection->QueryOften(
          "SELECT current_setting('synchronous_standby_names'), pg_current_wal_lsn(),"
          " current_setting('max_slot_wal_keep_size', true) <> '-1',"
          " inet_client_addr() IS NOT DISTINCT FROM inet_server_addr()"
          " OR inet_server_addr() << '127.0.0.0/8',"
          " (SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = $1)",
          {config.publication}));
  const std::vector<postgres::Value>& row = rows.at(0);
  ServerFacts facts;
  facts.version = connection->server_version();
  facts.standby_names = Text(row[0]);
  ASSIGN_OR_RETURN(facts.written, capture::ParseLsn(Text(row[1])));
  facts.limits_wal = row[2] == "t";
  if (!config.wal_dir.empty()) {
    facts.disk = MeasureDirectory(config.wal_dir);
  } else if (row[3] == "t") {
    // Only the right to see it can change while the server runs.
    ASSIGN_OR_RETURN(const Rows data,
                     connection->QueryDefinitions(
                         "SELECT setting FROM pg_settings WHERE name = 'data_directory'"));
    if (!data.empty()) facts.disk = MeasureWalDisk(Text(data[0][0]) + "/pg_wal");
  }
  facts.given_up = postgres::ParsePublicationNote(Text(row[4])).given_up;
  RETURN_IF_ERROR(ReadKembarSlots(connection, config, &facts));
  ASSIGN_OR_RETURN(facts.failing, ReadFailingTables(connection, config));
  return facts;
}

void ServerWatch::Run(const std::stop_token& stop, const Hooks& hooks) {
  // A probe may hang in a login, so this has a thread of its own.
  const std::jthread blind(std::bind_front(&ServerWatch::CancelReadsWhenBlind, this));
  std::string last_message;
  const auto next = [this] {
    return std::chrono::steady_clock::now() + (reader_in_the_way_ ? kProbeAgain : kWatchEvery);
  };
  do {
    const Status watched = Watch(hooks);
    if (std::exchange(last_message, watched.message()) != watched.message() && !watched.ok()) {
      LogWarning("source={} the server is not watched: {}", config_.Source(), watched.ToString());
    }
  } while (client::WaitUnlessStopped(stop, next()));
  guard_connection_.Leave();
}

Status ServerWatch::Watch(const Hooks& hooks) {
  const Result<WaitSample> sample = Probe();
  // The words of a refusal may be in any language, so the server is asked.
  bool shuts_down = !sample.ok() && guard_connection_.is_outside() &&
                    postgres::RejectsEverybody(SourceDatabase(config_).Options("watch"));
  if (sample.ok() && !sample->catalog_locked && ++probes_ % kProbesBetweenPings == 0) {
    ASSIGN_OR_RETURN(shuts_down, ShutdownWaitsForAgent(guard_connection_.connection(), config_));
  }
  if (shuts_down) {
    guard_connection_.Leave();
    hooks.on_shutdown();
    return {Code::kUnavailable, kServerShutsDown};
  }
  RETURN_IF_ERROR(guard_connection_.trouble());
  return Guard(*sample, hooks);
}

Result<WaitSample> ServerWatch::Probe() {
  {
    const MutexLock lock(&mutex_);
    stall_detector_.NoteAsking(MonoMs());
  }
  Result<WaitSample> sample = guard_connection_.Probe();
  std::vector<std::string> readers;
  {
    const MutexLock lock(&mutex_);
    const bool down = sample.status().cause() == Cause::kServerDown;
    if (down) {
      stall_detector_.NoteDown(MonoMs());
      seen_.facts.fatal_settings.clear();
    }
    if (sample.ok()) stall_detector_.Take(*sample, MonoMs());
    // A role that may never look must still be able to copy.
    if (sample.ok() || down || sample.status().code() == Code::kInvalid) {
      last_answer_ms_ = MonoMs();
      if (readers_.stop_requested()) readers_ = {};
    }
    reader_in_the_way_ = sample.ok() && !stall_detector_.ReadersInTheWay(0).empty();
    if (sample.ok()) readers = stall_detector_.ReadersInTheWay(kLetGoAfterMs);
  }
  cancelled_reads_ += readers.size();
  const Status freed = LetGo(guard_connection_.connection(), config_, readers);
  if (!freed.ok()) LogError("source={} {}", config_.Source(), freed.ToString());
  return sample;
}

Status ServerWatch::Guard(const WaitSample& sample, const Hooks& hooks) {
  Connection* const connection = guard_connection_.connection();
  ASSIGN_OR_RETURN(ServerFacts facts, ReadServerFacts(connection, config_));
  if (MonoMs() >= settings_due_ms_ || !fatal_settings_.empty()) {
    settings_due_ms_ = MonoMs() + kSettingsEveryMs;
    fatal_settings_ = FatalSettingsOrNone(connection, config_);
  }
  facts.fatal_settings = fatal_settings_;
  // The alarm outlasts the new copy, because it can reach the log only when the link is back.
  if (facts.given_up.empty() || !sample.streams || !hooks.is_copied()) uncopied_ms_ = MonoMs();
  const bool reported = MonoMs() - uncopied_ms_ >= 2 * config_.lag_warn_s * 1'000;
  Status status = reported ? NoteGivenUp(connection, config_, "") : Status::Ok();
  const size_t failing = facts.failing.size();
  if (Status removed = RemoveHarm(connection, config_, &facts); !removed.ok()) status = removed;
  if (facts.failing.size() < failing) hooks.on_unpublished();
  if (!status.ok()) LogError("source={} {}", config_.Source(), status.ToString());
  const MutexLock lock(&mutex_);
  seen_.facts = std::move(facts);
  seen_.time_us = WallUs();
  return {};
}

void ServerWatch::CancelReadsWhenBlind(const std::stop_token& stop) {
  client::Millis left(0);
  while (client::WaitUnlessStopped(
      stop, std::chrono::steady_clock::now() + std::max(left, kProbeAgain))) {
    const MutexLock lock(&mutex_);
    left = client::Millis(last_answer_ms_ + kBlindAfterMs - MonoMs());
    if (left.count() > 0 || readers_.stop_requested()) continue;
    LogInfo("source={} the watch is blind, so all readers let go", config_.Source());
    ++cancelled_reads_;
    readers_.request_stop();
  }
}

ServerWatch::Seen ServerWatch::seen() {
  const MutexLock lock(&mutex_);
  seen_.facts.stall_alarms = stall_detector_.Alarms(MonoMs(), moved_ms_);
  seen_.sure_ms = stall_detector_.sure_ms();
  return seen_;
}

void ServerWatch::Recall(const std::string& standby_names) {
  const MutexLock lock(&mutex_);
  stall_detector_.Recall(standby_names);
}

std::stop_token ServerWatch::ForReader() const {
  const MutexLock lock(&mutex_);
  return readers_.get_token();
}

Status GuardOnce(const common::AgentConfig& config) {
  if (!config.postgres) return {};
  const common::PostgresConfig& source = *config.postgres;
  GuardConnection guard_connection(source, GuardConnection::Kind::kOnce);
  StallDetector stall_detector(source.application_name);
  const Result<WaitSample> sample = ProbeUntilSure(source, &guard_connection, &stall_detector);
  if (!sample.ok() && sample.status().cause() != Cause::kServerDown) {
    const Status reported = RaiseWithoutProbe(config);
    if (!reported.ok()) LogWarning("cannot tell whether commits wait: {}", reported.ToString());
  }
  RETURN_IF_ERROR(sample.status());
  ServerFacts facts;
  const Status read = guard_connection.Ask([&](Connection* connection) -> Status {
    ASSIGN_OR_RETURN(facts, ReadServerFacts(connection, source));
    facts.fatal_settings = FatalSettingsOrNone(connection, source);
    return {};
  });
  const Status removed =
      read.ok() ? RemoveHarm(guard_connection.connection(), source, &facts) : read;
  const Status committed = guard_connection.Rest();
  facts.stall_alarms = stall_detector.Alarms(MonoMs(), MonoMs());
  const std::vector<Alarm> alarms = HarmAlarms(facts, source);
  for (const Alarm& alarm : alarms) LogWarning("source={} {}", source.Source(), AlarmText(alarm));
  // An agent that probes raises these itself. Incomplete facts must not replace the log's alarms.
  if (!sample->agent_probes) RaiseHarmAlarms(config, alarms, sample->agent_runs || !read.ok());
  for (const Status& status : {committed, removed, guard_connection.trouble()})
    RETURN_IF_ERROR(status);
  for (const KembarSlot& slot : facts.slots) {
    if ((!slot.own && slot.active) || !FillsDisk(slot, facts, source)) continue;
    return {Code::kFull,
            Msg("the WAL of slot {} fills the server's disk, but the slot stays, because {}",
                {slot.name, source.guard ? Msg("synchronous commits may wait for it")
                                         : Msg("postgres.guard is false")}),
            Msg("free up space on that disk; or, only if the agent cannot return in time, let the "
                "guard give up the slot: {}",
                {source.guard ? UnblockCommitsHint(postgres::PlaceOfDsn(source.dsn))
                              : Msg("set postgres.guard = true")})};
  }
  return {};
}

}  // namespace kembar::agent
