// SPDX-License-Identifier: Apache-2.0
#include "tools/office/site/protect.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "node/service/files.h"
#include "node/service/host.h"
#include "replicator/base/cause.h"
#include "tools/common/disk_space/memory.h"
#include "tools/common/disk_space/survey.h"
#include "tools/common/files/tree.h"
#include "tools/common/postgres/connection.h"
#include "tools/common/status/log_view.h"
#include "tools/common/target/capture_objects.h"
#include "tools/common/target/uploads_mark.h"
#include "tools/office/site/initial_sync.h"
#include "tools/office/site/local_postgres.h"
#include "tools/office/site/mappings.h"
#include "tools/office/site/postgres_probe.h"

namespace kembar::office {
namespace {

Result<InitialSyncSize> MeasureCopy(const ProtectionPlan& protection) {
  InitialSyncSize amount;
  if (protection.postgres) {
    amount.rows = protection.postgres->rows;
    // A table that was never vacuumed has no size in the statistics. 100 bytes for each row is a
    // guess, which only weights the progress display.
    amount.row_bytes = std::max(protection.postgres->bytes, 100 * amount.rows);
  }
  if (protection.recorded.documents.empty()) return amount;
  ASSIGN_OR_RETURN(const files::Tree tree, files::Tree::Open(protection.recorded.documents));
  for (const auto& [path, facts] : tree.Scan("", {}).files) {
    ++amount.files;
    amount.file_bytes += facts.size;
  }
  return amount;
}

Result<SpacePlan> PlanSpaceForProtection(const client::LogHandle& handle,
                                         const ProtectionPlan& protection) {
  const RecordedSources& recorded = protection.recorded;
  common::AgentConfig config;
  if (!protection.writes_agent_file) {
    ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(common::AgentFilePath()));
    config = file.config;
  }
  RETURN_IF_ERROR(handle.Open());
  ASSIGN_OR_RETURN(common::SpaceSurvey survey,
                   common::SpaceSurvey::Begin(handle.cluster(), handle.log()));
  if (protection.postgres) {
    ASSIGN_OR_RETURN(const auto connection, ConnectToLocal({recorded.database, recorded.port}));
    RETURN_IF_ERROR(survey.AddPostgres(connection.get(), protection.postgres->wal_dir));
    RETURN_IF_ERROR(
        survey.AddDatabase(connection.get(), config.postgres.value_or(common::PostgresConfig())));
  }
  if (!recorded.documents.empty()) {
    files::SourceOptions uploads = config.documents.value_or(common::DocumentsConfig()).options;
    uploads.dir = recorded.documents;
    RETURN_IF_ERROR(survey.AddUploads(uploads));
  }
  const SpaceFacts& facts = survey.facts();
  SpacePlan plan = PlanSpace(facts);
  // An agent that runs has its memory already.
  if (!plan.fault.ok() || DaemonRuns("kembar-agent", common::AgentFilePath())) return plan;
  const Status memory =
      common::CheckAgentMemory(facts.rows, facts.files, ContentOrNothing("/proc/meminfo"));
  if (memory.code() == Code::kFull && (facts.rows > 0 || facts.initial_sync_of_files)) {
    plan.fault = memory;
    plan.of_initial_sync = true;
  } else if (plan.warning.ok()) {
    plan.warning = memory;
  }
  return plan;
}

}  // namespace

Status StartInstalledAgent() {
  ASSIGN_OR_RETURN(const ProgramEnd state,
                   RunProgram({{"systemctl", "is-enabled", "kembar-agent"}}));
  if (state.output.starts_with("masked")) {
    RETURN_IF_ERROR(RunToEnd({"systemctl", "unmask", "kembar-agent"}));
    RETURN_IF_ERROR(RunToEnd({"systemctl", "unmask", "--runtime", "kembar-agent"}));
  }
  RETURN_IF_ERROR(RunToEnd({"systemctl", "enable", "kembar-agent"}));
  // A restart would interrupt a copy that is running.
  return RunToEnd({"systemctl", "start", "kembar-agent"})
      .Prepend(Msg("the agent has not started"))
      .WithHint(Msg("kembarctl doctor"));
}

Status CanProtect() {
  if (::geteuid() != 0)
    return {Code::kDenied, Msg("only root can do this"), Msg("sudo kembarctl protect")};
  if (!InstalledProgram("kembar-agent").starts_with('/')) {
    return {Code::kNotFound, Msg("kembar-agent is not installed on this server"),
            Msg("use its installer")};
  }
  if (HasSystemd()) return {};
  return {Code::kPrecondition, Msg("systemd does not run on this server"),
          Msg("type what kembarctl doctor says, and start kembar-agent yourself")};
}

Result<bool> LogHasSources(const client::LogHandle& handle) {
  RETURN_IF_ERROR(handle.Open());
  return !common::MakeLogView(handle.cluster()->nodes(), handle.log()).sources.empty();
}

Result<PostgresFacts> ReadFactsForProtection(const client::LogHandle& handle,
                                             const RecordedSources& recorded) {
  Result<PostgresFacts> facts = ReadPostgresFacts({recorded.database, recorded.port});
  const bool is_empty =
      facts.ok() ? !facts->has_tables : facts.status().cause() == Cause::kNoDatabase;
  if (!is_empty) return facts;
  RETURN_IF_ERROR(handle.Open());
  const common::LogView view = common::MakeLogView(handle.cluster()->nodes(), handle.log());
  const bool in_log = std::ranges::any_of(view.sources, [](const v1::SourceStatus& one) {
    return one.source().starts_with(kDatabaseSources) && !one.retired() && one.last_index() > 0;
  });
  if (!in_log) return facts;
  // A database that the agent has recorded without any table still has the publication.
  if (facts.ok() && postgres::PlanAccess(*facts).empty()) {
    ASSIGN_OR_RETURN(const auto connection, ConnectToLocal({recorded.database, recorded.port}));
    ASSIGN_OR_RETURN(const bool emptied,
                     common::IsEmptied(connection.get(), common::PostgresConfig()));
    if (!emptied) return facts;
  }
  return DatabaseIsGone(recorded.database, recorded.port)
      .Prepend(Msg("nothing was changed, because the log has SPSE's database"));
}

Result<RecordedSources> KeepAgentFile(const common::AgentFile& file, const RecordedSources& given) {
  std::map<std::string, std::string> dsn = postgres::KeywordsOf(file.dsn);
  const auto differs = [](const std::string& wanted, const std::string& has) {
    return !wanted.empty() && wanted != (has.empty() ? kNoSourceAnswer : has);
  };
  if (differs(given.database, dsn["dbname"]) || differs(given.documents, file.documents)) {
    return Status(Code::kExists,
                  Msg("{} names another database or folder", {common::AgentFilePath()}),
                  Msg("if SPSE works there now, add --spse-is-here; otherwise type kembarctl "
                      "protect without options"));
  }
  dsn.emplace("host", kSocketDir);
  dsn.emplace("port", kUsualPostgresPort);
  dsn.emplace("user", kServiceUserName);
  std::error_code error;
  const bool usual = std::filesystem::equivalent(dsn["host"], SocketDirOf(dsn["port"]), error) &&
                     dsn["user"] == kServiceUserName;
  return RecordedSources{usual ? dsn["dbname"] : "", file.documents, dsn["port"]};
}

// An office is not left without protection because free space cannot be measured. The agent tests
// PostgreSQL's disk again before it copies.
Status CheckSpaceForProtection(const client::LogHandle& handle, ProtectionPlan* protection) {
  const Result<SpacePlan> plan = PlanSpaceForProtection(handle, *protection);
  if (!plan.ok()) {
    handle.audience()->Note(
        Msg("Warning: {}",
            {plan.status().Prepend(Msg("the free disk space at the sites is not known")).ToMsg()}));
    return {};
  }
  if (!plan->fault.ok() && plan->of_initial_sync) {
    return {Code::kFull, Msg("{}; nothing was changed", {plan->fault.what()}),
            plan->fault.advice()};
  }
  if (!plan->warning.ok()) handle.audience()->Note(Msg("Warning: {}", {plan->warning.ToMsg()}));
  if (protection->postgres) {
    uint64_t& free = protection->postgres->free_bytes;
    free -= std::min(free, plan->beside_postgres_bytes);
  }
  return {};
}

Status PrepareProtection(const ProtectionPlan& protection, client::Audience* audience) {
  const RecordedSources& recorded = protection.recorded;
  if (protection.writes_agent_file) RETURN_IF_ERROR(ChangeRecorded(common::kConfigDir, recorded));
  if (!protection.added.empty())
    RETURN_IF_ERROR(ChangeRecorded(common::kConfigDir, protection.added, /*adds=*/true));
  if (protection.postgres) {
    RETURN_IF_ERROR(ApplyPostgresPlan({recorded.database, recorded.port}, *protection.postgres,
                                      protection.plan, audience));
  }
  if (protection.proposes_mapping) ProposeForAgent(common::AgentFilePath(), audience);
  return {};
}

Status StartProtection(const ProtectionPlan& protection, client::Audience* audience,
                       const std::function<void()>& started) {
  ASSIGN_OR_RETURN(const InitialSyncSize amount, MeasureCopy(protection));
  RETURN_IF_ERROR(StartInstalledAgent());
  ASSIGN_OR_RETURN(const common::AgentFile file, common::ReadAgentFile(common::AgentFilePath()));
  // An agent that was shut out waits long before it tries again. And one that had caught up before
  // PostgreSQL's restart would count as finished, although it has not connected again.
  // An agent takes a new source only when it starts.
  if (const Result<InitialSyncStatus> state = FetchInitialSyncStatus(file.http); state.ok()) {
    const bool lacks =
        (file.config.postgres && !state->has_rows) || (file.config.documents && !state->has_files);
    const bool waits = !state->alarm.empty() || (protection.plan.restart && state->rows_finished);
    if (lacks || (waits && !protection.plan.empty()))
      RETURN_IF_ERROR(RunToEnd({"systemctl", "restart", "kembar-agent"}));
  }
  if (!file.documents.empty() && !file.config.log.empty()) {
    if (Status marked = common::MarkUploads(file.documents, file.config.log); !marked.ok())
      audience->Warn(marked);
  }
  if (started) started();
  if (file.http.empty()) {
    return Status(Code::kPrecondition,
                  Msg("the agent runs, but it cannot be asked for its progress"),
                  Msg("set http in {}, or see kembarctl status", {common::AgentFilePath()}));
  }
  audience->Note(Msg("The agent runs. It continues the initial sync if you press Ctrl-C."));
  return WatchInitialSync(file.http, amount, audience).status();
}

}  // namespace kembar::office
