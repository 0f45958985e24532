// SPDX-License-Identifier: Apache-2.0
#include "tools/agent/postgres/server/space_checks.h"

#include <algorithm>
#include <string>

#include "node/service/clock.h"
#include "node/service/files.h"
#include "node/service/log.h"
#include "replicator/base/cause.h"
#include "replicator/base/decimal.h"
#include "replicator/text/texts.h"
#include "tools/agent/postgres/server/database.h"
#include "tools/agent/postgres/server/guard.h"
#include "tools/common/disk_space/survey.h"
#include "tools/common/postgres/login_errors.h"

namespace kembar::agent {
namespace {

constexpr int64_t kSpaceAgainMs = 10'000;
constexpr int64_t kRestsPerSurvey = 10;

Status AddServerToSurvey(const common::PostgresConfig& config, common::SpaceSurvey* survey) {
  // SourceDatabase::Connect would refuse a server that is not prepared yet.
  ASSIGN_OR_RETURN(const auto connection,
                   postgres::Connection::Open(SourceDatabase(config).Options("room")));
  ASSIGN_OR_RETURN(const ServerFacts server, ReadServerFacts(connection.get(), config));
  if (server.disk) RETURN_IF_ERROR(survey->AddPostgres(connection.get(), server.disk->measured));
  return survey->AddDatabase(connection.get(), config);
}

// Returns an empty plan if this is no initial sync, or if no site shares PostgreSQL's disk.
Result<SpacePlan> PlanInitialSync(const common::AgentConfig& config, bool with_uploads) {
  client::Cluster nodes(config.nodes);
  nodes.LimitToLog(config.log);
  RETURN_IF_ERROR(nodes.Refresh(client::kBriefRefresh));
  ASSIGN_OR_RETURN(common::SpaceSurvey survey, common::SpaceSurvey::Begin(&nodes, config.log));
  const std::string source =
      with_uploads ? config.documents->options.Source() : config.postgres->Source();
  if (!survey.LacksInitialSync(source)) return SpacePlan();
  RETURN_IF_ERROR(AddServerToSurvey(*config.postgres, &survey));
  if (!SharesDiskWithPostgres(survey.facts())) return SpacePlan();
  if (with_uploads) RETURN_IF_ERROR(survey.AddUploads(config.documents->options));
  return PlanSpace(survey.facts());
}

Status RefusalOfInitialSync(const SpacePlan& plan) {
  const Status& fault = plan.fault_at_postgres;
  if (fault.ok()) return {};
  return Status(Code::kInvalid, Msg("the initial sync has not started, because {}", {fault.what()}),
                fault.advice())
      .Because(Cause::kNoSpace);
}

}  // namespace

std::vector<CheckResult> CheckSpaceAtSites(const common::AgentConfig& config,
                                           client::Cluster* nodes) {
  CheckResult space{.what = Msg("disk space at the sites").English(), .result = {}};
  Result<common::SpaceSurvey> survey = common::SpaceSurvey::Begin(nodes, config.log);
  space.result = survey.status();
  if (!survey.ok()) return {space};
  // If a source cannot be read, its own check says so. The other one is still compared.
  Status measured = config.postgres ? AddServerToSurvey(*config.postgres, &*survey) : Status();
  if (config.documents) {
    if (Status added = survey->AddUploads(config.documents->options); !added.ok()) measured = added;
  }
  const SpacePlan plan = PlanSpace(survey->facts());
  space.result = plan.fault;
  space.warning = measured.ok() ? plan.warning
                                : postgres::BriefLoginError(measured).Prepend(
                                      Msg("the free disk space at the sites is not known"));
  if (!config.documents) return {space};
  uint64_t limit = 0;
  ReadNumber(FirstLineOf("/proc/sys/fs/inotify/max_user_watches"), &limit);
  return {space, {"inotify", {}, CheckWatchLimit(survey->directories(), limit)}};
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

Status CheckSpaceForRows(const common::AgentConfig& config) {
  const Result<SpacePlan> plan = PlanInitialSync(config, /*with_uploads=*/false);
  if (plan.ok()) return RefusalOfInitialSync(*plan);
  LogWarning("the room for the first copy is not known: {}", plan.status().ToString());
  return {};
}

std::function<Status()> SpaceCheckForUploads(const common::AgentConfig& config) {
  const int64_t first_ms = config.postgres ? 0 : INT64_MAX;
  return [config, next_ms = int64_t{first_ms}, refusal = Status(),
          last_message = std::string()]() mutable {
    const int64_t began_ms = MonoMs();
    if (began_ms < next_ms) return refusal;
    const Result<SpacePlan> plan = PlanInitialSync(config, /*with_uploads=*/true);
    next_ms = MonoMs() + std::max(kSpaceAgainMs, kRestsPerSurvey * (MonoMs() - began_ms));
    if (plan.ok()) {
      refusal = RefusalOfInitialSync(*plan);
      if (refusal.ok()) next_ms = INT64_MAX;
    } else if (std::exchange(last_message, plan.status().message()) != plan.status().message()) {
      LogWarning("the room for the first copy is not known: {}", plan.status().ToString());
    }
    return refusal;
  };
}

}  // namespace kembar::agent
