// SPDX-License-Identifier: Apache-2.0
#include "tools/office/takeover/leave.h"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <map>
#include <set>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/cause.h"
#include "replicator/health/conditions/conditions.h"
#include "tools/common/postgres/local_login.h"
#include "tools/common/postgres/ownership.h"
#include "tools/common/postgres/standby_names.h"
#include "tools/common/settings/writer_instance.h"
#include "tools/common/target/handover.h"
#include "tools/office/rebuild/preflight.h"
#include "tools/office/site/installed_cluster.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/site_files.h"
#include "tools/office/site/this_server.h"
#include "tools/office/takeover/old_places.h"
#include "tools/office/takeover/takeover.h"

namespace kembar::office {
namespace {

// The ids of the alarms of an agent that is refused, replaced or stopped begin with this.
constexpr char kIdleAgentAlarms[] = "writer-";

// A DSN need not name all that the agent has found out.
bool IsOwnInstance(const WriterInstance& instance, const OwnSourceFacts& own) {
  const std::string server = own.is_database ? postgres::KeywordsOf(own.place)["host"] : "";
  return instance.machine == own.machine &&
         common::NameOnePlace(instance.place, own.place, own.is_database) &&
         (server.empty() || server == postgres::KeywordsOf(instance.place)["host"]);
}

// Whether the other agent may read the very database that this DSN names.
bool ReadsSameServer(const WriterInstance& other, const WriterInstance& self,
                     const std::string& dsn) {
  if (other.system == self.system)
    return IsOwnInstance(other, {.machine = other.machine, .place = dsn, .is_database = true});
  // A server on the network has many names.
  return !common::IsLocalDsn(dsn) || !common::IsLocalDsn(other.place);
}

OldPlaces PlacesOfAgent(const common::AgentFile& file, const std::string& site) {
  OldPlaces places{.site = site,
                   .connects = {[dsn = file.dsn] { return postgres::OpenForOperator(dsn); }}};
  if (file.config.postgres) places.database = {file.config.postgres->Source(), file.dsn};
  if (file.config.documents)
    places.folder = {file.config.documents->options.Source(), file.documents};
  return places;
}

// Whether this file was written or renamed after that time.
bool HasChangedSince(const std::string& path, int64_t time_us) {
  struct stat facts{};
  return ::stat(path.c_str(), &facts) == 0 &&
         facts.st_ctim.tv_sec * 1'000'000 + facts.st_ctim.tv_nsec / 1'000 > time_us;
}

// The keys of the alarms about late data, as the nodes raise them now.
std::set<std::string> LateDataAlarms(const client::Cluster& cluster) {
  std::set<std::string> keys;
  for (const client::NodeView& node : cluster.nodes()) {
    const client::NodeView now = node.reachable ? cluster.Ask(node.name) : node;
    for (const v1::Alarm& alarm : now.status.alarms()) {
      if (alarm.id() == InfoOf(Condition::kQuarantine).id) keys.insert(alarm.key());
    }
  }
  return keys;
}

// A node raises its alarm a moment after the record, and the next `acknowledge` must find it.
Result<TakeoverHistory> ExamineAndAwaitAlarm(const client::LogHandle& handle,
                                             const OldPlaces& places) {
  const std::set<std::string> known = LateDataAlarms(*handle.cluster());
  ASSIGN_OR_RETURN(TakeoverHistory late, ExamineOldPlaces(handle, places));
  const auto has_data = [](const auto& one) { return one.second.Amount() > 0; };
  if (std::ranges::none_of(late.finds, has_data)) return late;
  const client::Deadline give_up = client::Deadline::After(client::Millis(2'000));
  for (client::Backoff backoff; LateDataAlarms(*handle.cluster()) == known;) {
    if (!backoff.Wait(give_up)) break;
  }
  return late;
}

}  // namespace

client::LogHandle HandleOfAgent(const client::LogHandle& handle, const common::AgentFile& file) {
  return file.config.log.empty() || file.config.log == handle.options().log ||
                 file.config.log == handle.log()
             ? handle
             : handle.OfLog(file.config.log);
}

Result<std::unique_ptr<postgres::Connection>> ConnectToAgentsServer(const std::string& dsn,
                                                                    const std::string& database) {
  const std::optional<std::string> port = LocalPortOf(dsn);
  return port ? ConnectToLocal({database, *port}) : postgres::OpenForOperator(dsn);
}

Status CheckNoCommitWaits(postgres::Connection* connection, const common::PostgresConfig& config) {
  ASSIGN_OR_RETURN(const auto names,
                   postgres::ShowSetting(connection, "synchronous_standby_names"));
  if (!postgres::NamesStandby(names, config.application_name)) return {};
  return {Code::kPrecondition, Msg("synchronous commits of this PostgreSQL wait for the agent"),
          Msg("to end this: {}", {postgres::UnblockCommitsHint(connection->where())})};
}

Status StopOwnAgent(const std::string& config_dir, const client::Deadline& deadline) {
  if (config_dir == common::kConfigDir && HasSystemd())
    RETURN_IF_ERROR(RunToEnd({"systemctl", "disable", "--now", "kembar-agent"}));
  const std::string file = config_dir + "/agent.toml";
  const int process = DaemonProcess("kembar-agent", file);
  if (process != 0 && ::kill(process, SIGTERM) != 0) return SystemError(Msg("stop the agent"));
  for (client::Backoff backoff; DaemonRuns("kembar-agent", file);) {
    if (!backoff.Wait(deadline))
      return {Code::kTimeout, Msg("the agent has not stopped"), Msg("type the command again")};
  }
  return {};
}

Status RetireAgentFile(const std::string& config_dir, client::Audience* audience) {
  const std::string path = config_dir + "/agent.toml";
  const std::string retired = config_dir + "/" + kRetiredAgentFile;
  if (std::rename(path.c_str(), retired.c_str()) != 0) return SystemError(Msg("rename {}", {path}));
  audience->Note(Msg("The agent's configuration is kept as {}.", {retired}));
  return SyncDirectory(config_dir);
}

bool IsRecordedElsewhere(const WriterItems& items, const OwnSourceFacts& own, int64_t now_us) {
  if (!items.claim || own.writer_is_ours || items.IsMoving(now_us)) return false;
  // The "writer" is the one agent that may record the source. A hidden one that has read this very
  // place is taken for this server's own. Any other counts if it lives, or if the source's last
  // move has led from here to another place.
  if (own.writer_is_hidden && IsOwnInstance(items.claim->instance, own)) return false;
  return own.writer_lives ||
         (IsOwnInstance(items.claim->former, own) && !IsOwnInstance(items.claim->instance, own));
}

Result<Departure> FindDeparture(const client::LogHandle& given, const std::string& config_dir) {
  const std::string path = config_dir + "/agent.toml";
  if (IsKnownMissing(path)) return Departure();
  ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(path));
  const client::LogHandle handle = HandleOfAgent(given, file);
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle));
  std::map<std::string, std::string> places;
  if (file.config.postgres) places[file.config.postgres->Source()] = file.dsn;
  if (file.config.documents)
    places[std::string(kDocumentsSources) + file.config.documents->options.name] = file.documents;
  Departure departure{.still_here = file.config.sink             ? "[sink]"
                                    : file.config.documents_sink ? "[documents_sink]"
                                                                 : ""};
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
  const WriterInstance self = common::InstanceOfThisProcess();
  const int own_agent = DaemonProcess("kembar-agent", path);
  for (const auto& [source, place] : places) {
    const auto status = std::ranges::find(view.sources, source, &v1::SourceStatus::source);
    const WriterItems items = writers.contains(source) ? writers.at(source) : WriterItems();
    const WriterInstance instance = items.claim.value_or(WriterClaim()).instance;
    const bool gone = common::HasEnded(instance, self);
    // `system` lasts for one boot, and the writer's pid means something here only if it is the
    // same. `machine` outlasts a boot, and a clone may have it too.
    const bool near = instance.system == self.system && instance.pid > 0;
    OwnSourceFacts own{.machine = self.machine,
                       .place = place,
                       .is_database = source.starts_with(kDatabaseSources),
                       .writer_lives = status != view.sources.end() &&
                                       status->silent_ms() < common::kWriterLivesMs && !gone,
                       .writer_is_ours = common::IsInstanceOfProcess(instance, own_agent),
                       .writer_is_hidden = !near && instance.machine == self.machine};
    // The source may have moved to a copy of this machine, or this is a copy whose own agent is
    // refused. An agent of an earlier boot cannot answer.
    if (own.writer_is_hidden && own.writer_lives && !own.writer_is_ours &&
        (own_agent != 0 || IsOwnInstance(items.claim.value_or(WriterClaim()).former, own))) {
      ASSIGN_OR_RETURN(const bool answers, common::WriterAnswers(handle, source));
      ASSIGN_OR_RETURN(const auto now, ReadWriters(handle));
      own.writer_is_hidden =
          !answers || !now.contains(source) ||
          now.at(source).claim.value_or(WriterClaim()).instance.run != instance.run;
    }
    if (IsRecordedElsewhere(items, own, WallUs())) {
      departure.elsewhere.push_back({source, instance.host});
      if (own.is_database) departure.shares_slot = ReadsSameServer(instance, self, place);
    } else {
      departure.still_here = source;
    }
  }
  return departure;
}

Result<bool> HasAgentElsewhere(const client::LogHandle& handle, const std::string& config_dir) {
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle));
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
  const auto is_of_idle_agent = [](const common::AlarmRow& row) {
    return row.alarm && InfoOf(row.alarm->condition).id.starts_with(kIdleAgentAlarms);
  };
  if (std::ranges::any_of(view.alarms, is_of_idle_agent)) return true;
  const int own_agent = DaemonProcess("kembar-agent", config_dir + "/agent.toml");
  for (const v1::SourceStatus& source : view.sources) {
    if (source.retired()) continue;
    const WriterClaim claim = writers.at(source.source()).claim.value_or(WriterClaim());
    if (common::IsInstanceOfProcess(claim.instance, own_agent)) continue;
    if (source.silent_ms() < common::kWriterLivesMs) return true;
    ASSIGN_OR_RETURN(const bool answers, common::WriterAnswers(handle, source.source()));
    if (answers) return true;
  }
  return false;
}

Status CheckAgentFileKept(const client::LogHandle& handle) {
  std::error_code error;
  for (const std::string& file :
       {common::AgentFilePath(), std::string(common::kConfigDir) + "/" + kRetiredAgentFile}) {
    if (std::filesystem::exists(file, error) || error) return {};
  }
  ASSIGN_OR_RETURN(const auto writers, ReadWriters(handle));
  const std::string machine = common::InstanceOfThisProcess().machine;
  for (const v1::SourceStatus& source :
       common::MakeLogView(handle.cluster()->nodes(), handle.log()).sources) {
    const auto items = writers.find(source.source());
    if (source.retired() || source.silent_ms() < common::kWriterLivesMs || items == writers.end() ||
        items->second.claim.value_or(WriterClaim()).instance.machine != machine)
      continue;
    return Status(Code::kNotFound,
                  Msg("this server has recorded {}, but {} is gone",
                      {source.source(), common::AgentFilePath()}),
                  Msg("put it back from a backup, or write a new one"))
        .Fix("sudo kembarctl protect");
  }
  return {};
}

Result<bool> IsLeaveDue(const client::LogHandle& handle, const std::string& config_dir) {
  const std::string path = config_dir + "/agent.toml";
  if (IsKnownMissing(path)) return false;
  ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(path));
  // The usual case, an agent at work, needs no node.
  const Result<std::string> alarms = FetchPage(file.http, "/alarms");
  if (alarms.ok() && !alarms->contains(kIdleAgentAlarms)) return false;
  ASSIGN_OR_RETURN(const Departure departure, FindDeparture(handle, config_dir));
  ASSIGN_OR_RETURN(const auto log, history::OpenLog(HandleOfAgent(handle, file)));
  for (const SourceElsewhere& one : departure.elsewhere) {
    const std::string item = WriterItemName(one.source, WriterItem::kMove);
    ASSIGN_OR_RETURN(const auto move, log->Get(kNoPackage, item, {}));
    // The order stays in the log. It does not mean a later agent, or the server that has given it.
    if (!move || !TakeoverNoteIn(move->payload).retires || HasChangedSince(path, move->time_us) ||
        HasChangedSince(config_dir + "/takeover.state", move->time_us))
      return false;
  }
  return departure.IsComplete();
}

Result<LeaveResult> LeaveSources(const client::LogHandle& handle, const std::string& config_dir,
                                 const std::string& site) {
  const std::string path = config_dir + "/agent.toml";
  if (std::error_code error; !std::filesystem::exists(path, error)) return LeaveResult();
  ASSIGN_OR_RETURN(const Fd lock, LockTakeover(config_dir));
  ASSIGN_OR_RETURN(const Departure departure, FindDeparture(handle, config_dir));
  if (!departure.IsComplete()) {
    return Status(
        Code::kPrecondition,
        Msg("the agent of this server is still needed for {}", {departure.still_here}),
        Msg("type this only on the server that SPSE has left, when the takeover has ended"));
  }
  ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(path));
  std::unique_ptr<postgres::Connection> connection;
  if (file.config.postgres && !departure.shares_slot) {
    ASSIGN_OR_RETURN(connection, ConnectToAgentsServer(file.dsn, "postgres"));
    RETURN_IF_ERROR(CheckNoCommitWaits(connection.get(), *file.config.postgres));
  }
  client::Audience* const audience = handle.audience();
  for (const SourceElsewhere& one : departure.elsewhere)
    audience->Note(Msg("The agent on {} records {} now.", {one.host, one.source}));
  if (departure.shares_slot) {
    audience->Note(
        Msg("The agent of this server is switched off. The slot {} stays, because that agent may "
            "use it. If it does not, drop it yourself.",
            {file.config.postgres->slot}));
  } else {
    audience->Note(Msg(
        "The agent of this server is switched off, and loses its replication slot. The database "
        "and the files stay."));
  }
  RETURN_IF_ERROR(audience->Confirm(Msg("Type {} to continue:", {"leave"}), "leave"));
  RETURN_IF_ERROR(StopOwnAgent(config_dir, handle.deadline()));
  LeaveResult left{.sources = departure.elsewhere};
  const client::LogHandle of_agent = HandleOfAgent(handle, file);
  RETURN_IF_ERROR(of_agent.Open());
  OldPlaces places = PlacesOfAgent(file, site);
  // After a planned move, the old server does not know the certificate of its successor.
  const client::NodeView* const node = site.empty() ? nullptr : of_agent.cluster()->Find(site);
  places.has_node = node == nullptr || node->error.cause() != Cause::kMisfit;
  ASSIGN_OR_RETURN(left.late, ExamineAndAwaitAlarm(of_agent, places));
  if (connection) {
    const std::string slot = file.config.postgres->slot;
    ASSIGN_OR_RETURN(const bool dropped, postgres::DropSlot(connection.get(), slot, {slot},
                                                            {.wait = handle.timeout()}));
    if (dropped) left.slot = slot;
  }
  RETURN_IF_ERROR(RetireAgentFile(config_dir, audience));
  if (const Status forgotten = common::ForgetRefusals(of_agent); !forgotten.ok())
    audience->Warn(forgotten);
  return left;
}

}  // namespace kembar::office
