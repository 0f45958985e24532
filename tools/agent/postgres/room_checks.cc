// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/room_checks.h"

#include <algorithm>
#include <string>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/base/decimal.h"
#include "replicator/text/texts.h"
#include "tools/agent/postgres/database.h"
#include "tools/agent/postgres/guard.h"
#include "tools/common/postgres/refusal.h"
#include "tools/common/room/survey.h"

namespace kembar::agent {
namespace {

constexpr int64_t kRoomAgainMs = 10'000;
constexpr int64_t kRestsPerSurvey = 10;

Status AddServerToSurvey(const PostgresConfig& config, RoomSurvey* survey) {
  // SourceDatabase::Connect would refuse a server that is not prepared yet.
  ASSIGN_OR_RETURN(const auto connection,
                   postgres::Connection::Open(Database(config).Options("room")));
  ASSIGN_OR_RETURN(const ServerFacts server, ReadServerFacts(connection.get(), config));
  if (server.disk) RETURN_IF_ERROR(survey->AddPostgres(connection.get(), server.disk->measured));
  return survey->AddDatabase(connection.get(), config);
}

// Returns an empty plan if this is no initial sync, or if no site shares PostgreSQL's disk.
Result<RoomPlan> PlanFirstCopy(const AgentConfig& config, bool with_uploads) {
  client::Cluster nodes(config.nodes);
  nodes.LookOnlyFor(config.log);
  RETURN_IF_ERROR(nodes.Refresh(client::kBriefLook));
  ASSIGN_OR_RETURN(RoomSurvey survey, RoomSurvey::Begin(&nodes, config.log));
  const std::string source =
      with_uploads ? config.documents->options.Source() : config.postgres->Source();
  if (!survey.LacksFirstCopy(source)) return RoomPlan();
  RETURN_IF_ERROR(AddServerToSurvey(*config.postgres, &survey));
  if (!SharesDiskWithPostgres(survey.facts())) return RoomPlan();
  if (with_uploads) RETURN_IF_ERROR(survey.AddUploads(config.documents->options));
  return PlanRoom(survey.facts());
}

Status RefusalOfFirstCopy(const RoomPlan& plan) {
  const Status& fault = plan.fault_at_postgres;
  if (fault.ok()) return {};
  return Status(Code::kInvalid, Msg("the initial sync has not started, because {}", {fault.what()}),
                fault.advice())
      .Because(Cause::kNoSpace);
}

}  // namespace

std::vector<Check> CheckRoomAtSites(const AgentConfig& config, client::Cluster* nodes) {
  Check room{.what = Msg("disk space at the sites").English(), .result = {}};
  Result<RoomSurvey> survey = RoomSurvey::Begin(nodes, config.log);
  room.result = survey.status();
  if (!survey.ok()) return {room};
  // If a source cannot be read, its own check says so. The other one is still compared.
  Status measured = config.postgres ? AddServerToSurvey(*config.postgres, &*survey) : Status();
  if (config.documents) {
    if (Status added = survey->AddUploads(config.documents->options); !added.ok()) measured = added;
  }
  const RoomPlan plan = PlanRoom(survey->facts());
  room.result = plan.fault;
  room.warning = measured.ok() ? plan.warning
                               : postgres::BriefLoginError(measured).Prepend(
                                     Msg("the free disk space at the sites is not known"));
  if (!config.documents) return {room};
  uint64_t limit = 0;
  ReadNumber(FirstLineOf("/proc/sys/fs/inotify/max_user_watches"), &limit);
  return {room, {"inotify", {}, CheckWatchLimit(survey->directories(), limit)}};
}

// The limit is for all programs of a user, and new folders come every day.
Status CheckWatchLimit(uint64_t directories, uint64_t limit) {
  if (limit == 0 || directories + directories / 4 <= limit) return {};
  return {Code::kPrecondition,
          Msg("the uploads have {} folders, and the agent can watch at most {}. In any more, a "
              "change is found only by the next scan",
              {CountMsg(directories), CountMsg(limit)}),
          Msg::Plain("echo fs.inotify.max_user_watches=" + std::to_string(4 * directories) +
                     " | sudo tee /etc/sysctl.d/90-kembar.conf && sudo sysctl --system")};
}

Status CheckRoomForRows(const AgentConfig& config) {
  const Result<RoomPlan> plan = PlanFirstCopy(config, /*with_uploads=*/false);
  if (plan.ok()) return RefusalOfFirstCopy(*plan);
  LogWarning("the room for the first copy is not known: {}", plan.status().ToString());
  return {};
}

std::function<Status()> RoomCheckForUploads(const AgentConfig& config) {
  const int64_t first_ms = config.postgres ? 0 : INT64_MAX;
  return [config, next_ms = int64_t{first_ms}, refusal = Status(), said = std::string()]() mutable {
    const int64_t began_ms = MonoMs();
    if (began_ms < next_ms) return refusal;
    const Result<RoomPlan> plan = PlanFirstCopy(config, /*with_uploads=*/true);
    next_ms = MonoMs() + std::max(kRoomAgainMs, kRestsPerSurvey * (MonoMs() - began_ms));
    if (plan.ok()) {
      refusal = RefusalOfFirstCopy(*plan);
      if (refusal.ok()) next_ms = INT64_MAX;
    } else if (std::exchange(said, plan.status().message()) != plan.status().message()) {
      LogWarning("the room for the first copy is not known: {}", plan.status().ToString());
    }
    return refusal;
  };
}

}  // namespace kembar::agent
